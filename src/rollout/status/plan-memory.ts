/** Writes a Plan's memory, an annotation, when it has changed. */
import { fitMemory } from '../../api/memory.ts'
import { LABEL_CONTROLLER, LABEL_NODE } from '../../api/names.ts'
import { rememberOffline } from '../guards/budget.ts'
import { isForeignAndActive } from '../guards/others.ts'
import { rememberEtcdMembers } from '../guards/restore.ts'
import { rememberDuration, rememberUpgrades } from '../guards/time.ts'
import { rememberWaves } from '../guards/waves.ts'
import { hasCordonOfSuc, recordOf } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import type { Rollout } from '../pass/rollout.ts'
import type { Slots } from '../stages/stage.ts'
import type { Delivered } from './notifications.ts'

/** Longest time that a status waits while delivered notifications are recorded. */
const RECORDING_MS = 2_000

/**
 * Returns true when the status has to wait for this write. Before the first claim the memory notes
 * which nodes stood in `applying`: SUC may have been at work on them.
 */
export function writeMemory(
  rollout: Rollout,
  slots: Slots,
  told: Delivered | undefined,
  pass: Pass,
): boolean {
  if (rollout.memoryError !== undefined) return false
  const base = rollout.newMemory ?? rollout.memory
  const adopt = rollout.memory.adopt ?? [
    ...new Set([...rollout.plan.status.applying, ...foreignHostnames(rollout, pass)]),
  ]
  const still = adopt.filter((hostname) => {
    const node = pass.nodeAt(hostname)
    if (!slots.kept.includes(hostname) || node === undefined) return false
    const record = recordOf(node)
    return (
      !hasCordonOfSuc(node, rollout) &&
      record.work?.plan !== rollout.key &&
      record.past?.[rollout.key] === undefined
    )
  })
  const parts = {
    waves: rememberWaves(rollout, pass),
    offline: rememberOffline(rollout, pass),
    durations: rememberDuration(rollout, pass),
    upgrades: rememberUpgrades(rollout, pass),
    etcd: rememberEtcdMembers(rollout, pass),
    gate: pass.notes(rollout.key).gate,
  }
  const changed = Object.entries(parts).filter(([, part]) => part !== undefined)
  const same = changed.length === 0 && still.length === adopt.length
  const vital = rollout.newMemory !== undefined || rollout.memory.adopt === undefined || !same
  if (!vital && told === undefined) return false
  const next = rollout.memory.adopt === undefined ? [...adopt] : still
  const about = `memory ${rollout.key}`
  const wanted = {
    ...base,
    adopt: next,
    ...Object.fromEntries(changed),
    ...(told === undefined ? {} : { told }),
  }
  const memory = fitMemory(wanted, rollout.plan.metadata.annotations)
  pass.step(about, [
    { do: 'annotatePlan', plan: rollout.ref, resourceVersion: rollout.resourceVersion, memory },
  ])
  // Both write the Plan, so one waits for the other. When the API server refuses this write, the
  // status has to say so.
  if (pass.world.observed.setbacks.has(about)) return false
  // A status waits for the record of notifications for a moment only.
  return (
    vital ||
    pass.now.mono - pass.timers.since('recordingNotifications', rollout.key).mono < RECORDING_MS
  )
}

/** Hostnames of nodes on which another controller's Job of this Plan is active. */
function foreignHostnames(rollout: Rollout, pass: Pass): string[] {
  return pass
    .jobsOf(rollout.key)
    .filter(
      (job) => isForeignAndActive(job) && job.labels[LABEL_CONTROLLER] === pass.world.settings.name,
    )
    .flatMap((job) => pass.nodeNamed(job.labels[LABEL_NODE] ?? '')?.hostname ?? [])
}

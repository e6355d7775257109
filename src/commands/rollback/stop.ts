/** Stops a rollout and waits for its Jobs, so that the steps of a restore stay true. */
import { ANNOTATION_PAUSED, plansPath } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { compareVersionTexts } from '../../api/releases/version.ts'
import { abortPatch, isAborted } from '../../api/state/abort.ts'
import { messageOf } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import { type Client, createClient } from '../../kube/client/client.ts'
import { hasCompleteCondition, type NodeView, slotName } from '../../rollout/public/state.ts'
import { readNodes } from '../../inspect/cluster/read.ts'
import { isPaused } from '../../operate/execution/describe.ts'
import { cannotRollBack } from '../../operate/planning/error.ts'
import { storedPlan } from '../../operate/planning/inventory.ts'
import { hasRunningJob } from '../../operate/planning/propose.ts'
import { PAUSED_FOR_RESTORE } from '../../operate/planning/target.ts'
import type { RollbackProposal } from './propose.ts'

/** Longer than the controller takes from its last read of the Plan to the start of a Job. */
const POLL_MS = 5_000

/** Longer than a server's restart, including its automatic rollback. */
export const JOB_WAIT_MS = 1_800_000

/** An abort ends with a channel's next release and, under an older controller, with the next step. */
const canChangeVersion = ({ spec, status }: Plan): boolean =>
  !isSameVersion(spec.version ?? '', status.latestVersion)

const isAhead = ({ status }: Plan, { target }: RollbackProposal): boolean =>
  compareVersionTexts(status.latestVersion, target.version.text) === 1

/** The Plans that can still change a node, in either direction. */
export function movingPlans({ allPlans }: RollbackProposal): Plan[] {
  return allPlans.filter((plan) => {
    if (isPaused(plan)) return false
    if (canChangeVersion(plan)) return true
    if (isAborted(plan.metadata.annotations, plan.status.latestHash)) return false
    return !hasCompleteCondition(plan.status.conditions)
  })
}

/** Those that can take a node to a release after the one to return to. */
export const spreadingPlans = (proposal: RollbackProposal): Plan[] =>
  movingPlans(proposal).filter((plan) => isAhead(plan, proposal))

/**
 * An abort also uncordons the nodes whose upgrade has not started. A rollback is only paused, so
 * that the next `drover rollback` continues it.
 */
export async function stopPlan(
  client: Client,
  plan: Plan,
  proposal: RollbackProposal,
): Promise<void> {
  const { namespace, name, uid } = plan.metadata
  const aborts = isAhead(plan, proposal) && !hasCompleteCondition(plan.status.conditions)
  const annotations = {
    ...(aborts ? abortPatch(plan.metadata.annotations, plan.status.latestHash) : {}),
    ...(!aborts || canChangeVersion(plan) ? { [ANNOTATION_PAUSED]: PAUSED_FOR_RESTORE } : {}),
  }
  await client.mergePatch(`${plansPath(namespace)}/${name}`, { metadata: { uid, annotations } })
}

export interface JobWait {
  readonly plans: readonly Plan[]
  readonly timeoutMs: number
  /** Called at each poll with the nodes whose Job is running. */
  readonly onWaiting: (nodes: readonly string[]) => void
}

/**
 * Returns when no Job of the Plans is running, or at the deadline.
 * @throws DroverError `CannotRollBack` if the cluster cannot be read by then
 */
export async function waitForJobs(
  process: Process,
  { plans, timeoutMs, onWaiting }: JobWait,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = process
  const client = createClient(process, { signal })
  const deadline = clock.mono() + timeoutMs
  for (;;) {
    await clock.sleep(POLL_MS, signal)
    try {
      const busy = await readBusyNodes(client, plans)
      if (busy.length === 0 || clock.mono() >= deadline) return
      onWaiting(busy)
    } catch (error) {
      // The Job may be restarting the only API server.
      signal.throwIfAborted()
      if (clock.mono() >= deadline)
        throw cannotRollBack(
          `the rollout is stopped, but the cluster cannot be read: ${messageOf(error)}`,
          'Follow /var/lib/drover/rollback.txt on the server that was upgraded first, or docs/reference/manual-rollback.md',
        )
    }
  }
}

async function readBusyNodes(client: Client, plans: readonly Plan[]): Promise<string[]> {
  const current = await Promise.all(
    plans.map(({ metadata }) => client.get(`${plansPath(metadata.namespace)}/${metadata.name}`)),
  )
  const stored = current.flatMap(storedPlan).flatMap(({ view }) => view.plan ?? [])
  return busyNodes(stored, await readNodes(client)).map(({ name }) => name)
}

/** A worker can write its own record, but cannot take a slot. */
export function busyNodes(plans: readonly Plan[], nodes: readonly NodeView[]): NodeView[] {
  const slots = new Set(plans.flatMap(({ status }) => status.applying))
  return nodes.filter((node) => slots.has(slotName(node)) && hasRunningJob(node))
}

/**
 * Soaking: the node is back in service, and is monitored for the policy's soak or the Plan's
 * `postCompleteDelay`.
 */
import { blocker } from '../../api/reasons/reasons.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import { componentDown } from '../reconcile/control-plane.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { staticPodDown } from '../reconcile/static-pods.ts'
import { uncordon } from './cordon.ts'
import { failUnavailable } from './outcomes.ts'
import { hasTimeLeft, inPhase, isRolledBackWork, type Stage, type StartedUpgrade } from './stage.ts'

/** Uncordons the verified node, which keeps its slot. */
export function returnToService({ node, work }: StartedUpgrade, reconcile: Reconcile): void {
  const record = { ...recordOf(node), work: { ...work, provenAt: formatTime(reconcile.now.wall) } }
  reconcile.step(node.name, [uncordon(node, record)])
}

export const requireSoaked: Stage<StartedUpgrade> = (started, reconcile) => {
  const { node, work } = started
  const { delaySeconds = 0 } = work
  // There is nothing left to learn about a release that is being rolled back.
  if (isRolledBackWork(started)) return undefined
  if (work.provenAt === undefined) {
    if (delaySeconds <= 0) return undefined
    // Uncordon now and label after the soak, as SUC does.
    returnToService(started, reconcile)
    return inPhase('Soaking')
  }
  const end = Date.parse(work.provenAt) + delaySeconds * 1000
  const left = end - reconcile.now.wall
  const down = work.disruptive
    ? (componentDown(node, reconcile) ?? staticPodDown(node, work.staticPods, reconcile))
    : undefined
  if (
    node.ready !== 'True' ||
    (work.kubernetes && compareToTarget(node.kubeletVersion, work.target) !== 0) ||
    down !== undefined
  ) {
    const state =
      `node ${node.name} runs ${node.kubeletVersion} with Ready=${node.ready}` +
      (down === undefined ? '' : `, and ${down}`)
    const since = reconcile.timers.keepAndGetStart('controlPlaneDown', started.key).mono
    const limit = Math.max(since + reconcile.rules(work.plan).timeoutMs, reconcile.now.mono + left)
    if (!hasTimeLeft(started, limit, reconcile))
      return failUnavailable(
        started,
        `the node is unhealthy at the end of the observation period after its upgrade: ${state}`,
        reconcile,
        down === undefined ? 'VersionMismatch' : undefined,
      )
    return inPhase(
      'Soaking',
      blocker(
        'Verifying',
        `waiting for the node to become healthy again after its upgrade: ${state}`,
      ),
    )
  }
  if (left <= 0) return undefined
  reconcile.wakeAtWall(end)
  return inPhase(
    'Soaking',
    blocker('Soaking', `the node is upgraded and is being monitored until ${formatTime(end)}`, {
      retryAt: end,
    }),
  )
}

/**
 * The CNI and DNS change with the charts, after the servers were verified. So the first server is
 * probed again before the agents start, against its result from before the rollout.
 */
import { knownProbeChecks, type PlanProbe } from '../../api/pods/probe.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { blocker } from '../../api/reasons/reasons.ts'
import { runsExactly } from '../../api/releases/version.ts'
import { isNewRetry } from '../../api/state/retry.ts'
import { verifyNetwork, wantsProbe } from '../probe/evaluate.ts'
import { storedProbeOf } from '../probe/plan-state.ts'
import { isLabeledServer, isServer, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { lastRetryOf, retryOf, type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import { isReached, stampNow } from '../reconcile/stamps.ts'
import type { PlanGuard } from './guard.ts'
import { requireClusterHealthy } from './health.ts'

/** A failed probe is repeated after this long, so that a repair needs no command. */
const REPEAT_MS = 300_000

type Outcome = PlanProbe['afterCharts']
type Baseline = NonNullable<PlanProbe['baseline']>

export const requireNetworkAfterCharts: PlanGuard = (rollout, reconcile) => {
  if (!rollout.kubernetesUpgrade || !wantsProbe(rollout)) return undefined
  const stored = storedProbeOf(rollout)?.afterCharts
  if (stored?.state === 'Done') return undefined
  const baseline = baselineFor(rollout, reconcile)
  if (baseline === undefined || !areAgentsNext(rollout, reconcile)) return undefined
  if (stored === undefined && requireClusterHealthy(rollout, reconcile) !== undefined)
    return undefined
  reconcile.notes(rollout.key).afterCharts = nextOutcome(rollout, baseline, reconcile)
  if (stored === undefined)
    return blocker('ClusterSettling', "checking the pod network with the release's charts")
  return blocker(
    'ClusterDegraded',
    `the rollout has stopped because ${stored.message}; it continues when the network recovers, ` +
      'or when you set annotation drover.io/retry on the Plan',
  )
}

/** The servers usually have a Plan of their own. */
const baselineFor = ({ version }: Rollout, { rollouts }: Reconcile): Baseline | undefined =>
  [...rollouts.values()]
    .filter((other) => other.kubernetesUpgrade && isSameVersion(other.version, version))
    .flatMap((other) => storedProbeOf(other)?.baseline ?? [])
    .at(0)

function areAgentsNext(rollout: Rollout, { servers }: Reconcile): boolean {
  const { version } = rollout
  const isServerLeft = servers.filter(isLabeledServer).some((server) => {
    const { work, past = {} } = recordOf(server)
    if (work?.target === version) return true
    const hasFailed = Object.values(past).some(({ target }) => target === version)
    return server.ready === 'True' && (hasFailed || !runsExactly(server.kubeletVersion, version))
  })
  if (isServerLeft) return false
  return unfinishedOf(rollout).some(
    (node) => !isServer(node) && !runsExactly(node.kubeletVersion, version),
  )
}

/** Undefined while there is nothing new to store. */
function nextOutcome(rollout: Rollout, baseline: Baseline, reconcile: Reconcile): Outcome {
  const stored = storedProbeOf(rollout)?.afterCharts
  const failure = stored?.state === 'Failed' ? stored : undefined
  if (failure !== undefined) {
    if (isNewRetry(retryOf(rollout), failure.retrySeen))
      return { state: 'Done', unchecked: `a retry accepted that ${failure.message}` }
    if (!isReached(failure.at + REPEAT_MS, reconcile)) return undefined
  }
  const node = reconcile.nodeNamed(baseline.node)
  if (node?.ready !== 'True')
    return failure ?? { state: 'Done', unchecked: `node ${baseline.node} was not Ready` }
  const occasion = `charts ${rollout.ref.uid} ${rollout.hash} ${failure?.at ?? ''}`
  const verdict = verifyNetwork(node, occasion, knownProbeChecks(baseline.passed), reconcile)
  if (verdict.is === 'Pending') return undefined
  const at = stampNow(reconcile)
  const retrySeen = failure?.retrySeen ?? lastRetryOf(rollout)
  if (verdict.is !== 'Done') return { state: 'Failed', message: verdict.message, at, retrySeen }
  // Only a probe that passes shows a repair.
  if (failure !== undefined && verdict.unchecked !== undefined) return { ...failure, at }
  return { state: 'Done', unchecked: verdict.unchecked }
}

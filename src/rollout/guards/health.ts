/** The cluster's health as each Plan sees it, and the guards that depend on it. */
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { parseCore, runsExactly } from '../../api/releases/version.ts'
import { nodesAway } from '../health/add-on-faults.ts'
import { apiServerVersions } from '../health/charts.ts'
import {
  componentsSummary,
  concerns,
  evaluateHealth,
  type HealthResult,
} from '../health/cluster-health.ts'
import type { ComponentFault } from '../health/evidence.ts'
import { excusedIn } from '../health/excuses.ts'
import { isAddOn, isChart, isGate, NEW_CHARTS } from '../health/ids.ts'
import { NODE_GRACE_MS } from '../health/node-faults.ts'
import { isPending } from '../health/read-add-ons.ts'
import type { Component } from '../health/states.ts'
import type { Watcher } from '../health/watch.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isServer, isTrustedApiServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import {
  type Rollout,
  takesSteps,
  targetOf,
  unfinishedOf,
  wouldInstall,
} from '../reconcile/rollout.ts'
import { isNextStepDue } from '../reconcile/steps.ts'
import { unmetPlanEndGates } from './gates.ts'
import type { PlanGuard } from './guard.ts'

export const clusterHealth = (reconcile: Reconcile): HealthResult =>
  reconcile.once('cluster health', () =>
    evaluateHealth(reconcile, (watcher, pollMs) => gateFaults(watcher, pollMs, reconcile)),
  )

/** Without the components that the Plan's policy ignores, or that it cannot affect. */
export const healthFor = (rollout: Rollout, reconcile: Reconcile): HealthResult =>
  reconcile.once(`health of ${rollout.key}`, () => {
    const { components, addOns, record } = clusterHealth(reconcile)
    return {
      components: components.filter(({ id }) => concerns(id, rollout, reconcile)),
      addOns: rollout.kubernetesUpgrade ? addOns : { is: 'NotNeeded' },
      record,
    }
  })

function gateFaults(
  { rollout, watch }: Watcher,
  pollMs: number,
  reconcile: Reconcile,
): ComponentFault[] {
  const { soak } = rollout.state
  if (soak === undefined) return []
  const isDisturbed = nodesAway(reconcile).length > 0
  const gates = unmetPlanEndGates(
    rollout,
    isDisturbed ? undefined : NODE_GRACE_MS,
    pollMs,
    reconcile,
  )
  const faults = gates.map(
    ({ name, message, isOverdue, timeoutMs }): ComponentFault => ({
      id: `Gate/${name}`,
      message,
      graceMs: timeoutMs,
      extent: 'Unfinished',
      explanation: isDisturbed ? 'NodeInProgress' : undefined,
      isOverdue,
    }),
  )
  // During the rollout of the next version, a gate can only keep an earlier alarm from ending.
  return faults.filter(({ id }) => soak.version === watch.target || watch.problems?.includes(id))
}

const AWAITING_ADD_ONS = 'waiting for the state of the charts and workloads'

export const requireClusterHealthy: PlanGuard = (rollout, reconcile) => {
  const { health } = rollout.state
  if (!rollout.kubernetesUpgrade || health?.target !== targetOf(rollout)) return undefined
  const isNextStep = beginsMinorStep(rollout, reconcile) || isNextStepDue(rollout, reconcile)
  const dependsOnHealth = stopsIfDegraded(rollout) || isNextStep || needsBaseline(rollout)
  if (!dependsOnHealth || !wouldInstall(rollout)) return undefined

  const { components, addOns } = healthFor(rollout, reconcile)
  const isExcused = excusedIn(health.excused)
  const holding = components
    .filter(isFaulty)
    .filter(({ id }) => !isGate(id) && !isExcused(id))
    .filter((component) => holdsRollout(component, rollout, isNextStep))
  if (holding.length > 0) return blockerOf(holding)
  return isPending(addOns) ? blocker('ClusterSettling', AWAITING_ADD_ONS) : undefined
}

const stopsIfDegraded = ({ rules }: Rollout): boolean => rules.health.onDegraded === 'Stop'

/** Any other Plan only reports damage. */
export const stopsForDamage = (rollout: Rollout): boolean =>
  rollout.kubernetesUpgrade && (rollout.rules.workloads === 'Protect' || stopsIfDegraded(rollout))

/** Without a baseline, an add-on that was already broken would keep the version from qualifying. */
const needsBaseline = ({ rules, state: { health } }: Rollout): boolean =>
  rules.release.soakMs !== undefined && health?.baseline === undefined && !health?.refused

type FaultyComponent = Extract<Component, { is: 'Down' | 'Settling' }>

const isFaulty = (component: Component): component is FaultyComponent =>
  component.is === 'Down' || component.is === 'Settling'

function holdsRollout(
  { id, reason, extent }: FaultyComponent,
  rollout: Rollout,
  isNextStep: boolean,
): boolean {
  if (isChart(id) && isNextStep) return reason !== 'WaitingForServers'
  if (!stopsIfDegraded(rollout)) return false
  if (isChart(id)) return isAgentNext(rollout)
  if (reason !== 'NodeInProgress') return true
  // A node can be stuck for hours, so it does not excuse an outage or an unfinished update.
  return isAddOn(id) && extent !== 'Partial'
}

/** What is Settling holds too, or many nodes would start before a fault has lasted long enough. */
function blockerOf(holding: readonly Component[]): Blocker {
  const hasNewCharts = holding.some(({ id }) => id === NEW_CHARTS)
  // A new release may be repairing a chart, which needs no operator.
  const down = holding
    .filter((component) => component.is === 'Down')
    .filter(({ id, reason }) => !isChart(id) || !(hasNewCharts || reason === 'Recovering'))
  if (down.length === 0)
    return blocker(
      'ClusterSettling',
      `waiting for the cluster to settle: ${componentsSummary(holding)}`,
    )
  return blocker(
    'ClusterDegraded',
    `the rollout has stopped because the cluster is degraded: ${componentsSummary(down)}; it continues ` +
      'when the cluster recovers, or when you set annotation drover.io/retry on the Plan',
  )
}

const outdatedNodes = (rollout: Rollout): readonly NodeView[] =>
  unfinishedOf(rollout).filter(
    ({ kubeletVersion }) => !runsExactly(kubeletVersion, rollout.version),
  )

/** Charts never stop a server, because they may be waiting for it. */
function isAgentNext(rollout: Rollout): boolean {
  const nodes = outdatedNodes(rollout)
  return (
    !nodes.every(isServer) &&
    !nodes.some((node) => isTrustedApiServer(node) && node.ready === 'True')
  )
}

/** A chart may rely on that of the minor version before it, for example to keep its CRDs. */
function beginsMinorStep(rollout: Rollout, reconcile: Reconcile): boolean {
  if (!takesSteps(rollout)) return false
  const running = parseCore(apiServerVersions(reconcile).at(-1) ?? '')
  const next = parseCore(rollout.version)
  if (running === undefined || next === undefined || next.minor <= running.minor) return false
  return unfinishedOf(rollout).some(isServer)
}

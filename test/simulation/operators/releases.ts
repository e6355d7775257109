/** Publishes the next releases, good and bad. */
import type { BadRelease } from '../../../src/sandbox/machines/model.ts'
import type { OperatedCluster } from './cluster.ts'
import { isServerMachine, type NodeStart } from './ledger.ts'
import { OPERATED_PLANS, writtenPlan } from './plans.ts'
import {
  addPatches,
  firstOfNextMinor,
  isLaterRelease,
  latestRelease,
  minorNumber,
} from './versions.ts'

/** Later releases change etcd's minor version, which needs particular releases before it. */
const LAST_MINOR = 32

export const serversRelease = ({ machines }: OperatedCluster): string =>
  latestRelease(
    machines()
      .filter(isServerMachine)
      .map(({ running }) => running),
  )

export function publishTarget(cluster: OperatedCluster): string {
  const { dice, odds } = cluster
  const current = serversRelease(cluster)
  const minorsLeft = LAST_MINOR - minorNumber(current)
  recordChannelRequest(cluster)
  if (minorsLeft >= 2 && dice.chance(odds.twoMinors)) {
    const step = firstOfNextMinor(current)
    publish(cluster, step)
    return publish(cluster, firstOfNextMinor(step))
  }
  const isMinorStep = minorsLeft >= 1 && dice.chance(odds.minorStep)
  return publish(cluster, isMinorStep ? firstOfNextMinor(current) : current)
}

/**
 * A channel's new release is a request. A Plan may take it only after its poll and its running Jobs,
 * so the request counts again when the Plan first goes beyond the old release.
 */
function recordChannelRequest({ sandbox, ledger, orders, published }: OperatedCluster): void {
  const old = latestRelease(published)
  for (const plan of OPERATED_PLANS) {
    if (writtenPlan(sandbox, plan)?.spec.channel === undefined) continue
    orders.push({ kind: 'Request', plan, at: sandbox.clock.wall() })
    const isBeyond = (start: NodeStart): boolean =>
      start.plan === plan && isLaterRelease(start.version, old)
    ledger.onStart((start) => {
      if (start === ledger.starts.find(isBeyond))
        orders.push({ kind: 'Request', plan, at: start.at })
    })
  }
}

function publish(cluster: OperatedCluster, earliest: string): string {
  const { published, followsChannel, sandbox, harms } = cluster
  // A channel does not return to an earlier minor version.
  let version = followsChannel ? latestRelease([earliest, ...published]) : earliest
  while (published.includes(version)) version = addPatches(version, 1)
  drawFault(cluster, version)
  published.push(version)
  const fault = sandbox.releases.get(version) ?? harms.byRelease.get(version)?.kind ?? 'none'
  cluster.note(`${version} is published, with fault: ${fault}`)
  return version
}

function drawFault(cluster: OperatedCluster, version: string): void {
  const { dice, odds, sandbox, harms } = cluster
  // K3s has no static pods.
  const faults: BadRelease[] = version.includes('k3s')
    ? ['crash']
    : ['crash', 'crash', 'apiServer', 'kube-scheduler']
  if (dice.chance(odds.badRelease)) sandbox.releases.set(version, dice.pick(faults))
  else if (cluster.isProtected && dice.chance(odds.breaksApplications))
    harms.byRelease.set(version, { kind: 'Applications', afterMs: dice.pick([0, 10_000, 20_000]) })
  else if (dice.chance(odds.breaksAgent))
    harms.byRelease.set(version, { kind: dice.chance(0.6) ? 'AgentNotReady' : 'AgentLost' })
}

/** Machines that were switched off weeks before the rollout, in the middle of an earlier one. */
import { formatMicroTime, formatTime } from '../../src/base/clock.ts'
import type { JsonObject } from '../../src/base/json.ts'
import type { Sandbox } from '../../src/sandbox/cluster.ts'
import type { Machine } from '../../src/sandbox/machines/model.ts'
import type { Mirror } from './checkers/mirror.ts'
import { isDone } from './checkers/plans.ts'
import { RECORD, type SeenNode } from './checkers/seen.ts'
import { NAMESPACE, type Scenario } from './scenario.ts'
import type { Stage } from './stage.ts'

const WEEKS_MS = 3 * 7 * 86_400_000

/** By then the cluster has marked the node and moved its pods. */
const NOTICED_MS = 7 * 60_000

/**
 * Cuts the power, waits until the cluster has noticed, and writes into the Nodes what they would
 * show after weeks.
 */
export async function switchOff(
  sandbox: Sandbox,
  { switchedOff = [], machines, plans }: Scenario,
): Promise<void> {
  const names = switchedOff.flatMap(({ machine }) => machines[machine]?.name ?? [])
  if (names.length === 0) return
  for (const name of names) sandbox.machines.get(name)?.powerOff()
  await sandbox.run(() => false, NOTICED_MS)
  const patch = async (path: string, body: JsonObject): Promise<void> => {
    const request = {
      method: 'PATCH',
      path,
      body,
      contentType: 'application/merge-patch+json',
    } as const
    const { status } = await sandbox.as('admin').send(request, new AbortController().signal)
    if (status >= 300) throw new Error(`${path} could not be made older (${status})`)
  }
  const then = sandbox.clock.wall() - WEEKS_MS
  const age = async (name: string, index: number): Promise<void> => {
    const node = sandbox.server.peek('nodes', name) as unknown as SeenNode
    const plan = plans[index % plans.length]?.metadata.name ?? ''
    const at = formatTime(then)
    const conditions = (node.status?.conditions ?? []).map((condition) => ({
      ...condition,
      lastHeartbeatTime: at,
      lastTransitionTime: at,
    }))
    await patch(`/api/v1/nodes/${name}/status`, { status: { conditions } })
    await patch(`/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/${name}`, {
      spec: { renewTime: formatMicroTime(then) },
    })
    await patch(`/api/v1/nodes/${name}`, {
      metadata: {
        labels: { [`plan.upgrade.cattle.io/${plan}`]: 'a-hash-of-last-month' },
        annotations: {
          [RECORD]: JSON.stringify(
            index % 2 === 0 ? failed(node, plan, at) : interrupted(node, at),
          ),
        },
      },
    })
  }
  await sandbox.finish(Promise.all(names.map(age)))
}

const OLD = {
  hash: 'a-hash-of-last-month',
  target: 'v1.33.1-rke2r1',
  kubernetes: true,
  disruptive: true,
  generation: 1,
}

/** The last upgrade failed for a version that nobody wants any more. */
const failed = ({ metadata: { uid } }: SeenNode, plan: string, at: string): JsonObject => ({
  v: 1,
  nodeUID: uid,
  past: {
    [`${NAMESPACE}/${plan}`]: {
      ...OLD,
      result: 'Failed',
      attempts: 1,
      reason: 'NodeLost',
      message: 'no heartbeat',
      at,
      retrySeen: '',
    },
  },
})

/** The power went during an upgrade, whose Plan has been deleted since. */
const interrupted = ({ metadata: { uid } }: SeenNode, at: string): JsonObject => ({
  v: 1,
  nodeUID: uid,
  work: {
    ...OLD,
    plan: `${NAMESPACE}/last-month`,
    planUID: 'a-plan-of-last-month',
    from: 'v1.33.0+rke2r1',
    attempt: 1,
    retry: '',
    claimedAt: at,
    startedAt: at,
  },
})

/** The machine has not come back yet, so nothing can happen to it. */
export function isOff({ scenario }: Stage, { name, power }: Machine): boolean {
  return (
    power === 'off' &&
    scenario.switchedOff?.some(({ machine }) => scenario.machines[machine]?.name === name) === true
  )
}

export function staysOff({ scenario }: Stage, name: string): boolean {
  return (
    scenario.switchedOff?.some(
      (off) => off.backAtMs === undefined && scenario.machines[off.machine]?.name === name,
    ) === true
  )
}

export function comeBack({ sandbox, scenario }: Stage, index: number): void {
  sandbox.machines.get(scenario.machines[index]?.name ?? '')?.powerOn()
}

/** What became of the rollouts, for the counters. */
export function weeksLater(
  { switchedOff = [], machines }: Scenario,
  mirror: Mirror,
): readonly string[] {
  const isUpgraded = (node: SeenNode): boolean =>
    [...mirror.plans.values()].some((plan) => isDone(node, plan))
  const off = switchedOff.flatMap(({ machine, backAtMs }) => {
    const node = mirror.nodes.get(machines[machine]?.name ?? '')
    return node === undefined ? [] : [{ node, back: backAtMs !== undefined }]
  })
  const others = [...mirror.nodes.values()].filter((node) => off.every((one) => one.node !== node))
  return [
    ...(off.some(({ back }) => !back) && others.some(isUpgraded)
      ? ['upgraded without machines that are off']
      : []),
    ...(off.some(({ node, back }) => back && isUpgraded(node)) ? ['upgraded after weeks'] : []),
  ]
}

/** Measures a rehearsal of a large cluster. */
import { durationsFor } from '../src/inspect/rehearsal/durations.ts'
import { runDecisions } from '../src/inspect/rehearsal/decision-loop.ts'
import { rehearse } from '../src/inspect/rehearsal/rehearse.ts'
import type { Snapshot } from '../src/inspect/rehearsal/snapshot.ts'
import type { PodDisruptionBudget } from '../src/kube/objects/types.ts'
import { aBudget, aNode, aPlan, aPod, aServer, aWorld } from '../test/support/rollout/build.ts'
import type { Figure } from './figure.ts'

const NODES = 300
const PODS = 5_000
const MANY_NODES = 1_000
const REPLICAS = 10
const NAMESPACES = 50
const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane'

/**
 * Servers, and then agents that are drained, ten at a time. Each workload has a budget of one pod.
 */
export function largeSnapshot(nodeCount = NODES, podCount = PODS): Snapshot {
  const nodes = Array.from({ length: nodeCount }, (_, i) =>
    i < 3 ? aServer(`server-${i}`) : aNode(`agent-${i}`),
  )
  const plans = [
    aPlan('server-plan', {
      nodeSelector: { matchExpressions: [{ key: CONTROL_PLANE, operator: 'Exists' }] },
    }),
    aPlan('agent-plan', {
      concurrency: 10,
      drain: { force: true },
      nodeSelector: { matchExpressions: [{ key: CONTROL_PLANE, operator: 'DoesNotExist' }] },
      prepare: { image: 'rancher/rke2-upgrade', args: ['prepare', 'server-plan'] },
    }),
  ]
  const pods = new Map(nodes.map(({ name }) => [name, [] as ReturnType<typeof aPod>[]]))
  const namespaceOf = (app: number): string => `team-${app % NAMESPACES}`
  for (let i = 0; i < podCount; i++) {
    const app = Math.floor(i / REPLICAS)
    const node = nodes[i % nodeCount]?.name ?? ''
    const owner = {
      apiVersion: 'apps/v1',
      kind: 'ReplicaSet',
      name: `app-${app}`,
      uid: '',
      controller: true,
    }
    const metadata = {
      name: `pod-${i}`,
      uid: `pod-${i}`,
      namespace: namespaceOf(app),
      labels: { app: `app-${app}` },
      ownerReferences: [owner],
    }
    pods.get(node)?.push(aPod(`pod-${i}`, node, { metadata }))
  }
  const budgets = Array.from({ length: podCount / REPLICAS }, (_, app): PodDisruptionBudget => {
    const budget = aBudget(`app-${app}`, 1)
    return { ...budget, metadata: { ...budget.metadata, namespace: namespaceOf(app) } }
  })
  return { state: aWorld({ plans, nodes }), pods, budgets, daemonSets: new Set(), readyMs: [] }
}

/** The seconds of CPU time that it took, and the result. */
function timed<T>(work: () => T): readonly [seconds: number, result: T] {
  const began = process.cpuUsage()
  const result = work()
  const { user, system } = process.cpuUsage(began)
  return [(user + system) / 1_000_000, result]
}

export function* measureRehearsal(): Generator<Figure> {
  // `drover status` and the page ask for it again and again.
  const many = largeSnapshot(MANY_NODES, 0)
  const [forEnd, { left }] = timed(() =>
    runDecisions(many, durationsFor(many, 'usual', 1), { batched: true }),
  )
  if (left.size > 0) throw new Error('the rollout has no end')
  yield {
    name: `end of a rollout on ${MANY_NODES} nodes`,
    measured: forEnd,
    unit: ' s CPU',
    timing: 'Time',
  }

  const snapshot = largeSnapshot()
  const [seconds, { upgrades }] = timed(() => rehearse(snapshot))
  if (upgrades.length !== NODES)
    throw new Error(`${upgrades.length} of ${NODES} nodes were rehearsed`)
  const what = `rehearsal of ${NODES} nodes and ${PODS} pods`
  yield { name: what, measured: seconds, unit: ' s CPU', timing: 'Time' }
  yield {
    name: `${what}, memory`,
    measured: process.resourceUsage().maxRSS / 1024,
    unit: ' MB',
    limit: 500,
  }
}

import { expect, test } from '@jest/globals'
import type { StableRun } from '../../../../src/api/pods/payload-result.ts'
import type { StaticPodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import {
  observedByPayloadMs,
  watchReadiness,
} from '../../../../src/rollout/stages/observed-time.ts'
import type { StartedUpgrade } from '../../../../src/rollout/stages/stage.ts'
import { controlPlaneProblem } from '../../../../src/rollout/stages/verification-rules.ts'
import { aServer, aWorld, NEW, NOW, OLD, staticPodsOf } from '../../../support/rollout/build.ts'

const node = aServer('s1', { kubeletVersion: NEW })
const SINCE = '2026-01-01T00:01:00Z'
const STABLE = { seconds: 10, since: SINCE, pods: ['etcd', 'kube-apiserver'] }

interface Given {
  readonly stable?: StableRun | undefined
  readonly apiServer?: Partial<StaticPodView>
  readonly nodeReadyMs?: number
}

/** The API has only just shown all static pods. etcd looks as it did before the upgrade. */
function upgraded({ stable, apiServer, nodeReadyMs = 60_000 }: Given) {
  const staticPods = staticPodsOf(node).map((pod) => ({
    ...pod,
    startedAt: SINCE,
    ...(pod.component === 'kube-apiserver' ? apiServer : {}),
  }))
  const timers = new Map([['nodeReady k', { ...NOW, mono: NOW.mono - nodeReadyMs }]])
  const server = { version: OLD, bootID: node.bootID, etcd: staticPods[0]?.revision }
  const started = {
    node,
    work: { kubernetes: true, disruptive: true, from: OLD, target: NEW, server },
    job: { complete: true },
    pods: [{ phase: 'Succeeded', payloadResult: { result: 'Upgraded', stable } }],
  } as unknown as StartedUpgrade
  return { started, pass: createReconcile({ ...aWorld({ nodes: [node], staticPods }), timers }) }
}

test.each<[string, Given, number]>([
  ['all of its stable time', { stable: STABLE }, 10_000],
  ['no more than the node has been Ready', { stable: STABLE, nodeReadyMs: 4000 }, 4000],
  ['nothing if it reports none', {}, 0],
  ['nothing if it has left out a pod', { stable: { ...STABLE, pods: ['etcd'] } }, 0],
  [
    'nothing if a pod has restarted since',
    { stable: STABLE, apiServer: { startedAt: '2026-01-01T00:01:01Z' } },
    0,
  ],
])('the payload is credited with %s', (_, given, ms) => {
  const { started, pass } = upgraded(given)
  expect(observedByPayloadMs(started, 'k', pass)).toBe(ms)
})

test.each([true, false])('the Ready time runs only with the API server: %s', (ready) => {
  const { started, pass } = upgraded({ apiServer: { ready } })
  watchReadiness(started, 'k', pass)
  expect(pass.timers.running().has('nodeReady k')).toBe(ready)
})

test('an etcd that looks unchanged is accepted only if the payload has verified it', () => {
  const problemWith = (stable: StableRun | undefined) => {
    const { started, pass } = upgraded({ stable })
    return controlPlaneProblem(started, pass)?.message
  }
  const waits = 'pod etcd-s1 has not been restarted by the new kubelet yet'
  expect(problemWith(STABLE)).toBeUndefined()
  expect(problemWith({ ...STABLE, pods: ['kube-apiserver'] })).toBe(waits)
  expect(problemWith(undefined)).toBe(waits)
})

test.each([
  [false, false, 10_000],
  [false, true, 0],
  [true, true, 10_000],
])(
  'with Job complete: %s, and its pod being deleted: %s, %d ms count',
  (complete, deleting, ms) => {
    const { started, pass } = upgraded({ stable: STABLE })
    const job = { ...started.job!, complete }
    const pods = started.pods.map((pod) => ({ ...pod, deleting }))
    expect(observedByPayloadMs({ ...started, job, pods }, 'k', pass)).toBe(ms)
  },
)

test.each([
  [['kube-proxy'], undefined],
  [[], 'pod kube-proxy-s1 is missing'],
  [undefined, 'pod kube-proxy-s1 is missing'],
])('without a mirror pod, if the payload has seen %j running: %s', (running, message) => {
  const { started, pass } = upgraded({
    stable: { ...STABLE, pods: [...STABLE.pods, 'kube-proxy'], running },
  })
  const pods = { 'kube-proxy': { manifest: 'old', startedAt: '', followsKubelet: true } }
  const work = { ...started.work, staticPods: { version: OLD, bootID: node.bootID, pods } }
  expect(controlPlaneProblem({ ...started, work }, pass)?.message).toBe(message)
})

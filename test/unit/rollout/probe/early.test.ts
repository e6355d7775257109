import { expect, test } from '@jest/globals'
import type {
  NodeView,
  PodView,
  StaticPodView,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import { probeDuringPayload, probeUpgradedNode } from '../../../../src/rollout/stages/probing.ts'
import { requireVerified } from '../../../../src/rollout/stages/verifying.ts'
import {
  actions,
  aNode,
  answers,
  aPulled,
  aServer,
  NOW,
  OLD,
} from '../../../support/rollout/build.ts'
import { claimed, inReconcile, justRead, PROTECT, type Setup, startedOn } from '../one-reconcile.ts'

const RUNNING = { phase: 'Running', payloadImage: 'drover' }
const VERIFIED = { phase: 'Succeeded', payloadResult: { result: 'Upgraded', stable: {} } }
const PROXY = {
  node: 'a',
  name: 'kube-proxy-a',
  component: 'kube-proxy',
  ready: true,
  image: 'kubernetes',
  revision: '1',
  startedAt: 'new',
}
const BEFORE = { 'kube-proxy': { manifest: '', startedAt: 'old', followsKubelet: true } }
const CLAIM = claimed('a', {
  probe: { passed: ['Start', 'Service'] },
  staticPods: { version: OLD, bootID: '', pods: BEFORE },
})

interface Given {
  readonly node?: Partial<NodeView>
  readonly proxy?: Partial<StaticPodView>
  readonly payload?: object
  readonly probe?: Partial<PodView>
}

const setupOf = ({ node, proxy }: Given): Setup => ({
  policy: PROTECT,
  nodes: [aNode('a', { ...node, ...CLAIM })],
  staticPods: [{ ...PROXY, ...proxy } as StaticPodView],
  answers: answers('dnsPods', [['', justRead([])]]),
})

const begin = ({ payload = RUNNING, ...given }: Given) =>
  inReconcile(setupOf(given), (rollout, reconcile, node) =>
    probeDuringPayload({ ...startedOn(node, rollout), pods: [payload as PodView] }, reconcile),
  )

test.each<[string, Given]>([
  ['the node is not Ready', { node: { ready: 'False' } }],
  ['its API server is missing', { node: aServer('a') }],
  ['kube-proxy is not Ready', { proxy: { ready: false } }],
  ['kube-proxy is the old one', { proxy: { startedAt: 'old' } }],
  ['kube-proxy has yet to be replaced', { proxy: { image: 'kubernetes:v1.30.1-rke2r1' } }],
  ['only the phase is late', { payload: { ...VERIFIED, ...RUNNING } }],
  ['a script runs', { payload: { phase: 'Running' } }],
  ['the payload has ended', { payload: { ...RUNNING, ...VERIFIED } }],
])('no early probe starts if %s', (_name, given) => {
  expect(begin(given)).toMatchObject({ result: false, does: [] })
})

test.each<[string, string, Given]>([
  ['has passed', 'Done', {}],
  ['has failed', 'Pending', { probe: { probeResult: { passed: ['Start'], failed: ['Service'] } } }],
  ['has not ended', 'Pending', { probe: { phase: 'Pending', probeResult: undefined } }],
  ['saw another kube-proxy', 'Pending', { proxy: { startedAt: 'newer' } }],
  ['saw another kubelet', 'Pending', { proxy: { revision: '2' } }],
  ['saw another boot', 'Pending', { node: { bootID: 'next' } }],
  ["lacks the payload's verdict", 'Pending', { payload: { phase: 'Failed' } }],
])('after an early probe that %s, the network check is %s', (_name, state, given) => {
  const { decision } = begin({})
  const name = actions(decision, 'createPod')[0]!.pod.metadata!.name!
  const pod = aPulled(name, 'a', {
    phase: 'Succeeded',
    probeResult: { passed: ['Start', 'Service'], failed: [] },
    ...given.probe,
  })
  const timers = new Map([...decision.timers].map((key) => [key, NOW]))
  const pods = [(given.payload ?? VERIFIED) as PodView]
  const { result, does } = inReconcile(
    { ...setupOf(given), pods: [pod], timers },
    (rollout, reconcile, node) =>
      probeUpgradedNode({ ...startedOn(node, rollout), pods }, reconcile),
  )
  expect([result?.is, does]).toEqual([state, state === 'Done' ? [] : ['createPod']])
})

test('verification starts the probe while the payload runs', () => {
  const { does } = inReconcile(setupOf({}), (rollout, reconcile, node) =>
    requireVerified({ ...startedOn(node, rollout), pods: [RUNNING as PodView] }, reconcile),
  )
  expect(does).toEqual(['createPod'])
})

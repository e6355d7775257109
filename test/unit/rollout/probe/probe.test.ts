/** The network probe of node `a`, and what follows from its results. */
import { describe, expect, test } from '@jest/globals'
import { PROBE_CHECKS, type ProbeCheck } from '../../../../src/api/pods/probe.ts'
import { requireNetworkAfterCharts } from '../../../../src/rollout/guards/network.ts'
import { probeBaselineOf } from '../../../../src/rollout/probe/evaluate.ts'
import { awaitsNetworkRepair } from '../../../../src/rollout/probe/failed-node.ts'
import { networkCondition, probeToStore } from '../../../../src/rollout/probe/plan-state.ts'
import { probeNode } from '../../../../src/rollout/probe/probe-node.ts'
import type { ProbePodState } from '../../../../src/rollout/probe/run-pod.ts'
import { isReliablePeer } from '../../../../src/rollout/probe/targets.ts'
import type { PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import type { NodeReport } from '../../../../src/rollout/reconcile/decision.ts'
import { recordOf, wasHarmedByRelease } from '../../../../src/rollout/reconcile/node.ts'
import { handleFailedNode } from '../../../../src/rollout/stages/failed.ts'
import {
  requireNetworkVerified,
  startBaselineProbe,
} from '../../../../src/rollout/stages/probing.ts'
import {
  actions,
  aFailed,
  aNode,
  answers,
  aPlan,
  aPulled,
  aServer,
  hashOf,
  NEW,
  OLD,
} from '../../../support/rollout/build.ts'
import {
  type Call,
  claimed,
  inReconcile,
  justRead,
  PROTECT,
  rollbackPlan,
  runStage,
  type Setup,
  startedOn,
} from '../one-reconcile.ts'

const ALL = [...PROBE_CHECKS]
const hash = hashOf(aPlan('p'))
const probed: Setup = {
  policy: PROTECT,
  nodes: [aNode('a', claimed('a', { probe: { passed: ALL } })), aNode('b')],
  answers: answers('dnsPods', [['', justRead([{ node: 'a', address: '10.42.0.2' }])]]),
}

const reports = (passed: ProbeCheck[], failed: ProbeCheck[] = []) => ({
  phase: 'Succeeded',
  probeResult: { passed, failed },
})
const PASSES = reports(ALL)
const FAILS = reports(['Start'], ['DNS'])
const HAS_NO_PEER = reports(['Start', 'Service', 'DNS'])

/** Each pod that `call` creates gets the next of the `outcomes`. */
function withPods<Result>(
  outcomes: readonly Partial<PodView>[],
  call: Call<Result>,
  setup: Setup = {},
) {
  const pods: PodView[] = []
  for (const outcome of outcomes) {
    const { decision } = inReconcile({ ...probed, pods }, call)
    const { metadata, spec } = actions(decision, 'createPod')[0]!.pod
    pods.push(aPulled(metadata!.name!, spec!.nodeName!, { phase: 'Pending', ...outcome }))
  }
  return inReconcile({ ...probed, ...setup, pods }, call)
}

describe('one probe', () => {
  const run = { occasion: 'test', checks: ALL, tryMs: 1000, startMs: 1000, rejectedMs: 0 }
  const probe: Call<ProbePodState> = (_, reconcile, node) => probeNode({ ...run, node }, reconcile)
  const ended = (reason: string) => ({ phase: 'Failed', exit: { code: 1, reason, message: '' } })

  test.each<[string, Partial<PodView>]>([
    ['Finished', PASSES],
    ['Pending', { phase: 'Running', ranContainer: true }],
    ['Stuck', { phase: 'Pending' }],
    ['Crashed', ended('Error')],
    ['Impossible', ended('ContainerStatusUnknown')],
    ['Impossible', { cannotPull: true }],
  ])('is %s when the time to start is over, with the pod %j', (state, pod) => {
    expect(withPods([pod], probe, { lastedMs: 1000 }).result.is).toBe(state)
  })

  test('of a node with all DNS pods takes the answer of a witness', () => {
    const resultWith = (witness: Partial<PodView>) => withPods([HAS_NO_PEER, witness], probe).result
    expect(resultWith({})).toEqual({ is: 'Pending' })
    expect(resultWith(reports(['Peer']))).toMatchObject({ result: { passed: ALL, failed: [] } })
    expect(resultWith(reports([], ['Peer']))).toMatchObject({ result: { failed: ['Peer'] } })
  })

  test.each([
    ['JobFailed', true],
    ['NetworkBroken', false],
  ])('may ask a peer that has failed with %s: %s', (reason, may) => {
    expect(isReliablePeer(aFailed(aPlan('p'), 'b', { reason }))).toBe(may)
  })
})

describe('the baseline', () => {
  test.each([
    [false, ['createPod']],
    [true, []],
  ])('starts without a wait, except on Windows (%s)', (windows, does) => {
    const nodes = [aNode('a', { windows, ...claimed('a') })]
    expect(runStage(startBaselineProbe, { ...probed, nodes })).toMatchObject({
      report: undefined,
      does,
    })
  })

  test('names only what it could not check, within the limit of the node record', () => {
    expect(probeBaselineOf({ is: 'Finished', result: PASSES.probeResult }, ALL)).toEqual({
      passed: ALL,
    })
    expect(probeBaselineOf({ is: 'Impossible', why: 'x'.repeat(500) }, ALL)).toEqual({
      passed: [],
      unchecked: 'x'.repeat(400),
    })
  })

  test('of a server is stored in the Plan, and that of an agent is not', () => {
    const nodes = [aServer('a', claimed('a', { probe: { passed: ALL } }))]
    expect(inReconcile({ ...probed, nodes }, probeToStore).result).toEqual({
      hash,
      baseline: { node: 'a', passed: ALL },
    })
    expect(inReconcile(probed, probeToStore).result).toBeUndefined()
  })

  test('stays in the Plan while the version is unknown', () => {
    const state = { probe: { hash, baseline: { node: 'a', passed: ALL } } }
    const setup = { ...probed, state, rollout: { hash: '' } }
    expect(inReconcile(setup, probeToStore).result).toBeUndefined()
  })

  test.each([
    [NEW, 'ClusterSettling', ['createPod']],
    [OLD, undefined, []],
  ])(
    'is checked again before the agents, once the servers are upgraded: %s',
    (kubeletVersion, reason, does) => {
      const nodes = [aServer('a', { kubeletVersion }), aNode('b')]
      const state = { probe: { hash, baseline: { node: 'a', passed: ALL } } }
      const policy = { ...PROTECT, health: { onDegraded: 'Report' } }
      const found = inReconcile({ ...probed, policy, nodes, state }, requireNetworkAfterCharts)
      expect([found.result?.reason, found.does]).toEqual([reason, does])
    },
  )
})

describe('after the upgrade', () => {
  const verify: Call<NodeReport | undefined> = (rollout, reconcile, node) =>
    requireNetworkVerified(startedOn(node, rollout), reconcile)
  const failureAfter = (pods: readonly Partial<PodView>[], setup?: Setup) =>
    withPods(pods, verify, setup).written?.past?.['system-upgrade/p']

  test('the network has three rounds to recover', () => {
    expect(withPods([FAILS, FAILS, PASSES], verify)).toMatchObject({ result: undefined, does: [] })
    expect(failureAfter([FAILS, FAILS, FAILS])?.reason).toBe('NetworkBroken')
  })

  test('a pod that does not start fails the node without another round', () => {
    expect(failureAfter([{}], { lastedMs: 180_000 })).toMatchObject({
      reason: 'NetworkBroken',
      message: expect.stringContaining('cannot start'),
    })
  })

  test('a pod that crashes is replaced only when its round is over', () => {
    const crashed = { phase: 'Failed', exit: { code: 1, reason: 'Error', message: '' } }
    expect(withPods([crashed], verify).does).toEqual([])
    expect(withPods([crashed], verify, { lastedMs: 60_000 }).does).toContain('createPod')
  })

  test('a pending probe marks the node as only waiting for its last checks', () => {
    const { result, decision } = withPods([{}], verify)
    expect(result?.phase).toBe('Verifying')
    expect(decision.timers).toContain('waitsForEnd a')
  })

  test('what could not be checked is recorded', () => {
    expect(withPods([{ cannotPull: true }], verify).written?.work?.probe).toEqual({
      passed: [],
      unchecked: expect.stringContaining('cannot be pulled'),
    })
  })

  test('the Plan has a condition only if something was not checked', () => {
    const probe = { hash, unchecked: [{ node: 'a', message: 'no peer' }] }
    expect(inReconcile({ state: { probe } }, networkCondition).result).toMatchObject({
      status: 'False',
      message: expect.stringContaining('on a, no peer'),
    })
    expect(inReconcile({}, networkCondition).result).toBeUndefined()
  })
})

describe('an agent with a broken network', () => {
  const broken = { ...aFailed(aPlan('p'), 'a', { reason: 'NetworkBroken' }), kubeletVersion: NEW }

  test.each([
    [true, 'rolls it back', rollbackPlan()],
    [false, 'does not roll back', aPlan('p')],
    [
      false,
      'no longer selects it',
      rollbackPlan({ nodeSelector: { matchLabels: { pool: 'other' } } }),
    ],
  ])('awaits its repair: %s if the Plan %s', (awaits, _what, plan) => {
    const { result } = inReconcile({ plan, nodes: [broken] }, ({ key }, reconcile) =>
      awaitsNetworkRepair(broken, key, reconcile),
    )
    expect(result).toBe(awaits)
  })

  test.each([
    [NEW, 'keep'],
    [OLD, 'failed'],
  ])('recovers only at the target: with %s, its slot is %s', (kubeletVersion, slot) => {
    const { result } = inReconcile(
      { nodes: [{ ...broken, kubeletVersion }] },
      (rollout, reconcile, node) =>
        handleFailedNode(rollout, node, recordOf(node).past![rollout.key]!, reconcile),
    )
    expect(result.slot).toBe(slot)
  })

  test('is evidence against the release, unlike a failed Job', () => {
    const plan = aPlan('p')
    expect(wasHarmedByRelease(broken, plan.key)).toBe(true)
    expect(wasHarmedByRelease(aFailed(plan, 'a'), plan.key)).toBe(false)
  })
})

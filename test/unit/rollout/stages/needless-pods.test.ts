/** A node gets no pod for what is already known, and every pod for what is not. */
import { describe, expect, test } from '@jest/globals'
import type { ContainerSpec, PlanSpec } from '../../../../src/api/plan/plan.ts'
import { PROBE_CHECKS } from '../../../../src/api/pods/probe.ts'
import { prepareEndsAtOnce } from '../../../../src/rollout/guards/earlier-plans.ts'
import { createHelperPod } from '../../../../src/rollout/helper-pods/runner.ts'
import { helperPodState } from '../../../../src/rollout/helper-pods/state.ts'
import type { NodeView, PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  aheadProbeName,
  useBaselineFromAhead,
} from '../../../../src/rollout/stages/ahead/baseline.ts'
import { prepareAhead } from '../../../../src/rollout/stages/ahead/next-nodes.ts'
import { aheadPodName } from '../../../../src/rollout/stages/ahead/pod.ts'
import { pullPodName } from '../../../../src/rollout/stages/jobs/pull-pod.ts'
import { admit } from '../../../../src/rollout/stages/pick-nodes.ts'
import { runPreflightJob } from '../../../../src/rollout/stages/preflight-job.ts'
import { requirePrepared } from '../../../../src/rollout/stages/preflight.ts'
import { requireSupervisionDecided } from '../../../../src/rollout/stages/supervising.ts'
import { blocker } from '../../../../src/api/reasons/reasons.ts'
import { candidateOrder } from '../../../../src/suc/order.ts'
import {
  actions,
  aNode,
  answers,
  aPlan,
  aPulled,
  aServer,
  aWork,
  hashOf,
  NEW,
  NOW,
  OLD,
  pulledAndTried,
} from '../../../support/rollout/build.ts'
import {
  claimed,
  inReconcile,
  justRead,
  PROTECT,
  runStage,
  type Setup,
  TIME,
} from '../one-reconcile.ts'
import { CANNOT_PULL, jobWithPod, prepared, SUPERVISE, WITH_SUPERVISION } from './preflight-jobs.ts'

const nameOnA = (nameOf: typeof aheadPodName): string =>
  inReconcile({}, (rollout, reconcile, node) => nameOf(rollout, node, reconcile)).result
const AHEAD = nameOnA(aheadPodName)
const helper = (name: string, role: string, more: Partial<PodView>): PodView =>
  aPulled(name, 'a', { labels: { 'drover.io/role': role }, createdAt: NOW.wall, ...more })
const aheadPod = (more: Partial<PodView>) => helper(AHEAD, 'prepare-ahead', more)
const PULLING = { phase: 'Pending', pulled: false } as const

test.each<[string, Partial<PodView>]>([
  ['Working', {}],
  ['Working', { exit: { code: 137, reason: 'ContainerStatusUnknown', message: '' } }],
  ['Unschedulable', { waiting: { reason: 'Unschedulable', message: '' } }],
  ['CannotPull', CANNOT_PULL],
  ['Removed', { phase: 'Failed', removal: { reason: 'Evicted', message: '' } }],
  ['Crashed', { exit: { code: 1, reason: 'Error', message: '' } }],
  ['Ended', { phase: 'Failed' }],
  ['Ended', { phase: 'Succeeded' }],
])('a helper pod is %s with %j', (state, pod) => {
  expect(helperPodState(aheadPod({ ...PULLING, ...pod })).is).toBe(state)
})

describe("upstream's prepare", () => {
  const image = 'rancher/rke2-upgrade'
  const own = { image: 'drover-rke2-upgrade' }
  const preparing = (more: Partial<ContainerSpec>, spec: Partial<PlanSpec> = {}): Setup => ({
    plan: aPlan('p', {
      upgrade: { image },
      prepare: { image, args: ['prepare', 'first'], ...more },
      ...spec,
    }),
  })
  const first = (applying: string[] = []) =>
    aPlan('first', { nodeSelector: { matchLabels: { role: 'first' } } }, { status: { applying } })
  const labels = { role: 'first', 'plan.upgrade.cattle.io/first': hashOf(first()) }
  const done = aServer('s', { kubeletVersion: NEW, labels })
  const beside = (...nodes: NodeView[]): Setup => ({ nodes: [aNode('a', claimed('a')), ...nodes] })
  const awaited = { ...preparing({}), plans: [first()], ...beside(done) }

  test('gets no Job once the controller has awaited the same', () => {
    expect(runStage(requirePrepared, awaited)).toMatchObject({
      does: [],
      report: undefined,
      work: { preparedAt: TIME },
    })
  })

  test.each<[string, Setup]>([
    ['another tag', preparing({ image: `${image}:mine` })],
    ["Drover's image", preparing(own, { upgrade: own })],
    ['a command', preparing({ command: ['mine.sh'] })],
    ['more arguments', preparing({ args: ['prepare', 'first', 'more'] })],
    ['a variable', preparing({ envs: [{ name: 'PATH', value: '/host/bin' }] })],
    ['variables from elsewhere', preparing({ envFrom: [{ configMapRef: { name: 'c' } }] })],
    ['a volume', preparing({ volumes: [{ name: 'v', source: '/opt', destination: '/bin' }] })],
    ['a Secret', preparing({}, { secrets: [{ name: 's', path: '/bin', ignoreUpdates: true }] })],
    ['an unknown Plan', { plans: [] }],
    ['a Plan that is applying', { plans: [first(['gone'])] }],
    ['a Plan that has a new node', beside(done, aNode('n', { labels: { role: 'first' } }))],
    ['an old server outside that Plan', beside(done, aServer('t', { kubeletVersion: OLD }))],
    ['no server', beside(aNode('n', { labels }))],
  ])('is still needed with %s', (_what, setup) => {
    expect(inReconcile({ ...awaited, ...setup }, prepareEndsAtOnce).result).toBe(false)
  })
})

test.each<[string[], string, Setup]>([
  [['a'], 'one slot', {}],
  [['a', 'b'], 'two slots', { plan: aPlan('p', { concurrency: 2 }) }],
  [['a', 'b'], 'no supervision', { policy: { supervise: 'Off' } }],
  [
    [],
    'a pending dry run',
    {
      pods: [aPulled(pullPodName('p', 'a', hashOf(aPlan('p'))), 'a')],
      answers: answers('dryRun', []),
    },
  ],
  [[], 'a pod that pulls ahead', { pods: [aheadPod(PULLING)] }],
  [['a'], 'a pod that cannot', { pods: [aheadPod({ ...PULLING, ...CANNOT_PULL })] }],
])('%j get a pull pod with %s', (pulling, _what, more) => {
  const tried = pulledAndTried([aPlan('p')], []).answers
  const others = Array.from({ length: 50 }, (_, index) => aNode('b', { uid: `uid-${index}` }))
  const { planUID, hash } = aWork(aPlan('p'))
  const lastInQueue = candidateOrder(planUID, hash, others).at(-1)!
  const nodes = [aNode('a'), lastInQueue]
  const slots = { kept: [], failed: [], again: [], retry: [] }
  const { decision } = inReconcile(
    { policy: SUPERVISE, nodes, answers: tried, ...more },
    (rollout, reconcile) => admit(rollout, slots, [], reconcile),
  )
  expect(
    actions(decision, 'createPod').map(({ pod }) => pod.metadata?.labels?.['drover.io/node']),
  ).toEqual(pulling)
})

test.each([
  ['ClusterSettling', true],
  ['ClusterDegraded', false],
] as const)('during %s, a pod that runs ahead may finish: %s', (reason, isKept) => {
  const setup = { policy: SUPERVISE, pods: [aheadPod({ phase: 'Running' })] }
  const { result } = inReconcile(setup, (rollout, reconcile, node) => {
    reconcile.blockPlan(rollout.key, blocker(reason, 'charts'))
    prepareAhead(rollout, [node], reconcile)
    return [AHEAD, aheadProbeName(rollout, node, reconcile)].map((name) =>
      reconcile.wantedPods.has(name),
    )
  })
  expect(result).toEqual([isKept, isKept])
})

describe('the probe before the upgrade', () => {
  const policy = { ...SUPERVISE, ...PROTECT }
  const behind = (build: typeof aNode): Setup => ({
    nodes: [aNode('a'), build('b', claimed('b', WITH_SUPERVISION))],
  })

  test.each<[number, string, Setup]>([
    [1, 'behind an agent', {}],
    [0, 'behind a server', behind(aServer)],
    [0, 'without Protect', { policy: SUPERVISE }],
    [0, 'if a check Job follows', { pods: [aheadPod(prepared({ needsBackup: true }))] }],
  ])('starts %i pods ahead %s', (count, _when, more) => {
    const setup = {
      policy,
      pods: [aheadPod(prepared({ needsBackup: false }))],
      answers: answers('dnsPods', [['', justRead([])]]),
      ...behind(aNode),
      ...more,
    }
    const { decision } = inReconcile(setup, (rollout, reconcile, node) =>
      prepareAhead(rollout, [node], reconcile),
    )
    expect(actions(decision, 'createPod')).toHaveLength(count)
  })

  const passed = [...PROBE_CHECKS]
  test.each<[string, Partial<PodView>, Setup, object | undefined]>([
    ['counts if all has passed', {}, {}, { passed }],
    [
      'is repeated if a check is missing',
      { probeResult: { passed: ['Start'], failed: [] } },
      {},
      undefined,
    ],
    ['is repeated after five minutes', { createdAt: NOW.wall - 300_000 }, {}, undefined],
    ['must be from this node', { node: 'b' }, {}, undefined],
    ['is ignored without Protect', {}, { policy: SUPERVISE }, undefined],
    [
      'replaces no result',
      {},
      { nodes: [aNode('a', claimed('a', { probe: { passed: [] } }))] },
      { passed: [] },
    ],
  ])('from ahead %s', (_what, pod, more, probe) => {
    const pods = [
      helper(nameOnA(aheadProbeName), 'network-probe', {
        probeResult: { passed, failed: [] },
        ...pod,
      }),
    ]
    const nodes = [aNode('a', claimed('a'))]
    expect(runStage(useBaselineFromAhead, { policy, pods, nodes, ...more }).work.probe).toEqual(
      probe,
    )
  })
})

test.each([
  [{}, 'Supervised', true],
  [{ 'drover.io/reboots': 'true' }, undefined, undefined],
])('the checks are repeated only if the drain comes back: %j', (annotations, state, isSkipped) => {
  const { work } = runStage(requireSupervisionDecided, {
    policy: SUPERVISE,
    plan: aPlan('p', { drain: {} }, { annotations }),
    nodes: [aNode('a', claimed('a', { ...WITH_SUPERVISION, drainSkipped: true }))],
  })
  expect([work.supervision?.state, work.drainSkipped]).toEqual([state, isSkipped])
})

test.each([
  ['check', 'complete'],
  ['prepare', 'running'],
] as const)('a %s Job whose container has just passed is %s', (kind, state) => {
  const setup = jobWithPod(() => 'job', { ...prepared(), phase: 'Running' })
  const { result } = inReconcile(setup, (rollout, reconcile, node) => {
    const visit = { rollout, node, work: aWork(aPlan('p')), job: undefined, claimSeenAt: NOW }
    return runPreflightJob(visit, { kind, name: 'job', build: () => undefined }, reconcile)
  })
  expect(result.is).toBe(state)
})

test('a helper pod that two stages need is created once', () => {
  const pod = { metadata: { name: 'probe' } }
  const { does } = inReconcile({}, (_, reconcile) => {
    createHelperPod(pod, reconcile)
    createHelperPod(pod, reconcile)
  })
  expect(does).toEqual(['createPod'])
})

test('a pull pod that exists is kept, although a pod also pulls ahead', () => {
  const name = pullPodName('p', 'a', hashOf(aPlan('p')))
  const pods = [aheadPod(PULLING), aPulled(name, 'a', PULLING)]
  const tried = pulledAndTried([aPlan('p')], []).answers
  const { result } = inReconcile(
    { policy: SUPERVISE, pods, answers: tried },
    (rollout, reconcile) => {
      admit(rollout, { kept: [], failed: [], again: [], retry: [] }, [], reconcile)
      return [...reconcile.wantedPods]
    },
  )
  expect(result).toContain(name)
})

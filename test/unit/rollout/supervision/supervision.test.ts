/** Whether the upgrade of node `a` is supervised, and what the Plan says about that. */
import { describe, expect, test } from '@jest/globals'
import type { Work } from '../../../../src/api/state/record.ts'
import { requireSupervisable } from '../../../../src/rollout/guards/supervision.ts'
import type { PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { prepareAhead } from '../../../../src/rollout/stages/ahead/next-nodes.ts'
import { aheadPodName } from '../../../../src/rollout/stages/ahead/pod.ts'
import { aheadResultOf } from '../../../../src/rollout/stages/ahead/result.ts'
import { supervisorOf } from '../../../../src/rollout/stages/jobs/apply-job.ts'
import { pullPodName } from '../../../../src/rollout/stages/jobs/pull-pod.ts'
import { admit } from '../../../../src/rollout/stages/pick-nodes.ts'
import { pendingStandbyMs } from '../../../../src/rollout/stages/standby.ts'
import { requireSupervisionDecided } from '../../../../src/rollout/stages/supervising.ts'
import {
  supervisionToStore,
  supervisedCondition,
} from '../../../../src/rollout/status/supervision.ts'
import { fallbackBan } from '../../../../src/rollout/supervision/obstacles.ts'
import { checkJobName } from '../../../../src/suc/names.ts'
import {
  aFailed,
  aNode,
  answers,
  aPlan,
  aPulled,
  aWork,
  hashOf,
  holdsOn,
  NEW,
  OLD,
  pulledAndTried,
  settings,
} from '../../../support/rollout/build.ts'
import {
  askGuard,
  claimed,
  DROVER_IMAGE,
  inReconcile,
  justRead,
  runStage,
  type Setup,
  startedOn,
  TIME,
} from '../one-reconcile.ts'
import {
  CANNOT_PULL,
  jobWithPod,
  prepared,
  SUPERVISE,
  WITH_SUPERVISION,
} from '../stages/preflight-jobs.ts'

const plan = aPlan('p')
const hash = hashOf(plan)
const REQUIRED = { supervise: 'Required' }
const FELL_BACK = {
  supervision: { state: 'Unsupervised', at: TIME, reason: 'CannotRun', message: 'no exec' },
} as const
const OTHER_ARCHITECTURE = { labels: { 'kubernetes.io/arch': 's390x' } }

const withWork = (work: Partial<Work> = {}): Setup => ({
  policy: SUPERVISE,
  nodes: [aNode('a', claimed('a', work))],
})

describe('the check Job', () => {
  const dryRuns = answers(
    'dryRun',
    ['upgrade', 'check'].map((kind) => [
      `${plan.key}/${hash}/1/${kind}/${DROVER_IMAGE}`,
      justRead(true as const),
    ]),
  )
  const checked = (pod: Partial<PodView>, lastedMs = 0) =>
    runStage(requireSupervisionDecided, {
      ...withWork(),
      ...jobWithPod(checkJobName, pod),
      answers: dryRuns,
      lastedMs,
    })

  test('is awaited while it runs', () => {
    const { waitsFor, work } = checked({ phase: 'Running', ranContainer: true }, 90_000)
    expect([waitsFor, work.supervision]).toEqual(['Preparing', undefined])
  })

  test('passes on its snapshot and its warnings', () => {
    expect(checked(prepared({ snapshot: 'before', backupWarning: 'no token' }))).toMatchObject({
      report: undefined,
      work: { ...WITH_SUPERVISION, snapshot: 'before', warnings: { BackupIncomplete: 'no token' } },
    })
  })

  test("has 90 seconds to pull Drover's image", () => {
    expect(checked(CANNOT_PULL, 89_999).work.supervision).toBeUndefined()
    expect(checked(CANNOT_PULL, 90_000).work.supervision).toMatchObject({
      state: 'Unsupervised',
      reason: 'ImageUnavailable',
    })
  })
})

describe('the decision', () => {
  test.each([WITH_SUPERVISION, FELL_BACK])(
    '$supervision.state stands while nothing changes',
    (work) => {
      expect(runStage(requireSupervisionDecided, withWork(work))).toMatchObject({
        report: undefined,
        does: [],
        work,
      })
    },
  )

  test.each([
    ['current', undefined],
    [undefined, 'Preflight'],
    ['earlier', 'Preflight'],
  ])('of the bundle %s leads to the phase %s', (bundle, phase) => {
    const controller = {
      image: DROVER_IMAGE,
      pullSecrets: [],
      bundle: { checksum: 'current', configMaps: [] },
    }
    const { report } = runStage(requireSupervisionDecided, {
      ...withWork({ supervision: { ...WITH_SUPERVISION.supervision, bundle } }),
      settings: { ...settings, hostname: 'drover' },
      pods: [aPulled('drover', 'a', { controller, labels: {} })],
    })
    expect(report?.phase).toBe(phase)
  })

  test.each<[string, Partial<Work>, Setup]>([
    [
      "Drover's image changes",
      WITH_SUPERVISION,
      { settings: { ...settings, superviseImage: 'drover:2' } },
    ],
    ['supervision is turned off', WITH_SUPERVISION, { policy: { supervise: 'Off' } }],
    [
      'the pod loses its privileges',
      WITH_SUPERVISION,
      { plan: aPlan('p', { upgrade: { image: 'rancher/rke2-upgrade', securityContext: {} } }) },
    ],
    ['supervision becomes required', FELL_BACK, { policy: REQUIRED }],
    [
      'an earlier release fell back without a backup',
      { supervision: { ...FELL_BACK.supervision, reason: 'SnapshotFailed' } },
      {},
    ],
  ])('is made again when %s', (_when, work, change) => {
    const { report, written } = runStage(requireSupervisionDecided, {
      ...withWork(work),
      ...change,
    })
    expect(report?.phase).toBe('Preflight')
    expect(written?.work).toEqual(aWork(plan))
  })
})

describe('the stock script', () => {
  test.each<[string, Setup, string | undefined]>([
    ['a first attempt', withWork(), undefined],
    ['a refusal', { nodes: [aFailed(plan, 'a', { supervision: 'Refused' })] }, 'have refused'],
    [
      'a failure elsewhere',
      { nodes: [aNode('a'), aFailed(plan, 'b', { supervision: 'Failed' })] },
      'on node b',
    ],
    [
      'the deletion of a supervised Job',
      withWork({ ...WITH_SUPERVISION, deletions: 1 }),
      'may have changed',
    ],
    ['the deletion of a stock Job', withWork({ ...FELL_BACK, deletions: 1 }), undefined],
  ])('is banned or not by %s', (_what, setup, ban) => {
    const { result } = inReconcile(setup, (rollout, reconcile, node) =>
      fallbackBan(rollout, node, reconcile),
    )
    expect(result).toEqual(ban && expect.stringContaining(ban))
  })

  test.each([
    [REQUIRED, OTHER_ARCHITECTURE, 'CannotSupervise'],
    [REQUIRED, {}, undefined],
    [SUPERVISE, OTHER_ARCHITECTURE, undefined],
  ])('blocks a claim only if it is both needed and banned: %j, %j', (policy, node, reason) => {
    expect(askGuard(requireSupervisable, { policy, nodes: [aNode('a', node)] })?.reason).toBe(
      reason,
    )
  })
})

describe('the condition Supervised', () => {
  const conditionOf = (setup: Setup) =>
    inReconcile({ policy: SUPERVISE, ...setup }, supervisedCondition).result

  test('is true unless no node can be supervised', () => {
    expect(conditionOf({})?.status).toBe('True')
    expect(conditionOf({ settings })).toMatchObject({ status: 'False', reason: 'ImageUnknown' })
  })

  test('remembers a node that fell back', () => {
    const { result: supervision } = inReconcile(withWork(FELL_BACK), supervisionToStore)
    expect(supervision).toEqual({
      hash,
      notes: [{ reason: 'CannotRun', message: 'no exec', nodes: ['a'] }],
    })
    expect(conditionOf({ state: { supervision } })).toMatchObject({
      status: 'False',
      reason: 'CannotRun',
    })
  })
})

test.each([
  [OLD, 300_000],
  [NEW, 0],
])('without a verdict, the standby of a node that ran %s is awaited for %i ms', (from, ms) => {
  const { result } = inReconcile(withWork({ ...WITH_SUPERVISION, from }), (rollout, _, node) =>
    pendingStandbyMs(startedOn(node, rollout)),
  )
  expect(result).toBe(ms)
})

describe('the pod that has begun to prepare the node ahead', () => {
  const name = inReconcile(withWork(), (rollout, reconcile, node) =>
    aheadPodName(rollout, node, reconcile),
  ).result

  test.each<[string, Partial<PodView>]>([
    ['Running', {}],
    ['Unusable', { cannotPull: true }],
  ])('is %s while it is pending with %j', (state, pod) => {
    const pods = [
      aPulled(name, 'a', {
        labels: { 'drover.io/role': 'prepare-ahead' },
        phase: 'Pending',
        ...pod,
      }),
    ]
    const { result } = inReconcile({ ...withWork(), pods }, (rollout, reconcile, node) =>
      aheadResultOf(rollout, node, reconcile),
    )
    expect(result.is).toBe(state)
  })

  test.each<[boolean, string, Setup]>([
    [true, 'the claim', {}],
    [false, 'the start of a check Job', jobWithPod(checkJobName, {})],
    [false, 'the decision', withWork(WITH_SUPERVISION)],
  ])('is kept: %s after %s', (kept, _when, setup) => {
    const { result } = inReconcile({ ...withWork(), ...setup }, (rollout, reconcile) => {
      prepareAhead(rollout, [], reconcile)
      return reconcile.wantedPods.has(name)
    })
    expect(result).toBe(kept)
  })
})

test.each([
  ['leaves the pull to its preparation', 1, false, 'ConcurrencyReached'],
  ['pulls the image itself if a slot is free', 2, false, 'Pulling'],
  ['finishes a pull that has begun', 1, true, 'Pulling'],
])('the next node %s', (_what, concurrency, isPulling, reason) => {
  const pull = aPulled(pullPodName('p', 'b', hash), 'b', { phase: 'Pending', pulled: false })
  const setup = {
    plan: aPlan('p', { concurrency }),
    policy: SUPERVISE,
    nodes: [aNode('a', claimed('a', WITH_SUPERVISION)), aNode('b')],
    pods: isPulling ? [pull] : [],
    answers: pulledAndTried([plan], []).answers,
  }
  const slots = { kept: ['a'], failed: [], again: [], retry: [] }
  const { decision } = inReconcile(setup, (rollout, reconcile) =>
    admit(rollout, slots, [], reconcile),
  )
  expect(holdsOn(decision, plan.key, 'b')).toEqual([reason])
})

test.each([
  [undefined, { image: 'own:2', mayBeOlder: false }],
  [DROVER_IMAGE, { image: DROVER_IMAGE, mayBeOlder: true }],
])('with DROVER_SUPERVISE_IMAGE=%s, the supervisor is %j', (superviseImage, supervisor) => {
  const pods = [aPulled('drover-0', 'a', { controller: { image: 'own:2', pullSecrets: [] } })]
  const { result } = inReconcile(
    { pods, settings: { ...settings, hostname: 'drover-0', superviseImage } },
    (rollout, reconcile, node) => supervisorOf(rollout, node, reconcile),
  )
  expect(result).toMatchObject(supervisor)
})

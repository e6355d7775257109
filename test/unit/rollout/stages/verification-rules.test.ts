/**
 * A node whose upgrade has started: what proves it, when Drover stops waiting, and what it says
 * then.
 */
import { describe, expect, test } from '@jest/globals'
import { FIELD_MANAGER } from '../../../../src/api/names.ts'
import type { Work } from '../../../../src/api/state/record.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import type { JobView, NodeView, PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  changedVersion,
  controlPlaneProblem,
  failIfOverdue,
  hasHeartbeatSince,
  hasReachedTarget,
} from '../../../../src/rollout/stages/verification-rules.ts'
import { requireSoaked } from '../../../../src/rollout/stages/soaking.ts'
import {
  requireEndGatesAndHooks,
  requireVerified,
} from '../../../../src/rollout/stages/verifying.ts'
import { requireUpgraded } from '../../../../src/rollout/stages/upgrading.ts'
import {
  actions as actionsOf,
  answers,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  NEW,
  NOW,
  OLD,
  settings,
  OBJECT_CHECK as object,
} from '../../../support/rollout/build.ts'
import { ago, begun, decisionOf, type Given, outcome, P, plan } from './started-upgrade.ts'

const { timeoutMs, minReadyMs } = settings.verify

describe('a node that runs the old version although the payload upgraded it', () => {
  const pod = (result: string): Partial<PodView> => ({
    phase: 'Succeeded',
    ranContainer: false,
    payloadResult: { drover: 1, result, message: '', final: false },
  })
  const undone: Given = {
    node: { kubeletVersion: OLD },
    work: { startedAt: ago(60_000) },
    pods: [pod('Failed'), pod('Upgraded')],
    beat: true,
    facts: { 'back k': 30_000 },
  }

  test('starts those 30 s only when its Job is complete', () => {
    const { started, pass } = begun({ ...undone, job: { complete: false }, facts: {} })
    failIfOverdue(started, pass)
    expect(pass.timers.running()).not.toContain('back k')
  })

  test('fails after 30 s', () => {
    expect(outcome(failIfOverdue, undone)).toBe(
      `VersionMismatch: after the upgrade, the node runs ${OLD} instead of v1.33.4-rke2r1`,
    )
  })

  test.each<Given>([
    { facts: { 'back k': 29_999 } },
    { beat: false },
    { pods: [pod('Prepared'), {}] },
    { job: { complete: false } },
    { node: { kubeletVersion: OLD, ready: 'False' } },
  ])('still has time with %j', (change) => {
    expect(outcome(failIfOverdue, { ...undone, ...change })).toMatchObject({ progress: undefined })
  })
})

describe('a node whose kube-proxy is gone', () => {
  const pods = { 'kube-proxy': { manifest: 'old', startedAt: '', followsKubelet: true } }
  const work = { startedAt: ago(60_000), staticPods: { version: OLD, bootID: '', pods } }
  const stranded: Given = {
    work,
    job: { complete: false },
    facts: { 'staticPodDown k': timeoutMs },
  }

  test('fails after the timeout, even if its Job never ends', () => {
    expect(outcome(requireVerified, stranded)).toBe(
      `ControlPlaneAway: node a runs ${NEW}, but pod kube-proxy-a is missing`,
    )
  })

  test.each<Given>([
    { facts: { 'staticPodDown k': timeoutMs - 1 } },
    { pods: [{ phase: 'Failed' }, { phase: 'Running' }] },
    { pods: [{ phase: 'Running' }] },
    { node: { ready: 'False' } },
    { node: { kubeletVersion: OLD } },
    { work: { ...work, from: NEW } },
  ])('still has time with %j', (change) => {
    expect(outcome(failIfOverdue, { ...stranded, ...change })).toMatchObject({
      progress: undefined,
    })
  })

  test('fails its soak', () => {
    const soaked = { ...work, provenAt: ago(1000), delaySeconds: 1 }
    expect(
      outcome(requireSoaked, { work: soaked, facts: { 'controlPlaneDown k': timeoutMs } }),
    ).toMatch(/^ControlPlaneAway: .* pod kube-proxy-a is missing$/)
  })
})

describe('a node whose kube-proxy may still be replaced', () => {
  const old = { manifest: 'old', startedAt: '', followsKubelet: false }
  const pod = {
    ...old,
    name: 'kube-proxy-a',
    node: 'a',
    component: 'kube-proxy',
    image: 'proxy',
    revision: '',
    ready: true,
    waiting: undefined,
  } as const
  const overdue: Given = {
    node: { bootID: 'boot' },
    work: { staticPods: { version: OLD, bootID: 'boot', pods: { 'kube-proxy': old } } },
    facts: { 'jobEnded k': timeoutMs },
    world: { staticPods: [pod] },
  }

  test('waits for that beyond the timeout', () => {
    expect(outcome(requireVerified, overdue)).toMatchObject({ left: 30_000 })
  })

  test('fails if it is not Ready', () => {
    const node = { ...overdue.node, ready: 'False' } as const
    expect(outcome(requireVerified, { ...overdue, node })).toMatch(/^NodeNotReady/)
  })
})

describe('a node has proven itself', () => {
  const says = (given: Given) => hasReachedTarget(begun(given).started)

  test('when it reports the target, and reported another version before or its Job is complete', () => {
    expect(says({ job: { complete: false } })).toBe(true)
    expect(says({ node: { kubeletVersion: OLD } })).toBe(false)
    expect(says({ work: { from: NEW }, job: { complete: false } })).toBe(false)
    expect(says({ work: { from: NEW } })).toBe(true)
    expect(says({ work: { from: NEW, adopted: true }, job: undefined })).toBe(true)
  })

  test('when its Job is complete, if that does not upgrade Kubernetes', () => {
    expect(says({ work: { kubernetes: false }, node: { kubeletVersion: OLD } })).toBe(true)
    expect(says({ work: { kubernetes: false }, job: { complete: false } })).toBe(false)
  })

  test('only after a boot, if the policy requires one', () => {
    expect([says({ work: { bootID: 'boot-0' } }), says({ work: { bootID: 'boot-1' } })]).toEqual([
      true,
      false,
    ])
    expect(says({ work: { bootID: 'boot-0' }, node: { bootID: '' } })).toBe(false)
  })
})

describe('a node that was not proven in time fails', () => {
  test('an hour after it went silent, when its Job without a deadline has succeeded but for its terminating pod', () => {
    const job = {
      complete: false,
      deadlineSeconds: undefined,
      ending: { complete: true, failed: undefined },
    }
    const after = (ms: number) =>
      outcome(failIfOverdue, {
        node: { ready: 'Unknown' },
        work: { kubernetes: false },
        job,
        facts: { 'silent k': ms },
      })
    expect([after(3_599_999), after(3_600_000)]).toEqual([
      { progress: undefined, left: 1 },
      expect.stringMatching(/^NodeLost/),
    ])
  })

  test.each<[string, Given, string]>([
    [
      'silent',
      { node: { ready: 'Unknown' } },
      'NodeLost: node a sent no heartbeat for 15 min after the upgrade started',
    ],
    [
      'silent, with a timeout that is not in whole minutes',
      {
        node: { ready: 'Unknown' },
        world: { settings: { ...settings, verify: { ...settings.verify, timeoutMs: 90_000 } } },
      },
      'NodeLost: node a sent no heartbeat for 90 s after the upgrade started',
    ],
    [
      'not Ready',
      { node: { ready: 'False' } },
      'NodeNotReady: node a did not become Ready in time',
    ],
    [
      'at the old version',
      { node: { kubeletVersion: OLD } },
      `VersionMismatch: the upgrade Job has finished, but node a still reports ${OLD} instead of v1.33.4-rke2r1`,
    ],
    [
      'not booted',
      { work: { bootID: 'boot-1' } },
      'NotRebooted: node a did not reboot during its upgrade, but the RolloutPolicy requires a reboot',
    ],
    [
      'a server without etcd',
      { node: { controlPlane: true }, away: true },
      `ControlPlaneAway: server a runs ${NEW}, but pod etcd-a is missing`,
    ],
    ['for another reason', {}, 'JobFailed: timed out verifying the upgrade of node a'],
  ])('%s', (_how, given, expected) => {
    expect(outcome(failIfOverdue, given)).toBe(expected)
  })

  test.each<[string, Given, string]>([
    ["after the Job's end", {}, 'jobEnded k'],
    ['after it went silent', { node: { ready: 'Unknown' }, job: { complete: false } }, 'silent k'],
  ])('which is verify.timeout %s', (_what, given, fact) => {
    const after = (ms: number) =>
      outcome(failIfOverdue, { ...given, work: { startedAt: ago(0) }, facts: { [fact]: ms } })
    expect(after(timeoutMs - 1)).toEqual({ progress: undefined, left: 1 })
    expect(after(timeoutMs)).toEqual(expect.any(String))
  })

  test("or the Job's deadline, if a Job that does not upgrade Kubernetes keeps the machine away", () => {
    const given: Given = { node: { ready: 'False' }, facts: { 'silent k': timeoutMs } }
    const job = { complete: false, deadlineSeconds: 3600 }
    expect(
      outcome(failIfOverdue, {
        ...given,
        job,
        work: { kubernetes: false, startedAt: ago(3_599_000) },
      }),
    ).toEqual({
      progress: undefined,
      left: 1000,
    })
    expect(
      outcome(failIfOverdue, {
        ...given,
        job,
        work: { kubernetes: false, startedAt: ago(3_600_000) },
      }),
    ).toMatch(/^NodeNotReady/)
  })
})

describe('a node fails early', () => {
  const failed = {
    failed: { reason: 'BackoffLimitExceeded', message: 'no more tries' },
    complete: false,
  }
  const text =
    'JobFailed: Job system-upgrade/job failed on Node a: BackoffLimitExceeded: no more tries'
  const fresh = { startedAt: ago(0) }

  test('when its Job has failed, and a heartbeat since then still has the old version', () => {
    const old = { node: { kubeletVersion: OLD }, job: failed, work: fresh }
    expect(outcome(failIfOverdue, { ...old, beat: true })).toBe(text)
    expect(outcome(failIfOverdue, old)).toEqual({ progress: undefined, left: timeoutMs })
    expect(outcome(failIfOverdue, { job: failed, work: fresh, beat: true })).toEqual({
      progress: undefined,
      left: timeoutMs,
    })
    expect(outcome(failIfOverdue, { ...old, work: { ...fresh, kubernetes: false } })).toBe(text)
  })

  test('when it came back at the old version after its Job was suspended, and stayed so for verify.minReady', () => {
    const back = {
      node: { kubeletVersion: OLD },
      job: { complete: false, suspend: true, suspended: true },
      work: fresh,
      beat: true,
    }
    const after = (ms: number) => outcome(failIfOverdue, { ...back, facts: { 'back k': ms } })
    expect(after(minReadyMs - 1)).toEqual({ progress: undefined, left: 1 })
    expect(after(minReadyMs)).toBe(
      `VersionMismatch: after the upgrade, the node runs ${OLD} instead of v1.33.4-rke2r1`,
    )
    expect(outcome(failIfOverdue, { ...back, beat: false })).toEqual({
      progress: undefined,
      left: timeoutMs,
    })
  })
})

test('the end of the log of its last pod is kept with the failure, if it can be read', () => {
  const pods = [
    { ranContainer: true, createdAt: 1 },
    { ranContainer: true, createdAt: 2 },
    { createdAt: 3 },
  ]
  const log = (
    answer: { is: 'Ok'; value: string } | { is: 'Failed'; error: string; refused?: boolean },
  ) =>
    outcome(failIfOverdue, {
      pods,
      world: { answers: answers('log', [['uid-pod-1', { at: 0, ...answer }]]) },
    })
  expect(outcome(failIfOverdue, { pods })).toMatchObject({
    progress: { blockers: [{ message: 'reading the log of pod pod-1' }] },
  })
  expect(log({ is: 'Failed', error: 'timeout' })).toBe(
    'JobFailed: timed out verifying the upgrade of node a',
  )
  expect(log({ is: 'Failed', error: '403', refused: true })).toBe(
    "JobFailed: timed out verifying the upgrade of node a; cannot read the pod's log: 403",
  )
  expect(log({ is: 'Ok', value: 'x' })).toBe('JobFailed: timed out verifying the upgrade of node a')
  expect(outcome(failIfOverdue, { pods, node: { ready: 'False' } })).toBe(
    'NodeNotReady: node a did not become Ready in time',
  )
})

describe('while the node has not proven itself', () => {
  const old: Given = { node: { kubeletVersion: OLD }, work: { startedAt: ago(0) } }
  const runs = (given: Given) => {
    const { started, pass } = begun({
      ...old,
      ...given,
      node: { ...old.node, ...given.node },
      work: { ...old.work, ...given.work },
    })
    const standing = requireUpgraded(started, pass)
    const done = pass.decision().steps.flatMap(({ actions }) => actions)
    return { does: done.map((action) => action.is), says: standing?.blockers[0]?.message, done }
  }
  const job = { complete: false }

  test('its Job runs, and is started if the last leader did not come to it', () => {
    expect(runs({ job })).toMatchObject({ does: [], says: 'the upgrade Job job is running' })
    expect(
      runs({ job, pods: [{}, { waiting: { reason: 'ErrImagePull', message: 'x' } }] }).says,
    ).toBe('the upgrade Job job is running: ErrImagePull, x')
    expect(runs({ job, pods: [{ waiting: { reason: 'Creating', message: '' } }] }).says).toBe(
      'the upgrade Job job is running: Creating',
    )
    expect(runs({ job: { ...job, parallelism: 0 } })).toMatchObject({
      does: ['startJob'],
      says: 'starting the upgrade Job',
    })
    expect(runs({}).says).toBe(
      `the upgrade Job is no longer running; the node runs ${OLD} with Ready=True, and the target version is v1.33.4-rke2r1`,
    )
  })

  test('the Job of a silent node is stopped once a pod has run, unless it can roll back by itself', () => {
    const silent = { job, node: { ready: 'Unknown' } } as const
    expect(runs({ ...silent, pods: [{ ranContainer: true }] }).does).toEqual(['suspendJob'])
    expect(runs({ ...silent, job: { ...job, failedPods: 1 } }).does).toEqual(['suspendJob'])
    expect(runs({ ...silent, pods: [{}] }).does).toEqual([])
    expect(
      runs({ ...silent, pods: [{ ranContainer: true, payloadImage: 'drover-rke2-upgrade' }] }).does,
    ).toEqual([])
    expect(
      runs({ ...silent, pods: [{ ranContainer: true }], work: { kubernetes: false } }).does,
    ).toEqual([])
    expect(
      runs({ ...silent, node: { ready: 'False' }, pods: [{ ranContainer: true }] }).does,
    ).toEqual([])
  })

  test('a Job that is deleted is made again when its pods are gone and the node is well; the third time the node fails', () => {
    const gone = { job: undefined, beat: true }
    expect(runs({ ...gone, pods: [{}] })).toMatchObject({
      does: [],
      says: 'the upgrade Job was deleted; waiting for pod pod-0 to be deleted too',
    })
    const waits = {
      does: [],
      says: 'the upgrade Job was deleted; waiting for a new heartbeat from the node',
    }
    expect(runs({ ...gone, beat: false })).toMatchObject(waits)
    expect(runs({ ...gone, node: { ready: 'False' } })).toMatchObject(waits)
    const again = (deletions?: number) =>
      runs({ ...gone, work: deletions === undefined ? {} : { deletions } }).done[0]
    expect(again()).toMatchObject({ record: { work: { attempt: 2, deletions: 1 } } })
    expect(again(1)).toMatchObject({ record: { work: { attempt: 2, deletions: 2 } } })
    expect(again(2)).toMatchObject({ record: { past: { [P]: { reason: 'JobDeleted' } } } })
  })

  test('a Job that this leader has never seen may be newer than its watch, and does not count as deleted yet', () => {
    const unseen = (sinceMs: number, facts = {}) => {
      const { started, pass } = begun({ ...old, job: undefined, beat: true, facts })
      const standing = requireUpgraded({ ...started, since: NOW.mono - sinceMs }, pass)
      return { says: standing?.blockers[0]?.message, steps: pass.decision().steps.length }
    }
    const waits = {
      says: "waiting for the upgrade Job to appear in the controller's cache",
      steps: 0,
    }
    expect(unseen(179_000)).toEqual(waits)
    expect(unseen(180_000)).toEqual({ says: undefined, steps: 1 })
    expect(unseen(1000, { 'jobSeen k': 500 })).toEqual({ says: undefined, steps: 1 })
  })

  test('the Job that is made again answers the edits and retries up to then, so that they do not ask for a third', () => {
    const edited = aPlan('p', {}, { generation: 2, annotations: { 'drover.io/retry': 'now' } })
    const { started, pass } = begun({
      job: undefined,
      beat: true,
      node: { kubeletVersion: OLD },
      world: { plans: [edited] },
    })
    readPlans(pass)
    requireUpgraded({ ...started, rollout: pass.rollouts.get(P) }, pass)
    const [again] = pass.decision().steps.flatMap(({ actions }) => actions)
    expect(again).toMatchObject({ record: { work: { attempt: 2, generation: 2, retry: 'now' } } })
  })
})

describe('a node at the target', () => {
  const proven = { 'verified k boot-1': minReadyMs }
  const verified = (given: Given) => {
    const { started, pass } = begun({ ...given, work: { startedAt: ago(0), ...given.work } })
    const standing = requireVerified(started, pass)
    const does = pass.decision().steps.flatMap(({ actions }) => actions.map((action) => action.is))
    return [...does, standing?.blockers[0]?.message]
  }

  test('is verified when it has been Ready for verify.minReady', () => {
    expect(verified({ facts: proven })).toEqual([undefined])
    expect(verified({ facts: { 'verified k boot-1': minReadyMs - 1 } })).toEqual([
      `the node runs ${NEW} and must stay Ready for 10 s`,
    ])
    expect(verified({ facts: proven, node: { ready: 'Unknown' } })).toEqual([
      `the kubelet reports ${NEW}, but the node is not Ready (Ready=Unknown)`,
    ])
    expect(verified({ facts: proven, node: { controlPlane: true }, away: true })).toEqual([
      `the kubelet reports ${NEW}, but pod etcd-a is missing`,
    ])
    expect(verified({ work: { provenAt: ago(0) } })).toEqual([undefined])
  })

  describe('that was Ready while its pod ran', () => {
    const waits = [`the node runs ${NEW} and must stay Ready for 10 s`]
    const ended = (result: string) => ({
      phase: 'Succeeded',
      payloadResult: { drover: 1, result, message: '', final: true } as const,
    })
    const readyFor = (ms: number) => ({ 'readyAtTarget k boot-1': ms, 'verified k boot-1': 1000 })
    const facts = readyFor(minReadyMs)

    test('has that time counted if the payload has upgraded it', () => {
      const pods = [ended('Upgraded')]
      expect(verified({ pods, facts })).toEqual([undefined])
      expect(verified({ pods, facts: readyFor(minReadyMs - 1) })).toEqual(waits)
    })

    test('has not if a script ran, or the kubelet had the version before', () => {
      expect(verified({ pods: [{ phase: 'Succeeded' }], facts })).toEqual(waits)
      expect(
        verified({ pods: [ended('Upgraded')], facts, work: { from: NEW }, beat: true }),
      ).toEqual(waits)
    })

    test("has not if the payload's pod failed after its report", () => {
      expect(verified({ pods: [{ ...ended('Upgraded'), phase: 'Failed' }], facts })).toEqual(waits)
    })

    test('has that time counted before its Job is complete', () => {
      const job = { complete: false, active: 1 }
      expect(verified({ job, pods: [ended('Upgraded')], facts })).toEqual([undefined])
    })

    test('still waits for a reboot that the Plan announces', () => {
      const work = { reboot: { bootID: 'boot-1', seconds: 120 } }
      expect(verified({ pods: [ended('Upgraded')], facts: readyFor(200_000), work })).toEqual([
        expect.stringContaining('must stay Ready for 120 s'),
      ])
    })
  })

  test('that had the version before needs a heartbeat from after the start', () => {
    const waits = ['waiting for a new heartbeat from the node']
    expect([
      verified({ facts: proven, work: { from: NEW } }),
      verified({ facts: proven, work: { from: NEW }, beat: true }),
    ]).toEqual([waits, [undefined]])
  })

  test('may be about to reboot, if it is a server and its Job does anything but upgrade Kubernetes', () => {
    const firmware = { node: { controlPlane: true }, work: { kubernetes: false }, beat: true }
    const stay = `the node runs ${NEW} and must stay Ready for 120 s, because the upgrade Job may have scheduled a reboot`
    expect(verified({ ...firmware, facts: proven })).toEqual([stay])
    expect(verified({ ...firmware, facts: { 'verified k boot-1': 120_000 } })).toEqual([undefined])
    const booted = { bootID: 'boot-0', version: NEW }
    expect(
      verified({ ...firmware, work: { kubernetes: false, server: booted }, facts: proven }),
    ).toEqual([undefined])
    expect(verified({ ...firmware, node: {}, facts: proven })).toEqual([undefined])
    expect(
      verified({ ...firmware, work: { kubernetes: false, disruptive: false }, facts: proven }),
    ).toEqual([undefined])
  })

  test('waits for a pod that still runs, until the deadline of its Job', () => {
    const runs = { job: { complete: false, deadlineSeconds: 60 }, pods: [{}] }
    expect(verified(runs)).toEqual(['pod pod-0 of the upgrade Job is still running'])
    expect(verified({ ...runs, facts: proven })).toEqual([
      'pod pod-0 of the upgrade Job is still running',
    ])
    const over = ['suspendJob', 'the upgrade Job has exceeded its deadline and is being stopped']
    expect(verified({ ...runs, facts: proven, work: { startedAt: ago(60_000) } })).toEqual(over)
    expect(verified({ ...runs, facts: proven, work: { startedAt: ago(59_999) } })).toEqual([
      'pod pod-0 of the upgrade Job is still running',
    ])
  })

  test('has what is left of its Job stopped, so that it starts no further pod', () => {
    const stops = 'the node is upgraded; stopping the upgrade Job'
    const job = { complete: false }
    expect(verified({ job, facts: proven })).toEqual(['endJob', stops])
    expect(verified({ job, facts: proven, work: { from: NEW }, beat: true })).toEqual([
      'suspendJob',
      stops,
    ])
    const suspended = { ...job, suspend: true }
    expect(verified({ job: suspended, facts: proven })).toEqual([
      'waiting for the last pod of the upgrade Job to finish',
    ])
    expect(verified({ job: { ...suspended, suspended: true }, facts: proven })).toEqual([undefined])
  })

  test('does not wait for the Job controller to report that a pod has succeeded', () => {
    const job = { complete: false, active: 1 }
    const pods = [{ phase: 'Failed' }, { phase: 'Succeeded' }]
    expect(verified({ job, pods, facts: proven })).toEqual([undefined])
    expect(verified({ job, pods })).toEqual([`the node runs ${NEW} and must stay Ready for 10 s`])
    expect(verified({ job, pods: [...pods, {}], facts: proven })).toEqual([
      'pod pod-2 of the upgrade Job is still running',
    ])
    // The Job controller may have counted a terminating pod as failed, and then replaces it.
    expect(
      verified({ job, pods: [{ phase: 'Succeeded', deleting: true }], facts: proven })[0],
    ).toBe('endJob')
  })

  test('does not wait for its deleted Job to disappear, once every pod that the Job counts is seen to have ended', () => {
    const waits = ['waiting for the last pod of the upgrade Job to finish']
    const deleted = (job: Partial<JobView>, ...pods: Partial<PodView>[]) =>
      verified({
        job: { complete: false, deleting: true, active: 0, failedPods: 0, ...job },
        pods,
        facts: proven,
      })
    const failed = { phase: 'Failed' }
    expect(deleted({ active: 1 }, failed)).toEqual([undefined])
    expect(deleted({ failedPods: 1 }, failed)).toEqual([undefined])
    expect(
      deleted({ active: 1, failedPods: 1 }, failed, { phase: 'Running', deleting: true }),
    ).toEqual(waits)
    // The watch of pods is late.
    expect(deleted({ active: 1, failedPods: 1 }, failed)).toEqual(waits)
    expect(deleted({})).toEqual(waits)
  })
})

describe('a soak', () => {
  const stands = (given: Given) => {
    const found = outcome(requireSoaked, given)
    return typeof found === 'string'
      ? found
      : found.progress && [
          found.progress.phase,
          ...found.progress.blockers.map(({ reason }) => reason),
          found.left,
        ]
  }
  const during = { delaySeconds: 600, provenAt: ago(60_000) }
  const after = { delaySeconds: 600, provenAt: ago(600_000) }

  test('begins when the node is proven, and takes it back into service', () => {
    expect(stands({})).toBeUndefined()
    expect(stands({ work: { delaySeconds: 600 } })).toEqual(['Soaking', undefined])
  })

  test('lasts its time', () => {
    expect(stands({ work: during })).toEqual(['Soaking', 'Soaking', 540_000])
    expect(stands({ work: after })).toBeUndefined()
  })

  test.each<[string, Given]>([
    ['NodeLost', { node: { ready: 'Unknown' } }],
    ['NodeNotReady', { node: { ready: 'False' } }],
    ['VersionMismatch', { node: { kubeletVersion: OLD } }],
    ['ControlPlaneAway', { node: { controlPlane: true }, away: true }],
  ])(
    'fails with %s when the node is away at its end, and has had verify.timeout to come back',
    (reason, given) => {
      const lost = (ms: number, work: Partial<Work> = after) =>
        stands({ ...given, work, facts: { 'controlPlaneDown k': ms } })
      expect(lost(timeoutMs - 1)).toEqual(['Soaking', 'Verifying', 1])
      expect(lost(timeoutMs)).toMatch(
        new RegExp(
          `^${reason}: the node is unhealthy at the end of the observation period after its upgrade: node a runs `,
        ),
      )
      expect(lost(timeoutMs, during)).toEqual(['Soaking', 'Verifying', 540_000])
    },
  )
})

describe('evidence of an upgrade', () => {
  test('needs no boot ID unless a reboot is required', () => {
    expect(hasReachedTarget(begun({ node: { bootID: '' } }).started)).toBe(true)
  })

  test('includes a changed version only for a Kubernetes upgrade that Drover started', () => {
    expect(changedVersion(aWork(plan))).toBe(true)
    expect(changedVersion(aWork(plan, { kubernetes: false }))).toBe(false)
    expect(changedVersion(aWork(plan, { adopted: true }))).toBe(false)
  })

  test('does not include the control plane when the Plan disrupts nothing', () => {
    const { started, pass } = begun({
      node: { controlPlane: true },
      away: true,
      work: { disruptive: false },
    })
    expect(controlPlaneProblem(started, pass)).toBeUndefined()
  })

  test("is requested from the node's Lease when no heartbeat is known", () => {
    const { started, pass } = begun({})
    expect(hasHeartbeatSince(started.node, pass, 0)).toBe(false)
    expect(pass.decision().questions).toMatchObject([{ kind: 'heartbeat', about: 'a' }])
  })

  test('includes a heartbeat from after the time of an announced reboot', () => {
    const given = {
      work: { reboot: { bootID: 'boot-1', seconds: 60 } },
      facts: { 'verified k boot-1': 60_000 },
    }
    expect(decisionOf(requireVerified, given).message).toBe(
      'waiting for a new heartbeat from the node',
    )
    expect(decisionOf(requireVerified, { ...given, beat: true }).message).toBeUndefined()
  })
})

describe('the time left for an upgrade that has just started', () => {
  const left = (given: Given) =>
    outcome(failIfOverdue, { ...given, work: { startedAt: ago(0), ...given.work } })
  const script: Given = { node: { ready: 'False' }, work: { kubernetes: false } }
  const endless = { complete: false, deadlineSeconds: undefined }
  const policies = [aPolicy({ verify: { timeout: '5m' } })]
  const failed = { complete: false, failed: { reason: 'DeadlineExceeded', message: '' } }

  test.each<[string, Given, number | undefined]>([
    ['an active Job on a Ready node', { job: { complete: false } }, 600_000 + 2 * timeoutMs],
    ['a deleted Job on an upgraded node', { job: undefined }, timeoutMs],
    [
      'a deleted Job on a node that is not Ready',
      { job: undefined, node: { kubeletVersion: OLD, ready: 'False' } },
      timeoutMs,
    ],
    [
      'a failed Job on a node that is not Ready',
      { job: failed, beat: true, node: { kubeletVersion: OLD, ready: 'False' } },
      timeoutMs,
    ],
    [
      'a pending reboot',
      { work: { reboot: { bootID: 'boot-1', seconds: 60 } } },
      60_000 + timeoutMs,
    ],
    ['a completed reboot', { work: { reboot: { bootID: 'boot-0', seconds: 60 } } }, timeoutMs],
    ['an active script without a deadline', { ...script, job: endless }, undefined],
    [
      'a complete script without a deadline',
      { ...script, job: { ...endless, complete: true } },
      3_600_000,
    ],
    [
      'a script that only a policy limits',
      { ...script, job: endless, world: { policies } },
      300_000,
    ],
  ])('with %s', (_what, given, expected) => {
    expect(left(given)).toEqual({ left: expected })
  })

  const job = { complete: false, suspend: true, suspended: true }
  const back = { node: { kubeletVersion: OLD }, job, beat: true, facts: { 'back k': minReadyMs } }

  test.each<[string, Given, number]>([
    ['it is not confirmed', { job: { ...job, suspended: false } }, timeoutMs],
    ['the Job was resumed', { job: { ...job, suspend: false } }, 600_000 + 2 * timeoutMs],
    ['the Job is a script', { work: { kubernetes: false } }, timeoutMs],
    ['the node is at the target', { node: { kubeletVersion: NEW } }, timeoutMs],
    ['the node is not Ready', { node: { kubeletVersion: OLD, ready: 'False' } }, timeoutMs],
  ])('is not cut short by a suspension if %s', (_what, given, expected) => {
    expect(left({ ...back, ...given })).toEqual({ left: expected })
  })

  test("is none when a script fails, even if its version equals the kubelet's", () => {
    expect(left({ job: failed, work: { kubernetes: false } })).toMatch(/^JobFailed: Job /)
  })
})

describe('the record of a failure', () => {
  const failureOf = (given: Given) =>
    actionsOf(decisionOf(failIfOverdue, given), 'patchNode')[0]?.record.past?.[P]

  test("does not blame the kubelet's version for a script", () => {
    expect(failureOf({ work: { kubernetes: false } })).toMatchObject({ reason: 'JobFailed' })
  })

  test("contains the pod's log", () => {
    const world = {
      answers: answers('log', [['uid-pod-0', { at: 0, is: 'Ok', value: 'disk full' }]]),
    }
    expect(failureOf({ pods: [{ ranContainer: true }], world })).toMatchObject({ log: 'disk full' })
  })

  test('notes that the node was lost before any container ran, even if it has returned', () => {
    expect(decisionOf(failIfOverdue, { node: { ready: 'Unknown' } }).timers).toContain('lost k')
    expect(failureOf({ facts: { 'lost k': 1000 } })).toMatchObject({
      lost: { jobUID: 'uid-job', from: OLD },
    })
  })

  test.each([true, false])('keeps the cordon only if a container ran: %s', (ranContainer) => {
    const { started, pass } = begun({
      node: { ready: 'False', unschedulable: true, cordonOwner: FIELD_MANAGER },
      pods: [{ ranContainer }],
      world: { policies: [aPolicy({ failure: { uncordonOnFailure: 'IfUnchanged' } })] },
    })
    const cordon = { plan: P, at: ago(0) }
    const node = { ...started.node, record: aRecord('a', { work: started.work, cordon }) }
    failIfOverdue({ ...started, node }, pass)
    const cordons = actionsOf(pass.decision(), 'patchNode').map(({ record }) => record.cordon)
    expect(cordons).toEqual([ranContainer ? cordon : undefined])
  })
})

describe('a pod that is left on a verified node', () => {
  const decided = (given: Given) =>
    decisionOf(requireVerified, {
      pods: [{}],
      work: { startedAt: ago(60_000) },
      facts: { 'verified k boot-1': minReadyMs },
      ...given,
    })

  test('is not waited for indefinitely after its Job has ended', () => {
    expect(decided({}).wakeAt).toBe(NOW.mono + timeoutMs)
  })

  test('is stopped with its Job while it is Pending', () => {
    const decision = decided({ job: { complete: false }, pods: [{ phase: 'Pending' }] })
    expect(actionsOf(decision, 'endJob')).toHaveLength(1)
  })

  test.each([
    [61, NOW.mono + 1000],
    [60, undefined],
    [undefined, undefined],
  ])('requests a reconcile only for a future deadline: %s s', (deadlineSeconds, wakeAt) => {
    expect(decided({ job: { complete: false, deadlineSeconds } }).wakeAt).toBe(wakeAt)
  })

  test.each<[string, Given['job']]>([
    ['suspended', { complete: false, suspend: true, deadlineSeconds: 3600 }],
    ['deleted', undefined],
  ])('causes no write to an overdue Job that is already %s', (_what, job) => {
    expect(decided({ job, facts: {}, work: { startedAt: ago(3_600_000) } })).toMatchObject({
      steps: [],
      message: 'pod pod-0 of the upgrade Job is still running',
    })
  })
})

describe('gates at NodeEnd', () => {
  const world = { policies: [aPolicy({ gates: [{ name: 'g', at: ['NodeEnd'], object }] })] }

  test('start a wait, which ends with their result rather than at a time', () => {
    const decision = decisionOf(requireEndGatesAndHooks, { world, work: { gated: true } })
    expect(decision.message).toContain('waiting for gate "g"')
    expect(decision.timers).toContain('waitsForEnd k')
    expect(decision.wakeAt).toBeUndefined()
  })

  test.each<[string, Given]>([
    ['the node has passed them', { world, work: { gated: true, provenAt: ago(0) } }],
    ['they have been removed', { work: { gated: true } }],
  ])('start no wait once %s', (_what, given) => {
    const decision = decisionOf(requireEndGatesAndHooks, given)
    expect(decision.message).toBeUndefined()
    expect(decision.timers).not.toContain('waitsForEnd k')
  })
})

describe('the cause of a failure, after the Job has failed', () => {
  const exited = (createdAt: number, message: string, reason = 'Error'): Partial<PodView> => ({
    phase: 'Failed',
    ranContainer: true,
    createdAt,
    exit: { code: 1, reason, message },
  })
  const reporting = (createdAt: number, result: string, message: string): Partial<PodView> => ({
    ...exited(createdAt, ''),
    payloadResult: { drover: 1, result, message, final: true },
  })

  function judged(pods: readonly Partial<PodView>[], ready: NodeView['ready'] = 'True') {
    const { started, pass } = begun({
      node: { kubeletVersion: OLD, ready },
      job: { complete: false, failed: { reason: 'BackoffLimitExceeded', message: '' } },
      facts: { 'silent k': timeoutMs, 'jobEnded k': timeoutMs },
      beat: true,
      pods,
    })
    // Only the log of the last pod has been read.
    const log = { is: 'Ok', value: '', at: NOW.mono }
    const ask = (_: string, uid: string) => (uid === started.pods.at(-1)?.uid ? log : undefined)
    const report = failIfOverdue(started, Object.assign(pass, { ask }))
    const [failure] = pass
      .decision()
      .steps.flatMap(({ actions }) => actions)
      .flatMap((action) => (action.is === 'patchNode' ? (action.record.past?.[P] ?? []) : []))
    return failure === undefined ? report?.blockers[0]?.message : [failure.reason, failure.cause]
  }

  test('is the error of the last pod', () => {
    expect(judged([exited(1, 'no space')])).toEqual([
      'JobFailed',
      'no space (its pod failed with exit code 1)',
    ])
  })

  test("is the payload's verdict, not a later pod's reference to it", () => {
    const pods = [reporting(1, 'RolledBack', 'unknown flag'), reporting(2, 'AlreadyTried', 'tried')]
    expect(judged(pods)).toEqual(['JobFailed', 'unknown flag'])
  })

  test('is not the exit code of a pod if the node is lost', () => {
    expect(judged([exited(1, 'no space')], 'Unknown')).toEqual(['NodeLost', undefined])
  })

  test('is awaited if it is in the log of an earlier pod', () => {
    expect(judged([exited(1, ''), exited(2, '', 'Unknown')])).toBe('reading the log of pod pod-0')
  })
})

test("a silent node does not get its Job's deadline for a restart, as it does for a script", () => {
  const silent = (restart: boolean) =>
    outcome(failIfOverdue, {
      node: { ready: 'Unknown' },
      work: { kubernetes: false, restart, startedAt: ago(timeoutMs) },
      job: { complete: false, active: 1, deadlineSeconds: 3600 },
      facts: { 'silent k': timeoutMs },
    })
  expect(silent(true)).toMatch(/^NodeLost: .* after the restart started$/)
  expect(silent(false)).toEqual({ left: 3_600_000 - timeoutMs })
})

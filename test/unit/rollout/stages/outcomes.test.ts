/** How work on a node ends: what its record, its labels and its cordon are then. */
import { describe, expect, test } from '@jest/globals'
import type { Work } from '../../../../src/api/state/record.ts'
import { createReconcile, type Reconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { Rollout } from '../../../../src/rollout/reconcile/rollout.ts'
import type { JobView, NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import {
  fail,
  finish,
  releaseUndrained,
  releaseUnstarted,
} from '../../../../src/rollout/stages/outcomes.ts'
import {
  aBlocked,
  aFailure,
  aJob,
  aNode,
  aPlan,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  NOW,
  settings,
} from '../../../support/rollout/build.ts'

const P = 'system-upgrade/p'
const LABEL = 'plan.upgrade.cattle.io/p'
const postCompleteLabels = { release: '$(LATEST_VERSION)' }
const HASH = hashOf(aPlan('p'))
const plan = (latestHash = HASH) =>
  aPlan(
    'p',
    { postCompleteLabels },
    { status: { applying: ['a'], latestHash, latestVersion: 'v1.33.4-rke2r1' } },
  )

interface Scene {
  readonly rollout: Rollout
  readonly node: NodeView
  readonly work: Work
  readonly pass: Reconcile
}

/** The PATCH with which the work ends, and everything that is done. */
function ends(
  end: (scene: Scene) => unknown,
  {
    view = plan(),
    work: more = {},
    record = {},
    labels = {},
    world = {},
  }: {
    view?: ReturnType<typeof plan>
    work?: Partial<Work>
    record?: Parameters<typeof aRecord>[1]
    labels?: Record<string, string>
    world?: Parameters<typeof aWorld>[0]
  } = {},
) {
  const work = aWork(view, more)
  const cordon = { at: '2026-03-02T11:59:00Z', plan: P }
  const node = aNode('a', {
    unschedulable: true,
    cordonOwner: 'drover',
    labels,
    record: aRecord('a', { cordon, ...record, work }),
  })
  const pass = createReconcile(aWorld({ plans: [view], nodes: [node], ...world }))
  readPlans(pass)
  const rollout = pass.rollouts.get(view.key)
  if (rollout === undefined) throw new Error('no rollout')
  end({ rollout, node, work, pass })
  const done = pass.decision().steps.flatMap(({ actions }) => actions)
  const [patch] = done.flatMap((action) => (action.is === 'patchNode' ? [action] : []))
  if (patch === undefined) throw new Error('no PATCH')
  return { patch, lifts: patch.unschedulable === false, does: done.map((action) => action.is) }
}

describe('a node that is done', () => {
  const finished = (given: Parameters<typeof ends>[1] = {}) =>
    ends(
      ({ pass, ...of }) =>
        finish(
          {
            ...of,
            key: 'k',
            work: { ...of.work, startedAt: '2026-03-02T11:59:30Z', jobUID: 'uid-job' },
          },
          pass,
        ),
      given,
    )

  test("gets the Plan's labels and is uncordoned; what went before is forgotten", () => {
    const record = { past: { [P]: aFailure(plan()) }, blocked: { [P]: aBlocked(plan()) } }
    const { patch, lifts } = finished({ record })
    expect(patch.labels).toEqual({ [LABEL]: HASH, release: 'v1.33.4-rke2r1' })
    expect([lifts, patch.record]).toEqual([true, { v: 1, nodeUID: 'uid-a', past: {}, blocked: {} }])
  })

  test('gets only the hash if the Plan has changed meanwhile, or no longer selects it', () => {
    expect(finished({ work: { hash: 'older' } }).patch.labels).toEqual({ [LABEL]: 'older' })
    expect(finished({ view: plan('newer') }).patch.labels).toEqual({ [LABEL]: HASH })
    expect(finished({ labels: { [LABEL]: 'disabled' } }).patch.labels).toEqual({ [LABEL]: HASH })
  })
})

describe('a node that has failed', () => {
  const failure = {
    reason: 'JobFailed',
    message: 'x'.repeat(600),
    log: `${'y'.repeat(1024)}end`,
    intact: false,
  } as const
  const failed = (
    more: object = {},
    job?: Partial<JobView>,
    given: Parameters<typeof ends>[1] = {},
  ) =>
    ends(
      ({ pass, ...of }) =>
        fail(
          { ...of, job: job === undefined ? undefined : aJob('job', 'a', job) },
          { ...failure, ...more },
          pass,
        ),
      given,
    )

  test('keeps the remedy at the end of a long message', () => {
    const { patch } = failed({ message: `problem ${'detail '.repeat(100)}remedy` })
    expect(patch.record.past?.[P]?.message).toMatch(/^problem .{400,497} remedy$/)
  })

  test('has in its record why, at which attempt, and the end of the log', () => {
    const { patch } = failed({}, undefined, {
      work: { attempt: 3, retry: '7', generation: 2, snapshot: 's' },
    })
    const outcome = patch.record.past?.[P]
    expect(outcome).toMatchObject({
      hash: HASH,
      result: 'Failed',
      attempts: 3,
      reason: 'JobFailed',
      retrySeen: '7',
      generation: 2,
      snapshot: 's',
    })
    expect([outcome?.message.length, outcome?.log?.length, outcome?.log?.endsWith('end')]).toEqual([
      512,
      1024,
      true,
    ])
    expect(patch.record.work).toBeUndefined()
    const silent = failed({}, undefined, {
      world: { settings: { ...settings, failureLog: false } },
    }).patch.record.past?.[P]
    for (const key of ['log', 'snapshot', 'lost'])
      expect(JSON.stringify(silent)).not.toContain(`"${key}":`)
  })

  test('has its Job suspended first, if that could start another pod', () => {
    expect(failed({}, {}).does).toEqual(['suspendJob', 'patchNode', 'event', 'event'])
    expect([failed({}, { complete: true }).does[0], failed().does[0]]).toEqual([
      'patchNode',
      'patchNode',
    ])
  })

  test('stays cordoned, unless nothing has run on it', () => {
    expect([failed().lifts, failed({ intact: true }).lifts]).toEqual([false, true])
  })
})

test('a node that is given back is uncordoned, and the event says whether it was touched', () => {
  const back = (work: Partial<Work>) => {
    let said = ''
    const { lifts, patch } = ends(
      ({ node, work: own, pass }) => {
        releaseUnstarted(node, own, 'why', pass)
        said = pass
          .decision()
          .steps.flatMap(({ actions }) =>
            actions.flatMap((action) => (action.is === 'event' ? [action.message] : [])),
          )
          .join()
      },
      { work },
    )
    return [lifts, patch.record.work, said]
  }
  expect(back({})).toEqual([
    true,
    undefined,
    `Plan ${P}: node released before its upgrade started: why`,
  ])
  expect(back({ deletions: 1 })).toEqual([
    true,
    undefined,
    `Plan ${P}: node released after its upgrade Job was deleted: why`,
  ])
})

test('a drain that did not end in time is counted for each hash; in quarantine the node stays cordoned', () => {
  const undrained = (how: 'Release' | 'Quarantine', before?: Parameters<typeof aBlocked>[1]) =>
    ends(
      ({ pass, ...of }) =>
        releaseUndrained({ ...of, job: undefined, claimSeenAt: NOW }, how, 'left: web', pass),
      {
        record: before === undefined ? {} : { blocked: { [P]: aBlocked(plan(), before) } },
      },
    )
  const attempts = (before?: Parameters<typeof aBlocked>[1]) =>
    undrained('Release', before).patch.record.blocked?.[P]?.attempts
  expect([attempts(), attempts({ attempts: 2 }), attempts({ attempts: 2, hash: 'older' })]).toEqual(
    [1, 3, 1],
  )
  expect([undrained('Release').lifts, undrained('Quarantine').lifts]).toEqual([true, false])
})

/**
 * What becomes of a slot in `status.applying`: kept, given back, or taken again before or after
 * other nodes.
 */
import { describe, expect, test } from '@jest/globals'
import type { FailureRecord } from '../../../../src/api/state/record.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { advanceNodes } from '../../../../src/rollout/stages/advance-nodes.ts'
import {
  aBlocked,
  aFailure,
  aNode,
  answers,
  aPlan,
  aPolicy,
  aPulled,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  withPlanState,
} from '../../../support/rollout/build.ts'

const P = 'system-upgrade/p'
const taken = (
  names: readonly string[] = ['a'],
  spec: Parameters<typeof aPlan>[1] = {},
  annotations = {},
) => aPlan('p', spec, { status: { applying: [...names] }, annotations })
const plan = taken()
const HASH = hashOf(plan)
const DONE = { 'plan.upgrade.cattle.io/p': HASH }
const other = aPlan('q', { nodeSelector: { matchLabels: { none: 'none' } } })

interface Given {
  readonly view?: KnownPlan
  readonly node?: Partial<NodeView>
  readonly world?: Parameters<typeof aWorld>[0]
}

function walked({ view = plan, node = {}, world = {} }: Given) {
  const drained = answers('drain', [
    ['a', { at: NOW.mono, is: 'Ok', value: { pods: [], daemonSets: new Set<string>() } }],
  ])
  const pass = createReconcile(
    aWorld({ plans: [view, other], nodes: [aNode('a', node)], answers: drained, ...world }),
  )
  readPlans(pass)
  const rollout = pass.rollouts.get(view.key)
  if (rollout === undefined) throw new Error('no rollout')
  const { kept, again, retry, failed } = advanceNodes(rollout, pass)
  const report = pass.report(view.key).nodes.get('a')
  const named = (nodes: readonly NodeView[]) => nodes.length === 1
  return {
    slot: named(again)
      ? 'again'
      : named(retry)
        ? 'retry'
        : named(failed)
          ? 'failed'
          : kept.includes('a')
            ? 'kept'
            : 'free',
    says: report && [report.phase, ...report.blockers.map(({ reason }) => reason)],
    does: pass.decision().steps.flatMap(({ actions }) => actions.map((action) => action.is)),
    wakes: pass.decision().wakeAt,
    free: pass.slots(view.key).size === 0,
  }
}
const slot = (given: Given) => walked(given).slot
const record = (more: Parameters<typeof aRecord>[1]) => ({ record: aRecord('a', more) })

describe('a slot is given back', () => {
  test.each<[string, Given]>([
    ['the node is gone', { view: taken(['gone']) }],
    ['the node is done', { node: { labels: DONE } }],
    [
      'the Plan no longer selects it',
      { node: { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } } },
    ],
    ['another Plan works on it', { node: record({ work: aWork(other) }) }],
    ['its drain has to wait', { node: record({ blocked: { [P]: aBlocked(plan) } }) }],
    [
      'it has failed, and the Plan no longer selects it',
      {
        node: {
          ...record({ past: { [P]: aFailure(plan) } }),
          labels: { 'plan.upgrade.cattle.io/p': 'disabled' },
        },
      },
    ],
  ])('when %s', (_why, given) => {
    expect(walked(given)).toMatchObject({ slot: 'free', free: true })
  })

  test('when nobody has followed the claim up for fifteen seconds', () => {
    const after = (ms: number) => {
      const since = new Map([
        [`unknownClaim uid-p/${HASH}/uid-a`, { wall: NOW.wall - ms, mono: NOW.mono - ms }],
      ])
      const { slot: found, wakes } = walked({ world: { timers: since } })
      return [found, wakes]
    }
    expect([after(14_999), after(15_000)]).toEqual([
      ['kept', NOW.mono + 1],
      ['free', undefined],
    ])
  })
})

describe('a slot is kept', () => {
  test('while the node is worked on, and while its record cannot be read', () => {
    expect(slot({ node: record({ work: aWork(plan) }) })).toBe('kept')
    expect(walked({ node: { record: { is: 'Failed', error: 'not JSON' } } })).toMatchObject({
      slot: 'kept',
      says: ['Pending', 'RecordUnreadable'],
      does: [],
    })
  })

  test('for a node whose upgrade has started, although nobody wrote it into the status', () => {
    const started = { startedAt: '2026-03-02T11:59:30Z', jobUID: 'uid-job' }
    const world = { jobs: [] }
    const works = (more: object, view = taken([])) =>
      slot({ view, world, node: { ...record({ work: aWork(plan, more) }), controlPlane: true } })
    expect([works(started), works({})]).toEqual(['kept', 'free'])
    // Its Plan was deleted and made again. Should the upgrade fail, the other servers have to wait.
    expect(works({ ...started, planUID: 'older' })).toBe('kept')
  })

  test('for what SUC has left, also while another Plan works on it', () => {
    const left = { ...plan, state: { is: 'Ok' as const, value: { v: 1 as const, adopt: ['a'] } } }
    expect(walked({ view: left, node: record({ work: aWork(other) }) })).toMatchObject({
      slot: 'kept',
      says: ['Pending', 'NodeBusy'],
    })
    expect(slot({ view: left, node: { unschedulable: true } })).toBe('kept')
    const cordon = { at: '2026-03-02T11:59:00Z', plan: 'system-upgrade/p', adopted: 'suc' }
    expect(slot({ node: { unschedulable: true, cordonOwner: 'suc', ...record({ cordon }) } })).toBe(
      'again',
    )
  })
})

describe('a confirmed claim', () => {
  const confirmed = new Set([`uid-p/${HASH}/uid-a`])

  test('is carried out, unless a guard has closed meanwhile', () => {
    expect(walked({ world: { confirmed } })).toMatchObject({
      slot: 'kept',
      says: ['Preflight'],
      does: ['patchNode'],
    })
    expect(walked({ world: { confirmed }, node: { ready: 'False' } })).toMatchObject({
      slot: 'free',
      says: ['Pending', 'NodeNotReady'],
      does: [],
    })
  })

  test('keeps its slot while the record may be on its way', () => {
    const after = (ms: number) => {
      const since = new Map([
        [`recordWritten uid-p/${HASH}/uid-a`, { wall: NOW.wall - ms, mono: NOW.mono - ms }],
      ])
      return slot({ world: { confirmed, timers: since }, node: { ready: 'False' } })
    }
    expect([after(1000), after(600_000)]).toEqual(['kept', 'free'])
  })
})

describe('a node that has failed', () => {
  const failed = (
    more: Partial<FailureRecord> = {},
    node: Partial<NodeView> = {},
    given: Given = {},
  ) => walked({ ...given, node: { ...record({ past: { [P]: aFailure(plan, more) } }), ...node } })

  test('keeps its slot until a person has put it right, and is then taken before all others', () => {
    expect(failed()).toMatchObject({ slot: 'failed', says: ['Failed', 'PreviousFailure'] })
    expect(failed({}, {}, { view: taken(['a'], {}, { 'drover.io/retry': '1' }) }).slot).toBe(
      'again',
    )
    expect(
      failed({ retrySeen: '1' }, {}, { view: taken(['a'], {}, { 'drover.io/retry': '1' }) }).slot,
    ).toBe('failed')
    expect(failed({ generation: 2 }).slot).toBe('again')
  })

  test('at an older hash is taken first, once the new one is known', () => {
    expect(failed({ hash: 'older' }).slot).toBe('again')
    expect(
      failed(
        { hash: 'older' },
        {},
        { view: taken(['a'], { version: '', channel: 'https://c.example' }) },
      ).slot,
    ).toBe('failed')
  })

  test('is tried again by itself as often as the policy says, after all others', () => {
    const view = withPlanState(plan)
    const policies = [aPolicy({ failure: { retries: 1, backoff: { base: '2m', cap: '10m' } } })]
    const at = (text: string, attempts = 1) =>
      failed({ at: text, attempts }, {}, { view, world: { policies } })
    expect(at('2026-03-02T11:58:00Z').slot).toBe('retry')
    expect(at('2026-03-02T11:58:01Z')).toMatchObject({
      slot: 'failed',
      says: ['Failed', 'BackingOff'],
      wakes: NOW.mono + 1000,
    })
    expect(at('2026-03-02T11:00:00Z', 2)).toMatchObject({
      slot: 'failed',
      says: ['Failed', 'PreviousFailure'],
    })
  })

  test('and is at the target after all is done when it has stayed Ready', () => {
    const observed = { heartbeats: new Map([['a', { after: NOW.mono }]]) }
    const recovers = (
      ms: number,
      more: Parameters<typeof aWorld>[0] = {},
      node: Partial<NodeView> = {},
    ) => {
      const since = new Map([
        [`recovered uid-a ${HASH}`, { wall: NOW.wall - ms, mono: NOW.mono - ms }],
      ])
      const { says, does } = failed(
        {},
        { kubeletVersion: NEW, ...node },
        { world: { timers: since, observed, ...more } },
      )
      return [says?.[0], ...does]
    }
    expect([recovers(9999), recovers(10_000)]).toEqual([
      ['Verifying'],
      ['Done', 'patchNode', 'event'],
    ])
    expect(recovers(10_000, { observed: {} })).toEqual(['Verifying'])
    expect(recovers(10_000, {}, { ready: 'False' })).toEqual(['Failed'])
    const labels = { 'upgrade.cattle.io/plan': 'p', 'upgrade.cattle.io/node': 'a' }
    expect(
      recovers(10_000, { pods: [aPulled('apply', 'a', { labels, phase: 'Running' })] }),
    ).toEqual(['Failed'])
  })
})

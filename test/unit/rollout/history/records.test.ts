/** The records from which `drover rollback` finds the way back. */
import { describe, expect, test } from '@jest/globals'
import type { NodeUpgrade } from '../../../../src/api/plan/status.ts'
import { parseVersion, toTagForm } from '../../../../src/api/releases/version.ts'
import type { PlanHistory, RolloutRecord } from '../../../../src/api/state/history.ts'
import { crdRisksOf, requireCrdsKept } from '../../../../src/rollout/guards/bundled-crds.ts'
import { beginRecord } from '../../../../src/rollout/history/begin.ts'
import { hasClusterRun } from '../../../../src/rollout/history/cluster-rollouts.ts'
import { crdsToRecord } from '../../../../src/rollout/history/crds.ts'
import { hasFinished } from '../../../../src/rollout/history/observe.ts'
import { rolloutRecordsOf } from '../../../../src/rollout/history/unrecorded.ts'
import { advanceNodes } from '../../../../src/rollout/stages/advance-nodes.ts'
import { progressOf } from '../../../../src/rollout/status/progress.ts'
import { writeHistory } from '../../../../src/rollout/status/rollout-record.ts'
import {
  actions,
  aFailed,
  aFailure,
  answers,
  aPlan,
  aServer,
  NEW,
  OLD,
} from '../../../support/rollout/build.ts'
import {
  askGuard,
  claimed,
  inReconcile,
  justRead,
  rollbackPlan,
  type Setup,
  TIME,
} from '../one-reconcile.ts'
import { aRolloutRecord, detailsOf, withHistory } from './build.ts'

const plan = aPlan('p')
const record = aRolloutRecord()
const NEXT = 'v1.33.5+rke2r1'
const done = aServer('a', {
  kubeletVersion: NEW,
  labels: { 'plan.upgrade.cattle.io/p': record.hash },
})

/** Undefined if the reconcile does not write the history. */
function recordsAfter(setup: Setup): readonly RolloutRecord[] | undefined {
  const { decision } = inReconcile({ nodes: [aServer('a')], ...setup }, (rollout, reconcile) => {
    const slots = advanceNodes(rollout, reconcile)
    writeHistory(progressOf(rollout, slots, { claims: [], line: [] }, reconcile), reconcile)
  })
  const [write] = actions(decision, 'writeHistory')
  return write && (JSON.parse(write.text) as PlanHistory).rollouts
}

describe('a record', () => {
  test('is not written while nothing changes', () => {
    expect(recordsAfter({ plan: withHistory(plan, [record]) })).toBeUndefined()
  })

  test.each([
    ['Complete', 'its last node is done', NEW, done],
    ['Complete', 'the target changes as its last node is done', NEXT, done],
    ['Superseded', 'the target changes before that', NEXT, aServer('a')],
  ])('is %s when %s', (outcome, _when, version, node) => {
    expect(
      recordsAfter({ plan: withHistory(aPlan('p', { version }), [record]), nodes: [node] }),
    ).toMatchObject([{ id: 'first', outcome, endedAt: TIME }])
  })

  test('shows a server as done even if no reconcile saw it in progress', () => {
    expect(recordsAfter({ plan: withHistory(plan, [record]), nodes: [done] })).toMatchObject([
      { details: { servers: [{ state: 'Done', runs: NEW }] } },
    ])
  })

  test('does not trust a label after a failure has left another release on the node', () => {
    const failure = { hash: 'next', releasesLeft: [toTagForm(NEXT)] }
    const nodes = [{ ...done, record: aFailed(plan, 'a', failure).record }]
    const { result } = inReconcile({ nodes }, (rollout, reconcile, node) =>
      hasFinished(node, { record, rollout, reconcile }),
    )
    expect(result).toBe(false)
  })

  test('of a rollback begins without a claim', () => {
    expect(recordsAfter({ plan: rollbackPlan() })).toMatchObject([
      { kind: 'Rollback', undoes: NEW, target: OLD },
    ])
  })

  test('of a script replaces no release', () => {
    const script = aPlan('p', { upgrade: { image: 'script' }, version: 'v2' })
    const { result } = inReconcile({ plan: script }, (rollout, reconcile) =>
      beginRecord(rollout, undefined, reconcile),
    )
    expect(result).toMatchObject({ kubernetes: false, target: 'v2', from: [] })
  })

  test('is reopened when the Plan returns to its target, unless another rollout has begun', () => {
    const returned = withHistory(plan, [{ ...record, closed: true, outcome: 'Superseded' }])
    const later = withHistory(aPlan('q', { version: NEXT }), [
      aRolloutRecord({ id: 'second', target: NEXT, startedAt: TIME }),
    ])
    expect(recordsAfter({ plan: returned })).toEqual([record])
    expect(recordsAfter({ plan: returned, plans: [later] })).toBeUndefined()
  })
})

test.each([
  [true, 'a server of another Plan', 'q', detailsOf([{}])],
  [true, "all of the Plan's agents", 'p', detailsOf([], [OLD])],
  [false, 'only some of its agents', 'p', detailsOf([], [OLD, NEW])],
  [false, 'the agents of another Plan', 'q', detailsOf([], [OLD])],
  [false, 'no node', 'p', detailsOf([])],
])('%s: the cluster has run a version with which %s began', (hasRun, _who, name, details) => {
  const recorded = withHistory(aPlan(name), [aRolloutRecord({ details })]).plan
  const asking = name === 'p' ? recorded : plan.plan
  expect(hasClusterRun(parseVersion(OLD)!, asking, [recorded], [])).toBe(hasRun)
})

describe('the bundled CRDs', () => {
  const charts = { traefik: [{ group: 'traefik.io', plurals: ['middlewares'], storage: 'v1' }] }
  const reads = answers('crdInventory', [[`${plan.uid} ${record.hash}`, justRead(charts)]])
  const afterAttempts = (attempts: number): Setup => {
    const past = { [plan.key]: aFailure(plan, { attempts, machine: 'Unchanged' }) }
    return { nodes: [aServer('a', claimed('a', {}, { past }))] }
  }

  test.each<[boolean, string, Setup]>([
    [true, 'no server has started', { plan: withHistory(plan, [record]) }],
    [true, 'one attempt has changed nothing', afterAttempts(1)],
    [false, 'an earlier attempt may have changed them', afterAttempts(2)],
    [
      false,
      'a server was rolled back',
      {
        plan: withHistory(plan, [
          aRolloutRecord({ details: detailsOf([{ state: 'RolledBack' }]) }),
        ]),
      },
    ],
    [
      false,
      'the release has a reading',
      { plan: withHistory(plan, [], [{ release: OLD, charts }]) },
    ],
  ])('are recorded: %s if %s', (isRecorded, _when, setup) => {
    const { result } = inReconcile(
      { nodes: [aServer('a', claimed('a'))], answers: reads, ...setup },
      crdsToRecord,
    )
    expect(result).toEqual(isRecorded ? { release: OLD, charts } : undefined)
  })

  const goingBack = (release: string, kubeletVersion = NEXT): Setup => ({
    plan: withHistory(aPlan('p', { version: OLD }), [], [{ release, charts }]),
    nodes: [aServer('a', { kubeletVersion })],
  })

  test.each([
    [OLD, NEXT, true],
    [NEW, NEXT, true],
    [NEXT, NEXT, false],
    ['v1.33.2+rke2r1', NEXT, false],
    ['v1.34.1+rke2r1', 'v1.34.2+rke2r1', false],
  ])(
    'of %s stand for those of the target when a server goes back from %s: %s',
    (release, from, stands) => {
      const { result } = inReconcile(goingBack(release, from), (rollout, reconcile, node) =>
        crdRisksOf(rollout, node, reconcile),
      )
      expect(result.stepBack?.recorded).toEqual(stands ? charts : undefined)
    },
  )

  test.each([
    [120_000, undefined],
    [120_001, 'CheckingCrds'],
  ])('are compared with a reading of at most two minutes ago: %i ms', (ageMs, reason) => {
    const installed = answers('crdInventory', [['now', justRead(charts, ageMs)]])
    expect(askGuard(requireCrdsKept, { ...goingBack(OLD), answers: installed })?.reason).toBe(
      reason,
    )
  })
})

describe('from the status of a release without records', () => {
  const upgrade = (
    version: string,
    hour: number,
    more: Partial<NodeUpgrade> = {},
  ): NodeUpgrade => ({
    node: 'a',
    from: OLD,
    version: toTagForm(version),
    claimedAt: `2026-03-01T${hour}:00:00Z`,
    doneAt: `2026-03-01T${hour}:05:00Z`,
    ...more,
  })
  function reconstructed(...history: NodeUpgrade[]) {
    const status = { history, latestVersion: toTagForm(NEW), latestHash: record.hash }
    return rolloutRecordsOf(aPlan('p', {}, { status }).plan, [done, aServer('b')])
  }

  test('a server that was only claimed is pending', () => {
    const onlyClaimed = { node: 'b', from: OLD, version: toTagForm(NEW), claimedAt: TIME }
    const servers = [
      { name: 'a', from: OLD, state: 'Done', runs: NEW },
      { name: 'b', from: OLD, state: 'Pending', runs: OLD },
    ]
    expect(reconstructed(upgrade(NEW, 10), onlyClaimed)).toMatchObject([
      { outcome: 'InProgress', from: [OLD], details: { servers } },
    ])
  })

  test('only the last rollout of the current version is open', () => {
    expect(
      reconstructed(
        upgrade(NEW, 10),
        upgrade(NEXT, 11, { from: NEW }),
        upgrade(NEW, 12, { from: NEXT }),
      ),
    ).toMatchObject([
      { kind: 'Upgrade', target: NEW, closed: true, hash: '', nodes: 1 },
      { kind: 'Upgrade', target: NEXT, closed: true, hash: '', nodes: 1 },
      { kind: 'Rollback', undoes: NEXT, closed: undefined, hash: record.hash, nodes: 2 },
    ])
  })
})

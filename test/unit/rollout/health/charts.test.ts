import { describe, expect, test } from '@jest/globals'
import { chartReadNeeds } from '../../../../src/rollout/health/charts.ts'
import { readAddOns } from '../../../../src/rollout/health/read-add-ons.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  aNode,
  answers,
  aPlan,
  aRecord,
  aServer,
  aWork,
  NEW,
  NOW,
  OLD,
} from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { inReconcile, justRead } from '../one-reconcile.ts'
import { componentsOf, done, fault, play, WATCH } from './play.ts'

const STOP = { health: { onDegraded: 'Stop' } }
const chart = () => [fault({ kind: 'Job', name: 'helm-install-rke2-canal', origin: 'Release' })]
const upgraded = (more: Partial<NodeView> = {}) => done('s1', more, aServer)

test('a chart has no deadline while the servers differ', () => {
  const nodes = () => [upgraded(), aServer('s2')]
  expect(componentsOf({ minutes: 15, policy: { paused: true }, nodes, faults: chart })).toEqual([
    'Job/helm-install-rke2-canal Settling WaitingForServers',
  ])
})

test.each([
  ['stops no server', aServer('next'), ['next']],
  ['stops an agent', aNode('next'), []],
])('with Stop, an unfinished chart %s', (_name, next, applying) => {
  const nodes = () => [upgraded(), next]
  const { status } = play({ minutes: 0, pulled: true, policy: STOP, nodes, faults: chart })
  expect(status.applying).toEqual(applying)
})

test('the time for the new Jobs does not run while the last server is in progress', () => {
  const work = aWork(aPlan('q'), { startedAt: new Date(NOW.wall).toISOString() })
  const charts = { version: OLD, at: NOW.wall - MINUTE }
  const { planState, status } = play({
    minutes: 3,
    policy: STOP,
    health: { ...WATCH, round: 1, phase: 'Active', baseline: {}, charts },
    nodes: () => [upgraded({ record: aRecord('s1', { work }) }), aNode('a')],
  })
  expect(planState.health?.charts).toEqual(charts)
  expect(status.leadingHold?.message).toContain('have not been checked yet')
})

describe('with stepThroughMinors, an unfinished chart', () => {
  test.each([
    ['stops the next minor version', aServer('n', { kubeletVersion: 'v1.32.9+rke2r1' }), []],
    ['does not stop a patch release', aServer('n'), ['n']],
    ['does not stop a cluster whose servers are not nodes', aNode('n'), ['n']],
  ])('%s', (_name, node, applying) => {
    const { status } = play({
      minutes: 0,
      pulled: true,
      policy: { versionPath: { stepThroughMinors: true } },
      nodes: () => [node],
      faults: chart,
    })
    expect(status.applying).toEqual(applying)
  })
})

test.each([
  ['Protect', 'installed', ['a'], () => []],
  ['Protect', 'unfinished', [], chart],
  ['Report', 'installed', [], () => []],
])(
  'under %s with %s charts, a verified server is followed at once by %j',
  (workloads, _name, applying, faults) => {
    const work = aWork(aPlan('q'), { startedAt: new Date(NOW.wall).toISOString() })
    const charts = { version: OLD, at: NOW.wall - MINUTE }
    const { status } = play({
      minutes: 1,
      pulled: true,
      policy: { ...STOP, workloads },
      health: { ...WATCH, round: 1, phase: 'Active', baseline: {}, charts },
      nodes: (minute) => [
        upgraded(minute < 1 ? { record: aRecord('s1', { work }) } : {}),
        aNode('a'),
      ],
      faults,
    })
    expect(status.applying).toEqual(applying)
  },
)

test.each([
  ['20 seconds', 20_000, false],
  ['5 seconds', 5000, true],
  ['an hour', 60 * MINUTE, true],
])("under Protect, with K3s's newest Job %s old", (_age, ageMs, waits) => {
  const charts = { version: 'v1.33.3+k3s1', at: NOW.wall - MINUTE }
  const found = componentsOf({
    minutes: 0,
    policy: { workloads: 'Protect' },
    health: { ...WATCH, round: 1, phase: 'Active', baseline: {}, charts },
    nodes: () => [upgraded({ kubeletVersion: 'v1.33.4+k3s1' }), aNode('a')],
    report: () => ({ chartsCreatedAt: NOW.wall - ageMs }),
  })
  expect(found).toEqual(waits ? ['Charts Settling AwaitingCharts'] : [])
})

test.each([
  ['failing', false, { 'Job/helm-install-rke2-canal': 'all' }],
  ['unconfirmed', true, {}],
])('the baseline of a cluster with a chart that is %s', (_name, isUnconfirmed, baseline) => {
  const { planState } = play({
    minutes: 0,
    policy: { paused: true },
    health: { ...WATCH, round: 1, phase: 'Starting' },
    nodes: () => [aServer('s1')],
    faults: () => chart().map((job) => ({ ...job, available: 0, isUnconfirmed })),
  })
  expect(planState.health?.baseline).toEqual(baseline)
})

test.each([
  [0, true, true],
  [1, true, false],
  [1, false, true],
])(
  '%d minutes after the last server, with evidence that the Jobs stay: %s',
  (minutes, areChartsKept, waits) => {
    const charts = { version: OLD, at: NOW.wall - MINUTE }
    const found = componentsOf({
      minutes,
      health: { ...WATCH, round: 1, phase: 'Active', baseline: {}, charts },
      nodes: () => [upgraded()],
      report: () => ({ chartsCreatedAt: 0, areChartsKept }),
    })
    expect(found).toEqual(waits ? ['Charts Settling AwaitingCharts'] : [])
  },
)

test.each([
  ['old Jobs', 0, MINUTE, NOW.wall - 45_000],
  ['old Jobs soon after the last step', 0, 1000, NOW.wall - 1000],
  ['new Jobs', NOW.wall, MINUTE, undefined],
])(
  'the read after the last server is due at once, with %s',
  (_name, chartsCreatedAt, checkedMs, appliedSince) => {
    const record = { charts: { version: OLD, at: NOW.wall - checkedMs } }
    const wait = { is: 'Jobs', version: NEW, running: NOW, since: NOW, appearMs: 0 } as const
    const last = answers('addOns', [['', justRead({ faults: [], chartsCreatedAt }, 200)]])
    const { decision } = inReconcile({ answers: last }, (_, reconcile) =>
      readAddOns(5000, record, reconcile, chartReadNeeds(wait, record, reconcile)),
    )
    expect(decision.questions.at(-1)).toMatchObject({ kind: 'addOns', maxAgeMs: 200, appliedSince })
  },
)

test.each([
  ['v1.35.9+rke2r2', true],
  ['v1.36.0-rc1+rke2r1', false],
  ['v1.36.0+rke2r1', false],
  ['v1.37.1+rke2r1', false],
])('manifests that %s has applied show that its Jobs stay: %s', (version, isEvidence) => {
  const record = { charts: { version: OLD, at: NOW.wall - MINUTE } }
  const wait = { is: 'Jobs', version, running: NOW, since: NOW, appearMs: 0 } as const
  const last = answers('addOns', [['', justRead({ faults: [], chartsCreatedAt: 0 })]])
  const { result } = inReconcile({ answers: last }, (_, reconcile) =>
    chartReadNeeds(wait, record, reconcile),
  )
  expect(result).toEqual({
    neededAt: NOW.mono,
    appliedSince: isEvidence ? NOW.wall - 45_000 : undefined,
  })
})

import { expect, test } from '@jest/globals'
import { removedCrds } from '../../../../src/api/releases/bundled-crds.ts'
import { recordedChanges } from '../../../../src/api/releases/crd-inventory.ts'
import { type PlanHistory, withReleaseCrds } from '../../../../src/api/state/history.ts'
import { parseVersion } from '../../../../src/api/releases/version.ts'

const crds = (count: number) => [
  {
    group: 'example.com',
    plurals: Array.from({ length: count }, (_, index) => `networkpolicies${index}`),
    storage: 'v1',
  },
]

test('a chart that had no CRDs loses its new ones, but a chart that was missing stays', () => {
  const step = {
    from: parseVersion('v1.40.2+rke2r1')!,
    to: parseVersion('v1.40.1+rke2r1')!,
    recorded: { 'rke2-empty': [], 'rke2-same': crds(1) },
  }

  const changes = recordedChanges(step, {
    'rke2-empty': crds(1),
    'rke2-same': crds(1),
    'rke2-new': crds(1),
  })

  expect(changes.map((change) => [change.chart.name, removedCrds(change)])).toEqual([
    ['rke2-empty', ['networkpolicies0.example.com']],
  ])
})

test.each([
  { counts: [70, 70, 70, 70], kept: ['1', '2', '3'] },
  { counts: [200, 200], kept: ['1'] },
  { counts: [70, 500], kept: ['0'] },
])('of releases with $counts CRDs, the history keeps $kept', ({ counts, kept }) => {
  let history: PlanHistory = { v: 1, planUID: 'uid', rollouts: [] }

  for (const [index, count] of counts.entries())
    history = withReleaseCrds(history, { release: `${index}`, charts: { 'rke2-a': crds(count) } })

  expect(history.crds?.map(({ release }) => release)).toEqual(kept)
})

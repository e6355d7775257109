import { expect, test } from '@jest/globals'
import { blocker } from '../../../../src/api/reasons/reasons.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { beginCandidateReport } from '../../../../src/rollout/stages/report-candidates.ts'
import { aNode, aPlan, aWorld, NOW, planHolds } from '../../../support/rollout/build.ts'
import { inReconcile } from '../one-reconcile.ts'

test.each([
  ['GatePending', {}, 9_999, false],
  ['GatePending', {}, 10_000, true],
  ['GatePending', { retryAt: NOW.wall + 1000 }, 60_000, false],
  ['GatePending', { endedBy: 'person' }, 0, true],
  ['KuredLocked', {}, 9_999, false],
  ['KuredLocked', {}, 10_000, true],
  ['Pulling', {}, 60_000, false],
  ['ControlPlaneBusy', {}, 0, true],
] as const)('a retry with %s %j for %d ms: stopped is %s', (reason, more, lastedMs, isStopped) => {
  const { decision } = inReconcile({ lastedMs }, (rollout, reconcile, node) => {
    const blockers = [blocker(reason, '', more)]
    reconcile.blockPlan(rollout.key, blocker('MaxFailuresExceeded', ''))
    const report = beginCandidateReport(rollout, new Set([node]), reconcile)
    report.add({ node, blockers, planBlockers: [], isAwaited: false })
    report.finish()
  })

  expect(planHolds(decision, aPlan('p').key)).toEqual(isStopped ? ['MaxFailuresExceeded'] : [])
})

test("another node's image pull does not hide the limit while the retry is held back", () => {
  const { decision } = inReconcile({}, (rollout, reconcile, node) => {
    const common = { planBlockers: [], isAwaited: false }
    const checked = [
      { ...common, node, blockers: [blocker('ControlPlaneBusy', '')] },
      { ...common, node: aNode('other'), blockers: [blocker('Pulling', '')] },
    ]
    reconcile.blockPlan(rollout.key, blocker('MaxFailuresExceeded', ''))
    const report = beginCandidateReport(rollout, new Set([node]), reconcile)
    checked.forEach(report.add)
    report.finish()
  })

  expect(planHolds(decision, aPlan('p').key)).toEqual(['MaxFailuresExceeded'])
})

test('of 60 nodes that wait for their image, 50 are reported by name', () => {
  const plan = aPlan('p', { concurrency: 60 })
  const nodes = Array.from({ length: 60 }, (_, index) => aNode(`n${index}`))

  const reported = decide(aWorld({ plans: [plan], nodes })).reports.get(plan.key)?.nodes

  expect(reported?.size).toBe(50)
})

test('without retries, a candidate is reported before the next is checked', () => {
  inReconcile({}, (rollout, reconcile, node) => {
    const blockers = [blocker('ControlPlaneBusy', '')]
    const report = beginCandidateReport(rollout, new Set(), reconcile)

    report.add({ node, blockers, planBlockers: [], isAwaited: false })

    expect([...reconcile.report(rollout.key).nodes.keys()]).toEqual([node.name])
  })
})

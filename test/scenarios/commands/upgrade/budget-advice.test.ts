/** An operator does what the check and the status say about a budget, and the rollout ends. */
import { expect, test } from '@jest/globals'
import { check } from '../../../support/check/kit.ts'
import { NEW } from '../../../support/controller/harness.ts'
import { storyOf } from '../../../support/controller/story-kit.ts'
import { createCluster, flat } from './harness.ts'

test.each([
  [{ replicas: 1, minAvailable: 1 }, true],
  [{ replicas: 2, minAvailable: '60%' }, true],
  [{ replicas: 2, minAvailable: 3 }, false],
  [{ replicas: 2, minAvailable: '90%' }, false],
  [{ replicas: 2, minAvailable: '100%' }, false],
  [{ replicas: 2, maxUnavailable: 0 }, false],
  [{ replicas: 2, maxUnavailable: '0%' }, false],
])('the advice for %j ends the rollout', async (workload, replicaHelps) => {
  const cluster = await createCluster({ cluster: { workloads: [{ name: 'shop', ...workload }] } })
  const s = storyOf(cluster)
  const { findings } = await check(cluster, { to: NEW })
  const fix = findings.find(({ code }) => code === 'BudgetNeverAllows')?.fix ?? ''
  await cluster.run(`--to ${NEW} --yes --no-wait --ignore-check-errors`)
  await s.until('a drain is blocked', () =>
    ['server-plan', 'agent-plan'].some((plan) => /never allows/.test(s.condition(plan, 'Stalled'))),
  )
  const status = flat(cluster.status())

  expect(status).toContain('kubectl -n default edit poddisruptionbudget shop')
  expect([/replica/.test(fix), /replica/.test(status)]).toEqual([replicaHelps, replicaHelps])
  expect(fix.includes('set minAvailable')).toBe(
    'minAvailable' in workload && workload.minAvailable === 3,
  )

  if (fix.startsWith('Add a replica'))
    await s.patch('/apis/apps/v1/namespaces/default/deployments/shop', {
      spec: { replicas: workload.replicas + 1 },
    })
  if (fix.includes('set maxUnavailable to 1, without minAvailable'))
    await s.patch('/apis/policy/v1/namespaces/default/poddisruptionbudgets/shop', {
      spec: { maxUnavailable: 1, minAvailable: null },
    })
  if (fix.includes('set minAvailable to 1'))
    await s.patch('/apis/policy/v1/namespaces/default/poddisruptionbudgets/shop', {
      spec: { minAvailable: 1 },
    })
  await s.until('the rollout ends', () => s.complete('agent-plan'))
  expect(cluster.versions()).toEqual([NEW])
})

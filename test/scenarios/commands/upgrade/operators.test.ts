/** `drover upgrade` beside programs that hold up a drain for a while, on virtual time. */
import { expect, test } from '@jest/globals'
import { check } from '../../../support/check/kit.ts'
import { NEW, storyOf } from '../../../support/controller/story-kit.ts'
import { HOUR, MINUTE } from '../../../support/time.ts'
import { createCluster, flat, policy } from './harness.ts'
import { cloudNativePG, longhorn, OSDS, rook } from './operators-kit.ts'

const enforcing = (drain: object = {}) =>
  policy({ planSelector: {}, drain: { forecast: 'Enforce', ...drain } })

test.each([
  ['no policy', []],
  ['forecast: Enforce', [enforcing()]],
])(
  'Longhorn, Rook, CloudNativePG and an autoscaler raise no alarm, with %s',
  async (_what, policies) => {
    const cluster = await createCluster({ cluster: { agents: 4, workloads: OSDS } })
    const s = storyOf(cluster)
    const operators = [longhorn(s), rook(s), cloudNativePG(s)]
    const operate = async (): Promise<void> => {
      for (const reconcile of operators) await reconcile()
      await s.wait(10_000)
    }
    for (const object of policies) await s.apply(object)
    for (let round = 0; round < 3; round++) await operate()
    const taint = { key: 'ToBeDeletedByClusterAutoscaler', value: '1', effect: 'NoSchedule' }
    await s.patch('/api/v1/nodes/agent-4', { spec: { taints: [taint] } })
    expect((await check(s, { to: NEW })).findings.filter((one) => one.check === 'drain')).toEqual(
      Array(4).fill(expect.objectContaining({ code: 'BudgetOfOperator', severity: 'info' })),
    )

    const run = cluster.start(`--to ${NEW} --yes`)
    for (let round = 0; run.code === undefined && round < 360; round++) {
      await operate()
      if (round !== 180) continue
      s.sandbox.machines.get('agent-4')?.remove()
      await s.remove('/api/v1/nodes/agent-4')
    }

    expect([run.code, cluster.versions()]).toEqual([0, [NEW]])
    expect(flat(run.out)).toContain('until the operator of CephCluster ceph lifts')
    expect(run.out).not.toMatch(/relax|manual action/i)
  },
)

async function withBroker(kind: string, apiVersion: string, drain: object) {
  const admit = (_user: string, { subresource, name }: { subresource: string; name: string }) =>
    subresource === 'eviction' && name === 'kafka-0'
      ? { webhook: 'drain-cleaner.example.com', code: 500, message: 'the operator moves this pod' }
      : undefined
  const cluster = await createCluster({ sandbox: { admit } })
  const s = storyOf(cluster)
  await s.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: 'kafka-0',
      namespace: 'default',
      labels: { app: 'kafka' },
      ownerReferences: [{ apiVersion, kind, name: 'kafka', uid: 'kafka', controller: true }],
    },
    spec: { nodeName: 'agent-1', containers: [{ name: 'kafka', image: 'registry.example/app:1' }] },
  })
  await s.apply(enforcing(drain))
  await cluster.run(`--to ${NEW} --yes --no-wait`)
  return cluster.wait(() => s.cordoned('agent-1'), 20 * MINUTE)
}

test.each([
  ['StrimziPodSet', 'core.strimzi.io/v1beta2', {}, true],
  ['StatefulSet', 'apps/v1', {}, false],
  ['StatefulSet', 'apps/v1', { freedByOperator: [{ matchLabels: { app: 'kafka' } }] }, true],
])(
  'a webhook that denies the eviction of a pod of a %s (%s), with %j, allows the cordon: %s',
  async (kind, apiVersion, drain, isCordoned) => {
    expect(await withBroker(kind, apiVersion, drain)).toBe(isCordoned)
  },
)

test("an operator's budget that never lifts stalls the upgrade after an hour", async () => {
  const cluster = await createCluster({ cluster: { workloads: [{ name: 'dd', replicas: 1 }] } })
  const ownerReferences = [{ apiVersion: 'datadoghq.com/v1', kind: 'Agent', name: 'dd', uid: 'dd' }]
  await cluster.apply({
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'dd', namespace: 'default', ownerReferences },
    spec: { minAvailable: 1, selector: { matchLabels: { app: 'dd' } } },
  })
  const run = cluster.start(`--to ${NEW} --yes`)
  expect(await cluster.wait(() => run.code !== undefined, HOUR)).toBe(false)

  const { code, out } = await run.done()

  expect(code).toBe(3)
  expect(flat(out)).toMatch(/✗ .* until the operator of Agent dd lifts.* stalled/)
  expect(out).not.toContain('edit poddisruptionbudget')
})

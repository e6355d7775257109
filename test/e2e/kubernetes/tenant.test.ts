/** What a tenant who may edit one namespace can do to the drains of the cluster. */
import { expect } from '@jest/globals'
import { NEW } from './cluster.ts'
import { shareCluster } from './shared.ts'
import { IMAGE } from './workloads.ts'

const { scenario } = shareCluster()

/** About 1 MB. */
const VALUES = Array.from({ length: 16_000 }, (_, i) => `${i}`.padStart(60, 'x'))

scenario(
  'tenant',
  'budgets of 1 MB each and an owner with an impossible name stop only the node of its pod',
  async (s) => {
    const [attacked = '', other = ''] = s.nodes
    await s.workload()
    const { api } = s.cluster
    const selector = { matchExpressions: [{ key: 'app', operator: 'In', values: VALUES }] }
    for (let i = 0; i < 20; i++)
      await api.create(`/apis/policy/v1/namespaces/${s.id}/poddisruptionbudgets`, {
        apiVersion: 'policy/v1',
        kind: 'PodDisruptionBudget',
        metadata: { name: `large-${i}` },
        spec: { maxUnavailable: 0, selector },
      })
    const odd = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name: 'odd',
        ownerReferences: [
          { apiVersion: 'apps/v1', kind: 'DaemonSet', name: '%', uid: 'none', controller: true },
        ],
      },
      spec: { nodeName: attacked, containers: [{ name: 'main', image: IMAGE }] },
    }
    // The namespace needs its service account first.
    await s.until('the pod is created', () =>
      api.create(`/api/v1/namespaces/${s.id}/pods`, odd).then(
        () => true,
        () => false,
      ),
    )
    await s.apply({ drain: {} })
    await s.until(
      'the other node is done',
      async () => (await s.version(other)) === NEW && !(await s.cordoned(other)),
    )
    await s.until('the status names the pod', async () =>
      (await s.status(attacked)).includes(`DaemonSet "%" no longer exists`),
    )
    expect(await s.status(attacked)).toContain(`${s.id}/odd`)
    expect([s.runs(attacked), await s.cordoned(attacked)]).toEqual([0, false])
    await s.kubectl('--namespace', s.id, 'delete', 'pod', 'odd')
    await s.done()
  },
)

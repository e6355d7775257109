import { expect, test } from '@jest/globals'
import type { Pod } from '../../../../src/kube/objects/types.ts'
import {
  controllingOwner,
  DEPLOYMENTS,
  isTrue,
  NODES,
  PODS,
  type ServedKind,
  STATEFUL_SETS,
  type Stored,
} from '../../../../src/sandbox/kinds.ts'
import type { WorkloadSpec } from '../../../../src/sandbox/standard-cluster.ts'
import { bench } from '../cluster/helpers.ts'

async function clusterWith(workload: Partial<WorkloadSpec>) {
  const workloads = [{ name: 'web', replicas: 1, graceSeconds: 1, ...workload }]
  const { sandbox, client } = await bench({ servers: 0, agents: 2, workloads })
  const settle = async (request: Promise<unknown>) => {
    await sandbox.finish(request)
    await sandbox.run(() => false, 30_000)
  }
  const pods = () => sandbox.server.peekAll('pods', 'default') as unknown as Stored<Pod>[]
  return {
    sandbox,
    client,
    pods,
    first: pods()[0] as Stored<Pod>,
    ready: () =>
      pods().filter(
        ({ metadata, status }) =>
          !metadata.deletionTimestamp && isTrue(status?.conditions, 'Ready'),
      ),
    status: (plural: string) => sandbox.server.peek(plural, 'web', 'default')?.['status'],
    patch: (kind: ServedKind, name: string, patch: object) =>
      settle(client.patch(kind, 'default', name, patch)),
    remove: (kind: ServedKind, name: string) => settle(client.delete(kind, 'default', name)),
  }
}

const WITHOUT_HASH = { 'pod-template-hash': null }

test('a ReplicaSet releases a pod by its labels, adopts it again and deletes the newer one', async () => {
  const { first, patch, pods, status } = await clusterWith({ maxUnavailable: 0 })
  const { name, labels, ownerReferences } = first.metadata
  await patch(NODES, first.spec?.nodeName ?? '', { spec: { unschedulable: true } })
  await patch(PODS, name, { metadata: { labels: WITHOUT_HASH } })
  expect(pods().filter((pod) => !controllingOwner(pod))).toMatchObject([{ metadata: { name } }])
  expect(status('deployments')).toMatchObject({ replicas: 1, readyReplicas: 1 })
  expect(status('poddisruptionbudgets')).toMatchObject({ expectedPods: 1, disruptionsAllowed: 1 })
  await patch(PODS, name, { metadata: { labels } })
  expect(pods()).toMatchObject([{ metadata: { name, ownerReferences } }])
})

test('a pod that only the Deployment owns is replaced, and is deleted with it', async () => {
  const { sandbox, first, patch, pods, remove } = await clusterWith({})
  const uid = sandbox.server.peek('deployments', 'web', 'default')?.metadata.uid
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid }]
  await patch(PODS, first.metadata.name, { metadata: { labels: WITHOUT_HASH, ownerReferences } })
  expect(pods()).toHaveLength(2)
  await remove(DEPLOYMENTS, 'web')
  expect(pods()).toEqual([])
})

test.each([
  [{ type: 'RollingUpdate' }, 3],
  [{ type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } }, 2],
  [{ type: 'Recreate' }, 0],
])('the strategy %j keeps %i of 3 pods Ready', async (strategy, expected) => {
  const { sandbox, patch, ready } = await clusterWith({ replicas: 3, strategy })
  const counts: number[] = []
  sandbox.server.onWrite(() => void counts.push(ready().length))
  const template = { metadata: { labels: { revision: '2' } } }
  await patch(DEPLOYMENTS, 'web', { spec: { template, revisionHistoryLimit: 0 } })
  expect(Math.min(...counts)).toBe(expected)
  expect(ready()).toMatchObject([template, template, template])
  expect(sandbox.server.peekAll('replicasets', 'default')).toHaveLength(1)
})

test('a Deployment reports ReplicaFailure while its pods are rejected', async () => {
  const { patch, status } = await clusterWith({})
  await patch(DEPLOYMENTS, 'web', { spec: { template: { spec: { serviceAccountName: 'gone' } } } })
  expect(status('deployments')).toMatchObject({ conditions: [{ type: 'ReplicaFailure' }] })
  await patch(DEPLOYMENTS, 'web', { spec: { replicas: 0 } })
  expect(JSON.stringify(status('deployments'))).not.toContain('ReplicaFailure')
})

test("a StatefulSet's pod waits for the node of its local volume", async () => {
  const { sandbox, client, first, patch, pods, ready, remove } = await clusterWith({
    kind: 'StatefulSet',
    replicas: 2,
    localVolume: true,
  })
  const nodeName = first.spec?.nodeName ?? ''
  await patch(NODES, nodeName, { spec: { unschedulable: true } })
  await remove(PODS, 'web-0')
  const unscheduled = client.list(PODS, 'default', { fieldSelector: 'spec.nodeName=' })
  expect((await sandbox.finish(unscheduled)).items).toMatchObject([{ metadata: { name: 'web-0' } }])
  await patch(NODES, nodeName, { spec: { unschedulable: false } })
  expect(ready()).toMatchObject([{ spec: { nodeName } }, {}])
  await remove(STATEFUL_SETS, 'web')
  expect(pods()).toEqual([])
})

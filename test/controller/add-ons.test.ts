import { expect, test } from '@jest/globals'
import { addOnsReader } from '../../src/controller/gather/add-ons.ts'
import type { Sources } from '../../src/controller/gather/reader.ts'

/** Reads a cluster that has only this object in kube-system. */
function read(resource: string, object: object, name = 'x') {
  const item = { metadata: { name, uid: 'u' }, ...object }
  async function* pages(path: string) {
    yield { first: true, items: path.endsWith(`/kube-system/${resource}`) ? [item] : [] }
  }
  const reader = addOnsReader({ client: { pages } } as unknown as Sources)
  return reader.read({ kind: 'addOns', about: '', maxAgeMs: 0 })
}

async function faultsOf(resource: string, object: object, name?: string) {
  const answer = await read(resource, object, name)
  return 'faults' in answer ? answer.faults.map((one) => [one.missing, one.updated]) : answer
}

const deployment = (wanted: number, replicas: number, updated: number, available: number) => ({
  spec: { replicas: wanted },
  status: { replicas, updatedReplicas: updated, availableReplicas: available },
})
const daemonSet = (updated: number, available: number, type = 'RollingUpdate') => ({
  spec: { updateStrategy: { type } },
  status: {
    desiredNumberScheduled: 3,
    updatedNumberScheduled: updated,
    numberAvailable: available,
  },
})

test.each([
  ['an available Deployment', 'deployments', deployment(2, 2, 2, 2), []],
  ['one that is scaled to zero', 'deployments', deployment(0, 1, 0, 0), []],
  ['one that lacks a pod', 'deployments', deployment(2, 2, 2, 1), [[1, undefined]]],
  ['one whose old pod still serves', 'deployments', deployment(1, 2, 1, 1), [[1, 1]]],
  ['a DaemonSet whose new pod fails', 'daemonsets', daemonSet(1, 2), [[1, 1]]],
  ['one whose surge pod fails', 'daemonsets', daemonSet(0, 3), [[1, 0]]],
  ['one that is updated by hand', 'daemonsets', daemonSet(0, 3, 'OnDelete'), []],
  ['a StatefulSet without pods', 'statefulsets', deployment(1, 1, 1, 0), [[1, undefined]]],
])('%s', async (_name, resource, object, expected) => {
  expect(await faultsOf(resource, object)).toEqual(expected)
})

test('a fault says on which nodes the pods are wanted', async () => {
  const spec = { nodeSelector: { a: 'b' }, tolerations: [{ operator: 'Exists' }] }
  const object = { ...daemonSet(3, 2), spec: { template: { spec } } }
  expect(await read('daemonsets', object)).toMatchObject({ faults: [spec] })
})

test('a helm-install Job is a fault until it has succeeded', async () => {
  const running = { status: { active: 1 } }
  const complete = { status: { conditions: [{ type: 'Complete', status: 'True' }] } }
  expect(await faultsOf('jobs', running, 'helm-install-x')).toEqual([[1, undefined]])
  expect(await faultsOf('jobs', complete, 'helm-install-x')).toEqual([])
  expect(await faultsOf('jobs', running, 'helm-delete-x')).toEqual([])
})

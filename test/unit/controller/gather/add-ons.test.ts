import { expect, test } from '@jest/globals'
import { TransportError } from '../../../../src/base/errors.ts'
import { addOnsReader } from '../../../../src/controller/gather/add-ons.ts'
import type { Sources } from '../../../../src/controller/gather/reader.ts'
import { ApiError } from '../../../../src/kube/client/api-error.ts'

function readerWith(reads: object) {
  const process = { clock: { wall: () => 0, sleep: () => Promise.resolve() } }
  return addOnsReader({ client: { ...reads, skew: () => 0 }, process } as unknown as Sources)
}

/** Reads a cluster that has only this object in kube-system. */
function read(resource: string, object: object, name = 'x') {
  const item = { metadata: { name, uid: 'u' }, ...object }
  async function* pages(path: string) {
    yield { first: true, items: path.endsWith(`/${resource}`) ? [item] : [] }
  }
  const get = async (path: string) => (await pages(path).next()).value
  const reader = readerWith({ get, pages })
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
  expect(await faultsOf('jobs', running, 'helm-install-rke2-x')).toEqual([[1, undefined]])
  expect(await faultsOf('jobs', complete, 'helm-install-rke2-x')).toEqual([])
  expect(await faultsOf('jobs', running, 'helm-delete-rke2-x')).toEqual([])
})

test("the Job of a user's chart is no fault", async () => {
  expect(await faultsOf('jobs', { status: { active: 1 } }, 'helm-install-shop')).toEqual([])
})

const OWNED_BY_COREDNS = { 'objectset.rio.cattle.io/owner-name': 'coredns' }

const helm = (name: string, namespace = 'kube-system') => ({
  'meta.helm.sh/release-name': name,
  'meta.helm.sh/release-namespace': namespace,
})

test.each([
  ['calico-system', 'calico-node', {}, 'Release', 'CNI'],
  ['edge', 'rke2-ingress-nginx-controller', helm('rke2-ingress-nginx'), 'Application', 'ingress'],
  ['shop', 'copy', { 'meta.helm.sh/release-name': 'traefik' }, 'Application', undefined],
  ['shop', 'coredns', helm('rke2-coredns'), 'Application', undefined],
  ['shop', 'dns', OWNED_BY_COREDNS, undefined, undefined],
  ['kube-system', 'svclb-coredns-1a2b3c4d', OWNED_BY_COREDNS, 'Application', undefined],
  ['kube-system', 'coredns', OWNED_BY_COREDNS, 'Release', 'DNS'],
  [
    'kube-system',
    'rke2-coredns-rke2-coredns-autoscaler',
    helm('rke2-coredns'),
    'Release',
    undefined,
  ],
  ['kube-system', 'rke2-canal', helm('rke2-canal'), 'Release', 'CNI'],
  ['kube-system', 'cilium', helm('rke2-cilium'), 'Release', 'CNI'],
  ['kube-system', 'cilium-operator', helm('rke2-cilium'), 'Release', undefined],
  ['kube-system', 'kube-flannel-ds', helm('rke2-flannel'), 'Release', 'CNI'],
  ['kube-system', 'rke2-traefik', helm('rke2-traefik'), 'Release', 'ingress'],
  ['kube-system', 'rke2-coredns-rke2-coredns', helm('rke2-coredns'), 'Release', 'DNS'],
  ['traefik', 'traefik', helm('traefik', 'traefik'), 'Application', 'ingress'],
  ['kube-system', 'external-dns', helm('external-dns'), 'Application', undefined],
  ['kube-system', 'svclb-traefik-1a2b3c4d', {}, 'Application', undefined],
  ['lab', 'coredns', {}, undefined, undefined],
  ['shop', 'api-ingress', {}, undefined, undefined],
  ['kube-system', 'kube-vip', {}, undefined, undefined],
])('the origin and service of %s/%s', async (namespace, name, annotations, origin, service) => {
  const metadata = { namespace, name, annotations }
  expect(await read('daemonsets', { ...daemonSet(3, 2), metadata })).toMatchObject({
    faults: [{ name, origin }],
    providers: service === undefined ? [] : [{ name, service }],
    requests: 4,
  })
})

test.each([
  ['k3s', 'kube-system', 'traefik', 'Release'],
  ['k3s', 'kube-system', 'traefik-udp', 'Release'],
  ['rke2', 'kube-system', 'rke2-ingress-nginx-controller', 'Release'],
  ['k3s', 'shop', 'traefik', 'Application'],
  ['k3s', 'kube-system', 'registry', 'Application'],
])("the origin of %s's load balancer for %s/%s", async (program, namespace, service, origin) => {
  const labels = {
    [`svccontroller.${program}.cattle.io/svcname`]: service,
    [`svccontroller.${program}.cattle.io/svcnamespace`]: namespace,
  }
  const metadata = { namespace: 'kube-system', name: `svclb-${service}-1a2b3c4d`, labels }
  expect(await read('daemonsets', { ...daemonSet(3, 0), metadata })).toMatchObject({
    faults: [{ origin }],
  })
})

test.each([
  ['many', async () => ({ metadata: { continue: 'more' }, items: [] })],
  ['large', () => Promise.reject(new TransportError('TooLong', 'too long'))],
])("a tenant's too %s Deployments do not hide the release's", async (_name, overflow) => {
  const get = async (path: string, { maxBytes }: { maxBytes: number }) => {
    expect(maxBytes).toBe(8_000_000)
    return path.endsWith('/deployments') ? overflow() : { items: [] }
  }
  const typha = {
    ...deployment(1, 1, 1, 0),
    metadata: { name: 'typha', namespace: 'calico-system' },
  }
  async function* pages(path: string) {
    yield { first: true, items: path.endsWith('/calico-system/deployments') ? [typha] : [] }
  }
  const reader = readerWith({ get, pages })
  expect(
    await reader.read({ kind: 'addOns', about: '', maxAgeMs: 0, namespaces: ['shop'] }),
  ).toMatchObject({
    faults: [{ name: 'typha' }],
    unread: [
      {
        kind: 'Deployment',
        cause: 'TooLarge',
        except: ['kube-system', 'calico-system', 'tigera-operator', 'shop'],
      },
    ],
    requests: 7,
  })
})

test.each([
  ['once', [2], ['all', 'failed', 'all', 'all']],
  ['twice', [2, 3], ['all', 'failed', 'failed', 'all']],
  ['from some time on', [2, 3, 4], ['all', 'failed', 'failed', 'some']],
  ['in the first read', [1], ['all', 'all', 'all', 'all']],
  ['twice at the start', [1, 2], [...Array.from({ length: 10 }, () => 'some'), 'all']],
  ['always', [1, 2, 3, 4, 5], ['some', 'some', 'some', 'some']],
])('a list that is refused %s', async (_name, refused, expected) => {
  let attempt = 0
  async function get(path: string) {
    if (path.endsWith('/deployments') && refused.includes(++attempt))
      throw new ApiError(`GET ${path}`, { status: 403 })
    return { items: [] }
  }
  async function* pages() {
    yield { first: true, items: [] }
  }
  const reader = readerWith({ get, pages })
  const results: string[] = []
  while (results.length < expected.length)
    results.push(
      await reader.read({ kind: 'addOns', about: '', maxAgeMs: 0 }).then(
        (answer) => ('faults' in answer && answer.unread?.length === 0 ? 'all' : 'some'),
        () => 'failed',
      ),
    )
  expect(results).toEqual(expected)
})

const FAILED_CHARTS = { 'rke2-canal': '' }

test.each([
  ['runs', [{ active: 1 }], FAILED_CHARTS],
  ['may not be listed', undefined, FAILED_CHARTS],
  ['has installed it', [{ conditions: [{ type: 'Complete', status: 'True' }] }], undefined],
  ['is gone', [], undefined],
])("a new leader's record of a failed chart whose Job %s", async (_name, statuses, expected) => {
  const metadata = { name: 'helm-install-rke2-canal', uid: 'u' }
  async function* pages(path: string) {
    if (statuses === undefined) throw new ApiError(`GET ${path}`, { status: 403 })
    yield { first: true, items: statuses.map((status) => ({ metadata, status })) }
  }
  const reader = readerWith({ get: async () => ({ items: [] }), pages })
  expect(
    await reader.read({ kind: 'addOns', about: '', maxAgeMs: 0, failedCharts: FAILED_CHARTS }),
  ).toHaveProperty('failedCharts', expected)
})

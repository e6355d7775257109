import { expect, test } from '@jest/globals'
import { releaseAllNodes } from '../../../../src/controller/release-all.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import type { Pod } from '../../../../src/kube/objects/types.ts'
import { NEW, OLD, settingsFor } from '../../../support/controller/harness.ts'
import { storyOf } from '../../../support/controller/story-kit.ts'
import { AUTO, IMAGE } from '../../../support/controller/supervision-kit.ts'
import { MINUTE } from '../../../support/time.ts'
import { definition } from './crds-kit.ts'
import { type Cluster, createCluster, flat, type RunOptions } from './harness.ts'
import { listFile, publish } from './images-kit.ts'
import { installs, patchPlans, stored, supervisedCluster, upgraded } from './rollback-kit.ts'

const DNS = 'docker.io/rancher/hardened-coredns:v2'
const ETCD = 'docker.io/rancher/hardened-etcd:v3'
const LIST = listFile(DNS, ETCD)
const TO_NEW = `--to ${NEW} --images ${LIST}`

/** No registry has CoreDNS, and only these nodes lack it. */
async function lackingOn(names: readonly string[], agents = 2): Promise<Cluster> {
  const cluster = await supervisedCluster({
    cluster: {
      agents,
      machine: (spec) => ({ ...spec, images: names.includes(spec.name) ? [] : [DNS] }),
    },
  })
  cluster.sandbox.images.missing.add('rancher/hardened-coredns:v2')
  return cluster
}

const supply = ({ sandbox }: Cluster): void => sandbox.images.missing.clear()
const isCheck = ({ metadata }: Pod): boolean =>
  metadata?.labels?.['drover.io/role'] === 'image-check'
const checkPods = ({ sandbox }: Cluster): Pod[] =>
  (sandbox.server.peekAll('pods') as unknown as Pod[]).filter(isCheck)
const allChecks = (cluster: Cluster): Pod[] =>
  storyOf(cluster)
    .writes({ resource: 'pods', verb: 'create' })
    .map(({ after }) => (after ?? {}) as unknown as Pod)
    .filter(isCheck)
const checkedNodes = (cluster: Cluster) => allChecks(cluster).map(({ spec }) => spec?.nodeName)
const isUpgraded = (cluster: Cluster) => () =>
  cluster.complete('agent-plan') && cluster.versions().join() === NEW

function expectUntouched(cluster: Cluster): void {
  const cordons = storyOf(cluster)
    .writes({ resource: 'nodes' })
    .filter(({ after }) => JSON.stringify(after).includes('"unschedulable":true'))
  expect([...cordons, ...installs(cluster)]).toEqual([])
}

test('an image that one agent lacks stops the first server, until it is supplied', async () => {
  const cluster = await lackingOn(['agent-2'])

  const { code, out } = await cluster.run(`${TO_NEW} --yes`)

  expect(code).toBe(3)
  expect(flat(out)).toContain("every Ready node looks for the release's 2 images")
  expect(flat(out)).toContain(`Plan server-plan needs Node agent-2 lacks ${DNS}`)
  expect(flat(cluster.status())).toContain(`Node agent-2 lacks ${DNS}`)
  const reasons = new Set<string | undefined>()
  await cluster.wait(() => !reasons.add(stored(cluster).status.leadingHold?.reason), 30 * MINUTE)
  expect([...reasons]).toEqual(['ImagesMissing'])
  expect(allChecks(cluster).length).toBeLessThan(15)
  expectUntouched(cluster)

  supply(cluster)

  expect(await cluster.wait(() => installs(cluster).length > 0, 7 * MINUTE)).toBe(true)
  expect(await cluster.wait(isUpgraded(cluster))).toBe(true)
  expect(checkPods(cluster)).toEqual([])
})

test('lists without ingress-nginx are a warning, if the cluster has that chart', async () => {
  const cluster = await lackingOn([], 0)
  const warns = async (more = ''): Promise<boolean> => {
    const { out } = await cluster.run(`${TO_NEW} --dry-run${more}`)
    return flat(out).includes('runs ingress-nginx, but the image lists lack')
  }
  expect(await warns()).toBe(false)

  await cluster.apply(definition('HelmChart', 'helm.cattle.io', ['v1'], ''))
  await cluster.apply({
    apiVersion: 'helm.cattle.io/v1',
    kind: 'HelmChart',
    metadata: { name: 'rke2-ingress-nginx', namespace: 'kube-system' },
  })

  expect(await warns()).toBe(true)
  expect(await warns(` --images ${listFile('rancher/nginx-ingress-controller:v1')}`)).toBe(false)
})

test('each node is checked once, for the images that it can need', async () => {
  const cluster = await lackingOn([])
  await publish(
    cluster,
    'server-1',
    '--system-default-registry mirror.example --disable rke2-traefik,rke2-metrics-server',
  )
  const more = listFile(
    'rancher/hardened-k8s-metrics-server:v1',
    'rancher/mirrored-cilium-cilium:v1',
  )

  const { code, out } = await cluster.run(
    `${TO_NEW} --images ${more} --image rancher/rke2-upgrade --yes`,
  )

  expect(code).toBe(0)
  expect(flat(out)).toContain('not checked: hardened-k8s-metrics-server, mirrored-cilium-cilium.')
  const [dns, etcd] = [DNS, ETCD].map((image) => image.replace('docker.io', 'mirror.example'))
  const asked = allChecks(cluster).map(({ spec }) => [
    spec?.nodeName,
    spec?.containers[0]?.args?.slice(2),
  ])
  expect(asked).toHaveLength(3)
  expect(Object.fromEntries(asked)).toEqual({
    'server-1': [dns, etcd],
    'agent-1': [dns],
    'agent-2': [dns],
  })
})

test.each(['rancher/rke2-upgrade:v1.33.4-rke2r1', IMAGE])('%s counts too', async (image) => {
  const cluster = await supervisedCluster({
    cluster: { machine: (spec) => ({ ...spec, images: spec.name === 'agent-1' ? [] : [image] }) },
  })
  cluster.sandbox.images.missing.add(image)

  const { out } = await cluster.run(`${TO_NEW} --yes`)

  expect(flat(out).slice(-1500)).toMatch(new RegExp(`Node agent-1 lacks an image .*${image}`))
  expectUntouched(cluster)
})

test('removing the annotation overrides the check, also while the command watches', async () => {
  const cluster = await lackingOn(['agent-2'])
  const run = cluster.start(`${TO_NEW} --yes`)
  await cluster.wait(() => checkPods(cluster).length > 0)

  await patchPlans(cluster, { metadata: { annotations: { 'drover.io/images': null } } })

  expect((await run.done()).code).toBe(0)
  expect(checkPods(cluster)).toEqual([])
})

test('a node that was offline or joins later holds up only itself', async () => {
  const cluster = await lackingOn(['agent-2'])
  const { sandbox } = cluster
  sandbox.machines.get('agent-2')!.powerOff()
  await cluster.wait(() => false, 2 * MINUTE)
  await cluster.run(`${TO_NEW} --yes --no-wait --ignore-check-errors`)
  await cluster.wait(() => installs(cluster).length > 0)

  sandbox.machines.get('agent-2')!.powerOn()
  sandbox.machine({ name: 'agent-3', role: 'agent', version: OLD })
  await cluster.wait(() => false, 20 * MINUTE)

  expect(installs(cluster)).toEqual([`server-1 ${NEW}`, `agent-1 ${NEW}`])
  for (const name of ['agent-2', 'agent-3'])
    expect(storyOf(cluster).nodeStatus('agent-plan', name)?.message).toContain(
      `${name} lacks ${DNS}`,
    )
  const event = storyOf(cluster)
    .events()
    .find(({ reason }) => reason === 'ImagesNotChecked')
  expect(event?.message).toMatch(/on 2 nodes\. Not checked.*: agent-2$/)
  supply(cluster)
  expect(await cluster.wait(isUpgraded(cluster))).toBe(true)
})

test('the list applies to no later version and to no rollback, and its result is forgotten', async () => {
  const cluster = await upgraded(await supervisedCluster(), TO_NEW)
  cluster.sandbox.images.missing.add('rancher/hardened-coredns:v2')

  const later = await cluster.run('--to v1.33.5+rke2r1 --yes')
  const back = await cluster.run('rollback --yes')

  expect([later.code, back.code, cluster.versions()]).toEqual([0, 0, [NEW]])
  expect(flat(later.out)).toContain('image list is for v1.33.4, so the images of v1.33.5 are not')
  expect(checkedNodes(cluster)).toHaveLength(3)
  expect(stored(cluster).metadata.annotations['drover.io/rollout']).toContain('"images":{"id":""}')
})

test('the confirmation promises no check that has already passed', async () => {
  const cluster = await lackingOn([])
  await cluster.run(`${TO_NEW} --yes --no-wait`)
  await cluster.wait(() => installs(cluster).length > 0)

  const same = await cluster.run(`${TO_NEW} --dry-run`)
  const longer = await cluster.run(`${TO_NEW} --images ${listFile('rancher/pause:v1')} --dry-run`)

  expect(flat(same.out)).toContain("The check for the release's 2 images has already run")
  expect(flat(same.out)).not.toContain('a privileged pod on every Ready node')
  expect(flat(longer.out)).toContain("every Ready node looks for the release's 3 images")
})

test('uninstall deletes the pods of a check', async () => {
  const cluster = await createCluster({ installed: false })
  const controller = cluster.controller('drover-1', AUTO)
  cluster.sandbox.images.missing.add('rancher/hardened-coredns:v2')
  await cluster.wait(() => false, 5000)
  await cluster.run(`${TO_NEW} --yes --no-wait`)
  expect(await cluster.wait(() => checkPods(cluster).length > 0)).toBe(true)
  controller.crash()

  const { signal } = new AbortController()
  const client = createClient(cluster.sandbox.process('uninstall', 'person'), { signal })
  const options = { ...settingsFor(), keepFailures: false, now: true }
  const { done } = await cluster.sandbox.finish(releaseAllNodes(client, options))

  expect(done).toContainEqual(expect.stringContaining("used to check for a release's images"))
  expect(checkPods(cluster)).toEqual([])
})

test('a rollout that waits for images can be set back', async () => {
  const cluster = await lackingOn(['agent-2'])
  await upgraded(cluster)
  await cluster.run(`--to v1.33.5+rke2r1 --images ${LIST} --yes`)

  const { code } = await cluster.run(`rollback --to ${OLD} --yes`)

  expect([code, cluster.versions(), checkPods(cluster)]).toEqual([0, [OLD], []])
})

test('a new leader continues the check', async () => {
  const cluster = await createCluster({ installed: false, cluster: { agents: 30 } })
  const first = cluster.controller('drover-1', AUTO)
  await cluster.wait(() => false, 5000)
  await cluster.run(`${TO_NEW} --yes --no-wait`)
  await cluster.wait(() => allChecks(cluster).length > 20)

  first.crash()
  cluster.controller('drover-2', AUTO)
  await cluster.wait(() => installs(cluster).length > 0)

  expect(new Set(checkedNodes(cluster)).size).toBe(31)
  expect(checkedNodes(cluster)).toHaveLength(31)
})

test('an image that is missing everywhere is looked for on a bounded number of nodes', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 60 } })
  cluster.sandbox.images.missing.add('rancher/hardened-coredns:v2')
  await cluster.run(`${TO_NEW} --yes --no-wait`)
  let most = 0

  await cluster.wait(() => {
    const running = checkPods(cluster).filter(({ status }) => status?.phase !== 'Failed')
    most = Math.max(most, running.length)
    return false
  }, 2 * MINUTE)

  expect(most).toBe(20)
  expect(new Set(checkedNodes(cluster)).size).toBeLessThan(40)
  expect(stored(cluster).status.leadingHold?.message).toMatch(/also fails on .*, and \d+ more/)
})

test('a controller that would ignore the list is not trusted with it', async () => {
  const cluster = await supervisedCluster()
  const send: RunOptions['send'] = async ({ path }, next) => {
    const response = await next()
    if (!path.includes('/leases/')) return response
    const text = JSON.stringify(response.body).replace('drover.io/checks-images', 'unknown')
    return { ...response, body: JSON.parse(text) }
  }

  const { code, err } = await cluster.run(`${TO_NEW} --yes`, { send })

  expect([code, cluster.writes()]).toEqual([1, []])
  expect(flat(err)).toContain('the controller is too old to check images')
})

test.each([
  [listFile('rancher/rke2-runtime:v1.33.3-rke2r1'), `is not that of ${NEW}`],
  [listFile('rancher/mirrored-coredns-coredns:1.14.1'), `is not that of ${NEW}`],
  [listFile(DNS, '404: Not Found'), ':2: "404: Not Found" is not an image with a tag'],
  ['/does/not/exist', 'no such file'],
  ['/dev/zero', 'larger than 1 MiB'],
])('a wrong list is refused: %#', async (path, message) => {
  const cluster = await createCluster()

  const { code, err } = await cluster.run(`--to ${NEW} --images ${path} --yes`)

  expect([code, cluster.writes()]).toEqual([1, []])
  expect(flat(err)).toContain(message)
})

test('a node whose kubelet rejects the check is reported with the cause', async () => {
  const cluster = await supervisedCluster()
  cluster.sandbox.machines.get('agent-2')!.trouble.diskPressure = true
  await cluster.wait(() => false, MINUTE)
  const list = listFile('docker.io/rancher/hardened-coredns:v2')

  const { out } = await cluster.run(`--to ${NEW} --images ${list} --yes --ignore-check-errors`)

  expect(flat(out)).toMatch(/agent-2 cannot be checked for images: .* pod \S+: [^;]*DiskPressure/)
})

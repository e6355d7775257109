import { expect, test } from '@jest/globals'
import { NEW, OLD } from '../../../support/controller/harness.ts'
import { storyOf } from '../../../support/controller/story-kit.ts'
import { IMAGE, PROTECT } from '../../../support/controller/supervision-kit.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { MINUTE } from '../../../support/time.ts'
import type { Cluster } from './harness.ts'
import { cordoned, installs, patchPlans, supervisedCluster, upgraded } from './rollback-kit.ts'

const UPGRADE = `--to ${NEW} --yes`
const labels = { 'k8s-app': 'kube-dns' }
const DNS = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'dns', namespace: 'kube-system' },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [{ name: 'dns', image: 'dns:1' }] } },
  },
}

async function probedCluster(options?: Parameters<typeof supervisedCluster>[0]): Promise<Cluster> {
  const cluster = await supervisedCluster(options, PROTECT)
  await cluster.apply(DNS)
  await cluster.wait(() => false, 15_000)
  return cluster
}

const machineOf = ({ sandbox }: Cluster, name = 'server-1') => sandbox.machines.get(name)!
const isProbe = (object: unknown) => JSON.stringify(object ?? '').includes('"network-probe"')
const gaps = (cluster: Cluster) => storyOf(cluster).condition('server-plan', 'NetworkChecked')
const annotate = (cluster: Cluster, annotations: object) =>
  patchPlans(cluster, { metadata: { annotations } })

test('a good release costs two pods per node, one before the agents, and a few seconds', async () => {
  const [probed, plain] = [await probedCluster(), await probedCluster()]
  const run = plain.start(UPGRADE)
  await plain.wait(
    () => plain.plan('agent-plan') !== undefined && plain.plan('server-plan') !== undefined,
  )
  await annotate(plain, { 'drover.io/skip-network-probe': NEW })
  await run.done()

  await upgraded(probed)

  const created = (cluster: Cluster) =>
    storyOf(cluster)
      .writes({ resource: 'pods', verb: 'create' })
      .filter(({ after }) => isProbe(after))
  expect([created(probed).length, created(plain).length]).toEqual([7, 0])
  expect(probed.sandbox.server.peekAll('pods').filter(isProbe)).toEqual([])
  expect(gaps(probed)).toBe('')
  expect(probed.sandbox.clock.mono() - plain.sandbox.clock.mono()).toBeLessThan(20_000)
})

test.each([
  ['newPods', 'cannot start'],
  ['podTraffic', 'cannot reach the kubernetes Service'],
] as const)(
  'a release that breaks %s stops at the first node, and can be undone',
  async (fault, text) => {
    const cluster = await probedCluster()
    cluster.sandbox.releases.set(NEW, fault)

    const { code, out, err } = await cluster.run(`${UPGRADE} --timeout 7m`)

    expect(code).toBe(3)
    expect(out + err).toContain(text)
    expect(/drover .*?(rollback|retry)/.exec(cluster.status())?.[1]).toBe('rollback')
    await cluster.wait(() => false, 5 * MINUTE)
    expect([installs(cluster), cordoned(cluster)]).toEqual([[`server-1 ${NEW}`], ['server-1']])
    expect(await cluster.run('rollback --yes')).toMatchObject({ code: 0 })
    expect([machineOf(cluster).running, cordoned(cluster)]).toEqual([OLD, []])
  },
)

test('a broken agent stays cordoned until it is rolled back', async () => {
  const cluster = await probedCluster({ cluster: { agents: 1 } })
  const agent = machineOf(cluster, 'agent-1')
  Object.defineProperty(agent.trouble, 'network', {
    get: () => (agent.running === NEW ? 'podTraffic' : undefined),
  })
  expect(await cluster.run(UPGRADE)).toMatchObject({ code: 3 })

  const run = cluster.start('rollback --yes')
  await cluster.wait(() => !cordoned(cluster).includes('agent-1'))

  expect(agent.running).toBe(OLD)
  expect(await run.done()).toMatchObject({ code: 0 })
})

test('a retry does not excuse the damage, but the annotation does', async () => {
  const cluster = await probedCluster({ cluster: { agents: 1 } })
  cluster.sandbox.releases.set(NEW, 'services')
  await cluster.run(UPGRADE)

  await annotate(cluster, { 'drover.io/retry': '1' })
  await cluster.wait(() => false, 6 * MINUTE)
  expect(Object.values(storyOf(cluster).record('server-1').past ?? {})).toMatchObject([
    { reason: 'NetworkBroken', attempts: 2 },
  ])

  await annotate(cluster, { 'drover.io/skip-network-probe': NEW })
  await upgraded(cluster)
  expect(cordoned(cluster)).toEqual([])
})

test.each(['repair', 'retry'])(
  'damage after the last server stops the agents until a %s',
  async (remedy) => {
    const cluster = await probedCluster({ cluster: { agents: 1 } })
    const run = cluster.start(UPGRADE)
    await cluster.wait(() => machineOf(cluster).running === NEW && cordoned(cluster).length === 0)
    machineOf(cluster).trouble.network = 'services'

    expect(await run.done()).toMatchObject({ code: 3 })
    expect(installs(cluster)).toEqual([`server-1 ${NEW}`])

    if (remedy === 'repair') machineOf(cluster).trouble.network = undefined
    else await annotate(cluster, { 'drover.io/retry': '1' })
    expect(await cluster.wait(() => installs(cluster).length === 2, 8 * MINUTE)).toBe(true)
  },
)

test('a kube-proxy that syncs for a minute fails no node', async () => {
  const cluster = await probedCluster({ cluster: { agents: 0 } })
  const run = cluster.start(UPGRADE)
  cluster.sandbox.releases.set(NEW, 'services')
  await cluster.wait(() => cluster.sandbox.server.peekAll('pods').filter(isProbe).length === 2)
  await cluster.wait(() => false, 20_000)
  cluster.sandbox.releases.clear()

  expect(await run.done()).toMatchObject({ code: 0 })
  expect(gaps(cluster)).toBe('')
})

test.each([
  ['newPods', 'did not run before the upgrade'],
  ['podTraffic', 'could not reach the kubernetes Service'],
  ['image', 'image cannot be pulled'],
  ['admission', 'was rejected'],
] as const)('an earlier problem with %s is named, and stops nothing', async (problem, text) => {
  const cluster = await probedCluster({
    cluster: { agents: 0 },
    sandbox: {
      admit: (_user, _asked, body) =>
        problem === 'admission' && isProbe(body) ? { webhook: 'policy' } : undefined,
    },
  })
  if (problem === 'image') cluster.sandbox.images.missing.add(IMAGE)
  else if (problem !== 'admission') machineOf(cluster).trouble.network = problem

  await upgraded(cluster)

  expect(gaps(cluster)).toContain(text)
})

async function clusterWithDnsOnServer(): Promise<Cluster> {
  const cluster = await supervisedCluster({ cluster: { agents: 2 } }, PROTECT)
  const { template } = DNS.spec
  const spec = { ...template.spec, nodeSelector: { 'kubernetes.io/hostname': 'server-1' } }
  await cluster.apply({ ...DNS, spec: { ...DNS.spec, template: { ...template, spec } } })
  await cluster.wait(() => false, 15_000)
  return cluster
}

test.each([
  ['agent-1', 'overlay'],
  ['agent-2', 'newPods'],
] as const)(
  'another node notices that the only DNS pod has become unreachable, although %s has the fault %s',
  async (name, fault) => {
    const cluster = await clusterWithDnsOnServer()
    machineOf(cluster, name).trouble.network = fault
    cluster.sandbox.releases.set(NEW, 'overlay')

    expect(await cluster.run(UPGRADE)).toMatchObject({ code: 3 })
    expect([installs(cluster), cordoned(cluster)]).toEqual([[`server-1 ${NEW}`], ['server-1']])
  },
)

test('a witness whose own network breaks does not fail the server', async () => {
  const cluster = await clusterWithDnsOnServer()
  const run = cluster.start(UPGRADE)
  await cluster.wait(() => cordoned(cluster).length > 0)
  machineOf(cluster, 'agent-1').trouble.network = 'overlay'

  expect(await run.done()).toMatchObject({ code: 0 })
  expect(gaps(cluster)).toBe('')
})

test('a node on hold is no witness', async () => {
  const cluster = await clusterWithDnsOnServer()
  for (const name of ['agent-1', 'agent-2'])
    await cluster.patch(`/api/v1/nodes/${name}`, {
      metadata: { annotations: { 'drover.io/hold': 'true' } },
    })
  cluster.start(UPGRADE)
  await cluster.wait(() => installs(cluster).length > 0)

  expect(gaps(cluster)).toContain('no other node was available to check that pods reach a pod')
})

test('a brief rejection after the restart does not skip the probe', async () => {
  let isRejecting = false
  const cluster = await probedCluster({
    cluster: { agents: 0 },
    sandbox: {
      admit: (_user, { verb }, body) =>
        verb === 'create' && isProbe(body) && isRejecting ? { webhook: 'policy' } : undefined,
    },
  })
  cluster.sandbox.releases.set(NEW, 'services')
  const run = cluster.start(UPGRADE)
  await cluster.wait(() => cordoned(cluster).length > 0)
  isRejecting = true
  await cluster.wait(() =>
    cluster.sandbox.history.some(
      ({ ref, status }) => ref.resource === 'pods' && [400, 403].includes(status),
    ),
  )
  await cluster.wait(() => false, 20_000)
  isRejecting = false

  expect(await run.done()).toMatchObject({ code: 3 })
})

test('a second policy that makes the rules unusable does not skip the probe', async () => {
  const cluster = await supervisedCluster(
    { cluster: { agents: 0 } },
    { ...PROTECT, DROVER_WORKLOADS: 'Report' },
  )
  const protecting = rolloutPolicy({ workloads: 'Protect', planNames: ['server-plan'] })
  await cluster.apply(protecting)
  cluster.sandbox.releases.set(NEW, 'services')
  cluster.start(UPGRADE)
  await cluster.wait(() => installs(cluster).length > 0)
  await cluster.apply({ ...protecting, metadata: { ...protecting.metadata, name: 'second' } })
  await cluster.wait(() => false, 5 * MINUTE)

  expect(cordoned(cluster)).toEqual(['server-1'])
})

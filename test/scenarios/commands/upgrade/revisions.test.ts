/** Drover suggests and chooses only releases that have an image, and that its checks accept. */
import { expect, test } from '@jest/globals'
import { serverPlan } from '../../../support/controller/harness.ts'
import { RKE2_CHANNELS } from '../../../support/published-releases.ts'
import { MINUTE } from '../../../support/time.ts'
import { type Cluster, flat, policy } from './harness.ts'
import { BOTH, installs, patchPlans, stored, supervisedCluster } from './rollback-kit.ts'
import { clusterAt, imageOf, proposedPath, releasesOn, YES } from './steps-kit.ts'

const [FROM, R1, R2] = ['v1.35.7+rke2r1', 'v1.35.9+rke2r1', 'v1.35.9+rke2r2']

const skipped = ({ sandbox }: Cluster): string[] =>
  (sandbox.server.peekAll('events') as unknown as { reason: string; message: string }[])
    .filter(({ reason }) => reason === 'RevisionSkipped')
    .map(({ message }) => message)

test.each([
  ['v1.32.13', 'v1.32.13+rke2r1'],
  ['v1.32', 'v1.32.13+rke2r1'],
  ['v1.32.13+rke2r2', 'v1.32.13+rke2r2'],
  ['v1.32 --image registry.rancher.com/rancher/rke2-upgrade', 'v1.32.13+rke2r2'],
])('--to %s writes %s', async (to, version) => {
  const cluster = await clusterAt('v1.32.12+rke2r1')

  const { out, err } = await cluster.run(`--to ${to} --dry-run -o json`)

  expect(JSON.parse(out).items[0].spec.version).toBe(version)
  expect(err.includes('v1.32.13+rke2r2 has no public image')).toBe(version.endsWith('r1'))
})

test('a channel that names a release for Rancher Prime gets a warning', async () => {
  const { out } = await (await clusterAt('v1.32.12+rke2r1')).run('--channel v1.32 --dry-run')

  expect(flat(out)).toContain('Unless your registry has it, choose v1.32.13+rke2r1')
})

test('what a worker reports does not choose the revision', async () => {
  const cluster = await clusterAt(FROM, {
    machine: (spec) => (spec.role === 'agent' ? { ...spec, version: 'v1.35.8+rke2r7' } : spec),
  })

  const { out } = await cluster.run('--to v1.35.8 --dry-run -o json')

  expect(JSON.parse(out).items[0].spec.version).toBe('v1.35.8+rke2r1')
})

test.each([
  ['v1.32.5+rke2r1', ['v1.32.11+rke2r3', 'v1.32.13+rke2r1', 'v1.33.13+rke2r2']],
  ['v1.33.5+rke2r1', ['v1.33.7+rke2r3', 'v1.33.13+rke2r2', 'v1.34.12+rke2r1']],
  ['v1.34.5+rke2r1', ['v1.34.12+rke2r1']],
])('every version that is listed for %s passes the check', async (from, expected) => {
  const cluster = await clusterAt(from, { servers: 3 })
  await cluster.apply(policy({ planNames: BOTH, release: { block: ['v1.35.9'] } }))

  const { out } = await cluster.run('--dry-run', { isInteractive: true })

  expect(flat(out).match(/(?<=--to )v\S+/g)).toEqual(expected)
  for (const version of expected)
    expect(await cluster.run(`--to ${version} --dry-run --yes`)).toMatchObject({ code: 0 })
})

test('a target without an image gives way to the next lower revision, until it is named in full', async () => {
  const cluster = await clusterAt(FROM, { missing: [R2], create: supervisedCluster })

  const { out } = await cluster.run('--to v1.35 --yes -o json')

  expect(JSON.parse(out)).toMatchObject({
    outcome: 'Upgraded',
    version: R1,
    message: expect.stringContaining(`no upgrade image for ${R2}, so Drover took ${R1}`),
  })
  expect(skipped(cluster)).toEqual([
    `The registry has no ${imageOf(R2)}, so the Plans install ${R1} instead`,
  ])

  expect(flat((await cluster.run('--dry-run', { isInteractive: true })).out)).toContain(
    'Newest patch: already installed',
  )

  cluster.sandbox.images.missing.clear()
  expect((await cluster.run('--to v1.35 --yes')).code).toBe(0)
  await cluster.wait(() => false, 10 * MINUTE)
  expect(installs(cluster)).toEqual([`server-1 ${R1}`, `agent-1 ${R1}`])

  expect((await cluster.run(`--to ${R2} --yes`)).code).toBe(0)
  expect(cluster.versions()).toEqual([R2])
})

test('a lower revision can be rolled back, and the next request tries the chosen one again', async () => {
  const cluster = await clusterAt(FROM, { missing: [R2], create: supervisedCluster })
  await cluster.run('--to v1.35 --yes')

  expect((await cluster.run('rollback --yes')).code).toBe(0)
  expect(releasesOn(cluster, 'agent-1')).toEqual([R1, FROM])

  cluster.sandbox.images.missing.clear()
  expect([(await cluster.run('--to v1.35 --yes')).code, cluster.versions()]).toEqual([0, [R2]])
})

test('a step passes two missing revisions, although an old kubelet shows the cause only briefly', async () => {
  const cluster = await clusterAt('v1.28.15+rke2r1', {
    named: { ...RKE2_CHANNELS, 'v1.29': 'v1.29.15+rke2r3' },
    missing: ['v1.29.15+rke2r3', 'v1.29.15+rke2r2'],
  })

  const { code, out } = await cluster.run('--to v1.30', YES)

  expect([code, releasesOn(cluster, 'agent-1')]).toEqual([
    0,
    ['v1.29.15+rke2r1', 'v1.30.14+rke2r2'],
  ])
  expect(flat(out)).toContain(
    'no upgrade image for v1.29.15+rke2r3, so Drover took v1.29.15+rke2r1',
  )
})

test("a policy's steps pass a minor version whose channel names a release for Rancher Prime", async () => {
  const cluster = await clusterAt('v1.32.12+rke2r1')
  await cluster.apply(policy({ planNames: BOTH, versionPath: { stepThroughMinors: true } }))

  expect((await cluster.run('--to v1.34 --yes')).code).toBe(0)
  expect(releasesOn(cluster, 'agent-1')).toEqual(['v1.33.13+rke2r2', 'v1.34.12+rke2r1'])
})

test('if no revision has an image, the Plans wait for the chosen one', async () => {
  const cluster = await clusterAt(FROM, { missing: [R1, R2] })

  const { code, out } = await cluster.run('--to v1.35 --yes -o json')
  expect([code, JSON.parse(out).message]).toEqual([3, expect.stringContaining(imageOf(R2))])

  cluster.sandbox.images.missing.clear()
  await cluster.wait(() => cluster.complete('agent-plan'))
  expect(installs(cluster)).toEqual([`server-1 ${R2}`, `agent-1 ${R2}`])
})

const lose = (cluster: Cluster) => cluster.sandbox.images.missing.add(imageOf(R2))

test.each<[string, string, (cluster: Cluster) => unknown]>([
  ['it is named in full', R2, lose],
  [
    'it is named in full later',
    'v1.35',
    (cluster) => lose(cluster) && cluster.run(`--to ${R2} --yes --no-wait`),
  ],
  [
    'the pull fails for another reason',
    'v1.35',
    ({ sandbox }) => (sandbox.machines.get('server-1')!.trouble.diskFull = true),
  ],
  [
    'the image is missing only briefly',
    'v1.35',
    ({ sandbox }) => sandbox.images.missingUntil(imageOf(R2), sandbox.clock.wall() + 40_000),
  ],
  [
    'the lower one is blocked',
    'v1.35',
    (cluster) =>
      lose(cluster) && cluster.apply(policy({ planNames: BOTH, release: { block: [R1] } })),
  ],
  [
    'only an agent cannot find it',
    'v1.35',
    async (cluster) => (await cluster.wait(() => installs(cluster).length > 0)) && lose(cluster),
  ],
])('the revision stays if %s', async (_, to, trouble) => {
  const cluster = await clusterAt(FROM)
  await cluster.run(`--to ${to} --yes --no-wait`)
  await trouble(cluster)

  await cluster.wait(() => false, 10 * MINUTE)

  expect(BOTH.map((plan) => stored(cluster, plan).status.latestVersion)).toEqual(
    BOTH.map(() => 'v1.35.9-rke2r2'),
  )
  expect(skipped(cluster)).toEqual([])
})

test('the step for etcd never takes a revision with the older etcd', async () => {
  const cluster = await clusterAt('v1.33.5+rke2r1', { servers: 3, missing: ['v1.33.7+rke2r3'] })
  await cluster.apply(policy({ planNames: BOTH, versionPath: { stepThroughMinors: true } }))

  expect([(await cluster.run('--to v1.34 --yes')).code, installs(cluster)]).toEqual([3, []])
})

test('an outage in which no image is found does not end with the lower revision', async () => {
  const cluster = await clusterAt(FROM)
  const { images, clock } = cluster.sandbox
  for (const release of [R1, R2]) images.missingUntil(imageOf(release), clock.wall() + 100_000)

  expect([(await cluster.run('--to v1.35 --yes')).code, cluster.versions()]).toEqual([0, [R2]])
})

test('Plans that wait for a release for Rancher Prime are set back to the public one', async () => {
  const cluster = await clusterAt('v1.32.13+rke2r1')
  await cluster.run('--to v1.32.13+rke2r2 --yes --timeout 2m')

  expect((await cluster.run('--to v1.32 --yes')).code).toBe(0)
  expect([cluster.complete('agent-plan'), installs(cluster)]).toEqual([true, []])
})

test('no command is listed if a server has skipped the step that etcd needs', async () => {
  const cluster = await clusterAt('v1.33.5+rke2r1', {
    servers: 3,
    machine: (spec) => (spec.name === 'server-3' ? { ...spec, version: 'v1.33.12+rke2r1' } : spec),
  })

  const { out } = await cluster.run('--dry-run', { isInteractive: true })

  expect(flat(out)).toContain('v1.33.7+rke2r3, but a server is already newer')
  expect(out).not.toContain('--to v')
})

test('a lower revision does not lift the abort of another Plan', async () => {
  const cluster = await clusterAt(FROM, { missing: [R2] })
  await cluster.run('--to v1.35 --yes --timeout 20s')
  const annotations = {
    'drover.io/abort': cluster.plan('agent-plan')!.status!.latestHash!.slice(0, 8),
  }
  await patchPlans(cluster, { metadata: { annotations } }, ['agent-plan'])

  await cluster.wait(() => false, 10 * MINUTE)

  expect(installs(cluster)).toEqual([])
})

test('Plans for Git allow a lower revision too, but need not', async () => {
  const cluster = await clusterAt(FROM, { agents: 0 })
  const owner = {
    'meta.helm.sh/release-name': 'plans',
    'meta.helm.sh/release-namespace': 'default',
  }
  await cluster.apply(serverPlan({ version: FROM }, owner))
  expect((await cluster.run('--to v1.35 --yes')).err).toContain('managed by Helm')

  expect(await proposedPath(cluster, '--to v1.35')).toBe(`${R2}/or-lower`)

  await patchPlans(cluster, { spec: { version: R2 } }, ['server-plan'])
  expect([(await cluster.run('--to v1.35 --yes')).code, cluster.writes()]).toEqual([0, []])
})

import { expect, test } from '@jest/globals'
import { listImages } from '../../../../src/commands/check/list-images.ts'
import { parseWanted } from '../../../../src/operate/planning/wanted.ts'
import { NEW, settingsFor } from '../../../support/controller/harness.ts'
import { type Cluster, createCluster, flat, USER } from './harness.ts'
import { publish } from './images-kit.ts'
import { upgraded } from './rollback-kit.ts'

const OWN = '--system-default-registry registry.example.com'
const PUBLIC = 'rancher/rke2-upgrade'

async function proposedImages(cluster: Cluster, flags = ''): Promise<string[]> {
  const { out } = await cluster.run(`--to ${NEW} --dry-run -o json ${flags}`.trim())
  const { items } = JSON.parse(out) as { items: { spec: { upgrade: { image: string } } }[] }
  return [...new Set(items.map(({ spec }) => spec.upgrade.image))]
}

test.each([
  [OWN, {}, 'registry.example.com/'],
  ['--system-default-registry=mirror:5000/hub', {}, 'mirror:5000/hub/'],
  [`--system-default-registry old.example.com ${OWN}`, {}, 'registry.example.com/'],
  ['', { RKE2_SYSTEM_DEFAULT_REGISTRY: 'env.example.com' }, 'env.example.com/'],
  [OWN, { RKE2_SYSTEM_DEFAULT_REGISTRY: 'env.example.com' }, 'registry.example.com/'],
  ['--prime true', {}, 'registry.rancher.com/'],
  ['--prime --debug', {}, 'registry.rancher.com/'],
  ['', { RKE2_PRIME: 'true' }, 'registry.rancher.com/'],
  [`--prime true ${OWN}`, {}, 'registry.example.com/'],
  ['--prime false', {}, ''],
  ['--system-default-registry index.docker.io', {}, ''],
])('with %j and %j, new Plans pull from %j', async (args, env, prefix) => {
  const cluster = await createCluster()
  await publish(cluster, 'server-1', args, env)

  expect(await proposedImages(cluster)).toEqual([`${prefix}${PUBLIC}`])
})

test('the confirmation names the registry, and --image wins', async () => {
  const cluster = await createCluster()
  await publish(cluster, 'server-1', OWN)

  const { out } = await cluster.run(`--to ${NEW} --dry-run`)

  expect(flat(out)).toContain(
    `pull registry.example.com/${PUBLIC}, from the cluster's own registry`,
  )
  expect(await proposedImages(cluster, `--image ${PUBLIC}`)).toEqual([PUBLIC])
})

test('existing Plans keep their image', async () => {
  const cluster = await upgraded(await createCluster())
  await publish(cluster, 'server-1', OWN)

  expect(await proposedImages(cluster)).toEqual([PUBLIC])
})

test('a worker that poses as a server chooses no registry', async () => {
  const cluster = await createCluster()
  await publish(cluster, 'agent-1', OWN)

  expect(await proposedImages(cluster)).toEqual([PUBLIC])
})

test.each([
  ['https://registry.example.com', 'is not a registry'],
  ['registry.example.com/', 'is not a registry'],
  ['evil/x:1@', 'is not a registry'],
])('the value %s is named, but not used', async (value, why) => {
  const cluster = await createCluster()
  await publish(cluster, 'server-1', `--system-default-registry ${value}`)

  const { out } = await cluster.run(`--to ${NEW} --dry-run`)

  expect(flat(out)).toContain(`"${value}", ${why}`)
  expect(await proposedImages(cluster)).toEqual([PUBLIC])
})

test('servers that disagree are named, and none of them decides', async () => {
  const cluster = await createCluster({ cluster: { servers: 3 } })
  await publish(cluster, 'server-1', OWN)
  await publish(cluster, 'server-2', OWN)
  await publish(cluster, 'server-3', '')

  const { out } = await cluster.run(`--to ${NEW} --dry-run`)

  expect(flat(out)).toContain('registry.example.com on server-1, server-2; docker.io on server-3')
  expect(await proposedImages(cluster)).toEqual([PUBLIC])
})

async function listed(cluster: Cluster, output: 'text' | 'json', to = NEW): Promise<string> {
  const process = cluster.sandbox.process('drover-cli', USER)
  const session = { process, settings: settingsFor(), output }
  const request = { wanted: parseWanted(to), nodeImage: 'node:26' }
  let out = ''
  const stdout = { write: (text: string) => (out += text) }
  const terminal = { stdout, stderr: stdout }
  const listing = listImages(session, request, terminal, new AbortController().signal)
  await cluster.wait(() => out.includes('node:26'), 5000)
  await listing
  return out
}

test('check --list-images names what to copy, and where the nodes expect it', async () => {
  const cluster = await createCluster({ installed: false })
  await publish(cluster, 'server-1', OWN)
  const names = ['library/node:26', `${PUBLIC}:v1.33.4-rke2r1`]

  expect(await listed(cluster, 'text')).toBe(names.map((name) => `docker.io/${name}\n`).join(''))
  expect(JSON.parse(await listed(cluster, 'json')).images).toMatchObject(
    names.map((name) => ({ source: `docker.io/${name}`, image: `registry.example.com/${name}` })),
  )
})

test('check --list-images includes the step for etcd, and says when steps are unknown', async () => {
  const cluster = await createCluster({ installed: false, cluster: { servers: 3 } })

  expect((await listed(cluster, 'text', 'v1.34.5+rke2r1')).match(/v1\S+/g)).toEqual([
    'v1.33.7-rke2r3',
    'v1.34.5-rke2r1',
  ])
  expect(await listed(cluster, 'text', 'v1.35.5+rke2r1')).toContain('its steps are unknown')
})

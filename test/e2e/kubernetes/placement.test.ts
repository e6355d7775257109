/** Where the real scheduler puts the controller's own pods. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { afterAll, beforeAll, expect } from '@jest/globals'
import { type Cluster, NAMESPACE, startCluster } from './cluster.ts'
import { testNeeding } from './needs.ts'
import { root } from '../../support/root.ts'

const test = testNeeding('all-nodes')
const SERVER_LABEL = 'node-role.kubernetes.io/control-plane'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster({ servers: 1, agents: 3 })
}, 180_000)

afterAll(() => cluster?.stop(), 60_000)

const scale = (replicas: number): Promise<string> =>
  cluster.kubectl('--namespace', NAMESPACE, 'scale', 'deployment/drover', `--replicas=${replicas}`)

/** The nodes of the controller's pods, with an empty text for each pod that is not scheduled. */
const places = async (): Promise<readonly string[]> =>
  (await cluster.pods())
    .filter(({ metadata }) => metadata?.deletionTimestamp === undefined)
    .map(({ spec }) => spec?.nodeName ?? '')

test('with one server and three agents, both replicas run on the server, because root on an agent could read their token', async () => {
  await scale(2)
  await cluster.until('both pods are scheduled', async () => {
    const found = await places()
    return found.length === 2 && !found.includes('')
  })
  expect(await places()).toEqual(['server-1', 'server-1'])
  await scale(0)
}, 180_000)

test('without control-plane nodes the pods wait, until the part any-node lets them run elsewhere', async () => {
  await cluster.until('the earlier pods are gone', async () => (await cluster.pods()).length === 0)
  await cluster.kubectl('label', 'nodes', 'server-1', `${SERVER_LABEL}-`)
  await scale(2)
  await cluster.until('the scheduler finds no node', async () => {
    const conditions = (await cluster.pods()).flatMap(({ status }) => status?.conditions ?? [])
    return (
      conditions.filter(({ type, reason }) => type === 'PodScheduled' && reason === 'Unschedulable')
        .length === 2
    )
  })

  const folder = mkdtempSync(join(tmpdir(), 'drover-any-node-'))
  try {
    const from = (path: string): string => JSON.stringify(relative(folder, join(root, path)))
    writeFileSync(
      join(folder, 'kustomization.yaml'),
      `resources: [${from('manifests')}]\ncomponents: [${from('manifests/components/any-node')}]\n`,
    )
    await cluster.kubectl('apply', '-k', folder)
  } finally {
    rmSync(folder, { recursive: true })
  }
  await cluster.until('both pods are scheduled', async () => {
    const found = await places()
    return found.length === 2 && !found.includes('')
  })
}, 180_000)

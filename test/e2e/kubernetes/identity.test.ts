/** A real API server's revisions identify a cluster, as the fleet commands assume. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { folderWith } from '../../support/cli/folder.ts'
import { type Cluster, startCluster } from './cluster.ts'
import { ADMIN } from './control-plane.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster({ servers: 1, agents: 1 })
}, 180_000)

afterAll(() => cluster?.stop(), 60_000)

test('three kubeconfigs of one cluster count as one', async () => {
  const text = readFileSync(await cluster.plane.kubeconfig(ADMIN), 'utf8')
  const folder = folderWith({ 'a.yaml': text, 'b.yaml': text, 'c.yaml': text })
  const flags = ['--kubeconfig', folder, '--timeout', '1m', '-o', 'json']

  const { stdout } = await promisify(execFile)(process.execPath, [
    'dist/main.js',
    'status',
    ...flags,
  ])

  const { clusters } = JSON.parse(stdout)
  expect(clusters).toMatchObject([{ state: 'NoPlans' }])
  expect(clusters[0].contexts).toHaveLength(3)
}, 180_000)

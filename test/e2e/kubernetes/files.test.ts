/**
 * Drover accepts and refuses the same files as `kubectl apply`, and reads what the server stores.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { parseManifests } from '../../../src/user-files/parse-manifests.ts'
import { ACCEPTED, INVALID, secret, UNREADABLE } from '../../support/files/samples.ts'
import { type Cluster, NAMESPACE, startCluster } from './cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster({ agents: 0 })
}, 180_000)

afterAll(() => cluster.stop(), 120_000)

interface Stored {
  readonly metadata: { name: string; labels?: object; annotations?: object }
  readonly spec?: object
  readonly data?: object
  readonly items?: Stored[]
}

async function apply(content: string | Buffer): Promise<readonly Stored[]> {
  const file = join(cluster.plane.folder, 'sample')
  writeFileSync(file, content)
  const flags = ['--namespace', NAMESPACE, '--dry-run=server', '--validate=strict', '-o', 'json']
  const result: Stored = JSON.parse(await cluster.kubectl('apply', '-f', file, ...flags))
  return result.items ?? [result]
}

const read = (content: string | Buffer) =>
  parseManifests([{ name: 'f', bytes: Buffer.from(content) }])

const written = ({ metadata: { name, labels, annotations }, spec, data }: Stored) => ({
  name,
  labels,
  annotations: { ...annotations, 'kubectl.kubernetes.io/last-applied-configuration': undefined },
  spec,
  data,
})

test.each([
  ...ACCEPTED.map(([name, content]) => [name, content] as const),
  [
    'a Secret',
    secret('data: {a: YQ==, b: "Y\\ng==", d: }\nstringData: {a: é, c: "", e: }'),
  ] as const,
])('both accept %s', async (_name, content) => {
  const { objects } = read(content)

  expect(objects.map(({ object }) => written(object as unknown as Stored))).toEqual(
    (await apply(content)).map(written),
  )
  expect(objects.every(({ valid }) => valid)).toBe(true)
})

test.each([...UNREADABLE, ...INVALID])('both refuse %s', async (_name, content) => {
  await expect(apply(content)).rejects.toThrow(/error|invalid/i)
  expect(read(content).problems.map(({ severity }) => severity)).toContain('error')
})

test('what `kubectl get` prints is read without a problem', async () => {
  await cluster.kubectl('apply', '-f', 'examples/rke2/by-version.yaml')
  await cluster.kubectl('apply', '-f', 'examples/rollout-policy.yaml')
  const get = ['get', 'plans,rolloutpolicies', '--namespace', NAMESPACE, '--show-managed-fields']

  for (const format of ['yaml', 'json']) {
    const { objects, problems } = read(await cluster.kubectl(...get, '-o', format))

    expect(problems).toEqual([])
    expect(new Set(objects.map(({ type }) => type))).toEqual(new Set(['Plan', 'RolloutPolicy']))
  }
})

/** Drover's code in ConfigMaps, and the script that unpacks it. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { brotliCompressSync } from 'node:zlib'
import { firstAttempt } from '../../../../src/api/state/attempt.ts'
import { bundleIn } from '../../../../src/api/pods/bundle.ts'
import { controllerImageIn } from '../../../../src/controller/watch/pod-images.ts'
import { isBundlePart } from '../../../../src/commands/install/bundles.ts'
import type { ConfigMap, Deployment } from '../../../../src/kube/objects/types.ts'
import { applyJob } from '../../../../src/rollout/stages/jobs/apply-job.ts'
import { aNode, aPlan, settings } from '../../../support/rollout/build.ts'
import { CODE, exported, find, shipped } from './kit.ts'

const objects = exported()
const parts = objects.filter(isBundlePart) as ConfigMap[]
const pod = find<Deployment>(objects, 'Deployment').spec!.template.spec!

let folder: string
beforeEach(() => {
  folder = mkdtempSync(`${tmpdir()}/drover-bundle-`)
  mkdirSync(`${folder}/from`)
  for (const [key, value] of parts.flatMap(({ binaryData = {} }) => Object.entries(binaryData)))
    writeFileSync(`${folder}/from/${key}`, value, 'base64')
})
afterEach(() => rmSync(folder, { recursive: true }))

function unpack() {
  const { command = [], args = [] } = pod.initContainers![0]!
  const line = [...command.slice(1), args[0]!, `${folder}/from`, `${folder}/to`]
  return spawnSync(process.execPath, line, { encoding: 'utf8' })
}

test('the init container unpacks the files, also a second time', () => {
  expect([parts.length, unpack().status, unpack().status]).toEqual([3, 0, 0])
  expect(readFileSync(`${folder}/to/dist/main.js`, 'utf8')).toBe(CODE)
  expect(readFileSync(`${folder}/to/package.json`, 'utf8')).toContain('"module"')
})

test.each<[string, (from: string) => void]>([
  ['changed', (from) => writeFileSync(`${from}/part-02`, 'x', { flag: 'r+' })],
  ['missing', (from) => rmSync(`${from}/part-03`)],
  ['added', (from) => writeFileSync(`${from}/part-04`, 'x')],
])('if a part is %s, it fails and writes nothing', (_how, damage) => {
  damage(`${folder}/from`)

  expect(unpack()).toMatchObject({ status: 1, stderr: expect.stringContaining('checksum') })
  expect(existsSync(`${folder}/to`)).toBe(false)
})

test("each object fits into kubectl's annotation, and the pod has no variables for Flux", () => {
  for (const object of objects) expect(JSON.stringify(object).length).toBeLessThan(250 * 1024)
  expect(parts.every(({ immutable }) => immutable)).toBe(true)
  expect(JSON.stringify(pod)).not.toContain('$')
})

test('the controller starts on the base image of the Dockerfile, with its flags and variables', () => {
  const dockerfile = readFileSync('Dockerfile', 'utf8')
  const { image, command = [], env = [] } = pod.containers[0]!
  const variables = env.flatMap(({ name, value }) => (value ? `${name}=${value}` : []))

  expect(dockerfile).toContain(`ARG NODE_IMAGE=${image}\n`)
  expect(image).toMatch(/@sha256:/)
  expect(dockerfile).toContain(`node", "${command.slice(1).join('", "')}"]`)
  expect(dockerfile).toContain(`ENV ${variables.join(' ')}\n`)
})

function supervisedPod() {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'drover', uid: '1' }]
  const own = controllerImageIn({ metadata: { ownerReferences }, spec: pod })!
  return applyJob({
    plan: aPlan('p').plan,
    latestVersion: 'v1.33.4-k3s1',
    latestHash: 'abc',
    node: aNode('a'),
    settings,
    attempt: firstAttempt('uid'),
    supervisor: { ...own, isExemptStep: false },
  }).spec!.template.spec!
}

test("a supervised Job unpacks the controller's bundle, which the Plan's image cannot change", () => {
  const job = supervisedPod()

  expect(bundleIn(job)).toEqual(bundleIn(pod))
  expect(job.initContainers?.[0]?.volumeMounts?.map(({ name }) => name)).toEqual(['drover-release'])
  expect(job.initContainers).toHaveLength(1)
  expect(job.containers[0]?.image).toBe(shipped.baseImage)
})

test.each([
  ['process.exit(0)', 0],
  ['new Promise(() => {})', 13],
])('a supervised Job runs only the right bundle, and after %s exits with %d', (end, status) => {
  const files = { 'dist/main.js': `console.log(process.argv.slice(1).join(' ')); ${end}` }
  const bundle = brotliCompressSync(JSON.stringify(files))
  writeFileSync(`${folder}/part-01`, bundle)
  const { command = [], args = [] } = supervisedPod().containers[0]!
  const start = (checksum: string) => {
    const line = command.toSpliced(command.indexOf('--') + 1, 3, checksum, folder, `${folder}/to`)
    return spawnSync(process.execPath, [...line.slice(1), ...args], { encoding: 'utf8' })
  }

  expect(start(createHash('sha256').update(bundle).digest('hex'))).toMatchObject({
    status,
    stdout: `${folder}/to/dist/main.js payload upgrade --folder=/run/drover/release\n`,
  })
  expect(start('0'.repeat(64))).toMatchObject({ status: 1, stdout: '' })
})

/** Gives kubectl and Drover the same files, and compares the objects that they read. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { readManifests } from '../../../src/commands/validate/read-files.ts'
import { readKubeconfig } from '../../../src/kube/client/kubeconfig-file.ts'
import { folderWith } from '../../support/cli/folder.ts'
import { lineOf } from '../../support/cli/line.ts'
import { ACCEPTED, PATHS, TREE, UNREADABLE } from '../../support/files/samples.ts'

const SERVER = 'https://example.test'
const KUBECONFIG = [
  'current-context: é',
  'contexts: [{name: é, context: {cluster: c}}]',
  `clusters: [{name: c, cluster: {server: "${SERVER}"}}]`,
].join('\r\n')

/** An empty patch prints what kubectl has read, without a server. Null fields are left out. */
async function kubectl(args: readonly string[]): Promise<unknown> {
  const patch = ['patch', '--local', '--type=merge', '--patch={}', '--output=json']
  const { stdout } = await promisify(execFile)('kubectl', [...patch, ...args], {
    env: { PATH: process.env['PATH'], KUBECONFIG: '/dev/null' },
  })
  const objects = `[${stdout.replaceAll('\n}\n{', '},{')}]`
  return JSON.parse(objects, (_key, value) => value ?? undefined)
}

async function drover(args: readonly string[]): Promise<unknown> {
  const { objects } = await readManifests(lineOf('rehearse', args), new AbortController().signal)
  return objects.map(({ object }) => object)
}

/**
 * test/e2e/kubernetes/ covers these. Only `kubectl apply` rewrites annotations, and kubectl 1.32 does
 * not yet try YAML after JSON.
 */
const ELSEWHERE = ['a null annotation', 'JSON, then YAML', 'JSON with a final comma']
const SAMPLES = ACCEPTED.filter(([name]) => !ELSEWHERE.includes(name))

test.each(SAMPLES.map(([name, sample]) => [name, sample] as const))(
  'both read %s',
  async (_name, sample) => {
    const args = ['-f', `${folderWith({ sample })}/sample`]

    expect(await drover(args)).toEqual(await kubectl(args))
  },
)

test.each(UNREADABLE)('kubectl also refuses %s', async (_name, sample) => {
  await expect(kubectl(['-f', `${folderWith({ sample })}/sample`])).rejects.toThrow(/error/)
})

test.each(PATHS)('both find the same files for %s', async (line) => {
  const args = line.replaceAll('@', folderWith(TREE)).split(' ')

  expect(await drover(args)).toEqual(await kubectl(args))
})

test.each(['LE', 'BE'])('both read a kubeconfig in UTF-16 %s', async (order) => {
  const bytes = Buffer.from(`\uFEFF${KUBECONFIG}`, 'utf16le')
  const file = `${folderWith({ config: order === 'LE' ? bytes : bytes.swap16() })}/config`
  const args = ['--kubeconfig', file, 'config', 'current-context']

  expect((await promisify(execFile)('kubectl', args)).stdout).toBe('é\n')
  expect(readKubeconfig([file])).toMatchObject({ name: 'é', cluster: { server: SERVER } })
})

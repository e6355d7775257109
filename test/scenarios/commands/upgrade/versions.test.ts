/** Short forms of `--to`, the list of next versions, and the size of the confirmation. */
import { stripVTControlCharacters } from 'node:util'
import { expect, test } from '@jest/globals'
import type { Outside } from '../../../../src/base/process.ts'
import { check } from '../../../../src/commands/check/run.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { settingsFor } from '../../../support/controller/harness.ts'
import { type Cluster, channels, createCluster, flat, USER } from './harness.ts'

const VERSION = 'v1.33.4+rke2r2'
const RELEASES = { stable: 'v1.33.6+rke2r3', 'v1.33': 'v1.33.6+rke2r3', 'v1.34': 'v1.34.2+rke2r1' }
const SILENT: Outside = { get: () => new Promise(() => {}), post: () => new Promise(() => {}) }

const clusterWith = (outside: Outside, nodes = {}) =>
  createCluster({ outside, cluster: { version: VERSION, ...nodes } })

test.each([
  ['stable', 'v1.33.6+rke2r3'],
  ['v1.34', 'v1.34.2+rke2r1'],
  ['1.33.6', 'v1.33.6+rke2r3'],
  ['v1.33.5', 'v1.33.5+rke2r1'],
  ['v1.33.4', VERSION],
])('--to %s writes the version %s, and no channel', async (given, version) => {
  const cluster = await clusterWith(channels(RELEASES))

  const { out } = await cluster.run(`--to ${given} --dry-run -o json`)

  expect(JSON.parse(out).items).toMatchObject([{ spec: { version } }, { spec: { version } }])
  expect(out).not.toContain('channel')
})

test('a patch version needs no channel', async () => {
  const { out } = await (await clusterWith(SILENT)).run('--to v1.33.6 --dry-run -o yaml')

  expect(out).toContain('version: v1.33.6+rke2r1')
})

test('without a version, upgrade lists the next ones and writes nothing', async () => {
  const cluster = await clusterWith(channels(RELEASES))

  const { code, out } = await cluster.run('-n system-upgrade', { isInteractive: true })

  expect(flat(out)).toContain(
    'Newest patch: drover --context prod upgrade --to v1.33.6+rke2r3 ' +
      'Next minor version: drover --context prod upgrade --to v1.34.2+rke2r1',
  )
  expect([code, cluster.writes()]).toEqual([2, []])
})

async function checkOn({ sandbox }: Cluster, isInteractive: boolean) {
  const began = sandbox.clock.mono()
  const result = { text: '', ms: Number.NaN }
  const stdout = { write: (text: string) => (result.text += text) }
  const session = {
    ...lineOf('check', []),
    process: sandbox.process('drover-cli', USER),
    settings: settingsFor(),
    output: 'text' as const,
    cluster: 'prod',
    command: 'drover',
    kubectl: 'kubectl',
    close: () => undefined,
  }
  const terminal = { stdout, stderr: stdout, env: {}, isInteractive, confirm: async () => false }
  void check(session, undefined, terminal, new AbortController().signal).then(
    () => (result.ms = sandbox.clock.mono() - began),
  )
  await sandbox.run(() => !Number.isNaN(result.ms), 60_000)
  return result
}

test('check lists them on a terminal, before the next command', async () => {
  const cluster = await clusterWith(channels({ 'v1.33': VERSION, 'v1.34': 'v1.34.0-rc1+rke2r1' }))

  expect(flat((await checkOn(cluster, true)).text)).toContain(
    'Newest patch: already installed Next minor version: none released yet Next:',
  )
  expect((await checkOn(cluster, false)).text).not.toContain('Newest patch')
})

test('a channel that does not respond costs check at most two seconds', async () => {
  const cluster = await clusterWith(SILENT)

  const [listing, plain] = [await checkOn(cluster, true), await checkOn(cluster, false)]

  expect(listing.text).toContain('the release channel did not respond')
  expect(listing.ms - plain.ms).toBeLessThanOrEqual(2000)
})

test('the confirmation for eight nodes fits on the screen, and ends with the risks', async () => {
  const cluster = await clusterWith(SILENT, { servers: 3, agents: 5 })
  let screen: string[] = []
  const run = cluster.start('--to v1.33.6+rke2r1', {
    server: 'https://192.168.100.100:6443',
    isInteractive: true,
    confirm() {
      screen = stripVTControlCharacters(`${run.out}Continue?`).split('\n')
      return false
    },
  })
  await run.done()

  expect(screen.filter((line, index) => line.length > 80 || index >= 24)).toEqual([])
  expect(flat(screen.join(' '))).toMatch(/Takes about .* ! The upgrade is one-way/)
})

test('check offers no command for a version that it would refuse', async () => {
  const cluster = await clusterWith(channels(RELEASES), { servers: 3 })

  const text = flat((await checkOn(cluster, true)).text)

  expect(text.match(/(?<=check --to )v\S+/g)).toEqual(['v1.33.7+rke2r3', 'v1.33.6+rke2r3'])
  expect(text).toContain('v1.34.2+rke2r1, after the step for etcd')
})

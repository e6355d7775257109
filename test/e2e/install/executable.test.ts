/** The standalone executable of `npm run release`, on a PATH without Node.js. */
import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { testCommands, VERSION } from './commands.ts'
import { runIn } from './install.ts'

const os = process.platform
const arch = process.arch === 'x64' ? 'amd64' : process.arch
const ARCHIVE = `drover-${VERSION}-${os}-${arch}.tar.gz`
const folder = mkdtempSync(join(tmpdir(), 'drover-executable-'))
const at = (path: string): string => join(folder, path)
const read = (path: string): string => readFileSync(at(path), 'utf8')

beforeAll(async () => {
  // The mirror is empty, so this fails instead of downloading if this Node.js cannot be used.
  const flags = ['--allow-dirty', '--out', at('release'), '--node-mirror', `file://${folder}`]
  await runIn('.', 'npm', 'run', 'release', '--', ...flags, '--url', 'https://example.com/v1/')
  for (const name of ['unpacked', 'bin']) mkdirSync(at(name))
  await runIn(at('unpacked'), 'tar', '-xzf', at(`release/${ARCHIVE}`))
  for (const name of ['drover', 'kubectl-drover'])
    symlinkSync(at('unpacked/drover'), at(`bin/${name}`))
})
afterAll(() => rmSync(folder, { recursive: true }))

test('the archive has the licenses and an SBOM, which cover Node.js', () => {
  expect(readdirSync(at('unpacked')).toSorted()).toEqual([
    'LICENSE',
    'NODE-LICENSE.txt',
    'THIRD-PARTY-LICENSES.txt',
    'drover',
    'sbom.cdx.json',
    'share',
  ])
  expect(read('unpacked/NODE-LICENSE.txt')).toMatch(/^Node\.js is licensed/)
  expect(JSON.parse(read('unpacked/sbom.cdx.json')).components).toEqual([
    ...JSON.parse(read('release/sbom.cdx.json')).components,
    expect.objectContaining({ name: 'node', version: process.versions.node }),
  ])
})

test('SHA256SUMS and the krew manifest have the checksum of the archive', () => {
  const sha256 = createHash('sha256')
    .update(readFileSync(at(`release/${ARCHIVE}`)))
    .digest('hex')
  expect(read('release/SHA256SUMS')).toContain(`${sha256}  ${ARCHIVE}\n`)
  expect(parse(read('release/drover-krew.yaml')).spec.platforms).toEqual([
    {
      selector: { matchLabels: { os, arch } },
      uri: `https://example.com/v1/${ARCHIVE}`,
      sha256,
      bin: 'drover',
    },
  ])
})

test('installed in PREFIX/bin, it finds the manual once that is in PREFIX/share', async () => {
  const version = (): Promise<string> => runIn(folder, at('usr/bin/drover'), 'version', '--client')
  mkdirSync(at('usr/bin'), { recursive: true })

  await runIn(at('usr/bin'), 'tar', '-xzf', at(`release/${ARCHIVE}`), 'drover')
  expect(await version()).toMatch(/^Manual: +not installed/m)

  await runIn(at('usr'), 'tar', '-xzf', at(`release/${ARCHIVE}`), 'share')
  expect(await version()).toContain(at('usr/share/doc/drover/docs'))
})

describe('commands', () => testCommands(() => at('bin'), ['kubectl']))

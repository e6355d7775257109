/** Installs the package with the real npm. */
import { execFileSync } from 'node:child_process'
import { lstatSync, mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { manualFiles } from '../../../tools/cli-archives.js'
import { testCommands } from './commands.ts'
import { installFromGit, installTarball } from './install.ts'

describe.each([
  ['the tarball', installTarball],
  ['a Git URL', installFromGit],
])('installed from %s', (_source, install) => {
  let prefix: string
  let commands: string
  beforeAll(async () => {
    prefix = mkdtempSync(join(tmpdir(), 'drover-prefix-'))
    commands = await install(prefix)
  })
  afterAll(() => rmSync(prefix, { recursive: true }))

  const below = (folder: string): string[] =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).toSorted()

  test('it takes less than 15 MB', () => {
    const sizes = below(prefix).map((path) => lstatSync(join(prefix, path)).size)
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(15_000_000)
  })

  test('it has the bundle, the notices and the manual, and no tests, sources or other packages', () => {
    expect(readdirSync(join(prefix, 'lib/node_modules'))).toEqual(['drover'])
    const isChunk = (path: string): boolean => /^dist\/[\w.-]+-[A-Z0-9]{8}\.js$/.test(path)
    const folder = join(prefix, 'lib/node_modules/drover')
    const files = below(folder).filter((path) => !lstatSync(join(folder, path)).isDirectory())
    expect(files.filter((path) => !isChunk(path))).toEqual(
      [
        ...manualFiles('.'),
        'bin/npm/kubectl-drover',
        'bin/npm/kubectl_complete-drover',
        'dist/THIRD-PARTY-LICENSES.txt',
        'dist/build.json',
        'dist/bundle.br',
        'dist/fleet.js',
        'dist/install.json',
        'dist/main.js',
        'dist/page.html',
        'dist/sbom.cdx.json',
        'package.json',
      ].toSorted(),
    )
    expect(below(commands)).toEqual(['drover', 'kubectl-drover', 'kubectl_complete-drover'])
  })

  test('the plugin knows its name when it is started without the link, as on Windows', () => {
    const file = realpathSync(join(commands, 'kubectl-drover'))
    const env = { KUBECONFIG: join(prefix, 'missing') }
    const help = execFileSync(process.execPath, [file], { env, encoding: 'utf8' })
    expect(help).toContain('usage: drover')
  })

  describe('commands', () => testCommands(() => commands, ['node', 'kubectl']))
})

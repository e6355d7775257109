/** What every installation of Drover must be able to do, outside any checkout. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import { brotliDecompressSync } from 'node:zlib'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import type { InstallObject } from '../../../src/commands/install/manifest.ts'
import { manualFiles } from '../../../tools/cli-archives.js'
import { runIn } from './install.ts'

export const { version: VERSION } = JSON.parse(readFileSync('package.json', 'utf8')) as {
  version: string
}

/** Only ends a program that hangs. */
const LIFETIME_MS = 280_000

/**
 * Defines the tests.
 * @param commands returns the folder with the installed commands
 * @param programs the only other programs on the PATH
 */
export function testCommands(commands: () => string, programs: readonly string[]): void {
  const children: ChildProcess[] = []
  let home: string
  const options = (variables: object = {}) => ({
    cwd: home,
    env: {
      PATH: [commands(), home].join(delimiter),
      HOME: home,
      KUBECONFIG: join(home, 'config'),
      DROVER_METRICS_ADDRESS: '127.0.0.1:0',
      ...variables,
    },
  })
  const run = async (command: string, ...args: readonly string[]): Promise<string> =>
    (
      await promisify(execFile)(command, args, {
        ...options(),
        timeout: LIFETIME_MS,
        maxBuffer: 2 ** 24,
      })
    ).stdout

  /** Starts a command, and resolves with the first output that matches. */
  function start(
    line: string,
    expected: RegExp,
    variables: object = {},
  ): Promise<{ child: ChildProcess; found: string }> {
    const [command = '', ...args] = line.split(' ')
    const child = spawn(command, args, { ...options(variables), timeout: LIFETIME_MS })
    children.push(child)
    return new Promise((resolve, reject) => {
      let output = ''
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', (data: Buffer) => {
          const found = expected.exec((output += data.toString()))?.[0]
          if (found !== undefined) resolve({ child, found })
        })
      child.on('error', reject)
      child.on('close', () => reject(new Error(`${line} ended without ${expected}:\n${output}`)))
    })
  }

  async function interrupt(child: ChildProcess): Promise<number | null> {
    if (child.kill('SIGINT')) await once(child, 'exit')
    return child.exitCode
  }

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), 'drover-home-'))
    for (const name of programs) {
      const path = await runIn(home, 'sh', '-c', `command -v ${name}`)
      symlinkSync(path.trim(), join(home, name))
    }
    await start('drover sandbox --fast --servers 1 --agents 1 --kubeconfig config', /KUBECONFIG=/)
    await run('kubectl', 'apply', '-k', join(process.cwd(), 'crds'))
  })

  afterAll(async () => {
    for (const child of children.toReversed()) await interrupt(child)
    rmSync(home, { recursive: true })
  })

  test('drover prints its version', async () => {
    expect(await run('drover', '--version')).toBe(`drover ${VERSION}\n`)
    expect(await run('drover', 'version', '-o', 'yaml')).toContain(`version: ${VERSION}\n`)
    expect(await run('drover', 'version', '--client')).toMatch(/^Command: +\S+ \([\da-f]{8}, /m)
  })

  test('drover version leads to the whole manual', async () => {
    const { manual } = JSON.parse(await run('kubectl', 'drover', 'version', '-ojson'))

    expect(manual).not.toContain(process.cwd())
    for (const path of manualFiles('.'))
      expect(readFileSync(join(manual, '..', path), 'utf8')).toBe(readFileSync(path, 'utf8'))
  })

  test('drover install has its manifests and its bundle', async () => {
    const { items } = JSON.parse(await run('drover', 'install', '--export', '-ojson')) as {
      items: InstallObject[]
    }
    const parts = items.flatMap(({ binaryData = {} }) => Object.values(binaryData as object))
    const bundle = Buffer.concat(parts.map((part) => Buffer.from(part, 'base64')))

    expect(JSON.stringify(items.at(-1))).toContain(
      createHash('sha256').update(bundle).digest('hex'),
    )
    expect(JSON.parse(brotliDecompressSync(bundle).toString())).toHaveProperty(['dist/main.js'])
  })

  test('kubectl drover without a command prints the help, and starts no controller', async () => {
    expect(await run('kubectl', 'drover')).toContain('usage: drover')
    expect(await run('kubectl', 'drover', '-n', 'system-upgrade')).toContain('usage: drover')
  })

  test('kubectl drover rehearses a local file, without a controller', async () => {
    const file = join(process.cwd(), 'examples/rke2/by-version.yaml')
    expect(await run('kubectl', 'drover', 'rehearse', '-f', file)).toContain('agent-1')
  })

  test('drover view serves its page', async () => {
    const { child, found } = await start('drover view', /http:\/\/127\.0\.0\.1:\d+\//)
    expect(await (await fetch(found)).text()).toBe(
      readFileSync('src/commands/view/page.html', 'utf8'),
    )
    expect(await (await fetch(`${found}view.json`)).json()).toMatchObject({ cluster: 'sandbox' })
    expect(await interrupt(child)).toBe(0)
  })

  test('drover view serves the page of a fleet', async () => {
    const { child, found } = await start('drover view --context *', /http:\/\/127\.0\.0\.1:\d+\//)
    expect(await (await fetch(found)).text()).toContain('fleet.json')
    expect(await (await fetch(`${found}fleet.json`)).json()).toMatchObject({
      clusters: [{ cluster: 'sandbox' }],
    })
    expect(await interrupt(child)).toBe(0)
  })

  test('drover status --watch runs with the watchdog that it has in a pod', async () => {
    const { child } = await start('drover status --watch --kubeconfig config', /not running/, {
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
    })
    expect(await interrupt(child)).toBe(0)
  })

  test.each(['drover', 'kubectl drover controller'])('%s runs the controller', async (command) => {
    const { child } = await start(`${command} --namespace system-upgrade`, /started leading/)
    expect(await run('kubectl', 'get', 'leases', '-n', 'system-upgrade', '-o', 'name')).toContain(
      'system-upgrade-controller',
    )
    expect(await interrupt(child)).toBe(0)
  })

  test('drover demo starts to upgrade nodes', async () => {
    const { child } = await start('drover demo', /server-\d: (?:Preflight|Upgrading)/)
    expect(await interrupt(child)).toBe(1)
  })

  test('drover simulate says that it needs the source code', async () => {
    await expect(run('drover', 'simulate')).rejects.toThrow('needs the source code')
  })
}

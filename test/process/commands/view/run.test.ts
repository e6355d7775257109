/** `drover view` as its own process, on a cluster in memory. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { planCRD } from '../../../../src/api/plan/crd.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'
import { type Listener, listen } from '../../../../src/sandbox/listen.ts'
import { apply } from '../../../../src/sandbox/standard-cluster.ts'

const folder = mkdtempSync(join(tmpdir(), 'drover-view-'))
const kubeconfig = join(folder, 'kubeconfig')
const sandbox = createSandbox({ clock: 'real' })
let cluster: Listener
beforeAll(async () => {
  cluster = await listen(sandbox.server, { kubeconfigPath: kubeconfig })
  await apply(sandbox, planCRD)
})
afterAll(async () => {
  await cluster.close()
  await sandbox.stop()
  rmSync(folder, { recursive: true })
})

/** `onLine` gets the first thing that it prints. */
function view(
  args: readonly string[],
  onLine: (line: string) => Promise<void>,
): Promise<{ code: number | null; err: string }> {
  const child = spawn(
    process.execPath,
    ['dist/main.js', 'view', '--kubeconfig', kubeconfig, ...args],
    {
      stdio: ['ignore', 'pipe', 'pipe'],
    },
  )
  let err = ''
  child.stderr.on('data', (data: Buffer) => (err += data.toString()))
  return new Promise((resolve, reject) => {
    child.stdout.once('data', (data: Buffer) => {
      onLine(data.toString())
        .catch(reject)
        .finally(() => child.kill('SIGINT'))
    })
    child.once('close', (code) => resolve({ code, err }))
  })
}

test('it prints its address, serves the cluster there, and ends on SIGINT', async () => {
  const ended = await view([], async (line) => {
    expect(line).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/\n$/)
    const url = line.trim()
    expect(await (await fetch(url)).text()).toMatch(/^<!doctype html>/)
    expect(await (await fetch(new URL('view.json', url))).json()).toMatchObject({
      cluster: 'sandbox',
      say: [{ text: 'The Drover controller is not running, so rollouts cannot continue' }],
    })
  })

  expect(ended).toEqual({ code: 0, err: '' })
  expect.assertions(4)
})

test('with -o json, it prints its address as data', async () => {
  await view(['-o', 'json'], async (text) => {
    expect(JSON.parse(text)).toEqual({
      url: expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+\/$/),
    })
  })
  expect.assertions(1)
})

test.each(['x', '70000'])('port %s is refused', async (port) => {
  expect(await view(['--port', port], async () => undefined)).toEqual({
    code: 2,
    err: expect.stringContaining(`invalid value "${port}" for --port`),
  })
})

/** The built `check`, `rehearse` and `explain` on a cluster that has never seen Drover. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { planCRD } from '../../../src/api/plan/crd.ts'
import { createSandbox, type Sandbox } from '../../../src/sandbox/cluster.ts'
import { listen } from '../../../src/sandbox/listen.ts'
import { apply } from '../../../src/sandbox/standard-cluster.ts'

const NOT_INSTALLED = /^Drover is not installed in this cluster\./

describe.each(['without CRDs and namespace', 'with the Plan CRD of SUC'])('%s', (situation) => {
  const hasPlanCrd = situation.includes('SUC')
  let folder: string
  let sandbox: Sandbox
  let listener: Awaited<ReturnType<typeof listen>>

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'drover-before-install-'))
    sandbox = createSandbox({ clock: 'real', heartbeatMs: 1000 })
    listener = await listen(sandbox.server, { port: 0, kubeconfigPath: join(folder, 'config') })
    const machines = (['server', 'agent'] as const).map((role) =>
      sandbox.machine({ name: `${role}-1`, role, version: 'v1.33.3+rke2r1' }),
    )
    if (hasPlanCrd) await apply(sandbox, planCRD)
    await sandbox.run(() => machines.every(({ ready }) => ready), 60_000)
  }, 90_000)

  afterAll(async () => {
    await listener.close()
    await sandbox.stop()
    rmSync(folder, { recursive: true })
  })

  const drover = (...args: readonly string[]) =>
    promisify(execFile)(process.execPath, ['dist/main.js', ...args], {
      env: { KUBECONFIG: join(folder, 'config') },
    }).then(
      ({ stdout, stderr }) => ({ code: 0, stdout, stderr }),
      (error: { code: number; stdout: string; stderr: string }) => error,
    )

  test('rehearse upgrades every node, and says that Drover is not installed', async () => {
    const run = await drover('rehearse', '-f', 'examples/rke2/by-version.yaml', '-o', 'json')
    expect(run.code).toBe(0)
    expect(run.stderr.trimEnd().split('\n').at(-1)).toMatch(NOT_INSTALLED)
    expect(JSON.parse(run.stdout)).toMatchObject({
      upgrades: [{ node: 'server-1' }, { node: 'agent-1' }],
      left: [],
    })
  }, 60_000)

  test('explain says that Drover is not installed', async () => {
    const { code, stderr } = await drover('explain', 'node', 'agent-1')
    expect(code).toBe(hasPlanCrd ? 0 : 1)
    expect(stderr).toMatch(
      hasPlanCrd ? NOT_INSTALLED : /^error: Drover is not installed in this cluster/,
    )
  }, 60_000)

  test('check exits with 0 or 3, and prints only data with -o json', async () => {
    const ready = await drover('check', '--to', '1.33.4-rke2r1')
    expect([ready.code, ready.stderr]).toEqual([0, ''])
    expect(ready.stdout).toMatch(/\nReady.*\nNext: drover install\nThen: drover upgrade .*\n$/)
    const refused = await drover('check', '--to', 'v1.33.2+rke2r1', '-o', 'json')
    expect([refused.code, refused.stderr]).toEqual([3, ''])
    expect(JSON.parse(refused.stdout)).toMatchObject({ verdict: 'NotReady', distribution: 'rke2' })
  }, 60_000)
})

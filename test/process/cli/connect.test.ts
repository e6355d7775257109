/** Which cluster the bundled command talks to when it runs in a pod and KUBECONFIG is set. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { kubeconfig } from '../../../src/sandbox/listen.ts'
import { json, serve, type TestServer, until } from '../../support/kube/servers.ts'

let directory: string
let host: TestServer
let target: TestServer

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'drover-connect-'))
  host = await serve((_request, response) => json(response, 403, {}))
  target = await serve((_request, response) => json(response, 403, {}), { secure: false })
  writeFileSync(join(directory, 'config'), kubeconfig(target.url))
})
afterEach(async () => {
  await Promise.all([host.close(), target.close()])
  rmSync(directory, { recursive: true })
})

function startInPod(args: readonly string[], variables: Record<string, string> = {}) {
  const env = {
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: String(host.port),
    KUBECONFIG: join(directory, 'config'),
  }
  const child = spawn(process.execPath, ['dist/main.js', ...args], {
    env: { ...env, ...variables },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data: Buffer) => (output += data.toString()))
  return { child, output: () => output, ended: once(child, 'close') }
}

test('a command uses KUBECONFIG', async () => {
  await startInPod(['status']).ended
  expect(target.requests.length).toBeGreaterThan(0)
  expect(host.connections()).toBe(0)
})

test("a command in the controller's pod uses the service account", async () => {
  const { output, ended } = startInPod(['status'], {
    SYSTEM_UPGRADE_CONTROLLER_NODE_NAME: 'server-1',
  })
  await ended
  // The token is missing, unless the tests themselves run in a pod.
  expect(output()).toMatch(/serviceaccount\/token|self-signed/)
  expect(target.connections()).toBe(0)
})

test('the controller uses the service account, as SUC does', async () => {
  const { child, output, ended } = startInPod(['--namespace=ns'], { DROVER_METRICS_ADDRESS: '' })
  await until(() => output().includes('starting controller')).finally(() => child.kill('SIGKILL'))
  await ended
  expect(output()).toContain(`"server":"${host.url}"`)
})

test("--context selects a context, even in the controller's pod, and must exist", async () => {
  const cluster = (name: string, server: string) => ({ name, cluster: { server } })
  const config = {
    'current-context': 'host',
    clusters: [cluster('host', host.url), cluster('target', target.url)],
    contexts: ['host', 'target'].map((name) => ({ name, context: { cluster: name } })),
  }
  writeFileSync(join(directory, 'config'), JSON.stringify(config))
  const inPod = { SYSTEM_UPGRADE_CONTROLLER_NODE_NAME: 'server-1' }

  for (const [flags, message] of [
    [['--context', 'typo'], '--context "typo" does not match any context'],
    [['--context='], 'flag --context needs a value'],
    [['--context=host', '--context=target'], 'flag --context can be given only once'],
  ] as const) {
    const { output, ended } = startInPod(['holds', ...flags], inPod)
    await ended
    expect(output()).toContain(message)
  }
  expect(target.connections()).toBe(0)

  await startInPod(['--context', 'target', 'status'], inPod).ended
  expect(target.requests.length).toBeGreaterThan(0)
  expect(host.connections()).toBe(0)
})

/**
 * `kubectl drover` with the real kubectl, against a small API server whose requests hang as they do
 * while a server restarts.
 */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { Duplex } from 'node:stream'
import { expect, test } from '@jest/globals'

interface Faults {
  /** `commands` are those that were started so far, as `POD: COMMAND`. */
  readonly hangs?: (path: string, commands: readonly string[]) => boolean
  readonly forbidden?: RegExp
  /** Merged into server-1, the node of drover-a. */
  readonly firstNode?: object
  /** How long `drover status` runs. */
  readonly runsMs?: number
}

const PODS = '/api/v1/namespaces/system-upgrade/pods'
const labels = { 'upgrade.cattle.io/controller': 'system-upgrade-controller' }
const ready = { conditions: [{ type: 'Ready', status: 'True' }] }
const node = (name: string): object => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name },
  status: ready,
})
const pod = (name: string, nodeName: string): object => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'system-upgrade', labels },
  spec: { nodeName, containers: [{ name: 'drover' }] },
  status: { phase: 'Running', ...ready },
})
const resource = (kind: string, namespaced: boolean): object => ({
  name: `${kind.toLowerCase()}s`,
  kind,
  namespaced,
  verbs: ['get'],
})

function objects({ firstNode }: Faults): Readonly<Record<string, object>> {
  const [first, second] = [pod('drover-a', 'server-1'), pod('drover-b', 'server-2')] as const
  return {
    '/api': { kind: 'APIVersions', versions: ['v1'] },
    '/apis': {
      kind: 'APIGroupList',
      groups: [{ name: 'apps', versions: [{ groupVersion: 'apps/v1', version: 'v1' }] }],
    },
    '/api/v1': {
      kind: 'APIResourceList',
      groupVersion: 'v1',
      resources: [resource('Pod', true), resource('Node', false)],
    },
    '/apis/apps/v1': {
      kind: 'APIResourceList',
      groupVersion: 'apps/v1',
      resources: [resource('Deployment', true)],
    },
    '/apis/apps/v1/namespaces/system-upgrade/deployments/drover': {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'drover', namespace: 'system-upgrade' },
      spec: { selector: { matchLabels: labels } },
      status: { readyReplicas: 2 },
    },
    '/api/v1/nodes/server-1': { ...node('server-1'), ...firstNode },
    '/api/v1/nodes/server-2': node('server-2'),
    [PODS]: { apiVersion: 'v1', kind: 'PodList', items: [first, second] },
    [`${PODS}/drover-a`]: first,
    [`${PODS}/drover-b`]: second,
  }
}

/**
 * Accepts an `exec` as a WebSocket (RFC 6455), and after `ms` writes a line to channel 1, standard
 * output, and the result to channel 3.
 */
function answerExec({ headers }: IncomingMessage, socket: Duplex, ms: number): void {
  const accept = createHash('sha1')
    .update(`${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`)
    .digest('base64')
  const fields = [
    'Upgrade: websocket',
    'Connection: Upgrade',
    `Sec-WebSocket-Accept: ${accept}`,
    'Sec-WebSocket-Protocol: v5.channel.k8s.io',
  ]
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${fields.join('\r\n')}\r\n\r\n`)
  const frame = (channel: number, text: string): Buffer =>
    Buffer.from([0x82, text.length + 1, channel, ...Buffer.from(text)])
  const close = Buffer.from([0x88, 2, 0x03, 0xe8])
  setTimeout(
    () => socket.end(Buffer.concat([frame(1, 'done\n'), frame(3, '{"status":"Success"}'), close])),
    ms,
  )
}

/** Runs `kubectl drover status`. `ran` lists the pods in which it started. */
async function status(
  faults: Faults,
): Promise<{ code: number | null; stdout: string; stderr: string; ran: readonly string[] }> {
  const commands: string[] = []
  const sockets: Duplex[] = []
  const urlOf = ({ url }: IncomingMessage): URL => new URL(url ?? '', 'http://127.0.0.1')
  const server = createServer((request, response) => {
    const path = urlOf(request).pathname
    if (faults.hangs?.(path, commands) === true) return
    const found = objects(faults)[path]
    const code = faults.forbidden?.test(path) === true ? 403 : found === undefined ? 404 : 200
    response
      .writeHead(code, { 'content-type': 'application/json' })
      .end(code === 200 ? JSON.stringify(found) : '')
  })
  server.on('connection', (socket) => sockets.push(socket.on('error', () => socket.destroy())))
  server.on('upgrade', (request, socket) => {
    const { pathname, searchParams } = urlOf(request)
    if (faults.hangs?.(pathname, commands) === true) return
    const command = searchParams.getAll('command').join(' ')
    commands.push(`${pathname.split('/').at(-2)}: ${command}`)
    answerExec(request, socket.resume(), command === 'drover status' ? (faults.runsMs ?? 0) : 0)
  })
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  const folder = mkdtempSync(join(tmpdir(), 'drover-plugin-'))
  try {
    const clusters = [
      {
        name: 'test',
        cluster: { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
      },
    ]
    const config = {
      clusters,
      contexts: [{ name: 'test', context: { cluster: 'test' } }],
      'current-context': 'test',
    }
    writeFileSync(join(folder, 'config'), JSON.stringify(config))
    const env = {
      PATH: `${resolve('bin')}:${process.env['PATH']}`,
      KUBECONFIG: join(folder, 'config'),
      HOME: folder,
    }
    return await new Promise((done) => {
      const child = execFile(
        'kubectl',
        ['drover', 'status'],
        { env, timeout: 120_000 },
        (_error, stdout, stderr) =>
          done({
            code: child.exitCode,
            stdout,
            stderr,
            ran: commands.flatMap((line) => /^(.*): drover status$/.exec(line)?.[1] ?? []),
          }),
      )
    })
  } finally {
    for (const socket of sockets) socket.destroy()
    server.close()
    rmSync(folder, { recursive: true, force: true })
  }
}

test.each<[string, Faults]>([
  ['is cordoned', { firstNode: { spec: { unschedulable: true } } }],
  [
    'is not Ready',
    { firstNode: { status: { conditions: [{ type: 'Ready', status: 'Unknown' }] } } },
  ],
  [
    'is being upgraded',
    { firstNode: { metadata: { name: 'server-1', labels: { 'drover.io/in-flight': 'true' } } } },
  ],
  ['does not answer an exec', { hangs: (path) => path.endsWith('/drover-a/exec') }],
])('uses the other replica if a server %s', async (_what, faults) => {
  expect(await status(faults)).toMatchObject({ code: 0, stdout: 'done\n', ran: ['drover-b'] })
})

test('needs no permission to read nodes or single pods', async () => {
  expect(await status({ forbidden: /\/(nodes|pods)\// })).toMatchObject({
    code: 0,
    stdout: 'done\n',
    ran: [expect.any(String)],
  })
})

test.concurrent('gives up when every request hangs', async () => {
  expect(await status({ hangs: () => true })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no response within 20'),
    ran: [],
  })
})

test.concurrent('gives up when the API server begins to hang after the probe', async () => {
  const result = await status({ hangs: (_path, commands) => commands.length > 0 })
  expect(result).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/deadline exceeded|Timeout exceeded/),
    ran: [],
  })
})

test.concurrent('does not end a command that runs longer than the request timeout', async () => {
  expect(await status({ runsMs: 25_000 })).toMatchObject({
    code: 0,
    stdout: 'done\n',
    ran: [expect.any(String)],
  })
})

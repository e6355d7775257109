/**
 * Runs a command of the bundle against an API server whose objects never change, and measures it
 * from start to exit.
 */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { isObject } from '../src/base/json.ts'
import { kubeconfig } from '../src/sandbox/listen.ts'
import { fatNode } from './fat-nodes.ts'
import { nameOf, type Objects } from './many-plans.ts'
import type { Shipped } from './shipped.ts'

export interface Run {
  readonly cpuMs: number
  readonly wallMs: number
  /** Peak resident memory. */
  readonly peakMB: number
  readonly stdout: string
}

export interface Commands {
  run(args: readonly string[]): Promise<Run>
  close(): void
}

/** `maxRSS` would start at the size of this process, which it inherits; `VmHWM` does not. */
const REPORT_USAGE = `data:text/javascript,${encodeURIComponent(`
  import { readFileSync } from 'node:fs'
  process.on('exit', () => {
    const [, peakKB] = /VmHWM:\\s*(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))
    console.error(JSON.stringify({ ...process.cpuUsage(), peakKB: Number(peakKB) }))
  })`)}`

/** @param objects by the name of their resource */
export async function commandsOn(
  { bundle }: Shipped,
  objects: Pick<Objects, 'nodes'> & Readonly<Record<string, Objects['nodes']>>,
  metrics = '',
): Promise<Commands> {
  const lists: Readonly<Record<string, Objects['nodes']>> = {
    ...objects,
    nodes: objects.nodes.map(fatNode),
  }
  // Each response is serialized once, so that the server's time is not taken for the command's.
  const responses = new Map<string, Buffer>()
  const server = createServer(({ url = '' }, response) => {
    const { pathname, searchParams } = new URL(url, 'http://127.0.0.1')
    if (pathname === '/metrics')
      return void response.writeHead(200, { 'content-type': 'text/plain' }).end(metrics)
    response.writeHead(200, { 'content-type': 'application/json' })
    if (searchParams.has('watch')) return response.flushHeaders()
    if (pathname.includes('/leases/')) return void response.end(JSON.stringify(renewedLease()))
    // Secrets can add up to gigabytes.
    if (pathname.endsWith('/secrets'))
      return void response.end(JSON.stringify(read(lists, pathname, searchParams)))
    if (!responses.has(url))
      responses.set(url, Buffer.from(JSON.stringify(read(lists, pathname, searchParams))))
    response.end(responses.get(url))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const config = join(dirname(bundle), `kubeconfig-${port}`)
  writeFileSync(config, kubeconfig(`http://127.0.0.1:${port}`))
  return {
    run: (args) => measureCommand(bundle, [...args, '--kubeconfig', config]),
    close: () => server.close().closeAllConnections(),
  }
}

export async function measureCommand(bundle: string, args: readonly string[]): Promise<Run> {
  const began = performance.now()
  const { stdout, stderr } = await promisify(execFile)(
    process.execPath,
    ['--import', REPORT_USAGE, bundle, ...args],
    {
      env: {},
      timeout: 120_000,
      maxBuffer: 64 * 1024 * 1024,
    },
  )
  const { user, system, peakKB } = JSON.parse(stderr) as NodeJS.CpuUsage & { peakKB: number }
  return {
    cpuMs: (user + system) / 1000,
    wallMs: performance.now() - began,
    peakMB: peakKB / 1024,
    stdout,
  }
}

const renewedLease = () => ({
  spec: {
    holderIdentity: 'drover-0',
    renewTime: new Date().toISOString(),
    leaseDurationSeconds: 15,
  },
})

/** One object, or one page of a list. Lists of other resources are empty. */
function read(
  lists: Readonly<Record<string, Objects['nodes']>>,
  path: string,
  query: URLSearchParams,
): object {
  const [resource = '', last = ''] = path.split('/').slice(-2)
  const named = lists[resource]?.find((object) => nameOf(object) === last)
  if (named !== undefined) return named
  // No pod in the lists has the labels that a command selects.
  const all = last === 'pods' && query.has('labelSelector') ? [] : (lists[last] ?? [])
  const isNamespaced = last === 'secrets' && path.includes('/namespaces/')
  const items = isNamespaced
    ? all.filter(({ metadata }) => isObject(metadata) && metadata['namespace'] === resource)
    : all
  const from = Number(query.get('continue'))
  const to = from + Number(query.get('limit') ?? items.length)
  return {
    kind: 'List',
    metadata: { resourceVersion: '1', continue: to < items.length ? String(to) : '' },
    items: items.slice(from, to),
  }
}

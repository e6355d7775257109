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
import { kubeconfig } from '../src/sandbox/listen.ts'
import { fatNode } from './fat-nodes.ts'
import { nameOf, type Objects } from './many-plans.ts'
import type { Shipped } from './shipped.ts'

export interface Run {
  readonly cpuMs: number
  readonly wallMs: number
  readonly stdout: string
}

export interface Commands {
  run(args: readonly string[]): Promise<Run>
  close(): void
}

const REPORT_CPU =
  'data:text/javascript,process.on("exit", () => console.error(JSON.stringify(process.cpuUsage())))'

export async function commandsOn({ bundle }: Shipped, objects: Objects): Promise<Commands> {
  const lists: Readonly<Record<string, Objects['nodes']>> = {
    ...objects,
    nodes: objects.nodes.map(fatNode),
  }
  // Each response is serialized once, so that the server's time is not taken for the command's.
  const responses = new Map<string, Buffer>()
  const server = createServer(({ url = '' }, response) => {
    const { pathname, searchParams } = new URL(url, 'http://127.0.0.1')
    response.writeHead(200, { 'content-type': 'application/json' })
    if (searchParams.has('watch')) return response.flushHeaders()
    if (pathname.includes('/leases/')) return void response.end(JSON.stringify(renewedLease()))
    if (!responses.has(url))
      responses.set(url, Buffer.from(JSON.stringify(read(lists, pathname, searchParams))))
    response.end(responses.get(url))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const config = join(dirname(bundle), `kubeconfig-${port}`)
  writeFileSync(config, kubeconfig(`http://127.0.0.1:${port}`))
  return {
    async run(args) {
      const began = performance.now()
      const { stdout, stderr } = await promisify(execFile)(
        process.execPath,
        ['--import', REPORT_CPU, bundle, ...args, '--kubeconfig', config],
        {
          env: {},
          timeout: 120_000,
        },
      )
      const { user, system } = JSON.parse(stderr) as NodeJS.CpuUsage
      return { cpuMs: (user + system) / 1000, wallMs: performance.now() - began, stdout }
    },
    close: () => server.close().closeAllConnections(),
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
  const items = lists[last] ?? []
  const from = Number(query.get('continue'))
  const to = from + Number(query.get('limit') ?? items.length)
  return {
    kind: 'List',
    metadata: { resourceVersion: '1', continue: to < items.length ? String(to) : '' },
    items: items.slice(from, to),
  }
}

/** Requests to one server's API that are too frequent for kubectl. */
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { Node, NodeList } from '../../../src/kube/objects/types.ts'
import type { RealMachine } from './machine.ts'

export const REQUEST_MS = 3000

export interface ServerApi {
  /** Returns true if the server has confirmed the write. */
  createConfigMap(name: string): Promise<boolean>
  /** Undefined if the server does not answer. */
  nodes(): Promise<readonly Node[] | undefined>
  /** Returns their names; undefined if the server does not answer. */
  cordonedNodes(): Promise<readonly string[] | undefined>
}

/** `signal` closes the connections. */
export function connectToApi(server: RealMachine, signal: AbortSignal): ServerApi {
  const agent = new Agent({ keepAlive: true, ...certificatesOf(server) })
  signal.addEventListener('abort', () => agent.destroy())

  /** Returns the body of a successful response. */
  function send(method: string, path: string, body?: object): Promise<string | undefined> {
    const url = `https://${server.address}:6443/api/v1/${path}`
    const headers = { 'content-type': 'application/json' }
    return new Promise((resolve) => {
      const fail = (): void => resolve(undefined)
      request(url, { agent, method, headers, signal: AbortSignal.timeout(REQUEST_MS) })
        .on('response', (response) => {
          const isOk = response.statusCode === 200 || response.statusCode === 201
          text(response).then(isOk ? resolve : fail, fail)
        })
        .on('error', fail)
        .end(JSON.stringify(body))
    })
  }

  async function listNodes(query: string): Promise<readonly Node[] | undefined> {
    const body = await send('GET', `nodes${query}`)
    return body === undefined ? undefined : (JSON.parse(body) as NodeList).items
  }

  return {
    createConfigMap: async (name) =>
      (await send('POST', 'namespaces/default/configmaps', { metadata: { name } })) !== undefined,
    nodes: () => listNodes(''),
    async cordonedNodes() {
      const nodes = await listNodes('?fieldSelector=spec.unschedulable%3Dtrue')
      return nodes?.flatMap(({ metadata }) => metadata?.name ?? [])
    },
  }
}

/** Reports all objects of a core resource and then their changes, until the connection ends. */
export async function watchThrough<T>(
  server: RealMachine,
  resource: string,
  signal: AbortSignal,
  onChange: (object: T, type: string) => void,
): Promise<void> {
  const url = `https://${server.address}:6443/api/v1/${resource}?watch=true`
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { ...certificatesOf(server), agent: false, signal }, resolve)
      .on('error', reject)
      .end()
  })
  for await (const line of createInterface({ input: response })) {
    const { object, type } = JSON.parse(line) as { object: T; type: string }
    if (response.statusCode === 200 && type !== 'ERROR') onChange(object, type)
  }
}

function certificatesOf(server: RealMachine): Record<'ca' | 'cert' | 'key', string> {
  const read = (name: string): string => server.read(`${server.dataDir}/server/tls/${name}`)
  return {
    ca: read('server-ca.crt'),
    cert: read('client-admin.crt'),
    key: read('client-admin.key'),
  }
}

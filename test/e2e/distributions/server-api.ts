/** Requests to one server's API that are too frequent for kubectl. */
import { Agent, request } from 'node:https'
import { text } from 'node:stream/consumers'
import type { NodeList } from 'kubernetes-types/core/v1.d.ts'
import type { RealMachine } from './machine.ts'

export const REQUEST_MS = 3000

export interface ServerApi {
  /** Returns true if the server has confirmed the write. */
  createConfigMap(name: string): Promise<boolean>
  /** Returns their names; undefined if the server does not answer. */
  cordonedNodes(): Promise<readonly string[] | undefined>
}

/** `signal` closes the connections. */
export function connectToApi(server: RealMachine, signal: AbortSignal): ServerApi {
  const read = (name: string): string => server.read(`${server.dataDir}/server/tls/${name}`)
  const agent = new Agent({
    keepAlive: true,
    ca: read('server-ca.crt'),
    cert: read('client-admin.crt'),
    key: read('client-admin.key'),
  })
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

  return {
    createConfigMap: async (name) =>
      (await send('POST', 'namespaces/default/configmaps', { metadata: { name } })) !== undefined,
    async cordonedNodes() {
      const body = await send('GET', 'nodes?fieldSelector=spec.unschedulable%3Dtrue')
      if (body === undefined) return undefined
      return (JSON.parse(body) as NodeList).items.flatMap(({ metadata }) => metadata?.name ?? [])
    },
  }
}

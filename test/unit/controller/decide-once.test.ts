/**
 * `drover explain` behind a load balancer, while one of several API servers accepts connections and
 * does not answer.
 */
import type { Socket } from 'node:net'
import { afterEach, expect, test } from '@jest/globals'
import { decideOnce } from '../../../src/controller/decide-once.ts'
import { createHttpsTransport } from '../../../src/kube/client/https-transport.ts'
import { virtualClock } from '../../support/kube/clocks.ts'
import { testProcess } from '../../support/kube/process.ts'
import { json, serve, until } from '../../support/kube/servers.ts'
import { settingsFor } from '../../support/controller/harness.ts'

const cleanups: (() => Promise<void>)[] = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup()
})

/** Plans, RolloutPolicies, Nodes, Jobs, pods, static pods and the namespace are listed at once. */
const LISTS = 7

/**
 * An empty cluster. Resolves when all first requests have arrived. `silent`: whether requests on
 * the connection with that number, from 1, get no answer.
 */
async function look(silent: (connection: number) => boolean) {
  const seen = { lists: 0, watches: 0 }
  const connections: Socket[] = []
  const server = await serve(
    ({ socket, url = '' }, response) => {
      if (!connections.includes(socket)) connections.push(socket)
      seen[url.includes('watch=true') ? 'watches' : 'lists']++
      if (silent(connections.indexOf(socket) + 1)) return
      if (url.includes('watch=true'))
        response.writeHead(200, { 'content-type': 'application/json' }).flushHeaders()
      else json(response, 200, { kind: 'List', metadata: { resourceVersion: '1' }, items: [] })
    },
    { secure: false },
  )
  const clock = virtualClock()
  const { log } = testProcess()
  const transport = createHttpsTransport({ server: server.url, clock, log, resendMs: 5_000 })
  cleanups.push(async () => {
    transport.close()
    await server.close()
  })
  const looked = decideOnce(testProcess({ clock, transport }), settingsFor())
  looked.catch(() => undefined)
  await until(() => seen.lists === LISTS, 'the lists')
  return { looked, clock, seen }
}

test('asks again on a new connection', async () => {
  const { looked, clock, seen } = await look((connection) => connection <= LISTS)
  await clock.advance(5_000)
  await until(() => seen.watches === LISTS, 'the watches')
  await clock.advance(1_000)
  expect((await looked).cluster.nodes).toEqual([])
})

test('says after a minute what has not answered, and what to do', async () => {
  const { looked, clock } = await look(() => true)
  await clock.advance(61_000)
  await expect(looked).rejects.toThrow(
    /^cannot read the cluster: GET \/api\S+: no response within 60000 ms\. .*point the kubeconfig at another control-plane node$/,
  )
})

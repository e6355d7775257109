import { afterAll, beforeAll } from '@jest/globals'
import { createSandbox } from '../../../src/sandbox/cluster.ts'
import { standardCluster } from '../../../src/sandbox/standard-cluster.ts'
import { contract } from '../../support/contract/all.ts'
import { contractOf, type Server } from '../../support/contract/contract.ts'

/**
 * The sandbox on virtual time, so hours of Jobs and TTLs pass in a moment. Stored objects are
 * frozen.
 */
async function startSandbox(): Promise<Server> {
  const sandbox = createSandbox({
    freeze: true,
    allow: (user) => user === 'admin' || /^system:(kube-|nodes?\b)/.test(user),
  })
  await standardCluster(sandbox, { servers: 1, agents: 1 })
  return {
    clock: sandbox.clock,
    as: (user) => sandbox.as(user),
    // In the sandbox a token is the name of its user.
    withToken: (token) => sandbox.as(token),
    nodes: ['server-1', 'agent-1'],
    run: (work) => sandbox.finish(work),
    power: (node, on) =>
      on ? sandbox.machines.get(node)?.powerOn() : sandbox.machines.get(node)?.powerOff(),
    forget: () => sandbox.server.compact(),
    stop: () => sandbox.stop(),
  }
}

let server: Server
beforeAll(async () => {
  server = await startSandbox()
})
afterAll(() => server.stop())

contract(contractOf(() => server))

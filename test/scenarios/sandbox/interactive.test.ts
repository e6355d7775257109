import { afterEach, expect, test } from '@jest/globals'
import { createSandbox, type Sandbox } from '../../../src/sandbox/cluster.ts'
import { openToUser } from '../../../src/sandbox/interactive.ts'
import { standardCluster } from '../../../src/sandbox/standard-cluster.ts'

let sandbox: Sandbox
afterEach(() => sandbox.stop())

async function open() {
  sandbox = createSandbox()
  await standardCluster(sandbox, { servers: 1, agents: 1, version: 'v1.34.1+k3s1' })
  const lines: string[] = []
  openToUser(sandbox, (line) => lines.push(line))
  const { signal } = new AbortController()
  const get = (path: string) =>
    sandbox.finish(sandbox.as('admin').send({ method: 'GET', path }, signal))
  const annotate = async (fault: string | null, query = {}) => {
    const request = {
      method: 'PATCH',
      path: '/api/v1/nodes/agent-1',
      query,
      contentType: 'application/merge-patch+json',
      body: { metadata: { annotations: { 'sandbox.drover.io/fault': fault } } },
    } as const
    await sandbox.finish(sandbox.as('admin').send(request, signal))
    await wait(90_000)
  }
  return { lines, get, annotate, agent: sandbox.machines.get('agent-1')! }
}

const wait = (ms: number) => sandbox.run(() => false, ms)

test('one fault replaces another, and removing the annotation repairs the machine', async () => {
  const { lines, annotate, agent } = await open()
  await annotate('down')
  expect(agent.power).toBe('off')
  await annotate('restart-fails')
  expect(agent).toMatchObject({ power: 'on', service: 'down' })
  await annotate(null)
  expect(agent.service).toBe('up')
  expect(lines).toEqual([
    'Node agent-1 has the fault down.',
    'Node agent-1 has the fault restart-fails.',
    'Node agent-1 is repaired.',
  ])
})

test('a dry run breaks nothing, and an unknown fault is reported', async () => {
  const { lines, annotate, agent } = await open()
  await annotate('down', { dryRun: 'All' })
  await annotate('donw')
  expect(agent.power).toBe('on')
  expect(lines).toEqual([
    'Node agent-1 ignores the unknown fault "donw". Valid faults: upgrade-fails, restart-fails, down.',
  ])
})

test('the API server reports the version that its machine runs', async () => {
  const { get } = await open()
  expect((await get('/version')).body).toMatchObject({ minor: '34', gitVersion: 'v1.34.1+k3s1' })
  const server = sandbox.machines.get('server-1')!
  server.replaceBinary('v1.35.0+k3s1')
  server.restartService()
  await wait(10_000)
  expect((await get('/version')).body).toMatchObject({ minor: '35', gitVersion: 'v1.35.0+k3s1' })
})

test('the API server has metrics', async () => {
  const { get } = await open()
  expect((await get('/metrics')).body).toMatch(/^apiserver_request_total [1-9]\d*\n$/)
})

test('heartbeats do not fill the memory', async () => {
  await open()
  await wait(16 * 3_600_000)
  expect(sandbox.server.requests.total({ resource: 'leases' })).toBeGreaterThan(11_000)
  expect(sandbox.history.length).toBeLessThanOrEqual(10_000)
})

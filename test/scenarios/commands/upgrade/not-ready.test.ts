/** Releases that start, but leave the node without a network plugin (k3s-io/k3s#13031). */
import { describe, expect, test } from '@jest/globals'
import { parseRecord } from '../../../../src/api/state/record.ts'
import type { Job } from '../../../../src/kube/objects/types.ts'
import type { Machine } from '../../../../src/sandbox/machines/model.ts'
import { NEW, OLD } from '../../../support/controller/harness.ts'
import { AUTO } from '../../../support/controller/supervision-kit.ts'
import { SERVERS } from '../../../support/names.ts'
import { MINUTE } from '../../../support/time.ts'
import { type Cluster, createCluster, flat, policy } from './harness.ts'
import { cordoned, installs, supervisedCluster, takeSnapshot, upgraded } from './rollback-kit.ts'

const K3S = { old: 'v1.34.4+k3s1', patch: 'v1.34.5+k3s1', minor: 'v1.35.2+k3s1' }
const WEB = { name: 'web', replicas: 6 }

function notReadyWhile({ sandbox }: Cluster, when: (machine: Machine) => boolean): void {
  for (const machine of sandbox.machines.values())
    Object.defineProperty(machine.trouble, 'notReady', { get: () => when(machine) })
}

/** From now on, these nodes are not Ready for as long as they run the release. */
async function breakNodes(cluster: Cluster, release: string, names: string[]): Promise<void> {
  notReadyWhile(cluster, ({ name, running }) => names.includes(name) && running === release)
  await cluster.wait(() => false, MINUTE)
}

const machinesOf = ({ sandbox }: Cluster): Machine[] => [...sandbox.machines.values()]

function expectBackAt(cluster: Cluster, version: string): void {
  const others = machinesOf(cluster).filter(({ running, ready }) => running !== version || !ready)
  expect([others.map(({ name }) => name), cordoned(cluster)]).toEqual([[], []])
}

function failureOn(cluster: Cluster, name: string) {
  const { annotations, uid } = cluster.sandbox.server.peek('nodes', name)?.metadata ?? {}
  const parsed = parseRecord(annotations?.['drover.io/node-upgrade'], uid ?? '')
  return Object.values((parsed?.is === 'Ok' && parsed.record.past) || {})[0]
}

/** Runs the command, and returns the most servers that were down at once. */
async function mostServersDown(cluster: Cluster, command: string): Promise<number> {
  const run = cluster.start(command)
  let most = 0
  await cluster.wait(() => {
    const down = machinesOf(cluster).filter(
      ({ spec, service, controlPlaneUp }) =>
        spec.role === 'server' && (service === 'down' || !controlPlaneUp),
    )
    most = Math.max(most, down.length)
    return run.code !== undefined
  })
  expect([run.code, run.err, run.out.slice(-400)]).toEqual([0, '', expect.any(String)])
  return most
}

describe('the payload', () => {
  test.each([
    ['the default timeout', {}],
    ['a timeout that is shorter than its own', { DROVER_VERIFY_TIMEOUT: '2m' }],
  ])('rolls the node back, and with %s the controller waits for that', async (_, env) => {
    const options = { cluster: { version: K3S.old, servers: 3, agents: 0 } }
    const cluster = await supervisedCluster(options, { ...AUTO, ...env })
    notReadyWhile(cluster, ({ running }) => running === K3S.patch)

    const { code, out } = await cluster.run(`--to ${K3S.patch} --yes`)

    const [server = ''] = cordoned(cluster)
    expect([code, installs(cluster)]).toEqual([
      3,
      [`${server} ${K3S.patch}`, `${server} ${K3S.old}`],
    ])
    expect(failureOn(cluster, server)).toMatchObject({ machine: 'RolledBack' })
    expect(flat(out)).toContain('The node is not Ready: container runtime network not ready')
    expect((await cluster.run('rollback --yes')).code).toBe(0)
    expectBackAt(cluster, K3S.old)
  })

  test.each([
    ['DatastoreTouched', K3S.minor, ({ running }: Machine) => running === K3S.minor],
    [
      'RollbackFailed',
      K3S.patch,
      ({ timeline }: Machine) => timeline.some(({ what }) => what === 'replaced'),
    ],
  ])('reports %s, and the node fails without further waiting', async (result, to, isBroken) => {
    const cluster = await supervisedCluster({ cluster: { version: K3S.old, agents: 0 } })
    notReadyWhile(cluster, isBroken)
    const start = cluster.sandbox.clock.mono()

    const { code } = await cluster.run(`--to ${to} --yes`)

    expect([code, failureOn(cluster, 'server-1')]).toEqual([
      3,
      expect.objectContaining({ message: expect.stringContaining(result), machine: 'Changed' }),
    ])
    expect(cluster.sandbox.clock.mono() - start).toBeLessThan(15 * MINUTE)
  })
})

describe('drover rollback', () => {
  test('repairs an agent that failed after its upgrade: first, and without a drain', async () => {
    const options = { cluster: { agents: 4, workloads: [WEB] } }
    const cluster = await upgraded(await supervisedCluster(options, AUTO))
    await breakNodes(cluster, NEW, ['agent-3'])
    const since = cluster.sandbox.clock.mono()

    const { code, out } = await cluster.run('rollback --yes')

    expect([code, installs(cluster, since).slice(0, 2)]).toEqual([
      0,
      [`server-1 ${OLD}`, `agent-3 ${OLD}`],
    ])
    expectBackAt(cluster, OLD)
    expect(flat(out)).toContain('These nodes are not Ready, but their kubelets report: agent-3.')
    expect(flat(out)).toContain('5 of 5 nodes')
    expect(flat(out)).not.toMatch(/Log in|Repair the node/)
    const events = cluster.sandbox.server.peekAll('events') as unknown as { message: string }[]
    expect(events.map(({ message }) => message)).toContainEqual(
      expect.stringContaining('not drained, because it was not Ready'),
    )
  })

  test('does not wait for the Job of the stock script, whose next pod cannot start', async () => {
    const cluster = await createCluster({ cluster: { servers: 3, agents: 0 } })
    notReadyWhile(cluster, ({ running }) => running === NEW)
    await cluster.run(`--to ${NEW} --yes --timeout 3m`)
    await takeSnapshot(cluster)

    const { code } = await cluster.run('rollback --yes --timeout 8m')

    expect(code).toBe(0)
    expectBackAt(cluster, OLD)
  })

  test.each([
    ['RKE2', OLD, NEW],
    ['K3s', K3S.old, K3S.patch],
  ])('takes the servers of %s one at a time when none is Ready', async (_, version, bad) => {
    const options = { cluster: { version, servers: 3, agents: 0 } }
    const cluster = await upgraded(await supervisedCluster(options), `--to ${bad}`)
    await breakNodes(cluster, bad, SERVERS)

    expect(await mostServersDown(cluster, 'rollback --yes')).toBe(1)

    expectBackAt(cluster, version)
  })

  test('restarts no server while one is not Ready and another is off', async () => {
    const cluster = await upgraded(await supervisedCluster({ cluster: { servers: 3, agents: 0 } }))
    cluster.sandbox.machines.get('server-3')?.powerOff()
    await breakNodes(cluster, NEW, ['server-1'])
    const since = cluster.sandbox.clock.mono()

    await cluster.run('rollback --yes --timeout 10m')

    expect(installs(cluster, since)).toEqual([])
    expect(flat(cluster.status())).toContain('would break etcd quorum')
  })

  test('stops with the remedy if only the payload could confirm the quorum', async () => {
    const cluster = await upgraded(await createCluster({ cluster: { servers: 3, agents: 0 } }))
    await breakNodes(cluster, NEW, SERVERS)
    await takeSnapshot(cluster)
    const since = cluster.sandbox.clock.mono()

    const { code, out } = await cluster.run('rollback --yes')

    expect([code, installs(cluster, since)]).toEqual([3, []])
    expect(flat(out)).toContain('set supervise: Auto')
  })

  test('does not let an agent that waits for the server use up the budget', async () => {
    const env = { ...AUTO, DROVER_CLUSTER_MAX_UNAVAILABLE: '1' }
    const cluster = await upgraded(await supervisedCluster({ cluster: { servers: 3 } }, env))
    const since = cluster.sandbox.clock.mono()
    const run = cluster.start('rollback --yes --timeout 30m')
    await cluster.wait(() => installs(cluster, since).length > 0)

    await breakNodes(cluster, NEW, ['agent-1'])

    expect((await run.done()).code).toBe(0)
    expectBackAt(cluster, OLD)
  })

  test('puts such a node into the first wave', async () => {
    const cluster = await upgraded(await supervisedCluster({ cluster: { agents: 4 } }))
    const waves = [
      { name: 'canary', size: 1 },
      { name: 'rest', size: '100%' },
    ]
    await cluster.apply(policy({ planNames: ['agent-plan'], waves }))
    await breakNodes(cluster, NEW, ['agent-3'])
    const since = cluster.sandbox.clock.mono()

    await cluster.run('rollback --yes')

    expect(installs(cluster, since)[1]).toBe(`agent-3 ${OLD}`)
  })

  test('drains an agent for a minor version, but does not wait for stuck pods', async () => {
    const options = { cluster: { version: K3S.old, workloads: [WEB] } }
    const cluster = await upgraded(await supervisedCluster(options, AUTO), `--to ${K3S.minor}`)
    await breakNodes(cluster, K3S.minor, ['agent-1', 'agent-2'])

    const { code } = await cluster.run('rollback agent-plan --yes --timeout 10m')

    const agents = machinesOf(cluster).filter(({ spec }) => spec.role === 'agent')
    expect([code, agents.map(({ running }) => running)]).toEqual([0, [K3S.old, K3S.old]])
  })

  test('names the repair by hand if the kubelet starts no pod', async () => {
    const cluster = await upgraded(await supervisedCluster())
    await breakNodes(cluster, NEW, ['agent-1'])
    Object.assign(cluster.sandbox.machines.get('agent-1')?.spec ?? {}, { pullMs: 600 * MINUTE })

    const { code, out } = await cluster.run('rollback --yes')

    expect([code, cordoned(cluster)]).toEqual([3, []])
    expect(flat(out)).toContain(`The binary of ${NEW} may be on agent-1`)
  })
})

test('an upgrade skips a node that is not Ready, and its stock Jobs tolerate what those of SUC do', async () => {
  const cluster = await createCluster()
  const run = cluster.start(`--to ${NEW} --yes --timeout 10m`)
  await cluster.wait(() => installs(cluster).length > 0)
  notReadyWhile(cluster, ({ name }) => name === 'agent-1')
  await run.done()

  expect(installs(cluster)).toEqual([`server-1 ${NEW}`, `agent-2 ${NEW}`])
  const jobs = cluster.sandbox.history.filter(({ ref }) => ref.resource.startsWith('jobs'))
  const tolerated = jobs.flatMap(
    ({ after }) => (after as Job | undefined)?.spec?.template.spec?.tolerations ?? [],
  )
  expect(tolerated.map(({ key }) => key)).toContain('node.kubernetes.io/unschedulable')
  expect(tolerated.map(({ key }) => key)).not.toContain('node.kubernetes.io/not-ready')
})

test('a node that is not Ready for another reason does not keep the others on the release', async () => {
  const cluster = await upgraded(await supervisedCluster({ cluster: { agents: 3 } }))
  const { trouble } = cluster.sandbox.machines.get('agent-2')!
  trouble.notReady = true
  await cluster.wait(() => false, 10 * MINUTE)
  const since = cluster.sandbox.clock.mono()

  const { out } = await cluster.run('rollback --yes --timeout 40m')

  expect(machinesOf(cluster).map(({ running }) => running)).toEqual([OLD, OLD, OLD, OLD])
  expect(flat(out)).toContain('agent-2 is not Ready')
  expect(flat(out)).not.toContain('The cluster is back')

  trouble.notReady = false
  expect((await cluster.run('rollback --yes')).code).toBe(0)
  expectBackAt(cluster, OLD)
  expect(installs(cluster, since)).toHaveLength(4)
})

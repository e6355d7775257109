/** `drover rollback` after failures, retries and several releases, judged by the machines. */
import { describe, expect, test } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import { etcdSnapshot, snapshotDefinition } from '../../../../src/sandbox/etcd-snapshots.ts'
import { agentPlan, serverPlan } from '../../../support/controller/harness.ts'
import { MINUTE } from '../../../support/time.ts'
import { channels, type Cluster, createCluster, flat, idle, policy } from './harness.ts'
import {
  BOTH,
  cordoned,
  installs,
  patchPlans,
  requesting,
  stored,
  supervisedCluster,
  takeSnapshot,
  upgraded,
} from './rollback-kit.ts'

const [V1, V3, V4, V5] = [
  'v1.33.1+rke2r1',
  'v1.33.3+rke2r1',
  'v1.33.4+rke2r1',
  'v1.33.5+rke2r1',
] as const
const OLD_MINOR = 'v1.32.9+rke2r1'
const FORBIDDEN = { status: 403, body: { kind: 'Status', message: 'forbidden' } }

const onDisk = ({ sandbox }: Cluster) =>
  [...sandbox.machines.values()].map((machine) => machine.onDisk)
const annotate = (cluster: Cluster, node: string, annotations: object) =>
  cluster.patch(`/api/v1/nodes/${node}`, { metadata: { annotations } })
const recordsOf = (cluster: Cluster, plan: string) =>
  JSON.parse(stored(cluster, plan).metadata.annotations['drover.io/history'] ?? '').rollouts

async function snapshot(cluster: Cluster, name: string, minutesAgo = 0): Promise<void> {
  const object = etcdSnapshot(name, formatTime(cluster.sandbox.clock.wall() - minutesAgo * MINUTE))
  await cluster.apply({ ...object, spec: { ...object.spec, nodeName: 'server-1' } })
  await idle(cluster, 0.1)
}

describe('the step', () => {
  test('an old request does not hide a later rollout, and the record has all four', async () => {
    const cluster = await supervisedCluster({ cluster: { agents: 1 } })
    cluster.sandbox.releases.set(V5, 'crash')
    await cluster.run(`--to ${V5} --yes`)
    await cluster.run('rollback --yes')
    await upgraded(cluster, `--to ${V4}`)

    const first = await cluster.run('rollback --yes')
    const second = await cluster.run('rollback --yes')

    expect([first.code, second.code, onDisk(cluster)]).toEqual([0, 0, [V3, V3]])
    const [servers, agents] = BOTH.map((plan) => recordsOf(cluster, plan))
    const server = (state: string, runs: string) => ({
      servers: [{ from: V3, state, runs, supervised: true, backup: expect.any(String) }],
    })
    expect(servers).toMatchObject([
      {
        kind: 'Upgrade',
        target: V5,
        outcome: 'Failed',
        failed: 1,
        details: server('RolledBack', V3),
      },
      {
        kind: 'Rollback',
        target: V3,
        undoes: V5,
        outcome: 'Complete',
        requestedBy: 'drover rollback',
      },
      {
        kind: 'Upgrade',
        target: V4,
        outcome: 'Complete',
        requestedBy: 'drover upgrade',
        details: server('Done', V4),
      },
      { kind: 'Rollback', target: V3, undoes: V4, outcome: 'Complete' },
    ])
    const idsOf = (records: { id: string }[]) => records.map(({ id }) => id)
    expect(idsOf(agents)).toEqual([...new Set(idsOf(servers))])
  })

  test('a second rollout of a release does not inherit the failure of the first', async () => {
    const cluster = await supervisedCluster({ cluster: { agents: 0 } })
    await upgraded(cluster)
    cluster.sandbox.releases.set(V5, 'crash')
    await cluster.run(`--to ${V5} --yes`)
    await cluster.run('rollback --yes')
    cluster.sandbox.releases.delete(V5)
    const annotations = { 'drover.io/rollback': null, 'drover.io/retry': '1' }
    await patchPlans(cluster, { metadata: { annotations } }, ['server-plan'])
    await upgraded(cluster, `--to ${V5}`)

    expect(recordsOf(cluster, 'server-plan').slice(1)).toMatchObject([
      { target: V5, outcome: 'Failed', failed: 1 },
      { kind: 'Rollback', outcome: 'Complete' },
      { target: V5, outcome: 'Complete', failed: 0 },
    ])
  })

  test('an agent that has caught up does not take the others to its old version', async () => {
    const cluster = await supervisedCluster({
      cluster: { machine: (spec) => ({ ...spec, version: spec.name === 'agent-2' ? V1 : V5 }) },
    })
    await cluster.run(`--to ${V5} --yes --no-wait`)
    await cluster.wait(() => installs(cluster).length > 0)
    expect((await cluster.run('--to v1.33.6+rke2r1 --yes')).err).toContain(
      'Wait until it has finished, or stop',
    )
    await upgraded(cluster, `--to ${V5}`)
    for (const command of ['rollback --yes', 'rollback agent-plan --yes']) {
      const { code, err } = await cluster.run(command)
      expect([code, err]).toEqual([1, expect.stringContaining(`agent-2 ran ${V1}`)])
    }
    expect(onDisk(cluster)).toEqual([V5, V5, V5])
  })

  test('neither a rollback of the agents nor an annotation chooses the version of the servers', async () => {
    const cluster = await supervisedCluster({
      cluster: {
        agents: 1,
        machine: (spec) => ({ ...spec, version: spec.role === 'agent' ? V1 : V3 }),
      },
    })
    await upgraded(cluster)
    await cluster.run('rollback agent-plan --yes')
    await patchPlans(cluster, requesting(`${V4}>${V1}`), ['server-plan'])

    const { code } = await cluster.run('rollback --yes')

    expect([code, onDisk(cluster)]).toEqual([0, [V3, V1]])
  })

  test('a rollback during a Job is one rollback in both Plans', async () => {
    const cluster = await supervisedCluster({ cluster: { agents: 1 } })
    await cluster.run(`--to ${V4} --yes --no-wait`)
    await cluster.wait(() => installs(cluster).includes(`agent-1 ${V4}`))

    await cluster.run('rollback --yes')

    const [upgrade, rollback] = recordsOf(cluster, 'server-plan')
    expect(recordsOf(cluster, 'agent-plan')).toMatchObject([
      { id: upgrade.id },
      { id: rollback.id, kind: 'Rollback', outcome: 'Complete' },
    ])
  })

  test('an old abort of the version to return to does not block a new request', async () => {
    const cluster = await upgraded(await supervisedCluster({ cluster: { agents: 0 } }))
    const annotations = { 'drover.io/abort': recordsOf(cluster, 'server-plan')[0].hash.slice(0, 8) }
    await patchPlans(cluster, { metadata: { annotations } }, ['server-plan'])
    await upgraded(cluster, `--to ${V5}`)
    expect([(await cluster.run('rollback --yes')).code, onDisk(cluster)]).toEqual([0, [V4]])
  })

  test('a typo that is corrected does not split the rollout', async () => {
    const cluster = await supervisedCluster()
    await annotate(cluster, 'agent-2', { 'drover.io/hold': 'true' })
    await cluster.run(`--to ${V4} --yes --ignore-check-errors`)
    for (const version of [V5, V4]) {
      await patchPlans(cluster, { spec: { version } }, ['agent-plan'])
      await idle(cluster, 0.5)
    }
    await annotate(cluster, 'agent-2', { 'drover.io/hold': null })
    await upgraded(cluster)

    expect(recordsOf(cluster, 'agent-plan')).toMatchObject([{ from: [V3], outcome: 'Complete' }])
  })

  test('--to takes back two releases that are both on nodes', async () => {
    const cluster = await upgraded(await supervisedCluster({ cluster: { agents: 1 } }))
    await annotate(cluster, 'agent-1', { 'drover.io/hold': 'true' })
    await cluster.run(`--to ${V5} --yes --ignore-check-errors`)
    await annotate(cluster, 'agent-1', { 'drover.io/hold': null })
    expect(onDisk(cluster)).toEqual([V5, V4])

    const { code } = await cluster.run(`rollback --to ${V3} --yes`)

    expect([code, onDisk(cluster)]).toEqual([0, [V3, V3]])
  })

  test('on a channel, only the command leads to a version that the cluster has not run', async () => {
    const spec = { version: undefined, channel: 'https://channels.example/channels/stable' }
    const cluster = await supervisedCluster({
      cluster: { agents: 1 },
      outside: channels({ stable: V3 }),
    })
    await cluster.apply(serverPlan(spec))
    await cluster.apply(agentPlan(spec))
    await cluster.wait(() => BOTH.every((plan) => cluster.complete(plan)))
    await patchPlans(cluster, requesting(`${V3}>${V1}/skip-gates`))
    await idle(cluster, 3)
    expect([installs(cluster), stored(cluster).status.leadingHold?.reason]).toEqual([
      [],
      'CannotRollBack',
    ])
    // Without --to, the command must not authorize what somebody else has asked for.
    expect([(await cluster.run('rollback --yes')).code, installs(cluster)]).toEqual([1, []])

    const { code } = await cluster.run(`rollback --to ${V1} --yes`)

    expect([code, onDisk(cluster)]).toEqual([0, [V1, V1]])
  })
})

describe('nodes that do not go back', () => {
  test('a node whose Job fails again stays failed and cordoned', async () => {
    const cluster = await upgraded(await createCluster({ cluster: { agents: 1 } }))
    const { trouble } = cluster.sandbox.machines.get('agent-1')!
    trouble.dieAfterReplace = 1
    const upgrade = cluster.start(`--to ${V5} --yes`)
    await cluster.wait(() => installs(cluster).includes(`agent-1 ${V5}`))
    trouble.programFailures = Number.POSITIVE_INFINITY
    await upgrade.done()
    await takeSnapshot(cluster)

    const { code } = await cluster.run('rollback --yes')

    expect([code, onDisk(cluster), cordoned(cluster)]).toEqual([3, [V4, V5], ['agent-1']])
  })

  test('a dead server is named with its repair, and the command ends', async () => {
    const cluster = await upgraded(await createCluster({ cluster: { servers: 3, agents: 0 } }))
    for (const { trouble } of cluster.sandbox.machines.values()) trouble.badRelease = true
    await cluster.run(`--to ${V5} --yes`)
    await takeSnapshot(cluster)

    const { code, out, err } = await cluster.run('rollback --yes -o json')

    const repair = expect.stringContaining(
      `The binary of ${V5} may be on ${cordoned(cluster).join()},`,
    )
    expect([code, flat(err), JSON.parse(out).message]).toEqual([3, repair, repair])
    expect(err).not.toMatch(/a Plan is invalid|No node runs|Ready for the rollback/)
    expect(flat(cluster.status())).toContain(`may have the binary of ${V5}`)
  })

  test('--timeout decides how long a dead server is awaited', async () => {
    const cluster = await upgraded(await createCluster({ cluster: { servers: 3, agents: 0 } }))
    for (const { trouble } of cluster.sandbox.machines.values()) trouble.badRelease = true
    await cluster.run(`--to ${V5} --yes`)
    await takeSnapshot(cluster)

    const { code, out } = await cluster.run('rollback --yes --timeout 15m -o json')

    expect([code, JSON.parse(out).outcome]).toEqual([1, 'TimedOut'])
  })

  test('a node that was switched off after its upgrade is awaited', async () => {
    const cluster = await upgraded(await supervisedCluster({ cluster: { agents: 1 } }))
    const machine = cluster.sandbox.machines.get('agent-1')!
    machine.powerOff()
    await idle(cluster, 2)

    const run = cluster.start('rollback --yes')
    await idle(cluster, 15)
    machine.powerOn()

    expect([(await run.done()).code, onDisk(cluster)]).toEqual([0, [V3, V3]])
  })

  test('an edit that sets the Plan back replaces the binary that a failed Job has left', async () => {
    const cluster = await upgraded(await createCluster({ cluster: { agents: 0 } }))
    const { trouble } = cluster.sandbox.machines.get('server-1')!
    trouble.dieAfterReplace = 1
    const upgrade = cluster.start(`--to ${V5} --yes`)
    await cluster.wait(() => installs(cluster).includes(`server-1 ${V5}`))
    trouble.programFailures = Number.POSITIVE_INFINITY
    await upgrade.done()
    trouble.programFailures = 0

    await patchPlans(cluster, { spec: { version: V4 } }, ['server-plan'])
    await idle(cluster, 5)

    expect([onDisk(cluster), cordoned(cluster)]).toEqual([[V4], []])
  })

  test.each(['v1.99.0+rke2r1', 'v1.20.0+rke2r1'])(
    'a worker that reports %s neither stops the others nor is hidden',
    async (kubeletVersion) => {
      const cluster = await upgraded(await supervisedCluster())
      Object.defineProperty(cluster.sandbox.machines.get('agent-2'), 'running', {
        value: kubeletVersion,
      })
      await cluster.patch('/api/v1/nodes/agent-2/status', {
        status: { nodeInfo: { kubeletVersion } },
      })

      const first = await cluster.run('rollback --yes --ignore-check-errors')
      const second = await cluster.run('rollback --yes')

      expect([first.code, second.code, onDisk(cluster).slice(0, 2)]).toEqual([3, 3, [V3, V3]])
    },
  )

  test('a worker that claims another manager is named and skipped', async () => {
    const cluster = await upgraded(await supervisedCluster({ cluster: { servers: 3 } }))
    await annotate(cluster, 'agent-2', { 'cluster.x-k8s.io/machine': 'x' })

    const { out } = await cluster.run('rollback --yes -o json')

    expect(JSON.parse(out)).toMatchObject({ outcome: 'Incomplete', skipped: ['agent-2'] })
    expect(onDisk(cluster)).toEqual([V3, V3, V3, V3, V4])
  })
})

describe('a restore', () => {
  test('stops the rollout, and waits for the Job that decides the way back', async () => {
    const cluster = await supervisedCluster({
      cluster: { version: OLD_MINOR, servers: 3, agents: 1 },
    })
    await cluster.run(`--to ${V4} --yes --no-wait`)
    await cluster.wait(() => installs(cluster).length > 0)

    const { out } = await cluster.run('rollback -o json', { confirm: () => true })
    await idle(cluster, 5)

    const { restore, stopped } = JSON.parse(out)
    expect([stopped, restore.final]).toEqual([BOTH, true])
    expect([installs(cluster), cordoned(cluster)]).toEqual([[`${restore.server} ${V4}`], []])
  })

  async function duringMinorStep() {
    const cluster = await supervisedCluster({
      cluster: { version: OLD_MINOR, servers: 3, agents: 0 },
    })
    await cluster.run(`--to ${V4} --yes --no-wait`)
    await cluster.wait(() => installs(cluster).length > 0)
    return cluster
  }

  test('withdraws "drover start", so that a resume respects the windows', async () => {
    const cluster = await duringMinorStep()
    await patchPlans(cluster, { metadata: { annotations: { 'drover.io/start': V4 } } }, [
      'server-plan',
    ])

    await cluster.run('rollback --yes')

    const keys = Object.keys(stored(cluster).metadata.annotations)
    expect(keys.filter((key) => /abort|start/.test(key))).toEqual(['drover.io/abort'])
  })

  test('is not final if a Job outlasts --timeout', async () => {
    const cluster = await duringMinorStep()

    const { out } = await cluster.run('rollback --yes --timeout 1s -o json')

    expect(JSON.parse(out)).toMatchObject({
      restore: { final: false },
      message: expect.stringContaining('An upgrade Job is still running on server-'),
    })
  })

  test('is shown, but not as final, to a user who may only read', async () => {
    const cluster = await duringMinorStep()
    await cluster.wait(() => cluster.versions().includes(V4))

    const { out, err } = await cluster.run('rollback --yes -o json', {
      send: (request, send) => (request.method === 'GET' ? send() : Promise.resolve(FORBIDDEN)),
    })

    expect(err).toContain('cannot stop Plan server-plan')
    expect(JSON.parse(out)).toMatchObject({
      restore: { final: false },
      message: expect.stringContaining('pause server-plan'),
    })
  })

  test('follows if a server takes the step while the question is on the screen', async () => {
    const cluster = await supervisedCluster({
      cluster: { version: OLD_MINOR, servers: 3, agents: 0 },
    })
    await cluster.run(`--to ${V4} --yes --no-wait`)
    await cluster.wait(() => 'drover.io/history' in (stored(cluster).metadata.annotations ?? {}))
    const confirm = async () => {
      while (installs(cluster).length === 0) await cluster.sandbox.clock.sleep(1000)
      return true
    }

    const { out, err } = await cluster.run('rollback -o json', { confirm })

    expect(err).toContain('in the meantime')
    expect([JSON.parse(out).outcome, installs(cluster).length]).toEqual(['RestoreRequired', 1])
  })

  test('pauses a complete Plan that follows a channel', async () => {
    const cluster = await supervisedCluster({
      cluster: { version: OLD_MINOR, agents: 0 },
      outside: channels({ stable: V4 }),
    })
    await upgraded(cluster, '--channel stable')
    await cluster.run('rollback --yes')
    expect(Object.keys(stored(cluster).metadata.annotations)).toContain('drover.io/paused')
  })

  test('leaves no pause that keeps a request from Git from being served', async () => {
    const cluster = await upgraded(await supervisedCluster({ cluster: { agents: 0 } }))
    const metadata = {
      labels: { 'kustomize.toolkit.fluxcd.io/name': 'plans' },
      annotations: {
        'drover.io/paused': 'stopped by drover rollback',
        'drover.io/rollback': `${V4}>${V3}`,
      },
    }
    await patchPlans(cluster, { metadata, spec: { version: V3 } }, ['server-plan'])
    expect([(await cluster.run('rollback --yes')).code, onDisk(cluster)]).toEqual([0, [V3]])
  })

  test('also stops a rollback, which the next run continues', async () => {
    const cluster = await upgraded(await supervisedCluster({ cluster: { agents: 0 } }))
    await cluster.run('rollback --yes --no-wait')
    await idle(cluster, 0.02)
    await cluster.run('rollback --restore --yes')
    await idle(cluster, 2)
    expect(onDisk(cluster)).toEqual([V4])
    expect([(await cluster.run('rollback --yes')).code, onDisk(cluster)]).toEqual([0, [V3]])
  })

  test('names no old snapshot of an unknown version', async () => {
    const cluster = await createCluster({ cluster: { version: OLD_MINOR, agents: 0 } })
    await cluster.apply(snapshotDefinition)
    await snapshot(cluster, 'ancient', 365 * 24 * 60)
    await upgraded(cluster, `--to ${V4} --ignore-check-errors`)
    expect(flat((await cluster.run('rollback')).out)).toContain('Drover knows no etcd snapshot')
  })

  test('becomes a rollback if that Job puts the old release back', async () => {
    const cluster = await supervisedCluster({
      cluster: { version: OLD_MINOR, servers: 3, agents: 0 },
      outside: channels({ stable: V4 }),
    })
    cluster.sandbox.releases.set(V4, 'crash')
    await cluster.run('--channel stable --yes --no-wait')
    await cluster.wait(() => installs(cluster).length > 0)

    expect((await cluster.run('rollback --restore --yes')).err).toContain('the Plans stay stopped')
    const { code } = await cluster.run('rollback --yes')

    expect([code, new Set(onDisk(cluster)), cordoned(cluster)]).toEqual([
      0,
      new Set([OLD_MINOR]),
      [],
    ])
    expect(Object.keys(stored(cluster).metadata.annotations).join()).not.toMatch(/paused|abort/)
  })

  test('is not final if the stop is declined, and keeps its backup after a failed retry', async () => {
    const cluster = await supervisedCluster({ cluster: { version: OLD_MINOR, agents: 1 } })
    await cluster.apply(snapshotDefinition)
    await snapshot(cluster, 'before')
    cluster.sandbox.releases.set(V4, 'kube-scheduler')
    await cluster.run(`--to ${V4} --yes`)
    await snapshot(cluster, 'after')
    await patchPlans(cluster, { metadata: { annotations: { 'drover.io/retry': '1' } } })
    await idle(cluster, 20)
    const writes = cluster.writes()

    const { out } = await cluster.run('rollback -o json', { confirm: () => false })

    expect(JSON.parse(out).restore).toMatchObject({ backup: 'before', final: false })
    expect(cluster.writes()).toEqual(writes)
    expect(recordsOf(cluster, 'server-plan')).toMatchObject([
      { details: { failures: [{ attempts: 2 }] } },
    ])
  })

  test('names the snapshot that the version to restore has written', async () => {
    const cluster = await supervisedCluster({ cluster: { version: OLD_MINOR, agents: 0 } })
    await cluster.apply(snapshotDefinition)
    await snapshot(cluster, 'old-minor')
    await upgraded(cluster, `--to ${V4}`)
    await upgraded(cluster, `--to ${V5}`)
    await snapshot(cluster, 'newest')

    const minor = await cluster.run(`rollback --to ${OLD_MINOR} -o json`)
    const patch = await cluster.run('rollback --restore -o json')

    expect([minor, patch].map(({ out }) => JSON.parse(out).restore.backup)).toEqual([
      'old-minor',
      undefined,
    ])
    expect(minor.out).not.toContain(`restore.sh ${OLD_MINOR}`)
  })

  test('does not rely on supervision that was turned on afterward', async () => {
    const env = { DROVER_SUPERVISE: 'Off', DROVER_SUPERVISE_IMAGE: 'drover:1' }
    const cluster = await upgraded(
      await supervisedCluster({ cluster: { version: OLD_MINOR, agents: 1 } }, env),
    )
    await cluster.apply(policy({ planNames: BOTH, supervise: 'Auto' }))
    await idle(cluster, 1)

    const { out } = await cluster.run('rollback')

    expect(flat(out)).toContain('Drover knows no etcd snapshot')
    expect(out).not.toContain('restore.sh')
  })
})

test('the record costs no write per agent', async () => {
  const valuesWith = async (agents: number) => {
    const cluster = await createCluster({ cluster: { agents } })
    const values = new Set<string | undefined>()
    await cluster.run(`--to ${V4} --yes --no-wait`)
    await cluster.wait(() => {
      const text = stored(cluster, 'agent-plan').metadata.annotations?.['drover.io/history']
      values.add(text)
      return text?.includes('"Complete"') === true
    })
    return values.size - 1
  }
  expect([await valuesWith(1), await valuesWith(8)]).toEqual([3, 3])
})

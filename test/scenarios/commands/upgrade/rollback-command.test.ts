/** `drover rollback` against a controller, on virtual time. */
import { describe, expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { policiesPath } from '../../../../src/api/names.ts'
import { ringOf } from '../../../../src/inspect/fleet/ring.ts'
import { planView } from '../../../../src/controller/watch/views.ts'
import { agentPlan, NEW, OLD, serverPlan } from '../../../support/controller/harness.ts'
import { MINUTE } from '../../../support/time.ts'
import { channels, createCluster, flat, policy, withMetadata } from './harness.ts'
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

const NEXT = 'v1.33.5+rke2r1'
const STEP = `${NEW}>${OLD}`
const CHANNEL = 'https://update.rke2.io/v1-release/channels/stable'
const rules = (spec: object) => policy({ planNames: BOTH, ...spec })
const K3S = { old: 'v1.33.3+k3s1', new: 'v1.33.4+k3s1' }

test('without supervision, it does not say that nodes cannot roll back', async () => {
  const cluster = await upgraded(await createCluster())
  await takeSnapshot(cluster)

  const { out } = await cluster.run('rollback', { confirm: () => true })

  expect(cluster.versions()).toEqual([OLD])
  expect(flat(out)).toContain('Automatic rollback is off')
  expect(flat(out)).not.toContain('cannot roll back')
})

test("a server's running upgrade is not announced as a step of the rollback", async () => {
  const cluster = await supervisedCluster({ cluster: { servers: 3 } })
  await takeSnapshot(cluster)
  await cluster.run(`--to ${NEW} --yes --no-wait`)
  await cluster.wait(() => cluster.versions().includes(NEW))

  const { out } = await cluster.run('rollback --dry-run')

  expect(flat(out)).toContain(`${NEW} -> ${OLD}`)
  expect(flat(out)).not.toContain('2 steps')
})

test('it takes a finished rollout back, servers first, and a second run changes nothing', async () => {
  const cluster = await upgraded(await supervisedCluster({ cluster: { servers: 3 } }))
  const since = cluster.sandbox.clock.mono()

  const { code, out } = await cluster.run('rollback', { confirm: () => true })

  expect([code, cluster.versions(), cordoned(cluster)]).toEqual([0, [OLD], []])
  expect(out).toContain('prod is back on v1.33.3')
  expect(installs(cluster, since).map((line) => line.replace(/-\d/, ''))).toEqual([
    ...Array(3).fill(`server ${OLD}`),
    ...Array(2).fill(`agent ${OLD}`),
  ])
  expect(stored(cluster)).toMatchObject({ ...requesting(STEP), spec: { version: OLD } })

  await cluster.wait(() => false, MINUTE)
  const writes = cluster.writes().length
  const again = await cluster.run('rollback --yes -o json')
  expect(JSON.parse(again.out)).toMatchObject({ outcome: 'UpToDate', from: NEW, version: OLD })
  expect([again.code, cluster.writes().length]).toEqual([0, writes])
})

test('declining and a dry run change nothing', async () => {
  const cluster = await upgraded(await supervisedCluster())
  const writes = cluster.writes()

  const declined = await cluster.run('rollback', { confirm: () => false })
  const dry = await cluster.run('rollback --dry-run')
  const printed = await cluster.run('rollback --dry-run -o json')

  expect([declined.code, dry.code, printed.code, cluster.writes()]).toEqual([1, 0, 0, writes])
  expect(JSON.parse(printed.out).items).toMatchObject(
    BOTH.map(() => ({ ...requesting(STEP), spec: { version: OLD } })),
  )
})

test('it stops a rollout that is half done, although a server is restarting', async () => {
  const cluster = await supervisedCluster({ cluster: { servers: 3 } })
  await cluster.run(`--to ${NEW} --yes --no-wait`)
  await cluster.wait(() => installs(cluster).length === 2)
  await cluster.wait(() => false, 2000)

  const { code, out } = await cluster.run('rollback --yes')

  expect([code, cluster.versions(), cordoned(cluster)]).toEqual([0, [OLD], []])
  expect(flat(out)).toContain('It finishes first')
  expect(installs(cluster).map((line) => line.replace(/-\d/, ''))).toEqual(
    [NEW, NEW, OLD, OLD].map((version) => `server ${version}`),
  )
})

test('a node that has failed with the release goes back, although its label is the old one', async () => {
  const cluster = await createCluster({ cluster: { agents: 0 } })
  await cluster.apply(serverPlan({ version: OLD }))
  await cluster.wait(() => cluster.complete('server-plan'))
  cluster.sandbox.releases.set(NEW, 'kube-scheduler')
  expect((await cluster.run(`--to ${NEW} --yes`)).code).toBe(3)
  expect(cluster.versions()).toEqual([NEW])
  await takeSnapshot(cluster)

  const { code } = await cluster.run('rollback --yes')

  expect([code, cluster.versions(), cordoned(cluster)]).toEqual([0, [OLD], []])
})

test('on a channel, it skips the broken release, withdraws it, and takes the next one', async () => {
  const versions = { stable: NEW }
  const cluster = await supervisedCluster({ outside: channels(versions) })
  cluster.sandbox.releases.set(NEW, 'chart')
  const release = { minAge: '10m', soak: '5m' }
  await cluster.apply(rules({ release, health: { onDegraded: 'Stop' }, soak: '2m' }))
  for (const plan of [serverPlan, agentPlan])
    await cluster.apply(plan({ version: undefined, channel: CHANNEL }))
  await cluster.wait(
    () => stored(cluster, 'agent-plan').status?.leadingHold?.reason === 'ClusterDegraded',
  )
  expect(cluster.status()).toMatch(/Undo the upgrade\s+drover rollback.*drover retry/s)

  const { code, out } = await cluster.run('rollback --yes')

  expect([code, cluster.versions()]).toEqual([0, [OLD]])
  expect(out).toMatch(/prod is back on .*\n +The health check found no new problems/)
  expect(stored(cluster)).toMatchObject({
    spec: { channel: CHANNEL },
    status: { health: { state: 'Healthy' } },
  })
  expect(stored(cluster).spec.version).toBeUndefined()
  const plans = BOTH.map((name) => planView(stored(cluster, name) as never)!)
  expect(ringOf([{ name: 'prod', value: { plans } }] as never, 0).withdrawn).toEqual([NEW])
  await cluster.wait(() => false, 60 * MINUTE)
  expect(stored(cluster).status.upcoming).toMatchObject([
    { version: NEW, reason: 'ReleaseBlocked' },
  ])

  versions.stable = NEXT
  await cluster.wait(() => cluster.versions().join() === NEXT, 120 * MINUTE)
  expect(installs(cluster).filter((line) => line.startsWith('server'))).toEqual(
    [NEW, OLD, NEXT].map((version) => `server-1 ${version}`),
  )
  expect(cluster.versions()).toEqual([NEXT])
})

test('the servers keep the old release until the agents are back, if the fix is already out', async () => {
  const versions = { stable: NEW }
  const cluster = await supervisedCluster({ outside: channels(versions) })
  await upgraded(cluster, '--channel stable')
  const since = cluster.sandbox.clock.mono()
  const run = cluster.start('rollback --yes')
  await cluster.wait(() => installs(cluster, since).length > 0)
  versions.stable = NEXT

  expect((await run.done()).code).toBe(0)
  await cluster.wait(() => cluster.versions().join() === NEXT)

  expect(installs(cluster, since).map((line) => line.split(' ')[1])).toEqual([
    ...Array(3).fill(OLD),
    ...Array(3).fill(NEXT),
  ])
})

test('the step is allowed once, and the release stays blocked', async () => {
  const cluster = await upgraded(await supervisedCluster())
  await cluster.run('rollback --yes')
  const refused = await cluster.run(`--to ${NEW} --yes`)
  expect([refused.code, refused.err]).toEqual([
    1,
    expect.stringContaining('annotate plan server-plan agent-plan drover.io/rollback-'),
  ])

  await patchPlans(cluster, { spec: { version: NEW } })
  await cluster.wait(() => false, 10 * MINUTE)
  expect(stored(cluster).status.leadingHold?.reason).toBe('ReleaseBlocked')
  const agent = cluster.sandbox.machines.get('agent-1')!
  agent.replaceBinary(NEW)
  agent.restartService()
  await patchPlans(cluster, { spec: { version: OLD } })
  await cluster.wait(() => false, 30 * MINUTE)
  expect(agent.running).toBe(NEW)

  // The payload does not undo a manual change of the binary without a retry.
  await patchPlans(cluster, { metadata: { annotations: { 'drover.io/retry': '1' } } })
  await cluster.wait(() => false, MINUTE)
  expect(agent.running).toBe(NEW)
  expect((await cluster.run('rollback --yes')).code).toBe(0)
  expect(cluster.versions()).toEqual([OLD])
})

describe('waits', () => {
  const CLOSED = { windows: [{ start: '0 22 * * SAT', duration: '4h' }] }
  const gate = (at: string) => ({
    name: at.toLowerCase(),
    at: [at],
    object: {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      namespace: 'default',
      name: 'missing',
      expect: [{ path: '.data.state', operator: 'in', values: ['green'] }],
    },
  })
  const waves = [{ name: 'canary', size: 1, soak: '24h', approval: 'Manual' }]
  const exclusions = [{ from: '2020-01-01T00:00:00Z', to: '2040-01-01T00:00:00Z' }]

  test.each<[string, string, string | undefined, object]>([
    ['windows', '', undefined, CLOSED],
    ['windows', ' --in-window', 'OutsideWindow', CLOSED],
    ['exclusions', '', 'Excluded', { exclusions }],
    ['soaks and approvals', '', undefined, { soak: '24h', waves }],
    ['PlanStart gates', '', undefined, { gates: [gate('PlanStart')] }],
    ['NodeStart gates', '', 'GatePending', { gates: [gate('NodeStart')] }],
    ['NodeStart gates', ' --skip-gates', undefined, { gates: [gate('NodeStart')] }],
    ['budgets', '', 'BudgetReached', { budget: { maxUnavailable: 0 } }],
  ])('%s%s: %s', async (_what, flag, reason, spec) => {
    const cluster = await upgraded(await supervisedCluster())
    await cluster.apply(rules(spec))

    await cluster.run(`rollback --yes --no-wait --ignore-check-errors${flag}`)
    await cluster.wait(() => false, 30 * MINUTE)

    expect(stored(cluster).status.leadingHold?.reason).toBe(reason)
    expect(cluster.versions()).toEqual([reason === undefined ? OLD : NEW])
  })

  test('a node that soaks with the bad release does not keep its slot', async () => {
    const cluster = await supervisedCluster()
    await cluster.apply(rules({ soak: '24h' }))
    await cluster.run(`--to ${NEW} --yes --no-wait`)
    await cluster.wait(() => stored(cluster).status?.leadingHold?.reason === 'Soaking')

    expect((await cluster.run('rollback --yes')).code).toBe(0)
    expect(cluster.versions()).toEqual([OLD])
  })

  test('after a day, the windows apply again', async () => {
    const cluster = await upgraded(await supervisedCluster({ cluster: { agents: 0 } }))
    await cluster.apply(rules({ ...CLOSED, paused: true }))
    await cluster.run('rollback --yes --no-wait')
    await cluster.wait(() => false, 25 * 60 * MINUTE)

    await cluster.patch(`${policiesPath('system-upgrade')}/rules`, { spec: { paused: false } })
    await cluster.wait(() => false, 10 * MINUTE)
    expect(stored(cluster).status.leadingHold?.reason).toBe('OutsideWindow')

    expect((await cluster.run('rollback --yes')).code).toBe(0)
  }, 120_000)
})

describe('what cannot work is refused before any write', () => {
  test("K3s's stock script, also by the controller", async () => {
    const cluster = await createCluster({ cluster: { version: K3S.old, agents: 0 } })
    await upgraded(cluster, `--to ${K3S.new}`)
    const writes = cluster.writes()

    const { code, out } = await cluster.run('rollback --yes')
    expect([code, cluster.writes()]).toEqual([3, writes])
    expect(flat(out)).toContain('rancher/k3s-upgrade refuses older versions; set supervise: Auto')

    const patch = { ...requesting(`${K3S.new}>${K3S.old}`), spec: { version: K3S.old } }
    await patchPlans(cluster, patch, ['server-plan'])
    expect(await cluster.wait(() => cordoned(cluster).length > 0, 10 * MINUTE)).toBe(false)
    expect(stored(cluster).status.leadingHold?.reason).toBe('CannotRollBack')
  })

  test('a server without a backup', async () => {
    const cluster = await upgraded(await createCluster())
    await takeSnapshot(cluster)
    await cluster.wait(() => false, 1000)
    await cluster.patch('/apis/k3s.cattle.io/v1/etcdsnapshotfiles/local-on-demand', {
      status: { creationTime: '2020-01-01T00:00:00Z' },
    })

    const { code, out } = await cluster.run('rollback --yes')
    expect([code, flat(out)]).toEqual([3, expect.stringContaining('rke2 etcd-snapshot save')])

    await takeSnapshot(cluster, 'new')
    expect((await cluster.run('rollback --yes')).code).toBe(0)
  })

  test("Rancher's Plans", async () => {
    const cluster = await upgraded(await supervisedCluster())
    await patchPlans(cluster, { metadata: { labels: { 'rancher-managed': 'true' } } })
    const { code, err } = await cluster.run('rollback --yes')
    expect([code, err]).toEqual([
      1,
      expect.stringContaining('would request the newer version again'),
    ])
  })

  test.each([
    ['rollback', 'the Plans do not record which version the nodes ran before'],
    [`rollback --to ${NEW}`, `no node or Plan has a version above ${NEW}`],
    ['rollback servers', 'Plan "servers" not found'],
  ])('%s without a rollout', async (args, message) => {
    const cluster = await createCluster()
    await cluster.apply(serverPlan({ version: OLD }))
    await cluster.wait(() => cluster.complete('server-plan'))
    const { code, err } = await cluster.run(`${args} --yes`)
    expect([code, err, cluster.writes()]).toEqual([1, expect.stringContaining(message), []])
  })

  test('an upgrade that has not begun is not mistaken for the one before it', async () => {
    const cluster = await upgraded(await supervisedCluster())
    await patchPlans(cluster, { spec: { version: NEXT, concurrency: 0 } })
    await cluster.wait(() => false, MINUTE)
    const { code, err } = await cluster.run('rollback --yes')
    expect([code, err]).toEqual([
      1,
      expect.stringContaining(`To cancel that upgrade, add --to ${NEW}`),
    ])
  })
})

test('for Plans from Git, it prints the change, and watches once that is applied', async () => {
  const cluster = await supervisedCluster()
  const labels = {
    'kustomize.toolkit.fluxcd.io/name': 'plans',
    'kustomize.toolkit.fluxcd.io/namespace': 'flux',
  }
  for (const plan of [serverPlan(), agentPlan()])
    await cluster.apply(withMetadata(plan, { labels }))
  await cluster.wait(() => cluster.complete('agent-plan'))

  const { code, out } = await cluster.run('rollback --yes')

  expect([code, cluster.writes()]).toEqual([1, []])
  const changes = [
    ...out.matchAll(/^# Plan (\S+), in the source of Kustomization flux\/plans.*?\n\n/gms),
  ]
  expect(changes.map(([, name]) => name)).toEqual(BOTH)
  for (const [text, name = ''] of changes) await patchPlans(cluster, parse(text), [name])
  const watch = await cluster.run('rollback')
  expect([watch.code, cluster.versions(), cluster.writes()]).toEqual([0, [OLD], []])
})

test('agents go back alone, also by a minor version', async () => {
  const [from, to] = ['v1.32.9+rke2r1', NEW]
  const cluster = await supervisedCluster({ cluster: { version: from } })
  await upgraded(cluster, `--to ${to}`)

  const { code, out } = await cluster.run('rollback agent-plan --yes')

  expect([code, installs(cluster).slice(3).toSorted()]).toEqual([
    0,
    [`agent-1 ${from}`, `agent-2 ${from}`],
  ])
  expect(flat(out)).toContain('These others still run v1.33.4: server-1')
})

test('a mistyped request stops the Plan', async () => {
  const cluster = await createCluster()
  await cluster.apply(serverPlan({}, { 'drover.io/rollback': `${OLD}>${NEW}` }))
  await cluster.wait(() => false, 10 * MINUTE)
  expect(cluster.versions()).toEqual([OLD])
  expect(stored(cluster).status.leadingHold).toMatchObject({
    reason: 'PlanInvalid',
    message: expect.stringContaining('must name the bad release and then an older one'),
  })
})

test('in a cluster that is further behind, a shared request is an ordinary upgrade', async () => {
  const cluster = await createCluster({ cluster: { version: 'v1.33.1+rke2r1' } })
  await cluster.apply(rules({ windows: [{ start: '0 22 * * SAT', duration: '4h' }] }))
  await cluster.apply(serverPlan({ version: OLD }, { 'drover.io/rollback': STEP }))
  await cluster.wait(() => false, 10 * MINUTE)
  expect(stored(cluster).status.leadingHold?.reason).toBe('OutsideWindow')
})

describe('after a node has rolled itself back', () => {
  async function failed(agents: number) {
    const cluster = await supervisedCluster({ cluster: { agents } })
    cluster.sandbox.releases.set(NEW, 'crash')
    const run = await cluster.run(`--to ${NEW} --yes`)
    expect([run.code, run.out]).toEqual([
      3,
      expect.stringMatching(/ {2}drover --context prod rollback$/m),
    ])
    return cluster
  }

  test.each([
    [0, []],
    [2, ['server-1']],
  ])('with %d agents, these nodes stay cordoned: %j', async (agents, names) => {
    const cluster = await failed(agents)
    expect(cordoned(cluster)).toEqual(names)
    expect(cluster.status()).toMatch(/back on v1\.33\.3.*drover rollback.*drover retry/s)
  })

  test.each(['rollback', `--to ${OLD}`])(
    '%s sets the Plans back, and runs no Job',
    async (args) => {
      const cluster = await failed(2)
      const jobs = () =>
        cluster.sandbox.history.filter(
          ({ verb, ref, dryRun }) =>
            verb === 'create' &&
            ref.resource === 'jobs' &&
            !dryRun &&
            ref.name?.startsWith('apply'),
        )
      const before = jobs().length

      const { code, out } = await cluster.run(`${args} --yes`)

      expect([code, cordoned(cluster), jobs().length]).toEqual([0, [], before])
      expect(flat(out)).toMatch(/server-1 will be uncordoned .* Plans are set back/)
      expect(BOTH.map((name) => stored(cluster, name).spec.version)).toEqual([OLD, OLD])
    },
  )
})

test('for a dead server, the status names the command to run on it', async () => {
  const cluster = await createCluster({ cluster: { servers: 3 } })
  cluster.sandbox.releases.set(NEW, 'crash')
  await cluster.run(`--to ${NEW} --yes`)
  expect(cluster.status()).toMatch(/On server-\d, read the log\s+journalctl -u rke2-server -n 100/)
})

/** `drover restart` against a controller, on virtual time. The machines are the evidence. */
import { describe, expect, test } from '@jest/globals'
import { readRestartFlags } from '../../../../src/commands/restart/run.ts'
import { compileLabelSelector, matchesSelector } from '../../../../src/kube/objects/selector.ts'
import type { Job } from '../../../../src/kube/objects/types.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { agentPlan, NEW, OLD, serverPlan } from '../../../support/controller/harness.ts'
import { IMAGE } from '../../../support/controller/supervision-kit.ts'
import { SERVERS } from '../../../support/names.ts'
import { MINUTE } from '../../../support/time.ts'
import { validateObjects } from '../../../support/validate/kit.ts'
import { channels, type Cluster, flat, idle, policy } from './harness.ts'
import {
  abort,
  annotate,
  configure,
  expectExit,
  machine,
  ONLY_AGENTS,
  PLAN,
  recordsOf,
  restarts,
  threeServers,
} from './restart-kit.ts'
import {
  BOTH,
  cordoned,
  installs,
  patchPlans,
  stored,
  supervisedCluster,
  upgraded,
} from './rollback-kit.ts'

test.each([OLD, 'v1.33.3+k3s1'])(
  'each run restarts every node of %s once, servers first',
  async (version) => {
    const cluster = await supervisedCluster({ cluster: { servers: 3, version } })

    const { code, out } = await cluster.run('restart', { confirm: () => true })

    expect([code, cordoned(cluster), installs(cluster)]).toEqual([0, [], []])
    expect(flat(out)).toContain('restarted and verified 5 nodes')
    expect(out).not.toContain('left out')
    expect(restarts(cluster).slice(0, 3).toSorted()).toEqual(SERVERS)
    expect(restarts(cluster).slice(3).toSorted()).toEqual(['agent-1', 'agent-2'])

    const again = await cluster.run('restart --yes -o json')
    expect(JSON.parse(again.out)).toMatchObject({
      outcome: 'Restarted',
      plans: [{ name: PLAN, action: 'update' }],
    })
    await idle(cluster, 1)
    expect(restarts(cluster)).toHaveLength(10)
    const record = { kind: 'Restart', outcome: 'Complete', requestedBy: 'drover restart', nodes: 5 }
    expect(recordsOf(cluster)).toMatchObject([record, record])
  },
)

test("it needs only Drover's image, with mixed versions and without supervised upgrades", async () => {
  const cluster = await supervisedCluster({}, { DROVER_SUPERVISE_IMAGE: IMAGE })
  cluster.sandbox.machine({ name: 'older', role: 'agent', version: 'v1.32.7+rke2r1' })
  await idle(cluster, 1)

  await expectExit(cluster, 'restart --yes', 0)

  expect([restarts(cluster).length, installs(cluster)]).toEqual([4, []])
  const created = cluster.sandbox.history.filter(
    ({ verb, ref }) => verb === 'create' && ref.name !== PLAN,
  )
  expect(JSON.stringify(created)).not.toMatch(/drover\.invalid|restart\.drover\.io/)
  const jobs = created
    .map(({ after }) => after as unknown as Job)
    .filter((job) => job?.kind === 'Job')
  const containers = jobs.flatMap(({ spec }) => spec?.template.spec?.containers ?? [])
  expect(new Set(containers.map(({ image, args }) => `${image} ${args?.join()}`))).toEqual(
    new Set([`${IMAGE} prepare-restart`, `${IMAGE} restart`]),
  )
})

test.each([
  ['restart --yes', true],
  ['restart --yes --drain', false],
])('after %s, the pod is kept: %s', async (args, isKept) => {
  const cluster = await supervisedCluster()
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'app', namespace: 'default' },
    spec: { nodeName: 'agent-1', containers: [{ name: 'app', image: IMAGE }] },
  })
  await expectExit(cluster, args, 0)
  expect(cluster.sandbox.server.peek('pods', 'app', 'default') !== undefined).toBe(isKept)
})

test('nodes that join, are re-created or get the label later are not restarted', async () => {
  const cluster = await supervisedCluster()
  const label = (name: string) =>
    cluster.patch(`/api/v1/nodes/${name}`, { metadata: { labels: { pool: 'a' } } })
  await label('agent-1')
  await expectExit(cluster, 'restart --yes --no-wait -l pool=a', 0)
  await label('agent-2')
  await cluster.wait(() => cluster.complete(PLAN))
  expect(restarts(cluster)).toEqual(['agent-1'])

  cluster.sandbox.machine({ name: 'late', role: 'agent', version: OLD })
  await cluster.sandbox.finish(machine(cluster, 'agent-1').recreate())
  await idle(cluster, 1)
  const since = cluster.sandbox.clock.mono()
  await label('agent-1')
  await label('late')
  await idle(cluster, 10)
  expect([restarts(cluster, since), cluster.complete(PLAN)]).toEqual([[], true])
  expect(stored(cluster, PLAN).status.nodeCounts).toMatchObject({ selected: 0 })
})

test('a dry run and a refusal write nothing, and the selector of the Plan matches no node', async () => {
  const cluster = await supervisedCluster()
  const declined = await cluster.run('restart', { confirm: () => false })
  await expectExit(cluster, 'restart --dry-run', 0)
  const { out } = await cluster.run('restart --dry-run -o json')

  expect([declined.code, cluster.writes()]).toEqual([1, []])
  expect(validateObjects(JSON.parse(out).items[0])).toEqual([])
  const compiled = compileLabelSelector(JSON.parse(out).items[0].spec.nodeSelector)
  for (const labels of [{}, { 'drover.io/restart': 'true' }])
    expect(compiled.is === 'Failed' || matchesSelector(compiled.selector, labels)).toBe(false)
})

describe('after a server has not started', () => {
  async function failed(): Promise<Cluster> {
    const cluster = await threeServers()
    await cluster.apply(policy({ planNames: [PLAN], failure: { maxFailures: 5, retries: 3 } }))
    configure(cluster, 'Bad')
    const output = await expectExit(cluster, 'restart --yes', 3)
    expect(output).toContain('correct the cause on every node')
    expect(cluster.status()).toContain('systemctl restart rke2-server')
    expect(output + cluster.status()).not.toMatch(/rollback|rolls back/)
    configure(cluster, 'Good')
    await idle(cluster, 20)
    expect(restarts(cluster)).toHaveLength(1)
    return cluster
  }

  test('a retry continues with that server', async () => {
    const cluster = await failed()
    await annotate(cluster, 'drover.io/retry', '1')
    await cluster.wait(() => cluster.complete(PLAN))
    const [first, second, ...others] = restarts(cluster)
    expect([second, others.length, cordoned(cluster)]).toEqual([first, 4, []])
  })

  test('a new restart starts over', async () => {
    const cluster = await failed()
    await expectExit(cluster, 'restart --yes', 0)
    await idle(cluster, 1)
    expect([restarts(cluster).length, cordoned(cluster)]).toEqual([6, []])
    expect(recordsOf(cluster).map(({ outcome }) => outcome)).toEqual(['Failed', 'Complete'])
  })

  test('an abort lets an upgrade run', async () => {
    const cluster = await failed()
    await abort(cluster)
    await idle(cluster, 1)
    expect(cordoned(cluster)).toEqual([])
    expect((await upgraded(cluster)).versions()).toEqual([NEW])
  })

  test('replacing that server does not let the restart continue', async () => {
    const cluster = await failed()
    await cluster.sandbox.finish(machine(cluster, restarts(cluster)[0]).recreate())
    await idle(cluster, 10)
    expect(new Set(restarts(cluster)).size).toBe(1)
    expect(stored(cluster, PLAN).status.leadingHold?.reason).toBe('RestartStopped')
    await expectExit(cluster, 'restart --yes', 0)
  })
})

test('replacing a server before it is verified stops the restart', async () => {
  const cluster = await threeServers()
  await expectExit(cluster, 'restart --yes --no-wait', 0)
  await cluster.wait(() => restarts(cluster).length > 0)
  await cluster.sandbox.finish(machine(cluster, restarts(cluster)[0]).recreate())
  await idle(cluster, 10)
  expect(new Set(restarts(cluster)).size).toBe(1)
})

test('a failed agent stops the others, whatever the policy tolerates', async () => {
  const cluster = await supervisedCluster()
  await cluster.apply(policy({ planNames: [PLAN], failure: { maxFailures: 5, retries: 3 } }))
  configure(cluster, 'Bad')
  await expectExit(cluster, `restart --yes ${ONLY_AGENTS}`, 3)
  configure(cluster, 'Good')
  await idle(cluster, 20)
  expect(restarts(cluster)).toHaveLength(1)
})

test('another binary on disk stops it before the cordon', async () => {
  const cluster = await supervisedCluster()
  machine(cluster, 'server-1').replaceBinary(NEW)
  expect(await expectExit(cluster, 'restart --yes', 3)).toContain('not the binary that is running')
  expect([restarts(cluster), cordoned(cluster)]).toEqual([[], []])
})

test('the last upgrade keeps its status, and can still be rolled back', async () => {
  const cluster = await upgraded(await supervisedCluster())
  const running = cluster.start('restart --yes')
  await cluster.wait(() => cordoned(cluster).some((name) => name.startsWith('agent')))
  expect(cluster.status()).toMatch(/^restart +1 of 3 nodes done/)
  expect((await running.done()).code).toBe(0)
  expect(cluster.status()).toMatch(/^v1\.33\.4 +3 of 3 nodes done/)
  expect(stored(cluster).status.health?.state).not.toBe('Degraded')

  expect(await expectExit(cluster, 'rollback --yes', 0)).not.toContain(PLAN)
  expect(cluster.versions()).toEqual([OLD])
})

test('it waits for the window of the policy that names the upgrade Plans, and notifies', async () => {
  const posted: unknown[] = []
  const post = async (...request: unknown[]) => {
    posted.push(request)
    return { status: 200, statusLine: '200 OK', headers: {}, body: '' }
  }
  const cluster = await upgraded(await supervisedCluster({ outside: { ...channels({}), post } }))
  const since = cluster.sandbox.clock.mono()
  const hour = (new Date(cluster.sandbox.clock.wall()).getUTCHours() + 2) % 24
  await cluster.apply(
    policy({
      planNames: BOTH,
      after: ['server-plan'],
      windows: [{ start: `0 ${hour} * * *`, duration: '2h' }],
      notify: [{ name: 'chat', url: 'https://chat.example/hook' }],
    }),
  )

  expect(await expectExit(cluster, 'restart --yes --timeout 30m', 1)).toContain(
    'Starts 02:00 UTC, when the maintenance window opens',
  )
  expect(restarts(cluster, since)).toEqual([])
  await cluster.wait(() => cluster.complete(PLAN), 120 * MINUTE)
  await idle(cluster, 1)
  expect(restarts(cluster, since)).toHaveLength(3)
  expect(JSON.stringify(posted)).toContain('3 of 3 nodes restarted')
  expect(JSON.stringify(posted)).toMatch(/"restart\\?":true/)
})

describe('it refuses', () => {
  test('nodes with different policies, unless the selector separates them', async () => {
    const cluster = await upgraded(await supervisedCluster())
    await cluster.apply(policy({ planNames: ['agent-plan'] }))
    expect(await expectExit(cluster, 'restart --yes', 1)).toContain('different RolloutPolicies')
    expect(await expectExit(cluster, `restart --yes ${ONLY_AGENTS}`, 0)).toContain(
      'RolloutPolicy rules applies',
    )
  })

  test.each([
    [`--to ${NEW}`, 'is upgrading server-1'],
    ['restart', 'has not finished'],
  ])('while "%s" is in progress', async (args, message) => {
    const cluster = await supervisedCluster()
    await expectExit(cluster, `${args} --yes --no-wait`, 0)
    await cluster.wait(() => cordoned(cluster).length > 0)
    expect(await expectExit(cluster, 'restart --yes', 1)).toContain(message)
  })

  test.each(['server-2', 'agent-2'])('while %s is down', async (name) => {
    const cluster = await threeServers()
    machine(cluster, name).powerOff()
    await idle(cluster, 2)
    expect(await expectExit(cluster, 'restart --yes', 3)).toContain('will not be restarted')
    expect(cluster.writes()).toEqual([])
  })

  test('a node that was replaced while the question was shown', async () => {
    const cluster = await supervisedCluster()
    const confirm = () =>
      machine(cluster, 'agent-1')
        .recreate()
        .then(() => true)
    const { err } = await cluster.run('restart', { confirm })
    expect([flat(err), cluster.writes()]).toEqual([expect.stringContaining('have changed'), []])
  })

  test('an older controller', async () => {
    const cluster = await supervisedCluster()
    const { err } = await cluster.run('restart --yes', {
      async send(_, send) {
        const response = await send()
        const text = JSON.stringify(response.body).replace('drover.io/restarts', 'unknown')
        return { ...response, body: JSON.parse(text) }
      },
    })
    expect([flat(err), cluster.writes()]).toEqual([expect.stringContaining('too old'), []])
  })

  test('a selector that is empty, invalid or matches nothing', async () => {
    const cluster = await supervisedCluster()
    expect(() => readRestartFlags(lineOf('restart', ['-l', '']))).toThrow('selector')
    expect(await expectExit(cluster, 'restart -l a=(', 1)).toContain('rejects --selector')
    expect(await expectExit(cluster, 'restart -l a=b', 1)).toContain('no Linux node')
  })
})

test('an upgrade that waits behind a failed restart advises no rollback', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 1 } })
  await cluster.apply(serverPlan({}, { 'drover.io/paused': 'true' }))
  await cluster.apply(agentPlan())
  machine(cluster, 'server-1').replaceBinary(NEW)
  await expectExit(cluster, 'restart --yes', 3)
  await patchPlans(cluster, { metadata: { annotations: { 'drover.io/paused': null } } })

  const text = await expectExit(cluster, `--to ${NEW} --yes`, 3)

  expect(text).toContain('the restart of server-1 failed')
  expect(text).not.toContain('prod rollback')
})

/** Everything that `upgrade`, `rollback` and `restart` print, up to their question. */
import { describe, expect, test } from '@jest/globals'
import { OPERATIONS } from '../../../src/api/plan/operations.ts'
import type { Session } from '../../../src/cli/connect.ts'
import { confirmationQuestion } from '../../../src/commands/upgrade/confirmation.ts'
import { expectRecorded, expectScreen, rowsAfter } from '../../support/cli/screens.ts'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { type Cluster, channels, idle, withMetadata } from '../commands/upgrade/harness.ts'
import { machine } from '../commands/upgrade/restart-kit.ts'
import {
  BOTH,
  cordoned,
  installs,
  patchPlans,
  supervisedCluster,
  upgraded,
} from '../commands/upgrade/rollback-kit.ts'

const CURRENT = 'v1.37.3+rke2r1'
const PATCH = 'v1.37.4+rke2r1'
const TWO_MINORS = '--to v1.36.5+rke2r1 --via v1.35.9+rke2r1'
const SUNDAYS = [{ start: '0 22 * * 0', duration: '6h' }]

type Shape = NonNullable<Parameters<typeof supervisedCluster>[0]>['cluster']

const clusterWith = (shape: Shape = {}): Promise<Cluster> =>
  supervisedCluster({
    cluster: { servers: 3, agents: 5, version: CURRENT, ...shape },
    outside: channels({ stable: PATCH, current: CURRENT }),
  })

async function declined(cluster: Cluster, args: string): Promise<string[]> {
  const { shown, code } = await cluster.run(args, { isInteractive: true, confirm: () => false })
  const [screen = '', answer] = shown.split(/(?<=\[y\/N\]) /)
  expect({ code, answer }).toEqual({ code: 1, answer: 'n\n\nNothing was changed.\n' })
  return rowsAfter(screen)
}

async function expectQuestion(name: string, cluster: Cluster, args: string): Promise<void> {
  expectScreen(`confirmation/${name}`, await declined(cluster, args))
}

describe('upgrade', () => {
  test.each([8, 300])('a healthy patch of %i nodes has at most 60 words', async (nodes) => {
    const rows = await declined(await clusterWith({ agents: nodes - 3 }), `--to ${PATCH}`)

    expectScreen(`confirmation/patch-${nodes}-nodes`, rows)
    expect(rows.join(' ').split(/ +/).length).toBeLessThanOrEqual(60)
  })

  test.each<[string, Shape, string]>([
    ['minor', { version: 'v1.36.5+rke2r1' }, `--to ${PATCH}`],
    ['one-way-patch', { version: 'v1.33.10+rke2r1' }, '--to v1.33.13+rke2r1'],
    ['revision', {}, '--to v1.37.3+rke2r2'],
    ['in-place', {}, `--to ${PATCH} --in-place`],
    ['channel', {}, '--channel https://channels.example/stable'],
    ['warnings', { servers: 1, agents: 0, version: 'v1.33.3+rke2r1' }, '--to v1.33.4+rke2r1'],
  ])('%s', async (name, shape, args) => {
    await expectQuestion(name, await clusterWith(shape), args)
  })

  test('two minor versions wait for a window', async () => {
    const cluster = await clusterWith({ version: 'v1.34.5+rke2r1' })
    await cluster.apply(rolloutPolicy({ windows: SUNDAYS }))

    await expectQuestion('two-minors-window', cluster, TWO_MINORS)
  })

  test('what changes in all existing Plans is said once', async () => {
    const cluster = await clusterWith()
    const spec = { version: undefined, channel: 'https://channels.example/current' }
    const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{}' }
    for (const plan of [serverPlan(spec), agentPlan(spec)])
      await cluster.apply(JSON.parse(JSON.stringify(withMetadata(plan, { annotations }))))
    await idle(cluster, 15)

    await expectQuestion('existing-plans', cluster, `--to ${PATCH}`)
  })

  test('when it is repeated, it speaks only of what is left', async () => {
    const cluster = await clusterWith({ servers: 1, agents: 1 })
    const start = () => cluster.run(`--to ${PATCH} --yes --no-wait`)
    expect((await start()).out).toContain('only server restarts')

    await cluster.wait(() => cordoned(cluster).includes('agent-1'))
    expect((await start()).out).not.toContain('only server restarts')

    await cluster.wait(() => cluster.complete('agent-plan'))
    const { code, shown } = await cluster.run(`--to ${PATCH}`, { isInteractive: true })
    expect(code).toBe(0)
    expectScreen('confirmation/during-health-check', rowsAfter(shown))

    await idle(cluster, 5)
    expect((await start()).out).not.toContain('health check')
  })

  test('a refusal shows the errors, and asks nothing', async () => {
    const workloads = [{ name: 'shop', replicas: 4, maxUnavailable: 0 }]
    const cluster = await clusterWith({ workloads })

    const { code, shown } = await cluster.run(`--to ${PATCH}`, { isInteractive: true })

    expect(code).toBe(3)
    expectScreen('confirmation/refused', rowsAfter(shown))
    await expectQuestion('errors-ignored', cluster, `--to ${PATCH} --ignore-check-errors`)
  })

  test('a dry run has the details first', async () => {
    const cluster = await clusterWith()

    const { shown } = await cluster.run(`--to ${PATCH} --dry-run`, { isInteractive: true })

    expectRecorded('confirmation/dry-run', rowsAfter(shown))
  })

  test('a pipe gets one line for each fact', async () => {
    const cluster = await clusterWith({ version: 'v1.34.5+rke2r1' })

    const { out } = await cluster.run(TWO_MINORS, { confirm: () => false })

    expectRecorded('confirmation/pipe', out.trimEnd().split('\n'))
  })
})

describe('rollback', () => {
  test('after a complete upgrade', async () => {
    const cluster = await upgraded(await clusterWith(), `--to ${PATCH}`)

    await expectQuestion('rollback', cluster, 'rollback')

    machine(cluster, 'agent-1').powerOff()
    await idle(cluster, 2)
    await expectQuestion('rollback-node-down', cluster, 'rollback')
  })

  test("during the only server's Job", async () => {
    const cluster = await clusterWith({ servers: 1, agents: 1 })
    await cluster.run(`--to ${PATCH} --yes --no-wait`)
    await cluster.wait(() => installs(cluster).length === 1)

    await expectQuestion('rollback-during-job', cluster, 'rollback')
  })

  test('of a paused upgrade that has only cordoned a node', async () => {
    const cluster = await clusterWith({ servers: 1, agents: 2 })
    await cluster.run(`--to ${PATCH} --yes --no-wait`)
    await cluster.wait(() => cordoned(cluster).length > 0)
    await patchPlans(cluster, { metadata: { annotations: { 'drover.io/paused': 'true' } } }, BOTH)
    await idle(cluster, 1)

    await expectQuestion('rollback-paused', cluster, 'rollback')

    await cluster.run('rollback --yes --no-wait')
    await idle(cluster, 1)
    expect(cordoned(cluster)).toEqual([])
  })

  test('after a failure, it names the node that it uncordons', async () => {
    const cluster = await clusterWith()
    cluster.sandbox.releases.set(PATCH, 'crash')
    await cluster.run(`--to ${PATCH} --yes`)

    await expectQuestion('rollback-after-failure', cluster, 'rollback')

    expect(cordoned(cluster)).toHaveLength(1)
    await cluster.run('rollback --yes')
    expect(cordoned(cluster)).toEqual([])
  })
})

test.each([
  ['restart', 'restart'],
  ['restart-drain', 'restart --drain -l kubernetes.io/hostname=agent-2'],
])('%s', async (name, args) => {
  await expectQuestion(name, await clusterWith(), args)
})

test.each([
  ['prod', 'prod'],
  ['default', 'default (https://10.0.0.1:6443)'],
])('the question calls the context %s "%s"', (cluster, name) => {
  const session = { cluster, server: 'https://10.0.0.1:6443' } as Session
  const confirmation = { operation: OPERATIONS.restart, path: [], rows: [], concerns: [] }

  expect(confirmationQuestion(confirmation, session)).toBe(`Restart ${name}?`)
})

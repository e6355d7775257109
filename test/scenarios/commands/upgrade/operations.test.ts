/** The rules that an upgrade, a rollback and a restart have in common. */
import { describe, expect, test } from '@jest/globals'
import { type OperationName, OPERATIONS } from '../../../../src/api/plan/operations.ts'
import { serverPlan } from '../../../support/controller/harness.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { MINUTE } from '../../../support/time.ts'
import { addChart, HELM_CHART, NEWER, OLDER, UNMANAGED } from './crds-kit.ts'
import { type Cluster, idle, withMetadata } from './harness.ts'
import { expectExit, machine, ONLY_AGENTS, PLAN, restarts } from './restart-kit.ts'
import { cordoned, patchPlans, stored, supervisedCluster } from './rollback-kit.ts'

/** Each makes server-1 start OLDER. */
const REQUESTS: Record<OperationName, { from: string; line: string; plan: string }> = {
  upgrade: { from: 'v1.34.4+rke2r1', line: `--to ${OLDER}`, plan: 'server-plan' },
  rollback: { from: NEWER, line: `rollback --to ${OLDER} --in-window`, plan: 'server-plan' },
  restart: { from: OLDER, line: 'restart -l kubernetes.io/hostname=server-1', plan: PLAN },
}

const annotateServer = (cluster: Cluster, annotations: object) =>
  cluster.patch('/api/v1/nodes/server-1', { metadata: { annotations } })

const hold = (cluster: Cluster, value: 'true' | null) =>
  annotateServer(cluster, { 'drover.io/hold': value })

const nameMember = (cluster: Cluster, name: string) =>
  annotateServer(cluster, { 'etcd.rke2.cattle.io/node-name': name })

const annotate = (cluster: Cluster, plan: string, name: string, value: string | null | undefined) =>
  patchPlans(cluster, { metadata: { annotations: { [`drover.io/${name}`]: value } } }, [plan])

const retry = (cluster: Cluster, plan: string) => annotate(cluster, plan, 'retry', '1')

interface Obstacle {
  readonly reason: string
  /** The releases of further servers, which the Plan leaves alone. */
  readonly others?: readonly string[]
  readonly raise: (cluster: Cluster, plan: string) => unknown
  readonly lift: (cluster: Cluster, plan: string) => unknown
}

const OBSTACLES: readonly Obstacle[] = [
  {
    reason: 'Paused',
    raise: (cluster, plan) => annotate(cluster, plan, 'paused', 'true'),
    lift: (cluster, plan) => annotate(cluster, plan, 'paused', null),
  },
  {
    reason: 'Aborted',
    raise: (cluster, plan) =>
      annotate(cluster, plan, 'abort', cluster.plan(plan)?.status?.latestHash?.slice(0, 8)),
    lift: (cluster, plan) => annotate(cluster, plan, 'abort', null),
  },
  {
    reason: 'OutsideWindow',
    raise: (cluster) =>
      cluster.apply(rolloutPolicy({ windows: [{ start: '5 0 * * *', duration: '2h' }] })),
    lift: (cluster) => idle(cluster, 2),
  },
  {
    reason: 'RestoredState',
    raise: (cluster) => nameMember(cluster, 'server-1-bbbbbbbb'),
    lift: retry,
  },
  {
    reason: 'PreviousFailure',
    raise: (cluster) => (machine(cluster, 'server-1').trouble.payload = { refusal: 'Busy' }),
    lift(cluster, plan) {
      machine(cluster, 'server-1').trouble.payload = {}
      return retry(cluster, plan)
    },
  },
  {
    reason: 'EtcdQuorum',
    others: [OLDER, OLDER],
    raise(cluster) {
      machine(cluster, 'server-3').powerOff()
      return idle(cluster, 1)
    },
    lift: (cluster) => machine(cluster, 'server-3').powerOn(),
  },
  {
    reason: 'CrdsAtRisk',
    others: [NEWER],
    async raise(cluster) {
      await addChart(cluster)
      // The controller reads the CRDs every 30 seconds.
      await idle(cluster, 0.6)
    },
    lift: (cluster) => cluster.patch(HELM_CHART, UNMANAGED),
  },
]

const FIRST_SERVER = { matchLabels: { 'kubernetes.io/hostname': 'server-1' } }

async function clusterOf(versions: readonly string[]): Promise<Cluster> {
  const versionOf = (name: string) => versions[Number(name.at(-1)) - 1]!
  const cluster = await supervisedCluster({
    cluster: {
      servers: versions.length,
      agents: 0,
      machine: (spec) => ({ ...spec, version: versionOf(spec.name) }),
    },
  })
  await nameMember(cluster, 'server-1-aaaaaaaa')
  await cluster.apply(serverPlan({ version: versions[0], nodeSelector: FIRST_SERVER }))
  await cluster.wait(() => cluster.complete('server-plan'), MINUTE)
  return cluster
}

async function expectBlocked(cluster: Cluster, plan: string, reason: string): Promise<void> {
  await idle(cluster, 1.5)
  // An aborted restart is closed, so only its condition has the reason.
  const closing = cluster.plan(plan)?.status?.conditions?.find(({ type }) => type === 'Complete')
  expect(stored(cluster, plan).status.leadingHold ?? closing).toMatchObject({ reason })
  expect(restarts(cluster)).not.toContain('server-1')
}

describe.each(Object.values(OPERATIONS))('$name', ({ name, success }) => {
  const { from, line, plan } = REQUESTS[name]

  test('writes only after a confirmation, and reports its outcome', async () => {
    const cluster = await clusterOf([from])
    const outcomeIf = async (answer: boolean) =>
      JSON.parse((await cluster.run(`${line} -o json`, { confirm: () => answer })).out).outcome

    expect([await outcomeIf(false), cluster.writes()]).toEqual(['Declined', []])
    expect([await outcomeIf(true), restarts(cluster)]).toEqual([success, ['server-1']])
  })

  test('writes nothing if a Plan changes while the question is shown', async () => {
    const cluster = await clusterOf([from])
    let answer: ((isYes: boolean) => void) | undefined
    const run = cluster.start(line, { confirm: () => new Promise((resolve) => (answer = resolve)) })
    await cluster.wait(() => answer !== undefined, MINUTE)

    await patchPlans(cluster, { spec: { postCompleteDelay: '1s' } }, ['server-plan'])
    answer?.(true)

    expect((await run.done()).err).toContain('have changed since they were shown')
    expect(cluster.writes()).toEqual([])
  })

  test('is refused before the question if Helm would delete objects, even when forced', async () => {
    const cluster = await clusterOf([from, NEWER])
    await addChart(cluster)

    const text = await expectExit(cluster, `${line} --ignore-check-errors`, 3)

    expect(text).toContain('delete every VolumeSnapshot (such as default/nightly)')
    expect(cluster.writes()).toEqual([])
  })

  test.each(OBSTACLES)(
    'waits with $reason, and then finishes',
    async ({ reason, others = [], raise, lift }) => {
      const cluster = await clusterOf([from, ...others])
      await hold(cluster, 'true')
      await expectExit(cluster, `${line} --yes --no-wait --ignore-check-errors`, 0)
      await idle(cluster, 0.2)

      await raise(cluster, plan)
      await idle(cluster, 0.1)
      await hold(cluster, null)
      await expectBlocked(cluster, plan, reason)

      await lift(cluster, plan)
      await idle(cluster, 0.2)
      expect(await cluster.wait(() => cluster.complete(plan), 10 * MINUTE)).toBe(true)
      expect(restarts(cluster)).toContain('server-1')
      expect([machine(cluster, 'server-1').running, cordoned(cluster)]).toEqual([OLDER, []])
    },
  )
})

describe('a Plan that reboots a server', () => {
  const reboot = withMetadata(
    serverPlan({
      version: '1',
      nodeSelector: FIRST_SERVER,
      upgrade: { image: 'os-patch', command: ['reboot'] },
    }),
    { name: 'reboot' },
  )

  test('waits while its start would delete objects, until that is accepted', async () => {
    const cluster = await clusterOf([OLDER, NEWER])
    await addChart(cluster)

    await cluster.apply(reboot)
    await expectBlocked(cluster, 'reboot', 'CrdsAtRisk')

    await annotate(cluster, 'reboot', 'allow-crd-loss', OLDER)
    expect(await cluster.wait(() => cordoned(cluster).length > 0, MINUTE)).toBe(true)
  })

  test('does not apply the configuration at which a restart has stopped', async () => {
    const cluster = await supervisedCluster({ cluster: { agents: 1 } })
    machine(cluster, 'agent-1').replaceBinary(NEWER)
    await expectExit(cluster, `restart --yes ${ONLY_AGENTS}`, 3)

    await cluster.apply(reboot)

    await expectBlocked(cluster, 'reboot', 'WaitingForPlan')
  })
})

test("a restart accepts the loss that the servers' Plan allows", async () => {
  const cluster = await clusterOf([OLDER, NEWER])
  await addChart(cluster)
  await annotate(cluster, 'server-plan', 'allow-crd-loss', OLDER)

  await expectExit(cluster, 'restart --yes', 0)
})

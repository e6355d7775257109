/** A stop belongs to the request, whoever chooses its steps. */
import { describe, expect, test } from '@jest/globals'
import { whenAborted } from '../../../../src/base/abort.ts'
import { RETRY_ACTION } from '../../../../src/commands/retry/run.ts'
import { pause } from '../../../../src/sandbox/timers.ts'
import { PROTECT } from '../../../support/controller/supervision-kit.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { K3S_CHANNELS, RKE2_CHANNELS } from '../../../support/published-releases.ts'
import { MINUTE, SECOND } from '../../../support/time.ts'
import { deploymentPath } from '../../health/health-kit.ts'
import { type Cluster, createCluster, idle } from './harness.ts'
import { BOTH, cordoned, installs, patchPlans, stored, supervisedCluster } from './rollback-kit.ts'
import { clusterAt, PATH, releasesOn } from './steps-kit.ts'

const [FROM, STEP, TARGET] = ['v1.34.5+rke2r1', 'v1.35.9+rke2r2', 'v1.36.5+rke2r1']
const takenByAll = (version: string) => [`server-1 ${version}`, `agent-1 ${version}`]
const FIRST_STEP = takenByAll(STEP)
const ALL = [...FIRST_STEP, ...takenByAll(TARGET)]

const ON_AGENT = { template: { nodeSelector: { 'kubernetes.io/hostname': 'agent-1' } } }
const APPS = ['web', 'api'].map((name) => ({ name, replicas: 1, ...ON_AGENT }))

const annotate = (cluster: Cluster, key: string, value: string | null, plans = BOTH) =>
  patchPlans(cluster, { metadata: { annotations: { [key]: value } } }, plans)
const hashOf = (cluster: Cluster, plan: string) =>
  cluster.plan(plan)!.status!.latestHash!.slice(0, 8)
const reasonOf = (cluster: Cluster) => stored(cluster).status.leadingHold?.reason

async function until(cluster: Cluster, holds: () => boolean) {
  expect(await cluster.wait(holds, 20 * MINUTE)).toBe(true)
}

const untilInstalls = (cluster: Cluster, count: number) =>
  until(cluster, () => installs(cluster).length === count)
const untilNextStep = (cluster: Cluster) =>
  until(cluster, () => stored(cluster).status.latestVersion.startsWith('v1.36.'))

async function abort(cluster: Cluster, plans = BOTH) {
  for (const plan of plans)
    await annotate(cluster, 'drover.io/abort', hashOf(cluster, plan), [plan])
}

const nameMember = (cluster: Cluster, name: string) =>
  cluster.patch('/api/v1/nodes/server-1', {
    metadata: { annotations: { 'etcd.rke2.cattle.io/node-name': name } },
  })

/** On a new release, each pod works for a while and then keeps crashing. Returns the repair. */
function crashAfter({ sandbox }: Cluster, ms: number) {
  const hasCrashed = new Set<string | undefined>()
  let isRepaired = false
  sandbox.programs.set('registry.example/app', async ({ metadata }, node, io) => {
    if (isRepaired || node.running === FROM) return whenAborted(io.killed).then(() => 0)
    await pause(io.clock, hasCrashed.has(metadata.uid) ? 0 : ms, io.killed)
    hasCrashed.add(metadata.uid)
    return 1
  })
  return () => void (isRepaired = true)
}

describe.each(['a path', 'a policy'])('with the steps of %s', (source) => {
  async function begin({ from = FROM, request = `--to ${TARGET}`, env = {}, options = {} } = {}) {
    const create: typeof createCluster = (given) => createCluster({ ...given, installed: false })
    const cluster = await clusterAt(from, { ...options, create })
    let leader = cluster.controller('drover-1', env)
    await idle(cluster, 0.1)
    await nameMember(cluster, 'server-1-aaaaaaaa')
    if (source === 'a policy')
      await cluster.apply(rolloutPolicy({ versionPath: { stepThroughMinors: true } }))
    expect(await cluster.run(`${request} --yes --step-through-minors --no-wait`)).toMatchObject({
      code: 0,
    })
    function replaceLeader() {
      leader.crash()
      leader = cluster.controller('drover-2', env)
    }
    return { ...cluster, replaceLeader }
  }

  type Begun = Awaited<ReturnType<typeof begin>>

  describe.each([
    {
      reason: 'Aborted',
      stop: abort,
      lift: (cluster: Cluster) => annotate(cluster, 'drover.io/abort', null),
    },
    {
      reason: 'RestoredState',
      stop: (cluster: Cluster) => nameMember(cluster, 'server-1-bbbbbbbb'),
      lift: (cluster: Cluster) => annotate(cluster, 'drover.io/retry', 'now'),
    },
  ])('$reason', ({ reason, stop, lift }) => {
    async function expectStoppedAfter(cluster: Begun, count: number) {
      await idle(cluster, 2)
      cluster.replaceLeader()
      await idle(cluster, 3)
      expect([installs(cluster), reasonOf(cluster)]).toEqual([ALL.slice(0, count), reason])
    }

    test.each([1, 2])('during node %i lasts until an operator continues', async (count) => {
      const cluster = await begin()
      await untilInstalls(cluster, count)

      await stop(cluster)
      await expectStoppedAfter(cluster, count)

      await lift(cluster)
      await untilInstalls(cluster, 4)
      expect(installs(cluster)).toEqual(ALL)
    })

    test('between two steps is not lifted by an old agent that joins', async () => {
      const cluster = await begin({ env: PROTECT })
      await untilInstalls(cluster, 2)
      await untilNextStep(cluster)
      await idle(cluster, 0.2)

      await stop(cluster)
      cluster.sandbox.machine({ name: 'agent-9', role: 'agent', version: FROM })

      await expectStoppedAfter(cluster, 2)
    })

    test('before the last step is not lifted by a channel that moves', async () => {
      const named = { ...RKE2_CHANNELS }
      const cluster = await begin({ request: '--channel stable', env: PROTECT, options: { named } })
      await untilInstalls(cluster, 2)
      await untilNextStep(cluster)
      await idle(cluster, 0.2)

      await stop(cluster)
      named['stable'] = 'v1.36.6+rke2r1'
      await idle(cluster, 18)
      await expectStoppedAfter(cluster, 2)

      await lift(cluster)
      await untilInstalls(cluster, 3)
      expect(releasesOn(cluster, 'server-1')).toEqual([STEP, 'v1.36.6+rke2r1'])
    })

    test('is not lifted by a tool that removes the path', async () => {
      const cluster = await begin()
      await untilInstalls(cluster, 2)

      await stop(cluster)
      await annotate(cluster, PATH, null)

      await expectStoppedAfter(cluster, 2)
    })
  })

  test.each(['during', 'after'])(
    "an abort of the agents' Plan %s a step holds the servers",
    async (when) => {
      const cluster = await begin({ env: PROTECT })
      await untilInstalls(cluster, 2)
      if (when === 'after') await untilNextStep(cluster).then(() => idle(cluster, 0.1))

      await abort(cluster, ['agent-plan'])
      await idle(cluster, 4)

      expect(installs(cluster)).toEqual(FIRST_STEP)
    },
  )

  test('an abort that arrives just after its step has ended still counts', async () => {
    const cluster = await begin({ env: PROTECT })
    await untilInstalls(cluster, 2)
    const hash = hashOf(cluster, 'server-plan')
    await untilNextStep(cluster)

    await annotate(cluster, 'drover.io/abort', hash, ['server-plan'])
    await idle(cluster, 4)

    expect([installs(cluster), reasonOf(cluster)]).toEqual([FIRST_STEP, 'Aborted'])
  })

  test('a rollback to the step ends the stop after a restore', async () => {
    const cluster = await begin({ env: PROTECT })
    await untilInstalls(cluster, 2)
    await untilNextStep(cluster)
    await nameMember(cluster, 'server-1-bbbbbbbb')
    cluster.sandbox.machine({ name: 'agent-9', role: 'agent', version: STEP })
    await idle(cluster, 1)

    expect(await cluster.run('rollback --yes')).toMatchObject({ code: 0 })
    expect(installs(cluster)).toEqual(FIRST_STEP)
  })

  test('another target ends an abort', async () => {
    const cluster = await begin()
    await untilInstalls(cluster, 2)
    await abort(cluster)
    await idle(cluster, 2)

    expect(await cluster.run('--to v1.36.6+rke2r1 --yes')).toMatchObject({ code: 0 })
    expect(installs(cluster)).toEqual([...FIRST_STEP, ...takenByAll('v1.36.6+rke2r1')])
  })

  test('an edit of the version ends an earlier abort', async () => {
    const cluster = await begin()
    await untilInstalls(cluster, 2)

    await abort(cluster)
    await patchPlans(cluster, { spec: { version: 'v1.35.10+rke2r1' } })

    await untilInstalls(cluster, 4)
    expect(installs(cluster)).toEqual([...FIRST_STEP, ...takenByAll('v1.35.10+rke2r1')])
  })

  test('an edit of the version does not end a later abort', async () => {
    const cluster = await begin()
    await untilInstalls(cluster, 2)

    await patchPlans(cluster, { spec: { version: 'v1.35.10+rke2r1' } })
    // Less than an image's pull, so that the server has not started.
    await idle(cluster, 0.01)
    await abort(cluster)
    await idle(cluster, 4)

    expect(installs(cluster)).toEqual(FIRST_STEP)
  })

  test('the servers wait for an agent that reports the step, but is not Ready', async () => {
    const cluster = await begin()
    await untilInstalls(cluster, 2)

    cluster.sandbox.machines.get('agent-1')!.trouble.notReady = true
    await idle(cluster, 5)

    expect([cluster.versions(), installs(cluster)]).toEqual([[STEP], FIRST_STEP])
  })

  test.each(['a retry', 'their repair'])(
    'applications that crash after the last node stop the next step until %s',
    async (end) => {
      const cluster = await begin({ env: PROTECT, options: { workloads: APPS } })
      const repair = crashAfter(cluster, 25 * SECOND)

      await until(cluster, () => reasonOf(cluster) === 'WorkloadsFailing')
      cluster.replaceLeader()
      await idle(cluster, 2)
      expect([installs(cluster), cordoned(cluster)]).toEqual([FIRST_STEP, []])

      if (end === 'a retry') await annotate(cluster, 'drover.io/retry', 'now', ['server-plan'])
      else repair()
      await untilInstalls(cluster, 4)
    },
  )

  test('neither a tool nor a failed repair ends the stop for crashes, and the way back is shown', async () => {
    const cluster = await begin({ env: PROTECT, options: { workloads: APPS } })
    crashAfter(cluster, 25 * SECOND)
    await annotate(cluster, 'drover.io/retry', 'last-month')
    await untilInstalls(cluster, 2)
    for (const key of ['drover.io/retry', PATH]) await annotate(cluster, key, null)
    await until(cluster, () => reasonOf(cluster) === 'WorkloadsFailing')

    await annotate(cluster, 'drover.io/retry', 'last-month')
    const template = { metadata: { annotations: { restartedAt: 'now' } } }
    for (const { name } of APPS)
      await cluster.patch(deploymentPath(name, 'default'), { spec: { template } })
    await idle(cluster, 5)

    expect(installs(cluster)).toEqual(FIRST_STEP)
    const { out } = await cluster.run('rollback --yes -o json')
    expect(JSON.parse(out)).toMatchObject({ outcome: 'RestoreRequired', from: STEP, version: FROM })
  })

  test('crashes also stop a server that is already claimed for the next step', async () => {
    const cluster = await begin({ env: PROTECT, options: { workloads: APPS } })
    crashAfter(cluster, 2 * MINUTE)
    await untilInstalls(cluster, 2)
    await until(cluster, () => cordoned(cluster).includes('server-1'))
    await annotate(cluster, 'drover.io/paused', 'true')
    await idle(cluster, 3)

    await annotate(cluster, 'drover.io/paused', null)
    await idle(cluster, 7)

    expect([installs(cluster), cordoned(cluster)]).toEqual([FIRST_STEP, []])
  })

  test('a channel that moves does not excuse an add-on that a step has broken', async () => {
    const named = { ...RKE2_CHANNELS }
    const workloads = [{ name: 'dns', namespace: 'kube-system', replicas: 1 }]
    const cluster = await begin({
      request: '--channel stable',
      env: PROTECT,
      options: { named, workloads },
    })
    await untilInstalls(cluster, 2)
    await untilNextStep(cluster)
    await cluster.patch(deploymentPath('dns'), {
      spec: { template: { spec: { nodeSelector: { none: 'such' } } } },
    })
    await until(cluster, () => reasonOf(cluster) === 'ClusterDegraded')

    named['stable'] = 'v1.36.6+rke2r1'
    await until(cluster, () => stored(cluster).status.latestVersion === 'v1.36.6-rke2r1')
    await idle(cluster, 4)

    expect([installs(cluster), reasonOf(cluster)]).toEqual([FIRST_STEP, 'ClusterDegraded'])
  })

  test.each([
    ['v1.34.5+k3s1', 'v1.36.2+k3s1', 'v1.35.6+k3s1', K3S_CHANNELS],
    ['v1.33.8+rke2r1', 'v1.35.2+rke2r1', 'v1.34.5+rke2r1', RKE2_CHANNELS],
  ])('the step from %s to %s is not from a later month', async (from, target, step, named) => {
    const cluster = await begin({ from, request: `--to ${target}`, options: { named, agents: 0 } })

    await untilInstalls(cluster, 2)

    expect(releasesOn(cluster, 'server-1')).toEqual([step, target])
  })
})

test('the same crashes fail a single upgrade, and a second run warns of them', async () => {
  const cluster = await clusterAt(FROM, { workloads: APPS, create: supervisedCluster })
  crashAfter(cluster, 25 * SECOND)

  expect((await cluster.run('--to v1.34 --yes')).code).toBe(3)
  expect((await cluster.run('--to v1.34 --yes')).out).toContain('the cluster is degraded')
})

test('a retry after a restore says that more steps follow', () => {
  const status = {
    latestVersion: STEP,
    conditions: [{ type: 'Complete', status: 'False', reason: 'Stepping' }],
    leadingHold: { reason: 'RestoredState', message: '', since: '', endedBy: 'person' },
  } as const

  const { effect } = RETRY_ACTION.change(
    { name: 'p', annotations: {}, status },
    { command: 'drover', now: 0 },
  )

  expect(effect).toContain(`${STEP} and all later steps`)
})

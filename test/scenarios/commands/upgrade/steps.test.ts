/** `drover upgrade` on a cluster that cannot go directly to the target. */
import { describe, expect, test } from '@jest/globals'
import { unfinishedStepsText } from '../../../../src/operate/planning/describe-path.ts'
import { planView } from '../../../../src/controller/watch/views.ts'
import { agentPlan, serverPlan } from '../../../support/controller/harness.ts'
import { K3S_CHANNELS, RKE2_CHANNELS } from '../../../support/published-releases.ts'
import { MINUTE } from '../../../support/time.ts'
import {
  type Cluster,
  createCluster,
  flat,
  idle,
  policy,
  type RunOptions,
  withMetadata,
} from './harness.ts'
import { BOTH, cordoned, installs, patchPlans, stored, supervisedCluster } from './rollback-kit.ts'
import { clusterAt, NO, PATH, proposedPath, releasesOn, YES } from './steps-kit.ts'

const [FROM, STEP, TARGET] = ['v1.34.5+rke2r1', 'v1.35.9+rke2r2', 'v1.36.5+rke2r1']
const ALL = [`server-1 ${STEP}`, `agent-1 ${STEP}`, `server-1 ${TARGET}`, `agent-1 ${TARGET}`]
const UNATTENDED = '--to stable --yes --step-through-minors'

const finished = (cluster: Cluster) =>
  cluster.wait(() => BOTH.every((plan) => cluster.complete(plan)))
const runs = (cluster: Cluster, name: string, version: string) =>
  cluster.wait(() => cluster.node(name).status.nodeInfo.kubeletVersion === version)

describe('the command', () => {
  test('shows the steps, asks once, and watches them all', async () => {
    const cluster = await clusterAt(FROM, { create: supervisedCluster })
    const screens: string[] = []
    const run = cluster.start('--to stable -o json', { confirm: () => screens.push(run.err) > 0 })
    await run.done()

    expect(screens.map(flat)).toEqual([expect.stringContaining('v1.34.5 → v1.35.9 → v1.36.5')])
    expect(flat(screens.join())).toContain('Going back needs a datastore restore')
    expect(JSON.parse(run.out)).toMatchObject({
      outcome: 'Upgraded',
      version: TARGET,
      steps: [STEP],
    })
    expect(installs(cluster)).toEqual(ALL)
    expect(cluster.writes()).toEqual(['create agent-plan', 'create server-plan'])
    for (const plan of BOTH)
      expect(
        JSON.parse(stored(cluster, plan).metadata.annotations['drover.io/history']!).rollouts,
      ).toMatchObject(
        [STEP, TARGET].map((target) => ({
          target,
          outcome: 'Complete',
          request: { target: TARGET },
        })),
      )
  })

  test('refuses several minor versions with only --yes, and names the flag', async () => {
    const cluster = await clusterAt(FROM)

    const { code, out, err } = await cluster.run('--to stable --yes -o json')

    expect([code, JSON.parse(out).outcome, cluster.writes()]).toEqual([3, 'CheckFailed', []])
    expect(flat(err)).toMatch(/cannot go directly.* add --step-through-minors/)
    expect(err).not.toContain('--ignore-check-errors')
  })

  test('prints Plans with several minor steps only with that flag', async () => {
    const cluster = await clusterAt(FROM)

    const { out, err } = await cluster.run('--to stable --dry-run -o yaml')

    expect(out).not.toContain(PATH)
    expect(flat(err)).toContain('The controller will refuse these Plans')
    expect(await proposedPath(cluster, '--to stable')).toBe(`${STEP}/or-lower,${TARGET}`)
  })

  test('asks for --via if there is no channel, and then needs none', async () => {
    const cluster = await clusterAt(FROM, { named: {} })

    const refused = await cluster.run(`--to ${TARGET}`, YES)
    expect([refused.code, cluster.writes()]).toEqual([3, []])
    expect(flat(refused.out)).toContain('Name them with --via v1.35.PATCH')

    expect((await cluster.run(`--to ${TARGET} --via 1.34.6,${STEP} --yes`)).code).toBe(0)
    expect(installs(cluster)).toEqual(['server-1 v1.34.6+rke2r1', 'agent-1 v1.34.6+rke2r1', ...ALL])
  })

  test.each([
    ['v1.34.9', 'Add a release of v1.35 to --via'],
    ['v1.35.2,v1.34.9', 'v1.34.9+rke2r1 cannot follow v1.35.2+rke2r1'],
    ['v1.35.2,v1.36.6', `${TARGET} cannot follow v1.36.6+rke2r1`],
    ['v1.35.2+k3s1', `${TARGET} cannot follow v1.35.2+k3s1`],
  ])('refuses --via %s', async (via, problem) => {
    const cluster = await clusterAt(FROM)

    const { code, err } = await cluster.run(`--to stable --via ${via} --yes`)

    expect([code, cluster.writes()]).toEqual([1, []])
    expect(flat(err)).toContain(problem)
  })

  test.each(['v1.35', 'stable', 'v1.35.2,', 'next'])('does not take %s for a step', async (via) => {
    const cluster = await clusterAt(FROM)

    expect(() => cluster.start(`--to stable --via ${via}`)).toThrow(/for --via/)
  })

  test('checks each step before the first', async () => {
    const cluster = await clusterAt('v1.31.14+rke2r1')
    const args = JSON.stringify(['server', '--kube-apiserver-arg', 'cloud-provider=external'])
    await cluster.patch('/api/v1/nodes/server-1', {
      metadata: { annotations: { 'rke2.io/node-args': args } },
    })
    await cluster.apply(policy({ planNames: BOTH, release: { block: [STEP] } }))

    const { code, out } = await cluster.run(UNATTENDED)

    expect([code, cluster.writes()]).toEqual([3, []])
    expect(flat(out).match(/\S+ does not start with/g)).toEqual(['v1.33.13 does not start with'])
    expect(flat(out)).toContain('v1.35.9 is listed in spec.release.block')
  })

  test('does not give steps to a controller that would ignore them', async () => {
    const cluster = await clusterAt(FROM)
    const send: RunOptions['send'] = async (_, next) => {
      const response = await next()
      const text = JSON.stringify(response.body).replace('drover.io/follows-paths', 'unknown')
      return { ...response, body: JSON.parse(text) }
    }

    const { code, err } = await cluster.run(UNATTENDED, { send })

    expect([code, cluster.writes()]).toEqual([1, []])
    expect(err).toContain('the controller is too old')
  })

  test.each([UNATTENDED, `--to stable --via ${STEP} --yes`])(
    'only watches when %s is repeated, although the channel has moved',
    async (flags) => {
      const named = { ...RKE2_CHANNELS }
      const cluster = await clusterAt(FROM, { named })
      await cluster.run(`${flags} --no-wait`)
      named['v1.35'] = 'v1.35.10+rke2r1'

      for (const count of [1, 2, 3, 4]) {
        await cluster.wait(() => installs(cluster).length === count)
        await idle(cluster, 0.2)
        expect(await cluster.run(`${flags} --no-wait`)).toMatchObject({ code: 0 })
      }

      expect((await cluster.run(flags)).code).toBe(0)
      expect([installs(cluster), cluster.writes().length]).toEqual([ALL, 2])
    },
  )

  test('frees Plans that were blocked with SkippedMinor, and removes the path the next time', async () => {
    const cluster = await clusterAt(FROM)
    await cluster.apply(serverPlan({ version: TARGET }))
    await cluster.apply(agentPlan({ version: TARGET }))
    await idle(cluster, 5)
    expect(stored(cluster).status.leadingHold?.reason).toBe('SkippedMinor')

    expect((await cluster.run('--to stable', YES)).code).toBe(0)
    expect(installs(cluster)).toEqual(ALL)

    expect((await cluster.run('--to latest --yes')).code).toBe(0)
    expect(stored(cluster).metadata.annotations[PATH]).toBeUndefined()
  })

  test('leaves the steps to a policy that takes them, and names them', async () => {
    const cluster = await clusterAt(FROM)
    await cluster.apply(policy({ planNames: BOTH, versionPath: { stepThroughMinors: true } }))

    expect(await proposedPath(cluster, '--to stable')).toBeUndefined()
    expect(flat((await cluster.run('--to stable', NO)).out)).toContain('v1.35.9, then v1.36.5')
  })
})

describe('the choice of steps', () => {
  test.each([
    ['v1.33.5+rke2r1', 3, 'v1.34', 'v1.33.7+rke2r3,v1.34.12+rke2r1'],
    ['v1.33.5+rke2r1', 1, 'v1.34', undefined],
    ['v1.33.5+k3s1', 3, 'v1.33.12+k3s1', 'v1.33.7+k3s3,v1.33.12+k3s1'],
    ['v1.33.5+rke2r1', 3, 'v1.34 --via v1.33.9', 'v1.33.9+rke2r1,v1.34.12+rke2r1'],
    // The newest v1.34 has snapshot CRDs that v1.35.2 would uninstall.
    ['v1.32.12+rke2r1', 3, 'v1.35.2', 'v1.33.9+rke2r1,v1.34.5+rke2r1,v1.35.2+rke2r1'],
    ['v1.32.5+rke2r1', 3, 'v1.34.2', 'v1.33.7+rke2r3,v1.34.2+rke2r1'],
  ])('from %s with %i servers to %s', async (from, servers, to, path) => {
    expect(await proposedPath(await clusterAt(from, { servers }), `--to ${to}`)).toBe(path)
  })

  test.each([
    ['v1.34.5', 'v1.36.1 --via v1.35.9', 'v1.36.1 was probably released before v1.35.9'],
    ['v1.33.5', 'v1.34.3', 'v1.34.3 was probably released before v1.33.7'],
    ['v1.34.10', 'v1.36.1', 'v1.35.5 was probably released before v1.34.10'],
  ])(
    'K3s %s does not set out for %s, which it would refuse on the way',
    async (from, to, problem) => {
      const cluster = await clusterAt(`${from}+k3s1`, { servers: 3, named: K3S_CHANNELS })

      const { code, out } = await cluster.run(`--to ${to}`, YES)

      expect([code, cluster.writes()]).toEqual([3, []])
      expect(flat(out)).toContain(problem)
    },
  )

  test('a first revision that K3s never completed is not chosen', async () => {
    const cluster = await clusterAt('v1.26.3+k3s1', { named: K3S_CHANNELS })

    expect(await proposedPath(cluster, '--to v1.28.4')).toBe(
      'v1.27.8+k3s2/or-lower,v1.28.4+k3s2/or-lower',
    )
  })

  test('the step for etcd avoids a blocked release', async () => {
    const cluster = await clusterAt('v1.33.5+rke2r1', { servers: 3 })
    await cluster.apply(policy({ planNames: BOTH, release: { block: ['v1.33.7'] } }))

    expect(await proposedPath(cluster, '--to v1.34')).toBe('v1.33.8+rke2r1,v1.34.12+rke2r1')
  })

  test('a step that the policy allows is not split', async () => {
    const cluster = await clusterAt(FROM)
    await cluster.apply(policy({ planNames: BOTH, versionPath: { allow: [`${FROM}>${TARGET}`] } }))

    expect(await proposedPath(cluster, '--to stable')).toBeUndefined()
  })

  test('an agent that is three minor versions behind catches up first', async () => {
    const cluster = await clusterAt(FROM, {
      machine: (spec) => (spec.role === 'agent' ? { ...spec, version: 'v1.31.4+rke2r1' } : spec),
    })

    expect((await cluster.run('--to stable', YES)).code).toBe(0)
    expect(installs(cluster)).toEqual([`agent-1 ${FROM}`, ...ALL])
  })

  test('servers with only etcd take its step with the other nodes', async () => {
    const cluster = await clusterAt('v1.33.5+rke2r1', {
      servers: 4,
      machine: (spec) =>
        spec.role === 'agent'
          ? spec
          : { ...spec, roles: [spec.name === 'server-1' ? 'control-plane' : 'etcd'] },
    })

    expect((await cluster.run('--to v1.34 --yes')).code).toBe(0)
    expect(releasesOn(cluster, 'server-4')).toEqual(['v1.33.7+rke2r3', 'v1.34.12+rke2r1'])
    expect(releasesOn(cluster, 'agent-1')).toEqual(releasesOn(cluster, 'server-4'))
  })
})

describe('the controller', () => {
  test("keeps each step inside the default policy's window", async () => {
    const cluster = await clusterAt(FROM)
    const windows = [{ start: '30 * * * *', duration: '2m', timeZone: 'UTC' }]
    await cluster.apply(withMetadata(policy({ windows, lead: '10s' }), { name: 'default' }))

    await cluster.run(`${UNATTENDED} --no-wait`)
    await cluster.wait(() => cluster.complete('agent-plan'), 300 * MINUTE)

    const minutes = [...cluster.sandbox.machines.values()]
      .flatMap(({ timeline }) => timeline.filter(({ what }) => what === 'replaced'))
      .map(({ at }) => new Date(at).getUTCMinutes())
    expect(installs(cluster)).toEqual(ALL)
    expect(minutes.filter((minute) => minute < 30 || minute > 32)).toEqual([])
  })

  test('continues after a crash at each node', async () => {
    const cluster = await clusterAt(FROM, {
      create: (options) => createCluster({ ...options, installed: false }),
    })
    let leader = cluster.controller()
    await idle(cluster, 0.1)
    await cluster.run(`${UNATTENDED} --no-wait`)

    for (const count of [1, 2, 3]) {
      await cluster.wait(() => installs(cluster).length === count && cordoned(cluster).length === 0)
      leader.crash()
      leader = cluster.controller(`drover-${count + 1}`)
    }

    expect([await finished(cluster), installs(cluster)]).toEqual([true, ALL])
  })

  test('waits for an agent that reports the step, but fails its verification', async () => {
    const cluster = await clusterAt(FROM)
    const run = cluster.start(UNATTENDED)
    await cluster.wait(() => installs(cluster).length === 2)
    cluster.sandbox.machines.get('agent-1')!.trouble.notReady = true

    expect((await run.done()).code).toBe(3)
    await idle(cluster, 10)

    expect([cluster.versions(), installs(cluster)]).toEqual([[STEP], ALL.slice(0, 2)])
    expect(stored(cluster).status.leadingHold?.message).toContain('waiting for node agent-1')
  })

  test('stays aborted when the last node of a step finishes', async () => {
    const cluster = await clusterAt(FROM, { agents: 0 })
    const abort = (value: string | null) =>
      patchPlans(cluster, { metadata: { annotations: { 'drover.io/abort': value } } }, [
        'server-plan',
      ])
    await cluster.run(`${UNATTENDED} --no-wait`)
    await runs(cluster, 'server-1', STEP)
    await abort(cluster.plan('server-plan')!.status!.latestHash!.slice(0, 8))

    await idle(cluster, 20)
    expect(releasesOn(cluster, 'server-1')).toEqual([STEP])
    expect(unfinishedStepsText([planView(stored(cluster) as never)!])).toEqual([
      expect.stringContaining(`set its version to ${STEP}`),
    ])

    await abort(null)
    expect(await runs(cluster, 'server-1', TARGET)).toBe(true)
  })

  test('stops at a step that does not start, and takes another with --via', async () => {
    const cluster = await clusterAt(FROM, { create: supervisedCluster })
    cluster.sandbox.releases.set(STEP, 'crash')

    expect((await cluster.run(UNATTENDED)).code).toBe(3)
    expect(await cluster.run('--to stable --via v1.35.8 --yes')).toMatchObject({ code: 0 })

    expect(releasesOn(cluster, 'server-1')).toEqual([STEP, FROM, 'v1.35.8+rke2r1', TARGET])
  })

  test('ends the path when a patch step is rolled back', async () => {
    const cluster = await clusterAt(FROM, { create: supervisedCluster })
    await cluster.patch('/api/v1/nodes/agent-1', {
      metadata: { annotations: { 'drover.io/hold': 'true' } },
    })
    await cluster.run('--to v1.35 --via v1.34.7 --yes')

    expect(await cluster.run('rollback --yes --no-wait')).toMatchObject({ code: 0 })
    await idle(cluster, 20)

    expect(installs(cluster)).toEqual(['server-1 v1.34.7+rke2r1', `server-1 ${FROM}`])
  })

  test('ends the path when the step for etcd is rolled back halfway', async () => {
    const cluster = await clusterAt('v1.33.5+rke2r1', { servers: 3, create: supervisedCluster })
    await cluster.patch('/api/v1/nodes/server-3', {
      metadata: { annotations: { 'drover.io/hold': 'true' } },
    })
    await cluster.run('--to v1.34 --yes')

    expect(await cluster.run('rollback --yes --no-wait')).toMatchObject({ code: 0 })
    await idle(cluster, 10)

    expect([cluster.versions(), installs(cluster).length]).toEqual([['v1.33.5+rke2r1'], 4])
  })

  test('takes the steps to a channel, and then follows it', async () => {
    const named = { ...RKE2_CHANNELS }
    const cluster = await clusterAt(FROM, { named })

    expect((await cluster.run('--channel stable', YES)).code).toBe(0)
    named['stable'] = 'v1.37.2+rke2r1'
    await runs(cluster, 'agent-1', 'v1.37.2+rke2r1')

    expect(installs(cluster)).toEqual([...ALL, 'server-1 v1.37.2+rke2r1', 'agent-1 v1.37.2+rke2r1'])
  })

  test.each([
    ['', 'it is empty'],
    [`v1.34,${STEP}`, '"v1.34" is not a release'],
    [`${TARGET},${STEP}`, `${STEP} cannot follow ${TARGET}`],
    [`${STEP} `.repeat(33), 'it has more than 32 releases'],
  ])('changes no node with invalid path %#', async (text, problem) => {
    const cluster = await clusterAt(FROM)
    await cluster.apply(serverPlan({ version: STEP }, { [PATH]: text }))

    await idle(cluster, 2)

    expect(installs(cluster)).toEqual([])
    expect(stored(cluster).status.leadingHold?.message).toContain(problem)
  })
})

describe('a change of mind', () => {
  /** The server has the step, and the agent is on hold. */
  async function halfway(): Promise<Cluster> {
    const cluster = await clusterAt(FROM)
    await cluster.patch('/api/v1/nodes/agent-1', {
      metadata: { annotations: { 'drover.io/hold': 'true' } },
    })
    await cluster.run(UNATTENDED)
    return cluster
  }

  test("that has reached only the agents' Plan does not release the servers", async () => {
    const cluster = await halfway()

    await patchPlans(cluster, { spec: { version: STEP } }, ['agent-plan'])
    await idle(cluster, 5)

    expect(installs(cluster)).toEqual([`server-1 ${STEP}`])
  })

  test("about the target keeps the agents' step", async () => {
    expect(await proposedPath(await halfway(), '--to v1.36.4')).toBe(`${STEP},v1.36.4+rke2r1`)
  })

  test('that needs a restore stops all further steps', async () => {
    const cluster = await halfway()

    const { out } = await cluster.run('rollback --yes -o json')
    await cluster.patch('/api/v1/nodes/agent-1', {
      metadata: { annotations: { 'drover.io/hold': null } },
    })
    await idle(cluster, 10)

    expect(JSON.parse(out)).toMatchObject({ outcome: 'RestoreRequired', from: STEP, version: FROM })
    expect(installs(cluster)).toEqual([`server-1 ${STEP}`])
  })

  test('between two steps ends the path there', async () => {
    const cluster = await clusterAt(FROM)
    const pause = (value: string | null) =>
      patchPlans(cluster, { metadata: { annotations: { 'drover.io/paused': value } } }, [
        'server-plan',
      ])
    await cluster.run(`${UNATTENDED} --no-wait`)
    await runs(cluster, 'agent-1', STEP)
    await pause('true')
    await idle(cluster, 3)

    expect((await cluster.run(`--to ${STEP} --yes`)).code).toBe(0)
    await pause(null)
    await idle(cluster, 5)

    expect(installs(cluster)).toEqual(ALL.slice(0, 2))
  })

  test('rolls back a step of Plans on a channel, which then stay', async () => {
    const cluster = await clusterAt(FROM, { create: supervisedCluster })
    cluster.sandbox.releases.set('v1.34.7+rke2r1', 'crash')
    await cluster.run('--channel v1.35 --via v1.34.7 --yes')

    expect(await cluster.run('rollback --yes')).toMatchObject({ code: 0 })
    await idle(cluster, 10)
    expect([cluster.versions(), cordoned(cluster)]).toEqual([[FROM], []])

    expect(await cluster.run('--channel v1.35 --yes')).toMatchObject({ code: 0 })
    expect(cluster.versions()).toEqual([STEP])
  })
})

test('the confirmation says that steps are not soaked', async () => {
  const cluster = await clusterAt(FROM)
  await cluster.apply(policy({ planNames: BOTH, release: { soak: '48h' } }))

  expect(flat((await cluster.run('--to stable', NO)).out)).toContain('not between the steps')
})

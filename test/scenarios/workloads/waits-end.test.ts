/** A drain waits for a replacement that cannot come while the node is cordoned or the old pod runs. */
import { expect } from '@jest/globals'
import type { Transport } from '../../../src/base/process.ts'
import { runController } from '../../../src/controller/run.ts'
import type { Pod } from '../../../src/kube/objects/types.ts'
import { workloadObjects, type WorkloadSpec } from '../../../src/sandbox/standard-cluster.ts'
import { CONTROLLER, OLD, settingsFor } from '../../support/controller/harness.ts'
import { agents, blocked, calm, NEW, type Story, story } from '../../support/controller/story.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE, SECOND } from '../../support/time.ts'
import { anApp, detachedOfApp, failNewPods, fewestReady, podsOfApp, readyCounts } from './kit.ts'

const FIRST = { 'kubernetes.io/hostname': 'agent-1' }
const LAST_MINOR = 'v1.32.9+rke2r1'

let isQuotaFull = (): boolean => false

/** Only agent-1 is left to upgrade. */
const from = (version: string) => ({
  cluster: {
    ...blocked,
    agents: 2,
    workloads: [],
    machine: ((spec) => ({
      ...blocked.machine!(spec),
      version: spec.name === 'agent-1' ? version : NEW,
    })) satisfies typeof blocked.machine,
  },
  sandbox: {
    ...calm,
    admit: (_user: string, { verb }: { verb: string }, body: unknown) =>
      verb === 'create' && (body as Pod).kind === 'Pod' && isLimited(body as Pod) && isQuotaFull()
        ? { webhook: 'quota', message: 'exceeded quota' }
        : undefined,
  },
})

const isLimited = ({ metadata }: Pod) => metadata?.labels?.['app'] === 'limited'

/** Starts the applications on agent-1, and then the controller. */
async function deploy(s: Story, ...apps: WorkloadSpec[]): Promise<void> {
  await s.setCordon('agent-2', true)
  for (const object of apps.flatMap(workloadObjects)) await s.apply(object)
  await s.wait(MINUTE)
  await s.setCordon('agent-2', false)
  await s.begin(undefined, PROTECT)
}

function startingWhen(s: Story, name: string, mayStart: (pod: Pod) => boolean): WorkloadSpec {
  s.sandbox.programs.set(`registry.example/${name}`, async (pod, _node, io) => {
    while (!mayStart(pod)) await io.clock.sleep(5 * SECOND, io.killed)
    return 0
  })
  const initContainers = [{ name: 'wait', image: `registry.example/${name}:1` }]
  return anApp(name, 1, { template: { initContainers } })
}

const withLock = (s: Story, name: string): WorkloadSpec =>
  startingWhen(s, name, () => podsOfApp(s, name).length === 1)

const isDatabaseUp = (s: Story) => podsOfApp(s, 'db').some(({ spec }) => spec?.nodeName)

/** The database fits only on agent-1, and is evicted first. */
async function deployWithDatabase(s: Story, ...apps: WorkloadSpec[]): Promise<void> {
  const db = anApp('db', 1, { kind: 'StatefulSet', template: { nodeSelector: FIRST } })
  await deploy(s, db, ...apps)
  const rules = [{ podSelector: { matchLabels: { app: 'db' } }, order: -1 }]
  await s.apply(rolloutPolicy({ drain: { rules } }))
}

const CAUSES = [
  {
    name: 'a lock',
    app: 'leader',
    minutes: 10,
    says: /default\/leader .*start-replacement-first=false/,
    arrange: (s: Story) => deploy(s, withLock(s, 'leader'), withLock(s, 'second')),
  },
  {
    name: 'a database that the cordon keeps Pending',
    app: 'web',
    minutes: 2,
    says: /default\/web .*may need pod default\/db-0/,
    arrange: (s: Story) =>
      deployWithDatabase(
        s,
        startingWhen(s, 'web', () => isDatabaseUp(s)),
      ),
  },
  {
    name: 'a full quota',
    app: 'limited',
    minutes: 0,
    says: /default\/limited .*exceeded quota/,
    async arrange(s: Story) {
      isQuotaFull = () => podsOfApp(s, 'limited').length > 0
      await deploy(s, anApp('limited', 1, { maxUnavailable: 1 }))
    },
  },
]

const stall = (s: Story) => s.condition('agents', 'Stalled')
const isStalled = (s: Story) => stall(s).startsWith('True')
const running = (s: Story) => s.sandbox.machines.get('agent-1')?.running
const completes = (s: Story) =>
  s.until('the Plan is complete', () => s.complete('agents'), 4 * MINUTE)

/** Returns for how many whole minutes the node was cordoned before it was upgraded or released. */
async function drain(s: Story): Promise<number> {
  await s.apply(agents({ drain: {}, nodeSelector: { matchLabels: FIRST } }))
  await s.until('the node is cordoned', () => s.cordoned('agent-1'))
  const start = s.sandbox.clock.mono()
  const hasEnded = () => !s.cordoned('agent-1') || s.events('UpgradeStarted').length > 0
  await s.until('the drain has ended', () => hasEnded() || isStalled(s), 12 * MINUTE)
  return Math.floor((s.sandbox.clock.mono() - start) / MINUTE)
}

/** Neither the workload's recovery nor a new leader may start the same drain again. */
async function expectLastingStall(s: Story, version: string): Promise<void> {
  await s.wait(MINUTE)
  s.crash()
  await s.begin('drover-2', PROTECT)
  await s.sandbox.run(() => s.cordoned('agent-1'), 2 * MINUTE)
  expect([s.cordoned('agent-1'), running(s), isStalled(s)]).toEqual([false, version, true])
}

for (const { name, app, minutes, says, arrange } of CAUSES) {
  story(`a patch leaves a pod running that waits for ${name}`, from(OLD), async (s) => {
    await arrange(s)
    expect(await drain(s)).toBe(minutes)
    await completes(s)
    await s.wait(MINUTE)
    expect([running(s), fewestReady(s, app), detachedOfApp(s, app)]).toEqual([NEW, 1, []])
    expect(s.events('DrainIncomplete')[0]?.message).toContain(`default/${app}`)
  })

  story(`a minor step releases a node that waits for ${name}`, from(LAST_MINOR), async (s) => {
    await arrange(s)
    expect(await drain(s)).toBe(minutes)
    await expectLastingStall(s, LAST_MINOR)
    expect(stall(s)).toMatch(says)
    expect([fewestReady(s, app), detachedOfApp(s, app)]).toEqual([1, []])

    await s.annotatePlan('agents', { 'drover.io/retry': '1' })
    await completes(s)
    await s.wait(MINUTE)
    expect(readyCounts(s, app).at(-1)).toBe(1)
  })
}

story('one retry accepts all the workloads that a drain held', from(LAST_MINOR), async (s) => {
  await deploy(s, ...Array.from({ length: 10 }, (_, n) => withLock(s, `leader${n}`)))
  await drain(s)
  await expectLastingStall(s, LAST_MINOR)
  await s.annotatePlan('agents', { 'drover.io/retry': '1' })
  await completes(s)
  expect(running(s)).toBe(NEW)
})

story('a minor step stalls until a broken StatefulSet is accepted', from(LAST_MINOR), async (s) => {
  await deploy(s, anApp('db', 2, { kind: 'StatefulSet' }))
  failNewPods(s, () => true)
  await drain(s)
  await expectLastingStall(s, LAST_MINOR)
  expect(stall(s)).toMatch(/^True WorkloadNotReady: .*default\/db/)
  await s.annotatePlan('agents', { 'drover.io/retry': '1' })
  await completes(s)
})

story('a failed list of Pending pods does not blame the release', from(OLD), async (s) => {
  await deployWithDatabase(s, anApp('web', 1), anApp('api', 1))
  failNewPods(s, (_node, app) => app !== 'db' && !isDatabaseUp(s))
  s.crash()
  const repairedAt = s.sandbox.clock.mono() + 9 * MINUTE
  const failingList = (transport: Transport): Transport => ({
    watch: (request, signal) => transport.watch(request, signal),
    send: (request, signal) =>
      request.query?.['fieldSelector'] === 'spec.nodeName=' && s.sandbox.clock.mono() < repairedAt
        ? Promise.reject(new Error('connection reset'))
        : transport.send(request, signal),
  })
  const controller = s.sandbox.spawn(
    (process, signal) =>
      runController(
        { ...process, transport: failingList(process.transport) },
        settingsFor(PROTECT),
        signal,
      ),
    { name: 'drover-2', user: CONTROLLER },
  )
  await drain(s)
  expect(isStalled(s)).toBe(false)
  await s.until('the Plan is complete', () => s.complete('agents'), 9 * MINUTE)
  controller.crash()
})

story('pods that were added during a pause are awaited too', from(OLD), async (s) => {
  await deploy(s, anApp('web', 1))
  await s.apply(agents({ drain: {}, nodeSelector: { matchLabels: FIRST } }))
  await s.until('the pod is detached', () => detachedOfApp(s, 'web').length > 0)
  await s.annotatePlan('agents', { 'drover.io/paused': 'true' })
  await s.patch('/apis/apps/v1/namespaces/default/deployments/web', { spec: { replicas: 3 } })
  await s.wait(MINUTE)
  failNewPods(s, () => true)
  await s.annotatePlan('agents', { 'drover.io/paused': 'false' })
  await s.until('the Plan has resumed', () => !isStalled(s))
  await s.until('it has ended', () => s.complete('agents') || isStalled(s), 15 * MINUTE)
  expect(stall(s)).toMatch(/^True WorkloadNotReady: .*web has 2 of 3 pods Ready/)
})

story('the annotation that a stall names ends it', from(LAST_MINOR), async (s) => {
  await deploy(s, withLock(s, 'leader'))
  await drain(s)
  await s.wait(MINUTE)
  await s.patch(`/api/v1/namespaces/default/pods/${podsOfApp(s, 'leader')[0]?.metadata?.name}`, {
    metadata: { annotations: { 'drover.io/start-replacement-first': 'false' } },
  })
  await completes(s)
  expect(readyCounts(s, 'leader').at(-1)).toBe(1)
})

story('replacements that fail on upgraded nodes stop a patch too', from(OLD), async (s) => {
  const strategy = { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0 } }
  await deploy(s, anApp('web', 1, { strategy }), anApp('api', 1))
  failNewPods(s, (node) => node.running === NEW)
  expect(await drain(s)).toBe(6)
  await expectLastingStall(s, OLD)
  expect(stall(s)).toMatch(/^True WorkloadsFailing: .*fails on node agent-2/)
  expect([fewestReady(s, 'web'), detachedOfApp(s, 'web')]).toEqual([1, []])

  failNewPods(s, () => false)
  for (const app of ['web', 'api'])
    await s.patch(`/apis/apps/v1/namespaces/default/deployments/${app}`, {
      spec: { template: { metadata: { annotations: { restartedAt: 'now' } } } },
    })
  await completes(s)
  expect(fewestReady(s, 'web')).toBe(1)
})

for (const [cause, ending] of [
  ['database', /^False/],
  ['release', /^True WorkloadsFailing/],
] as const)
  story(
    `crashes because of the ${cause} are evaluated after the uncordon`,
    from(OLD),
    async (s) => {
      await deployWithDatabase(s, anApp('web', 1), anApp('api', 1))
      failNewPods(s, (_node, app) => app !== 'db' && (cause === 'release' || !isDatabaseUp(s)))
      await drain(s)
      await s.until('it has ended', () => s.complete('agents') || isStalled(s), 9 * MINUTE)
      expect(stall(s)).toMatch(ending)
      expect([s.cordoned('agent-1'), fewestReady(s, 'web')]).toEqual([false, 1])
    },
  )

story('a minor step gives a slow pod the time of its probe', from(LAST_MINOR), async (s) => {
  await deployWithDatabase(s, anApp('slow', 1, { readyAfterMs: 150_000 }))
  await s.wait(2 * MINUTE)
  await drain(s)
  await completes(s)
  expect(fewestReady(s, 'slow')).toBe(1)
})

for (const guarded of [
  anApp('guarded', 2, { minAvailable: 2 }),
  anApp('guarded', 1, { minAvailable: 1, kind: 'StatefulSet', localVolume: true }),
])
  story(
    `a budget for ${guarded.replicas} holds a drain whose own wait has ended`,
    from(OLD),
    async (s) => {
      isQuotaFull = () => podsOfApp(s, 'limited').length > 0
      await deploy(s, anApp('limited', 1), guarded)
      await drain(s)
      expect(stall(s)).toMatch(/^True DrainBlocked: .*default\/guarded/)
      expect(running(s)).toBe(OLD)

      await s.annotatePlan('agents', { 'upgrade.drover.io/in-place': NEW })
      await completes(s)
      expect(fewestReady(s, 'guarded')).toBe(guarded.replicas)
    },
  )

story(
  'a policy that proceeds after a timeout ends a minor drain too',
  from(LAST_MINOR),
  async (s) => {
    isQuotaFull = () => podsOfApp(s, 'limited').length > 0
    await deploy(s, anApp('limited', 1))
    await s.apply(rolloutPolicy({ drain: { timeout: '30m', onTimeout: 'Proceed' } }))
    await drain(s)
    await completes(s)
    expect(fewestReady(s, 'limited')).toBe(1)
  },
)

/** The next nodes run their checks while others are upgraded. */
import { expect } from '@jest/globals'
import { PROBE_CHECKS } from '../../../src/api/pods/probe.ts'
import type { Pod } from '../../../src/kube/objects/types.ts'
import { pause } from '../../../src/sandbox/timers.ts'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import { agents, agentsOnly, NEW, OLD, story, type Story } from '../../support/controller/story.ts'
import { AUTO, failureOf, machine, programsOn } from '../../support/controller/supervision-kit.ts'
import { AGENTS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const AHEAD = 'drover prepare --ahead'
const CHECK = 'drover prepare'
const UPGRADE = 'drover upgrade'

const hasRole = (role: string) => (pod: Pod) => pod.metadata?.labels?.['drover.io/role'] === role
const created = (s: Story, role = 'prepare-ahead'): Pod[] =>
  s
    .writes({ resource: 'pods', verb: 'create' })
    .map(({ after }) => after as unknown as Pod)
    .filter(hasRole(role))
const aheadPods = (s: Story): Pod[] =>
  (s.sandbox.server.peekAll('pods') as unknown as Pod[]).filter(hasRole('prepare-ahead'))
const payloadsOn = (s: Story, name: string) =>
  programsOn(s, name).filter((program) => program.startsWith('drover'))

const byText = (a: string[], b: string[]) => a.join().localeCompare(b.join())

/** Delays the payload's runs that have this argument, on one node or all. */
function slowDown(s: Story, argument: string, ms: number, node?: string): void {
  const payload = s.sandbox.programs.get('drover')!
  s.sandbox.programs.set('drover', async (pod, host, io) => {
    const isSlow = io.args.includes(argument) && (node ?? host.name) === host.name
    if (isSlow && !(await pause(io.clock, ms, io.killed))) return 143
    return payload(pod, host, io)
  })
}

/** Returns the node that is prepared ahead first, once its pod is in that phase. */
async function untilAhead(s: Story, phase = 'Succeeded'): Promise<string> {
  await s.until(`a pod is ${phase}`, () => aheadPods(s)[0]?.status?.phase === phase)
  return aheadPods(s)[0]!.spec!.nodeName!
}

story('only the first agent needs a check Job, and no pod is left', {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(agents({ priorityClassName: 'system-node-critical' }))
  const next = await untilAhead(s)
  expect([s.slots().includes(next), s.cordoned(next), s.record(next)]).toEqual([false, false, {}])
  expect(aheadPods(s)[0]?.spec).toMatchObject({ automountServiceAccountToken: false })
  expect(aheadPods(s)[0]?.spec?.priorityClassName ?? '').toBe('')

  await s.until('complete', () => s.complete('agents'))
  expect(AGENTS.map((name) => payloadsOn(s, name)).toSorted(byText)).toEqual([
    [AHEAD, UPGRADE],
    [AHEAD, UPGRADE],
    [CHECK, UPGRADE],
  ])
  expect(created(s, 'pull')).toHaveLength(1)
  expect(aheadPods(s)).toEqual([])
})

story(
  'no more nodes are ahead than can finish at once',
  { cluster: { ...agentsOnly, agents: 9 } },
  async (s) => {
    await s.begin(undefined, AUTO)
    slowDown(s, 'upgrade', MINUTE)
    await s.apply(agents({ concurrency: 2 }))
    await untilAhead(s)
    await s.wait(30 * SECOND)
    expect(created(s)).toHaveLength(2)
  },
)

story(
  'a server is backed up at its turn, and agents begin during the last server',
  { cluster: { servers: 3, agents: 1 } },
  async (s) => {
    await s.begin(undefined, AUTO)
    await s.apply(serverPlan())
    await s.apply(agentPlan({ drain: undefined }))
    const servers = ['server-1', 'server-2', 'server-3']
    await s.until('the agent is prepared', () => payloadsOn(s, 'agent-1').length > 0)
    expect(s.complete('server-plan')).toBe(false)
    expect(servers.filter((name) => payloadsOn(s, name).includes(CHECK))).toEqual(servers)

    await s.until('complete', () => s.complete('agent-plan'))
    expect(servers.map((name) => payloadsOn(s, name)).toSorted(byText)).toEqual([
      [AHEAD, CHECK, UPGRADE],
      [AHEAD, CHECK, UPGRADE],
      [CHECK, UPGRADE],
    ])
    expect(programsOn(s, 'agent-1')).toEqual([AHEAD, UPGRADE])
  },
)

story('an agent that is patched in place waits for no pod at its turn', {}, async (s) => {
  await s.begin(undefined, AUTO)
  const labels = { 'k8s-app': 'kube-dns' }
  await s.apply({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'dns', namespace: 'kube-system' },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'dns', image: 'dns:1' }] } },
    },
  })
  await s.wait(15 * SECOND)
  slowDown(s, 'upgrade', MINUTE)
  await s.apply(rolloutPolicy({ workloads: 'Protect', drain: { patches: 'InPlace' } }))
  await s.apply(agents({ drain: { force: true } }))
  const next = await untilAhead(s)
  const probes = () => created(s, 'network-probe').filter(({ spec }) => spec?.nodeName === next)
  await s.wait(10 * SECOND)
  expect([probes().length, s.slots().includes(next)]).toEqual([1, false])

  await s.until('it is cordoned', () => s.cordoned(next))
  expect([payloadsOn(s, next).includes(CHECK), probes().length]).toEqual([false, 1])
  expect(s.record(next).work).toMatchObject({ probe: { passed: [...PROBE_CHECKS] } })
})

story('without DNS pods, the probe ahead is not repeated either', {}, async (s) => {
  await s.begin(undefined, AUTO)
  slowDown(s, 'upgrade', MINUTE)
  await s.apply(rolloutPolicy({ workloads: 'Protect' }))
  await s.apply(agents())
  const next = await untilAhead(s)
  await s.until('it is cordoned', () => s.cordoned(next))
  expect(created(s, 'network-probe').filter(({ spec }) => spec?.nodeName === next)).toHaveLength(1)
  expect(s.record(next).work).toMatchObject({
    probe: { passed: ['Start', 'Service'], unchecked: expect.stringContaining('no DNS pod') },
  })
})

story('a result older than five minutes is neither used nor renewed', {}, async (s) => {
  await s.begin(undefined, AUTO)
  slowDown(s, 'upgrade', 12 * MINUTE)
  await s.apply(agents())
  const next = await untilAhead(s)
  await s.until('it has started', () => s.record(next).work?.startedAt !== undefined)
  expect(payloadsOn(s, next)).toEqual([AHEAD, CHECK])
})

story('an edit of the Plan outdates the result', {}, async (s) => {
  await s.begin(undefined, AUTO)
  slowDown(s, 'upgrade', MINUTE)
  await s.apply(agents())
  const next = await untilAhead(s)
  await s.patchPlan('agents', {
    upgrade: { envs: [{ name: 'DROVER_PAYLOAD_STABLE', value: '5s' }] },
  })
  await s.until('complete', () => s.complete('agents'))
  expect(payloadsOn(s, next)).not.toEqual([AHEAD, UPGRADE])
})

story('a failure ahead decides nothing if its cause ends in time', {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  const next = await untilAhead(s, 'Running')
  machine(s, next).trouble.payload = { refusal: 'NoSpace' }
  await untilAhead(s, 'Failed')
  machine(s, next).trouble.payload = {}
  await s.until('complete', () => s.complete('agents'))
  expect(payloadsOn(s, next)).toEqual([AHEAD, CHECK, UPGRADE])
})

story('a lasting refusal still stops the node before its cordon', {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  const next = await untilAhead(s, 'Running')
  machine(s, next).trouble.payload = { refusal: 'NoSpace' }
  await s.until('it has failed', () => failureOf(s, next) !== undefined)
  expect([failureOf(s, next)?.reason, s.cordons(next)]).toEqual(['PrepareFailed', 0])
})

story('a warning from ahead is reported', {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  const next = await untilAhead(s, 'Running')
  machine(s, next).trouble.payload = { warning: 'a package owns the binary' }
  await s.until('complete', () => s.complete('agents'))
  expect(payloadsOn(s, next)).toEqual([AHEAD, UPGRADE])
  expect(
    s
      .events('PackageInstalled')
      .map(({ on }) => on)
      .join(),
  ).toContain(next)
})

for (const [ms, programs] of [
  [90 * SECOND, [AHEAD, UPGRADE]],
  [9 * MINUTE, [AHEAD, CHECK, UPGRADE]],
] as const)
  story(`a claimed node waits two minutes at most for a pod that takes ${ms} ms`, {}, async (s) => {
    await s.begin(undefined, AUTO)
    slowDown(s, '--ahead', ms)
    await s.apply(agents())
    const next = await untilAhead(s, 'Running')
    await s.until('it is upgraded', () => machine(s, next).running === NEW, 4 * MINUTE)
    expect(payloadsOn(s, next)).toEqual(programs)
  })

story('a pause ends the pod, and no other starts', {}, async (s) => {
  await s.begin(undefined, AUTO)
  slowDown(s, '--ahead', MINUTE)
  await s.apply(agents())
  const next = await untilAhead(s, 'Running')
  await s.annotatePlan('agents', { 'drover.io/paused': 'true' })
  await s.wait(5 * SECOND)
  expect(aheadPods(s)).toEqual([])
  await s.wait(10 * MINUTE)
  expect([created(s).length, machine(s, next).running]).toEqual([1, OLD])
})

story(
  'a pod that has passed is removed from a paused Plan when its result expires',
  {},
  async (s) => {
    await s.begin(undefined, AUTO)
    await s.apply(agents())
    await untilAhead(s)
    await s.annotatePlan('agents', { 'drover.io/paused': 'true' })
    await s.wait(4 * MINUTE)
    expect(aheadPods(s)).toHaveLength(1)
    await s.wait(MINUTE)
    expect(aheadPods(s)).toEqual([])
  },
)

story('a node on hold is left alone', {}, async (s) => {
  await s.begin(undefined, AUTO)
  for (const name of AGENTS.slice(1)) await s.annotateNode(name, { 'drover.io/hold': 'true' })
  await s.apply(agents())
  await s.until('agent-1 is done', () => s.label('agent-1') !== undefined)
  expect(created(s)).toEqual([])
})

story("a prepare of the user's own comes before anything else", {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(agents({ prepare: { image: 'alpine', command: ['true'] } }))
  await s.until('complete', () => s.complete('agents'))
  expect(created(s)).toEqual([])
})

story('so does a before hook', {}, async (s) => {
  await s.begin(undefined, AUTO)
  const ackAnnotation = 'example.com/ready'
  await s.apply(rolloutPolicy({ hooks: { before: [{ name: 'cmdb', ackAnnotation }] } }))
  await s.apply(agents())
  const request = () =>
    s.node(s.slots()[0] ?? 'agent-1').metadata.annotations?.['drover.io/hook-request']
  await s.until('the hook is called', () => request() !== undefined)
  const [first = ''] = s.slots()
  await s.annotateNode(first, { [ackAnnotation]: request() ?? '' })
  await s.until('it is upgraded', () => machine(s, first).running === NEW)
  expect(created(s)).toEqual([])
})

story('so does a gate', {}, async (s) => {
  await s.begin(undefined, AUTO)
  const expected = [{ path: '.metadata.name', operator: 'in', values: ['default'] }]
  const object = { apiVersion: 'v1', kind: 'Namespace', name: 'default', expect: expected }
  await s.apply(rolloutPolicy({ gates: [{ name: 'freeze', at: ['NodeStart'], object }] }))
  await s.apply(agents())
  await s.until('complete', () => s.complete('agents'))
  expect(created(s)).toEqual([])
})

story('an agent is checked again before a drain', {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(agents({ drain: { force: true } }))
  const next = await untilAhead(s)
  machine(s, next).trouble.payload = { refusal: 'NoSpace' }
  await s.until('it has failed', () => failureOf(s, next) !== undefined)
  expect([failureOf(s, next)?.reason, s.cordons(next)]).toEqual(['PrepareFailed', 0])
})

story(
  'no pod starts once failures have stopped the rollout',
  { cluster: { ...agentsOnly, agents: 6 } },
  async (s) => {
    await s.begin(undefined, AUTO)
    await s.apply(rolloutPolicy({ failure: { maxFailures: 1 } }))
    await s.apply(agents({ concurrency: 2 }))
    await s.until('two nodes are claimed', () => s.slots().length === 2)
    const [good = '', bad = ''] = s.slots()
    machine(s, bad).trouble.payload = { refusal: 'NoSpace' }
    slowDown(s, 'prepare', 30 * SECOND, good)
    await s.until('the other is upgraded', () => machine(s, good).running === NEW)
    expect([failureOf(s, bad)?.reason, created(s)]).toEqual(['PrepareFailed', []])
  },
)

story(
  'no pod stays on the agents after the last server has failed',
  { cluster: { servers: 1, agents: 2 } },
  async (s) => {
    s.sandbox.releases.set(NEW, 'apiServer')
    await s.begin(undefined, AUTO)
    await s.apply(agentPlan())
    await s.apply(serverPlan())
    await s.wait(20 * MINUTE)
    expect(created(s)).not.toEqual([])
    expect(aheadPods(s)).toEqual([])
  },
)

story('a slow pod is deleted when the check Job takes over', {}, async (s) => {
  await s.begin(undefined, AUTO)
  slowDown(s, '--ahead', 9 * MINUTE)
  await s.apply(agents())
  const next = await untilAhead(s, 'Running')
  await s.until('the check runs', () => payloadsOn(s, next).includes(CHECK))
  await s.wait(SECOND)
  expect(aheadPods(s).filter(({ spec }) => spec?.nodeName === next)).toEqual([])
})

story(
  'if the pod is rejected, the image is still pulled ahead',
  {
    sandbox: {
      admit: (_user, { resource }, body) =>
        resource === 'pods' && JSON.stringify(body ?? null).includes('prepare-ahead')
          ? { webhook: 'site', message: 'privileged pods need a Job' }
          : undefined,
    },
  },
  async (s) => {
    await s.begin(undefined, AUTO)
    slowDown(s, 'upgrade', 3 * MINUTE)
    await s.apply(agents())
    await s.until('the last node pulls', () => created(s, 'pull').length === 3)
    expect(AGENTS.filter((name) => machine(s, name).running === NEW)).toHaveLength(1)
    await s.until('complete', () => s.complete('agents'))
  },
)

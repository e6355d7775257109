/** Every reader of a rollout says the same about it, each in its own released words. */
import { beforeAll, expect, test } from '@jest/globals'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import { whenAborted } from '../../../src/base/abort.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import type { Outside } from '../../../src/base/process.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { pause } from '../../../src/sandbox/timers.ts'
import { loadProgram, type Program } from '../../compatibility/behavior/program.ts'
import { createWorld, NEW, OLD } from '../../support/controller/harness.ts'
import { storyOf } from '../../support/controller/story-kit.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { PLANS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { root } from '../../support/root.ts'
import { HOUR, MINUTE } from '../../support/time.ts'
import { anApp } from '../workloads/kit.ts'

const [STEP, TARGET] = ['v1.34.9+rke2r1', 'v1.35.9+rke2r2']
const UPGRADE = `upgrade --to ${NEW}`
const PATH = `upgrade --to ${TARGET} --via ${STEP}`
const RESTART_PLAN = 'drover-restart'
const ON_AGENT = { template: { nodeSelector: { 'kubernetes.io/hostname': 'agent-1' } } }
const APPS = { agents: 1, workloads: [anApp('web', 1, ON_AGENT), anApp('api', 1, ON_AGENT)] }
const EVENTS = ['RolloutComplete', 'RolloutStalled', 'ClusterDegraded', 'ClusterRecovered']

let program: Program
beforeAll(async () => {
  program = await loadProgram(root)
})

async function openCluster(cluster: object = {}, policy: object = {}) {
  const sent: NotifyMessage[] = []
  const outside: Outside = {
    ...noOutsideAccess,
    async post(_url, body) {
      sent.push(body as NotifyMessage)
      return { status: 200, statusLine: '200 OK', headers: {}, body: '' }
    },
  }
  const world = await createWorld({ outside, cluster: { servers: 1, agents: 0, ...cluster } })
  const story = storyOf(world)
  await story.begin('drover-1', PROTECT)
  const notify = [{ url: 'https://chat.example/hook', events: EVENTS }]
  await story.apply(rolloutPolicy({ notify, ...policy }, 'default'))
  const { sandbox } = story
  const drover = (line: string) =>
    sandbox.finish(program.runCommand(sandbox.process('cli', 'operator'), line, ''), 2 * HOUR)
  return { ...story, drover, sent }
}

type Cluster = Awaited<ReturnType<typeof openCluster>>

async function json(cluster: Cluster, line: string) {
  const { exitCode, stdout, stderr } = await cluster.drover(`${line} -o json`)
  if (stdout === '') throw new Error(`${line} exited with ${exitCode}: ${stderr}`)
  return { exitCode, ...JSON.parse(stdout) }
}

async function readers(cluster: Cluster) {
  // A stall is notified after a minute.
  await cluster.wait(1.2 * MINUTE)
  const fleet = await json(cluster, 'status --context * --exit-code')
  return {
    status: (await json(cluster, 'status --exit-code')).exitCode,
    fleet: `${fleet.exitCode} ${fleet.clusters[0].state}`,
    rehearse: (await json(cluster, 'rehearse --exit-code')).exitCode,
    report: (await json(cluster, 'report')).outcome,
    history: (await json(cluster, 'history')).rollouts.at(-1)?.outcome,
    notified: cluster.sent.at(-1)?.event,
  }
}

const COMPLETE = {
  status: 0,
  fleet: '0 Done',
  rehearse: 0,
  report: 'Complete',
  history: 'Complete',
  notified: 'RolloutComplete',
}
const STALLED = {
  status: 3,
  fleet: '3 Stalled',
  rehearse: 3,
  report: 'Stalled',
  history: 'InProgress',
  notified: 'RolloutStalled',
}
const FAILED = { ...STALLED, fleet: '3 Failed', report: 'Failed', history: 'Failed' }
const ABORTED = { ...STALLED, report: 'Aborted', history: 'Aborted' }
const DEGRADED = { ...COMPLETE, status: 3, fleet: '3 Degraded', notified: 'ClusterDegraded' }
const RECOVERED = { ...COMPLETE, notified: 'ClusterRecovered' }

const breakChart = ({ sandbox }: Cluster) => sandbox.releases.set(NEW, 'chart')

function breakServer({ sandbox }: Cluster): void {
  sandbox.machines.get('server-1')!.trouble.badRelease = true
}

/** On the new release, a pod works for a minute, and then keeps crashing. */
function breakApplications({ sandbox }: Cluster): void {
  const hasCrashed = new Set<string | undefined>()
  sandbox.programs.set('registry.example/app', async ({ metadata }, node, io) => {
    if (node.running === OLD) return whenAborted(io.killed).then(() => 0)
    await pause(io.clock, hasCrashed.has(metadata.uid) ? 0 : MINUTE, io.killed)
    hasCrashed.add(metadata.uid)
    return 1
  })
}

async function repairApplications(cluster: Cluster): Promise<void> {
  cluster.sandbox.programs.set('registry.example/app', (_pod, _node, io) =>
    whenAborted(io.killed).then(() => 0),
  )
  await cluster.wait(15 * MINUTE)
}

/** Edits the Plan while the command watches, as soon as it has claimed a node. */
function onClaim(cluster: Cluster, plan: string, patch: () => object): void {
  const { sandbox } = cluster
  const { signal } = new AbortController()
  const edit = async (): Promise<void> => {
    while (cluster.slots(plan).length === 0) await sandbox.clock.sleep(500, signal)
    await createClient(sandbox.process('editor', 'admin')).mergePatch(`${PLANS}/${plan}`, patch())
  }
  void edit()
}

const abort = (plan: string) => (cluster: Cluster) =>
  onClaim(cluster, plan, () => ({
    metadata: { annotations: { 'drover.io/abort': cluster.hash(plan).slice(0, 8) } },
  }))

const stall = (plan: string) => (cluster: Cluster) =>
  onClaim(cluster, plan, () => ({ spec: { concurrency: 0 } }))

const upgrade = (cluster: Cluster) => cluster.drover(`${UPGRADE} --yes`)

type Action = (cluster: Cluster) => unknown

interface Scenario {
  readonly cluster?: object
  readonly policy?: object
  readonly before?: readonly Action[]
  readonly command: string
  /** The command's exit code and outcome. */
  readonly ends: string
  readonly readers: typeof COMPLETE
  readonly repair?: { readonly by: Action; readonly readers: typeof COMPLETE }
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'a complete upgrade': { command: UPGRADE, ends: '0 Upgraded', readers: COMPLETE },
  'a failed upgrade': {
    before: [breakServer],
    command: UPGRADE,
    ends: '3 Failed',
    readers: FAILED,
  },
  'a stalled upgrade': {
    cluster: { agents: 2 },
    before: [stall('agent-plan')],
    command: UPGRADE,
    ends: '3 Stalled',
    readers: STALLED,
  },
  'an upgrade that breaks a chart': {
    before: [breakChart],
    command: UPGRADE,
    ends: '3 Degraded',
    readers: DEGRADED,
  },
  'an upgrade that breaks a chart under Report': {
    policy: { workloads: 'Report' },
    before: [breakChart],
    command: UPGRADE,
    ends: '0 Upgraded',
    readers: DEGRADED,
  },
  'an upgrade after which applications crash': {
    cluster: APPS,
    before: [breakApplications],
    command: UPGRADE,
    ends: '3 Degraded',
    readers: DEGRADED,
    repair: { by: repairApplications, readers: RECOVERED },
  },
  'a complete path': { command: PATH, ends: '0 Upgraded', readers: COMPLETE },
  'an aborted path': {
    cluster: { agents: 2 },
    before: [abort('agent-plan')],
    command: PATH,
    ends: '3 Aborted',
    readers: ABORTED,
  },
  // The record is that of the first step, whose nodes are done.
  'a path whose first step makes applications crash': {
    cluster: APPS,
    before: [breakApplications],
    command: PATH,
    ends: '3 Stalled',
    readers: { ...STALLED, history: 'Complete' },
  },
  'a complete rollback': {
    before: [upgrade],
    command: 'rollback',
    ends: '0 RolledBack',
    readers: COMPLETE,
  },
  'an aborted rollback': {
    before: [upgrade, abort('server-plan')],
    command: 'rollback',
    ends: '3 Aborted',
    readers: ABORTED,
  },
  'a complete restart': { command: 'restart', ends: '0 Restarted', readers: COMPLETE },
  'a failed restart': {
    before: [({ sandbox }) => sandbox.machines.get('server-1')!.replaceBinary(NEW)],
    command: 'restart',
    ends: '3 Failed',
    readers: FAILED,
  },
  'an aborted restart, and a later upgrade': {
    cluster: { agents: 1 },
    before: [abort(RESTART_PLAN)],
    command: 'restart',
    ends: '3 Aborted',
    readers: ABORTED,
    repair: { by: upgrade, readers: COMPLETE },
  },
  'an aborted restart that is resumed': {
    cluster: { agents: 1 },
    before: [abort(RESTART_PLAN)],
    command: 'restart',
    ends: '3 Aborted',
    readers: ABORTED,
    repair: { by: resumeRestart, readers: COMPLETE },
  },
}

async function resumeRestart(cluster: Cluster): Promise<void> {
  await cluster.drover(`resume ${RESTART_PLAN} --yes`)
  await cluster.wait(5 * MINUTE)
}

async function inCluster(
  { cluster: shape, policy }: Partial<Scenario>,
  play: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const cluster = await openCluster(shape, policy)
  try {
    await play(cluster)
  } finally {
    cluster.crash()
    await cluster.stop()
  }
}

test.each(Object.entries(SCENARIOS))('all readers agree on %s', (_name, scenario) =>
  inCluster(scenario, async (cluster) => {
    const { before = [], command, ends, repair } = scenario
    for (const prepare of before) await prepare(cluster)

    const { exitCode, outcome, message } = await json(cluster, `${command} --yes`)

    expect({ ends: `${exitCode} ${outcome}`, ...(await readers(cluster)), message }).toEqual({
      ends,
      ...scenario.readers,
      message,
    })
    if (repair === undefined) return
    await repair.by(cluster)
    expect(await readers(cluster)).toEqual(repair.readers)
  }),
)

test.each([
  ['status', 'Protect', 3],
  ['status --context *', 'Protect', 3],
  ['status', 'Report', 0],
])(
  'a watch of %s under %s ends like the upgrade that breaks a chart',
  (line, workloads, exitCode) =>
    inCluster({ policy: { workloads } }, async (cluster) => {
      breakChart(cluster)
      await cluster.drover(`${UPGRADE} --yes --no-wait`)

      expect(await cluster.drover(`${line} --watch --exit-code`)).toMatchObject({ exitCode })
    }),
)

test('applications that keep crashing are not reported as recovered', () =>
  inCluster({ cluster: APPS }, async (cluster) => {
    breakApplications(cluster)
    await upgrade(cluster)
    await cluster.wait(30 * MINUTE)

    expect(await readers(cluster)).toEqual(DEGRADED)
  }))

test('the controller closes an aborted restart, without calling it a success', () =>
  inCluster({ cluster: { agents: 1 } }, async (cluster) => {
    abort(RESTART_PLAN)(cluster)
    await cluster.drover('restart --yes')
    await cluster.wait(3 * MINUTE)

    const states = ['Complete', 'Ready', 'Stalled'].map((type) =>
      cluster.condition(RESTART_PLAN, type),
    )
    expect(states).toEqual(
      [/^False Aborted/, /^False Aborted/, /^False/].map((state) => expect.stringMatching(state)),
    )
    for (const line of ['status', 'rehearse', `explain plan ${RESTART_PLAN}`])
      expect((await cluster.drover(line)).stdout).toMatch(/aborted/i)
  }))

/**
 * Types each `drover` command of the runbook as it is printed there, into a shell, in the
 * situation that its section is about, and checks that it did what the section says.
 */
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import { OLD, serverPlan } from '../../support/controller/harness.ts'
import {
  agents,
  agentsOnly,
  blocked,
  NEW,
  story,
  type Story,
} from '../../support/controller/story.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { documentedKeys, keysOf } from '../../support/docs/json-keys.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR } from '../../support/time.ts'
import { anApp, failNewPods } from '../workloads/kit.ts'
import { inShell } from './shell.ts'

const CONTROLS = 'Pause, abort or resume a rollout'

const ofGuide = readFileSync('docs/troubleshooting.md', 'utf8')
  .split(/^(?=#+ )/m)
  .filter((text) =>
    [CONTROLS, 'A node has failed'].some((title) => text.startsWith(`## ${title}\n`)),
  )

/** As `section: command`. */
const printed = new Set<string>()
let section = ''
for (const line of [readFileSync('docs/runbook.md', 'utf8'), ...ofGuide].join('\n').split('\n')) {
  section = /^#+ `?([^`]+)`?$/.exec(line)?.[1] ?? section
  const inline = [...line.matchAll(/`(drover [^`]+)`/g)].map(([, command = '']) => command)
  for (const command of line.startsWith('drover ') ? [line] : inline)
    printed.add(`${section}: ${command}`)
}

/** Returns what the command prints. */
async function type(s: Story, command: string, fails = false): Promise<string> {
  const { code, out, err } = await inShell(s, command, 'OnlyInRequests')
  if ((code !== 0) !== fails) throw new Error(`${command}: ${out}${err}`)
  return out + err
}

const waitsFor = (s: Story, reason: string, plan = 'server-plan') =>
  s.until(
    reason,
    () =>
      JSON.stringify(
        (s.plan(plan)?.status as { leadingHold?: object } | undefined)?.leadingHold ?? {},
      ).includes(`"${reason}"`),
    HOUR,
  )
const completes = (s: Story, plan = 'server-plan') =>
  s.until('all is done', () => s.complete(plan), HOUR)
const plan = (spec: object = {}, name = 'server-plan') => agents(spec, {}, name)

/** To the command's clock, the nodes are from the future, so its rehearsal discards their Jobs. */
const RESTART_FLAGS = ' --no-wait --ignore-check-errors'

interface Case {
  /** Where the runbook has the command. */
  readonly in: readonly string[]
  readonly command: string
  readonly cluster?: typeof blocked
  readonly fails?: boolean
  /** Brings the cluster into the situation. */
  readonly before: (s: Story) => Promise<void>
  readonly after: (s: Story, said: string) => Promise<void> | void
}

/** One upgrade program fails. */
async function fail(s: Story): Promise<void> {
  s.sandbox.machines.get('agent-1')!.trouble.programFailures = 4
  await s.apply(plan())
  await s.until('agent-1 has failed', () => s.record('agent-1').past !== undefined, HOUR)
}

async function failPods(s: Story): Promise<void> {
  s.sandbox.machines.get('agent-1')!.trouble.programFailures = 4
  await s.apply(plan())
  await waitsFor(s, 'PodsFailing')
}

/** Drains end too late because of a budget, which is gone then. */
const drainsInVain = (drain: object) => async (s: Story) => {
  await s.apply(rolloutPolicy({ drain: { timeout: '2m', ...drain } }))
  await s.apply(plan({ drain: { force: true } }))
}
const unblocked = (s: Story) =>
  s.remove('/apis/policy/v1/namespaces/default/poddisruptionbudgets/web')

const RETRY = 'drover retry server-plan'
const ROLLBACK = 'drover rollback'
const SERVER_PLAN = '/apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans/server-plan'
const RESUME = 'drover resume server-plan'
const waves = { waves: [{ name: 'canary', size: 1, approval: 'Manual' }] }
const approval = (name: string): Case => ({
  in: name === 'server-plan' ? ['AwaitingApproval'] : [CONTROLS],
  command: `drover approve ${name}`,
  async before(s) {
    await s.apply(rolloutPolicy(waves))
    await s.apply(plan({}, name))
    await waitsFor(s, 'AwaitingApproval', name)
  },
  after: (s) => completes(s, name),
})

const outside = {
  ...noOutsideAccess,
  get: async () => ({
    status: 302,
    statusLine: 'HTTP/1.1 302 Found',
    headers: { location: NEW },
    body: '',
  }),
}
async function waitForAge(s: Story, spec: object = {}): Promise<void> {
  await s.apply(rolloutPolicy({ release: { minAge: '168h' }, ...spec }))
  await s.apply(plan({ version: undefined, channel: 'https://channels.example.com/stable' }))
  await s.until('the release waits', () =>
    JSON.stringify(s.plan('server-plan')?.status ?? {}).includes('"upcoming"'),
  )
}

const withDNS = {
  ...agentsOnly,
  workloads: [{ name: 'dns', namespace: 'kube-system', replicas: 1 }],
}
/** The Deployment `dns` breaks while the first node is upgraded. */
async function degrade(s: Story, spec: object): Promise<void> {
  await s.apply(rolloutPolicy(spec))
  await s.apply(plan())
  await s.until('a node is claimed', () => s.slots('server-plan').length > 0)
  await s.patch('/apis/apps/v1/namespaces/kube-system/deployments/dns', {
    spec: { template: { spec: { nodeSelector: { none: 'such' } } } },
  })
  await s.until('it is degraded', () =>
    s.condition('server-plan', 'Stalled').startsWith('True ClusterDegraded'),
  )
}

/** A claim looks as it does in a snapshot from yesterday. */
async function restore(s: Story): Promise<void> {
  await s.apply(plan({ drain: { force: true } }))
  await waitsFor(s, 'DrainBlocked')
  const [node = ''] = s.slots('server-plan')
  const record = s.record(node)
  const claimedAt = new Date(s.sandbox.clock.wall() - 26 * HOUR).toISOString()
  await s.annotateNode(node, {
    'drover.io/node-upgrade': JSON.stringify({ ...record, work: { ...record.work, claimedAt } }),
  })
  await waitsFor(s, 'RestoredState')
  await unblocked(s)
}

async function breakNetwork(s: Story): Promise<void> {
  s.crash()
  await s.begin('drover-2', PROTECT)
  s.sandbox.releases.set(NEW, 'services')
  await s.apply(plan())
  await waitsFor(s, 'PreviousFailure')
  expect(s.events('NetworkBroken')).not.toEqual([])
}

const withTwoApps = { ...blocked, agents: 2, workloads: [anApp('web', 2), anApp('mail', 2)] }
async function breakApps(s: Story): Promise<void> {
  failNewPods(s, (node) => node.running === NEW)
  await s.apply(rolloutPolicy({ workloads: 'Protect' }))
  await s.apply(plan({ drain: {} }))
  await waitsFor(s, 'WorkloadsFailing')
}

async function goesBack(
  s: Story,
  nodes: readonly string[] = ['agent-1', 'agent-2', 'agent-3'],
): Promise<void> {
  await s.wait(10_000)
  await completes(s)
  expect(s.plan('server-plan')?.spec).toMatchObject({ version: OLD })
  for (const name of nodes) expect(s.node(name).status.nodeInfo.kubeletVersion).toBe(OLD)
}

const CASES: readonly Case[] = [
  {
    in: ['OutsideWindow', 'WindowTooShort'],
    command: 'drover start',
    async before(s) {
      const inThreeDays = new Date(s.sandbox.clock.wall() + 72 * HOUR).getUTCDay()
      await s.apply(
        rolloutPolicy({ windows: [{ start: `0 1 * * ${inThreeDays}`, duration: '4h' }] }),
      )
      await s.apply(plan())
      await waitsFor(s, 'OutsideWindow')
    },
    after: (s) => completes(s),
  },
  {
    in: [CONTROLS, 'ReleasePending'],
    command: 'drover start',
    before: waitForAge,
    after: (s) => completes(s),
  },
  {
    in: [CONTROLS],
    command: 'drover start --cancel',
    async before(s) {
      await waitForAge(s, { paused: true })
      await s.annotatePlan('server-plan', { 'drover.io/start': NEW })
    },
    async after(s) {
      await s.patch('/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/default', {
        spec: { paused: false },
      })
      await waitsFor(s, 'ReleasePending')
    },
  },
  {
    in: ['ClusterDegraded'],
    command: RETRY,
    cluster: withDNS,
    before: (s) => degrade(s, { soak: '1m', health: { onDegraded: 'Stop' } }),
    after: (s) => completes(s),
  },
  {
    in: ['WorkloadNotReady'],
    command: RETRY,
    cluster: { ...blocked, workloads: [anApp('web', 2)] },
    async before(s) {
      failNewPods(s, () => true)
      await s.apply(rolloutPolicy({ workloads: 'Protect' }))
      await s.apply(plan({ drain: {} }))
      await waitsFor(s, 'WorkloadNotReady')
    },
    after: (s) => completes(s),
  },
  {
    in: ['WorkloadsFailing'],
    command: RETRY,
    cluster: withTwoApps,
    before: breakApps,
    after: (s) => completes(s),
  },
  {
    in: ['WorkloadsFailing'],
    command: ROLLBACK,
    cluster: withTwoApps,
    before: breakApps,
    after: (s) => goesBack(s, ['agent-1', 'agent-2']),
  },
  {
    in: ['Stuck soak'],
    command: 'drover status',
    cluster: withDNS,
    before: (s) => degrade(s, { release: { soak: '48h' } }),
    after: (_, said) => expect(said).toContain('kube-system/dns'),
  },
  {
    in: ['Runbook'],
    command: 'drover status',
    before: (s) => s.apply(plan()),
    after: (_, said) => expect(said).toMatch(/0 of 3 nodes done[^]*agent-1 +v1\.33\.3/),
  },
  {
    in: ['Runbook'],
    command: 'drover explain node server-1',
    before: (s) => s.apply(plan()),
    after: (_, said) =>
      expect(said).toBe(`node server-1: ${NEW}, Ready True\nno Plan selects this node\n`),
  },
  {
    in: [CONTROLS],
    command: 'drover pause server-plan --reason "freeze until Monday"',
    before: (s) => s.apply(plan()),
    after: (s) =>
      s.until('it is paused', () =>
        /^False Paused: .*freeze until Monday/.test(s.condition('server-plan', 'Ready')),
      ),
  },
  {
    in: [CONTROLS, 'Paused'],
    command: RESUME,
    async before(s) {
      await s.apply(agents({}, { 'drover.io/paused': 'freeze' }, 'server-plan'))
      await waitsFor(s, 'Paused')
    },
    after: (s) => completes(s),
  },
  {
    in: [CONTROLS],
    command: 'drover abort server-plan',
    before: (s) =>
      s.apply(plan()).then(() => s.until('a version is known', () => s.hash('server-plan') !== '')),
    after: (s) => waitsFor(s, 'Aborted'),
  },
  {
    in: ['Aborted'],
    command: RESUME,
    async before(s) {
      await s.apply(plan())
      await s.until('a version is known', () => s.hash('server-plan') !== '')
      await s.annotatePlan('server-plan', { 'drover.io/abort': s.hash('server-plan').slice(0, 8) })
      await waitsFor(s, 'Aborted')
    },
    after: (s) => completes(s),
  },
  {
    in: ['PolicyGone'],
    command: RESUME,
    async before(s) {
      await s.apply(rolloutPolicy(waves))
      await s.apply(plan())
      await waitsFor(s, 'AwaitingApproval')
      await s.remove('/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/default')
      await waitsFor(s, 'PolicyGone')
    },
    after: (s) => completes(s),
  },
  {
    in: [CONTROLS],
    command: 'drover hold agent-1',
    before: async () => undefined,
    async after(s) {
      await s.apply(plan())
      await waitsFor(s, 'NodeHeld')
      expect(s.label('agent-1', 'server-plan')).toBeUndefined()
    },
  },
  {
    in: [CONTROLS, 'NodeHeld'],
    command: 'drover release agent-1',
    async before(s) {
      await s.annotateNode('agent-1', { 'drover.io/hold': 'true' })
      await s.apply(plan())
      await waitsFor(s, 'NodeHeld')
    },
    after: (s) => completes(s),
  },
  approval('agent-plan'),
  approval('server-plan'),
  {
    in: ['VersionUnknown'],
    command: 'drover explain node agent-1',
    async before(s) {
      await s.apply(plan({ version: 'v1.33.4+k3s1' }))
      await waitsFor(s, 'VersionUnknown')
    },
    after: (_, said) =>
      expect(said).toMatch(/^node agent-1: v1\.33\.3\+rke2r1[^]*VersionUnknown: .*v1\.33\.4.k3s1/),
  },
  {
    in: ['OptionRejected'],
    command: 'drover explain node agent-1',
    async before(s) {
      const args = ['agent', '--kubelet-arg', 'register-schedulable=true']
      await s.annotateNode('agent-1', { 'rke2.io/node-args': JSON.stringify(args) })
      await s.apply(plan({ version: 'v1.34.1+rke2r1', nodeSelector: {} }))
      await waitsFor(s, 'OptionRejected')
    },
    after: (_, said) => expect(said).toMatch(/OptionRejected: .*--register-schedulable/),
  },
  {
    in: ['HookOverdue'],
    command: 'drover explain node agent-1',
    async before(s) {
      await s.apply(
        rolloutPolicy({
          hooks: { before: [{ name: 'cmdb', ackAnnotation: 'example.com/ready', timeout: '5m' }] },
        }),
      )
      await s.apply(plan({ concurrency: 3 }))
      await waitsFor(s, 'HookOverdue')
    },
    after: (_, said) =>
      expect(said).toMatch(
        /: waiting for hook cmdb to set annotation example\.com\/ready=before\//,
      ),
  },
  {
    in: [CONTROLS, 'PreviousFailure', 'A node has failed'],
    command: RETRY,
    before: fail,
    after: (s) => completes(s),
  },
  {
    in: ['A node has failed', 'JobFailed'],
    command: 'drover logs agent-1',
    before: fail,
    after: (_, said) => expect(said).toContain('could not download runtime'),
  },
  {
    in: ['PodsFailing'],
    command: 'drover logs agent-1 --plan server-plan',
    before: failPods,
    after: (_, said) => expect(said).toContain('could not download runtime'),
  },
  {
    in: ['PodsFailing'],
    command: 'drover abort server-plan',
    before: failPods,
    after: (s) => waitsFor(s, 'Aborted'),
  },
  {
    in: ['MaxFailuresExceeded'],
    command: RETRY,
    async before(s) {
      await s.apply(rolloutPolicy({ failure: { maxFailures: 1 } }))
      await fail(s)
      await s.until(
        'no node is taken',
        () => s.condition('server-plan', 'Stalled').startsWith('True'),
        HOUR,
      )
    },
    after: (s) => completes(s),
  },
  {
    in: ['GateFailed'],
    command: RETRY,
    async before(s) {
      const expected = [{ path: '.metadata.labels.open', operator: 'eq', value: 'yes' }]
      const object = { apiVersion: 'v1', kind: 'Namespace', name: 'default', expect: expected }
      await s.apply(
        rolloutPolicy({
          gates: [{ name: 'open', at: ['PlanStart'], object, timeout: '5m', onTimeout: 'Fail' }],
        }),
      )
      await s.apply(plan())
      await waitsFor(s, 'GateFailed')
      await s.patch('/api/v1/namespaces/default', { metadata: { labels: { open: 'yes' } } })
    },
    after: (s) => completes(s),
  },
  {
    in: ['DrainPutOff'],
    command: RETRY,
    cluster: blocked,
    async before(s) {
      await drainsInVain({ onTimeout: 'Release', maxBlockedNodes: 3 })(s)
      await waitsFor(s, 'DrainPutOff')
      await unblocked(s)
    },
    after: (s) => completes(s),
  },
  {
    in: ['Quarantined', 'TooManyBlockedNodes'],
    command: RETRY,
    cluster: blocked,
    async before(s) {
      await drainsInVain({ onTimeout: 'Quarantine', maxBlockedNodes: 0 })(s)
      await waitsFor(s, 'TooManyBlockedNodes')
      await unblocked(s)
    },
    after: (s) => completes(s),
  },
  {
    in: ['RestoredState'],
    command: RETRY,
    cluster: blocked,
    before: restore,
    after: (s) => completes(s),
  },
  {
    in: ['RestoredState'],
    command: ROLLBACK,
    cluster: blocked,
    before: restore,
    after: (s) => goesBack(s),
  },
  { in: ['NetworkBroken'], command: ROLLBACK, before: breakNetwork, after: (s) => goesBack(s) },
  {
    in: ['NetworkBroken'],
    command: RETRY,
    async before(s) {
      await breakNetwork(s)
      // Its last probes have failed too.
      await s.wait(5 * 60_000)
      s.sandbox.releases.delete(NEW)
    },
    after: (s) => completes(s),
  },
  { in: ['PreviousFailure'], command: ROLLBACK, before: fail, after: (s) => goesBack(s) },
  {
    in: ['ClusterDegraded'],
    command: ROLLBACK,
    cluster: withDNS,
    before: (s) => degrade(s, { soak: '1m', health: { onDegraded: 'Stop' } }),
    after: (s) => goesBack(s),
  },
  {
    in: ['Downgrade'],
    command: ROLLBACK,
    async before(s) {
      await s.apply(plan())
      await completes(s)
      await s.patch(SERVER_PLAN, { spec: { version: OLD } })
      await waitsFor(s, 'Downgrade')
    },
    after: (s) => goesBack(s),
  },
  {
    in: ['RestartStopped'],
    command: 'drover restart',
    async before(s) {
      s.crash()
      await s.begin('drover-2', PROTECT)
      const machines = [...s.sandbox.machines.values()]
      const failed = () => machines.find(({ name }) => s.record(name).past !== undefined)
      for (const machine of machines) machine.replaceBinary('v1.33.9+rke2r1')
      await type(s, `drover restart --yes${RESTART_FLAGS}`)
      await s.until('the first node has failed', () => failed() !== undefined, HOUR)
      await s.wait(5000)
      for (const machine of machines) machine.replaceBinary(machine.running)
      await s.sandbox.finish(failed()!.recreate())
      await waitsFor(s, 'RestartStopped', 'drover-restart')
      await s.wait(30_000)
    },
    after: (s) => completes(s, 'drover-restart'),
  },
  {
    in: ['CannotRollBack'],
    command: ROLLBACK,
    fails: true,
    async before(s) {
      const nextMinor = 'v1.34.1+rke2r1'
      await s.apply(serverPlan({ version: nextMinor }))
      await completes(s)
      await s.patch(SERVER_PLAN, {
        metadata: { annotations: { 'drover.io/rollback': `${nextMinor}>${OLD}` } },
        spec: { version: OLD },
      })
      await waitsFor(s, 'CannotRollBack')
    },
    after: (_s, said) =>
      expect(said).toMatch(
        /^Stop the rollout[^]*Only a restore[^]*1\. Check that[^]*2\. Stop every server/,
      ),
  },
  {
    in: ['A node has failed'],
    command: 'drover retry --node agent-1',
    before: fail,
    after: (s) => completes(s),
  },
  {
    in: ['CrdsAtRisk'],
    command: 'drover explain node server-1',
    async before(s) {
      const [group, kind, plural] = ['hub.traefik.io', 'APIAccess', 'apiaccesses']
      const schema = { openAPIV3Schema: { type: 'object' } }
      const versions = [{ name: 'v1alpha1', served: true, storage: true, schema }]
      const annotations = { 'meta.helm.sh/release-name': 'rke2-traefik-crd' }
      await s.apply({
        apiVersion: 'apiextensions.k8s.io/v1',
        kind: 'CustomResourceDefinition',
        metadata: { name: `${plural}.${group}`, annotations },
        spec: { group, scope: 'Cluster', names: { kind, plural }, versions },
      })
      await s.apply({ apiVersion: `${group}/v1alpha1`, kind, metadata: { name: 'partners' } })
      await s.apply(serverPlan({ version: 'v1.33.6+rke2r1' }))
      await waitsFor(s, 'CrdsAtRisk')
    },
    after: (_s, said) => expect(said).toMatch(/CrdsAtRisk[^]*partners[^]*resource-policy=keep/),
  },
  {
    in: ['CannotSupervise'],
    command: 'drover explain node agent-1',
    async before(s) {
      const labels = { 'kubernetes.io/arch': 's390x' }
      await s.patch('/api/v1/nodes/agent-1', { metadata: { labels } })
      await s.apply(rolloutPolicy({ supervise: 'Required' }))
      await s.apply(plan())
      await waitsFor(s, 'CannotSupervise')
    },
    after: (_s, said) => expect(said).toMatch(/CannotSupervise: .* architecture s390x/),
  },
]

test('each command is typed below', () => {
  const typed = CASES.flatMap(({ in: sections, command }) =>
    sections.map((name) => `${name}: ${command}`),
  )
  expect(typed.toSorted()).toEqual([...printed].toSorted())
})

// The command compares the controller's Lease with the real time.
for (const { in: sections, command, cluster = agentsOnly, fails, before, after } of CASES)
  story(
    `${sections.join(', ')}: ${command}`,
    // The commands compare the controller's Lease with the real time, which does not stop.
    { cluster, outside, sandbox: { startWallMs: Date.now() + HOUR / 6 } },
    async (s) => {
      await s.begin()
      await before(s)
      const asks = /drover (resume|approve|retry|release|start|abort|rollback|restart)/.test(
        command,
      )
      const more = { [ROLLBACK]: ' --no-wait', 'drover restart': RESTART_FLAGS }[command] ?? ''
      const flags = `${asks ? ' --yes' : ''}${more}`
      await after(s, await type(s, `${command}${flags}`, fails))
    },
  )

const STEERING = [
  'pause server-plan',
  'resume server-plan --yes',
  'retry server-plan --yes',
  'hold agent-1',
  'release agent-1 --yes',
]
const LOOKING = ['status', 'rehearse', 'explain node agent-1', 'explain plan server-plan']

story(
  'without a controller, each command says so in one line, and where to look',
  { sandbox: { startWallMs: Date.now() - HOUR } },
  async (s) => {
    await s.begin()
    await s.apply(plan())
    s.crash()
    for (const command of [...LOOKING, ...STEERING]) {
      const lines = (await type(s, `drover ${command}`))
        .split('\n')
        .filter((line) =>
          line.includes('The Drover controller is not running, so rollouts cannot continue'),
        )
      expect([command, lines]).toEqual([command, [expect.any(String)]])
    }
  },
)

let denied = false
const allow = (user: string) => !denied || user !== 'kubectl'
story(
  'without a permission, each command says so in one line, and whom to ask',
  { sandbox: { startWallMs: Date.now(), allow } },
  async (s) => {
    await s.begin()
    await s.apply(plan())
    denied = true
    for (const command of [
      ...LOOKING,
      ...STEERING,
      'view',
      'abort server-plan',
      'approve server-plan --yes',
      'uninstall --now',
    ]) {
      const said = await type(s, `drover ${command}`, true)
      expect([command, said]).toEqual([
        command,
        expect.stringMatching(/^error: .*(?:forbidden|cannot).* Ask an administrator for .*\n$/),
      ])
    }
  },
)

story(
  'docs/reference/json.md has every key of the JSON output',
  { cluster: blocked, sandbox: { startWallMs: Date.now() } },
  async (s) => {
    await s.begin()
    await s.annotateNode('agent-3', { 'drover.io/hold': 'true' })
    await s.apply(plan({ drain: {} }))
    await s.wait(120_000)
    for (const command of ['status', 'rehearse'] as const) {
      const keys = keysOf(JSON.parse(await type(s, `drover ${command} -o json 2>/dev/null`)))
      expect(keys.length).toBeGreaterThan(10)
      expect(documentedKeys(command)).toEqual(expect.arrayContaining(keys))
    }
  },
)

/**
 * The phases in which a release's controller is stopped, and what an operator does afterwards so
 * that the rollout can finish.
 */
import type { Pod } from '../../../src/kube/objects/types.ts'
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import type { StandardClusterOptions } from '../../../src/sandbox/standard-cluster.ts'
import { agents, agentsOnly, blocked, NEW, type Story } from '../../support/controller/story-kit.ts'
import { sucJobOn, sucPlan } from '../../support/controller/suc.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'
import type { ReleaseCode } from '../load-release.ts'
import { CHANNEL, type Observed, WEBHOOK } from './surroundings.ts'

export const PLAN = 'agents'

export interface Phase {
  /** Default: `TWO_AGENTS`. */
  readonly cluster?: StandardClusterOptions
  /** Settings of the controller, before and after the handover. */
  readonly env?: Record<string, string>
  /** Overrides fields of the Plan's spec. */
  readonly plan?: object
  /** The Plan `agents` is not applied, because `reach` brings its own Plans. */
  readonly withoutPlan?: boolean
  /** Spec of the RolloutPolicy. Default: no policy. */
  readonly policy?: object
  /** Releases that do not have this phase. */
  readonly except?: readonly string[]
  /** The only release that has it. */
  readonly only?: string
  /** Runs before the controller starts. */
  before?(s: Story, observed: Observed): Promise<void> | void
  /** Runs the release's controller until it is to be stopped. */
  reach(s: Story, observed: Observed, code: ReleaseCode): Promise<void>
  /**
   * For a rollout that waits for someone: ends the wait. Until then the current controller must not
   * start an upgrade.
   */
  unblock?(s: Story): Promise<void>
  /** How many upgrade Jobs a node has in total, where it is not one. */
  readonly jobs?: Readonly<Record<string, number>>
}

export const TWO_AGENTS: StandardClusterOptions = { ...agentsOnly, agents: 2 }
const ONE_AGENT: StandardClusterOptions = { ...agentsOnly, agents: 1 }
const UNDRAINABLE: StandardClusterOptions = {
  ...blocked,
  agents: 2,
  workloads: [{ name: 'web', replicas: 2, minAvailable: 2, spread: true }],
}
const SERVERS = {
  nodeSelector: { matchLabels: { 'node-role.kubernetes.io/control-plane': 'true' } },
}
const DRAIN = { drain: { force: true } }
const PREPARE = { prepare: { image: 'busybox', command: ['sh', '-c', 'sleep 60'] } }
export const NOTIFY = { notify: [{ url: WEBHOOK }] }
const HEALTHY = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  namespace: 'default',
  name: 'health',
  expect: [{ path: '.data.state', operator: 'eq', value: 'green' }],
}
const ACK = 'example.com/acknowledged'

/**
 * Phases that act on a node have only this agent, because the order of several depends on their
 * UIDs.
 */
const NODE = 'agent-1'

const names = (s: Story): readonly string[] => [...s.sandbox.machines.keys()]
const machine = (s: Story, name: string): Machine => s.sandbox.machines.get(name) as Machine
const annotation = (s: Story, node: string, key: string): string =>
  s.node(node).metadata.annotations?.[key] ?? ''
const hookRequest = (s: Story): string => annotation(s, NODE, 'drover.io/hook-request')

export const untilRecorded = (s: Story, key: string): Promise<void> =>
  s.until(
    `a node record has ${key}`,
    () =>
      names(s).some((node) => annotation(s, node, 'drover.io/node-upgrade').includes(`"${key}":`)),
    HOUR,
  )

function untilStored(s: Story, key: string): Promise<void> {
  const planState = (): string =>
    s.sandbox.server.peek('plans', PLAN, 'system-upgrade')?.metadata.annotations?.[
      'drover.io/rollout'
    ] ?? ''
  return s.until(`the Plan's state has ${key}`, () => planState().includes(`"${key}":`), HOUR)
}

const untilPhase = (s: Story, phase: string): Promise<void> =>
  s.until(`a node is ${phase}`, () =>
    names(s).some((node) => s.nodeStatus(PLAN, node)?.phase === phase),
  )

async function untilPreparing(s: Story): Promise<void> {
  await s.until('a prepare Job exists', () =>
    s.jobs().some(({ metadata }) => metadata.labels?.['drover.io/role'] === 'prepare'),
  )
  await s.wait(10 * SECOND)
}

export async function untilUpgrading(s: Story, observed: Observed): Promise<void> {
  await untilUpgradesStarted(s, observed, 1)
}

export async function untilUpgradesStarted(
  s: Story,
  { upgradeJobs }: Observed,
  nodes: number,
): Promise<void> {
  await s.until(`${nodes} upgrades have started`, () => Object.keys(upgradeJobs).length >= nodes)
  await s.wait(10 * SECOND)
}

/**
 * The Job's own kubectl cordons the node while no controller runs, so the cordon is not recorded.
 */
async function untilCordonedByJob(s: Story): Promise<void> {
  await s.until('a Job may start its pod', () =>
    s.jobs().some(({ spec }) => spec.parallelism === 1 && spec.suspend !== true),
  )
  s.crash()
  await s.until('the Job has cordoned its node', () => names(s).some((node) => s.cordoned(node)))
}

const failUpgrades = (s: Story): void => void (machine(s, NODE).trouble.programFailures = 1000)
const retry = (s: Story): Promise<void> => s.annotatePlan(PLAN, { 'drover.io/retry': 'again' })
const removeBudget = (s: Story): Promise<void> =>
  s.remove('/apis/policy/v1/namespaces/default/poddisruptionbudgets/web')
const acknowledge = (s: Story): Promise<void> => s.annotateNode(NODE, { [ACK]: hookRequest(s) })
const makeHealthy = (s: Story): Promise<void> =>
  s.apply({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'health', namespace: 'default' },
    data: { state: 'green' },
  })

/**
 * The revision of the API server is stored only if its image does not name the kubelet's version.
 */
async function pinApiServer(s: Story): Promise<void> {
  await s.wait(MINUTE)
  const { spec } = s.sandbox.server.peek(
    'pods',
    'kube-apiserver-server-1',
    'kube-system',
  ) as unknown as Pod
  await s.patch('/api/v1/namespaces/kube-system/pods/kube-apiserver-server-1', {
    spec: {
      containers: spec?.containers.map((container) => ({
        ...container,
        image: 'rancher/hardened-kubernetes:pinned',
      })),
    },
  })
}

/**
 * The sandbox's containers have no termination message, so the payload's result is added while the
 * controller is down.
 */
async function prepareWithSnapshot(s: Story): Promise<void> {
  const prepared = (): string | undefined =>
    s.sandbox.server
      .peekAll('pods', 'system-upgrade')
      .find(
        ({ metadata, status }) =>
          metadata.labels?.['drover.io/role'] === 'prepare' &&
          (status as { phase: string }).phase === 'Succeeded',
      )?.metadata.name
  await untilPreparing(s)
  s.crash()
  await s.until('prepare has ended', () => prepared() !== undefined)
  const message = JSON.stringify({
    drover: 1,
    result: 'Prepared',
    message: '',
    final: true,
    snapshot: 'before-upgrade',
  })
  const container = {
    name: 'prepare',
    image: 'busybox',
    imageID: '',
    ready: false,
    restartCount: 0,
  }
  await s.patch(`/api/v1/namespaces/system-upgrade/pods/${prepared()}/status`, {
    status: {
      containerStatuses: [{ ...container, state: { terminated: { exitCode: 0, message } } }],
    },
  })
  await s.begin('release-2')
}

export const PHASES: Readonly<Record<string, Phase>> = {
  pulling: {
    cluster: {
      ...TWO_AGENTS,
      machine: (spec) => ({ ...(TWO_AGENTS.machine?.(spec) ?? spec), pullMs: MINUTE }),
    },
    async reach(s) {
      await s.until(
        'a pull pod exists',
        () => s.sandbox.server.peekAll('pods', 'system-upgrade').length > 0,
      )
      await s.wait(10 * SECOND)
    },
  },
  preparing: {
    plan: PREPARE,
    reach: untilPreparing,
  },
  cordoned: { reach: (s) => untilRecorded(s, 'cordon') },
  draining: {
    cluster: UNDRAINABLE,
    plan: { ...PREPARE, ...DRAIN },
    reach: (s) => untilPhase(s, 'Draining'),
    unblock: removeBudget,
  },
  'detaching-volumes': {
    cluster: ONE_AGENT,
    plan: DRAIN,
    policy: { drain: { volumeDetachTimeout: '1h' } },
    before: (s) =>
      s.apply({
        apiVersion: 'storage.k8s.io/v1',
        kind: 'VolumeAttachment',
        metadata: { name: 'data' },
        spec: {
          attacher: 'csi.example.com',
          nodeName: NODE,
          source: { persistentVolumeName: 'data' },
        },
      }),
    reach: (s) => untilRecorded(s, 'drainedAt'),
    unblock: (s) => s.remove('/apis/storage.k8s.io/v1/volumeattachments/data'),
  },
  'starting-job': { reach: (s) => untilRecorded(s, 'startedAt') },
  'upgrading-agent': {
    plan: { postCompleteLabels: { 'example.com/upgraded': 'true' } },
    reach: (s, observed) => untilUpgradesStarted(s, observed, 2),
  },
  'upgrading-server': {
    cluster: { servers: 3, agents: 0 },
    plan: SERVERS,
    reach: (s, observed) => untilUpgradesStarted(s, observed, 2),
  },
  'upgrading-pinned-api-server': {
    cluster: { servers: 1, agents: 0 },
    plan: SERVERS,
    before: pinApiServer,
    reach: untilUpgrading,
  },
  'job-deleted': {
    cluster: ONE_AGENT,
    async reach(s, observed) {
      await untilUpgrading(s, observed)
      for (const job of s.jobs())
        await s.remove(`/apis/batch/v1/namespaces/system-upgrade/jobs/${job.metadata.name}`)
      await untilRecorded(s, 'deletions')
    },
    jobs: { [NODE]: 2 },
  },
  verifying: {
    policy: { verify: { minReadySeconds: 120 } },
    reach: (s) => untilPhase(s, 'Verifying'),
  },
  'awaiting-reboot': {
    cluster: ONE_AGENT,
    policy: { verify: { reboot: 'Required' } },
    reach: (s) => untilPhase(s, 'Verifying'),
    unblock: async (s) => machine(s, NODE).reboot(),
  },
  'reboot-overdue': {
    cluster: ONE_AGENT,
    policy: { verify: { reboot: 'Required', timeout: '2m' } },
    // 9eaa453 stored no boot ID with a failure, so a late reboot does not clear it.
    except: ['9eaa453'],
    reach: (s) => untilRecorded(s, 'past'),
    unblock: async (s) => machine(s, NODE).reboot(),
  },
  soaking: { plan: { postCompleteDelay: '3m' }, reach: (s) => untilPhase(s, 'Soaking') },
  failed: {
    env: { SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '0' },
    cluster: ONE_AGENT,
    plan: PREPARE,
    policy: NOTIFY,
    before: failUpgrades,
    async reach(s) {
      await prepareWithSnapshot(s)
      await untilStored(s, 'stall')
    },
    unblock: retry,
    jobs: { [NODE]: 2 },
  },
  'backing-off': {
    env: { SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '0' },
    cluster: ONE_AGENT,
    policy: { failure: { retries: 1, backoff: { base: '3m' } } },
    before: failUpgrades,
    reach: (s) => untilRecorded(s, 'past'),
    jobs: { [NODE]: 2 },
  },
  'node-lost': {
    cluster: ONE_AGENT,
    policy: { verify: { timeout: '2m' } },
    except: ['9eaa453'],
    async reach(s) {
      await untilRecorded(s, 'startedAt')
      machine(s, NODE).powerOff()
      await untilRecorded(s, 'lost')
    },
  },
  quarantined: {
    cluster: UNDRAINABLE,
    plan: DRAIN,
    policy: { drain: { timeout: '1m', onTimeout: 'Quarantine' } },
    reach: (s) => untilRecorded(s, 'blocked'),
    async unblock(s) {
      await removeBudget(s)
      await retry(s)
    },
  },
  'drain-released': {
    cluster: UNDRAINABLE,
    plan: DRAIN,
    policy: { drain: { timeout: '1m', onTimeout: 'Release' } },
    reach: (s) => untilRecorded(s, 'blocked'),
    unblock: removeBudget,
  },
  'awaiting-approval': {
    policy: {
      ...NOTIFY,
      budget: { maxUnavailable: 1 },
      waves: [{ name: 'canary', size: 1, approval: 'Manual' }],
      gates: [{ name: 'health', at: ['WaveEnd'], object: HEALTHY }],
    },
    before: makeHealthy,
    async reach(s, { notified }) {
      await s.until('approval is requested', () => notified.includes('ApprovalNeeded canary'))
      await s.wait(10 * SECOND)
    },
    unblock: (s) => s.annotatePlan(PLAN, { 'drover.io/approve': `${s.hash().slice(0, 8)}/canary` }),
  },
  'gate-failed': {
    policy: {
      gates: [
        { name: 'health', at: ['PlanStart'], object: HEALTHY, timeout: '1m', onTimeout: 'Fail' },
      ],
    },
    reach: (s) => untilStored(s, 'gate'),
    async unblock(s) {
      await makeHealthy(s)
      await retry(s)
    },
  },
  paused: {
    async reach(s, observed) {
      await untilUpgrading(s, observed)
      await s.annotatePlan(PLAN, { 'drover.io/paused': 'true' })
      await s.until('the first node is done', () => s.slots().length === 0)
    },
    unblock: (s) => s.annotatePlan(PLAN, { 'drover.io/paused': null }),
  },
  complete: {
    // Durations are stored only for a Plan with a window.
    policy: { ...NOTIFY, windows: [{ start: '0 0 * * *', duration: '12h' }] },
    async reach(s) {
      await s.until('the Plan is complete', () => s.complete(PLAN))
      await s.wait(10 * SECOND)
    },
  },
  'hook-before': {
    cluster: ONE_AGENT,
    policy: { hooks: { before: [{ name: 'inventory', ackAnnotation: ACK }] } },
    reach: (s) => s.until('the hook is requested', () => hookRequest(s) !== ''),
    unblock: acknowledge,
  },
  'hook-acknowledged': {
    cluster: ONE_AGENT,
    policy: {
      hooks: {
        before: [{ name: 'inventory', ackAnnotation: ACK }],
        after: [{ name: 'smoke-test', ackAnnotation: ACK }],
      },
    },
    async reach(s) {
      await s.until('the first hook is requested', () => hookRequest(s).startsWith('before/'))
      await acknowledge(s)
      await s.until('the second hook is requested', () => hookRequest(s).startsWith('after/'))
      // The rollout finishes only if the current controller accepts the answer to the release's
      // request.
      s.crash()
      await acknowledge(s)
    },
  },
  'kured-lock': {
    cluster: {
      ...TWO_AGENTS,
      workloads: [{ name: 'kured', namespace: 'kube-system', kind: 'DaemonSet', replicas: 1 }],
    },
    policy: { coordinate: { kured: true } },
    reach: untilUpgrading,
  },
  'channel-changed': {
    plan: { version: undefined, channel: CHANNEL },
    async reach(s, observed) {
      await s.annotatePlan(PLAN, { 'drover.io/paused': 'true' })
      await untilStored(s, 'version')
      observed.stable = NEW
      await untilStored(s, 'candidate')
    },
    async unblock(s) {
      await s.until(
        'the new version is confirmed',
        () => JSON.stringify(s.plan(PLAN)?.status).includes(NEW.replace('+', '-')),
        HOUR,
      )
      await s.annotatePlan(PLAN, { 'drover.io/paused': null })
    },
  },
  'stepping-through-minors': {
    cluster: { servers: 1, agents: 0, version: 'v1.31.5+rke2r1' },
    plan: { ...SERVERS, version: undefined, channel: CHANNEL },
    policy: { versionPath: { stepThroughMinors: true } },
    async reach(s, observed) {
      observed.stable = NEW
      await untilUpgrading(s, observed)
    },
    jobs: { 'server-1': 2 },
  },
  'adopted-from-suc': {
    async before(s, observed) {
      await sucJobOn(s, await sucPlan(s, agents(), [NODE]), NODE)
      await untilUpgrading(s, observed)
    },
    reach: (s) => untilRecorded(s, 'adopted'),
  },
  'sunday-as-7': {
    // Open all week, so that the rollout does not wait.
    policy: { windows: [{ start: '0 0 * * 1-7', duration: '25h' }] },
    except: ['ad7be31'],
    reach: untilUpgrading,
  },
  'strict-cordoned-by-job': {
    only: '9eaa453',
    env: { DROVER_COMPATIBILITY: 'strict' },
    reach: untilCordonedByJob,
  },
  'strict-upgrading': {
    only: '9eaa453',
    env: { DROVER_COMPATIBILITY: 'strict' },
    reach: untilUpgrading,
  },
  'engine-job-cordoned-by-job': {
    only: '9eaa453',
    plan: DRAIN,
    policy: { drain: { engine: 'Job' } },
    reach: untilCordonedByJob,
  },
  'engine-job-upgrading': {
    only: '9eaa453',
    plan: DRAIN,
    policy: { drain: { engine: 'Job' } },
    reach: untilUpgrading,
  },
}

export function phasesOf(commit: string): readonly (readonly [string, Phase])[] {
  return Object.entries(PHASES).filter(
    ([, { only = commit, except = [] }]) => only === commit && !except.includes(commit),
  )
}

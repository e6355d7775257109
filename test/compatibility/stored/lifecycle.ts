/**
 * Phases in which more has to survive than a rollout: soaks, damage, supervision and rollbacks.
 * Each has its own test in lifecycle.test.ts.
 */
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import { serverPlan } from '../../support/controller/harness.ts'
import { NEW, OLD, type Story } from '../../support/controller/story-kit.ts'
import { AUTO, machine } from '../../support/controller/supervision-kit.ts'
import { MINUTE, SECOND } from '../../support/time.ts'
import type { ReleaseCode } from '../load-release.ts'
import { hasHealth, hasLifecycle } from '../recordings.ts'
import { NOTIFY, type Phase, PLAN, untilRecorded, untilUpgrading } from './phases.ts'
import { runOrThrow } from './run-command.ts'
import { CHANNEL, type Observed } from './surroundings.ts'

export const SERVER_PLAN = 'server-plan'
export const BOTH_PLANS = [SERVER_PLAN, PLAN]

export const TWO_NODES = { servers: 1, agents: 1 }
const WITH_ADD_ONS = {
  ...TWO_NODES,
  workloads: ['dns', 'legacy'].map((name) => ({ name, namespace: 'kube-system', replicas: 1 })),
}
export const ON_CHANNEL = { version: undefined, channel: CHANNEL }

export const statusOf = (s: Story, plan: string) =>
  (s.plan(plan)?.status ?? {}) as unknown as PlanStatus

export const setBroken = (
  s: Story,
  addOn: string,
  isBroken: boolean,
  namespace = 'kube-system',
): Promise<void> =>
  s.patch(`/apis/apps/v1/namespaces/${namespace}/deployments/${addOn}`, {
    spec: { template: { spec: { nodeSelector: isBroken ? { none: 'such' } : null } } },
  })

/** Also gives the controller the time to notify. */
export async function untilBoth(
  s: Story,
  what: string,
  holds: (status: PlanStatus) => boolean,
): Promise<void> {
  await s.until(what, () => BOTH_PLANS.every((plan) => holds(statusOf(s, plan))))
  await s.wait(10 * SECOND)
}

export async function untilAllRun(s: Story, version: string): Promise<void> {
  await s.until(
    `the Plans are complete with ${version}`,
    () =>
      s.nodes().every(({ status }) => status.nodeInfo.kubeletVersion === version) &&
      s.sandbox.server.peekAll('plans').every(({ metadata }) => s.complete(metadata.name)),
  )
  await s.wait(10 * SECOND)
}

/** `legacy` is down before the rollout, so only the stored baseline excuses it. */
const WATCHED = {
  cluster: WITH_ADD_ONS,
  async before(s: Story) {
    await setBroken(s, 'legacy', true)
    await s.wait(MINUTE)
  },
}
const SOAKED = { ...WATCHED, policy: { ...NOTIFY, release: { soak: '15m' } } }

/** Down before the rollout too, where `cbab0bd6` did not look, and where `eb3e889a` did not. */
const OLD_DAMAGE = [
  { name: 'calico-typha', namespace: 'calico-system', replicas: 1 },
  { name: 'shop', namespace: 'default', replicas: 1 },
]
const WITH_OLD_DAMAGE = {
  ...SOAKED,
  cluster: { ...TWO_NODES, workloads: OLD_DAMAGE },
  async before(s: Story) {
    for (const { name, namespace } of OLD_DAMAGE) await setBroken(s, name, true, namespace)
    await s.wait(MINUTE)
  },
}
const SUPERVISED = { cluster: TWO_NODES, env: AUTO }
const FOLLOWING = {
  cluster: TWO_NODES,
  env: { ...AUTO, SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '1m' },
  plan: ON_CHANNEL,
  before: (_: Story, observed: Observed) => void (observed.stable = NEW),
}

async function beginSoak(s: Story): Promise<void> {
  await s.apply(serverPlan())
  await untilAllRun(s, NEW)
  await s.wait(5 * MINUTE)
}

async function qualify(s: Story): Promise<void> {
  await s.apply(serverPlan())
  await untilBoth(s, 'the version is qualified', ({ qualified }) => qualified !== undefined)
}

async function degrade(s: Story): Promise<void> {
  await setBroken(s, 'dns', true)
  await untilBoth(s, 'the cluster is degraded', ({ health }) => health?.state === 'Degraded')
}

/** Installs the channel's version, and undoes that with the release's own `drover rollback`. */
async function startRollback(s: Story, code: ReleaseCode): Promise<void> {
  await s.apply(serverPlan(ON_CHANNEL))
  await untilAllRun(s, NEW)
  await runOrThrow(s, code, 'rollback --yes --no-wait')
}

const HEALTH = {
  'version-soaking': { ...SOAKED, reach: beginSoak },
  'soaking-with-old-damage': { ...WITH_OLD_DAMAGE, reach: beginSoak },
  'qualified-with-old-damage': { ...WITH_OLD_DAMAGE, reach: qualify },
  'version-qualified': { ...SOAKED, reach: qualify },
  'version-revoked': {
    ...SOAKED,
    async reach(s) {
      await qualify(s)
      await degrade(s)
    },
  },
  degraded: {
    ...WATCHED,
    policy: { ...NOTIFY, health: { onDegraded: 'Stop' }, soak: '1m' },
    plan: { prepare: { image: 'rancher/rke2-upgrade', args: ['prepare', SERVER_PLAN] } },
    async reach(s, { notified }) {
      await s.apply(serverPlan())
      await s.until('the server is upgraded', () => machine(s, 'server-1').running === NEW)
      await degrade(s)
      await s.until('the stall is notified', () => notified.includes('RolloutStalled'))
      await s.wait(10 * SECOND)
    },
  },
} satisfies Record<string, Phase>

export const LIFECYCLE = {
  ...HEALTH,
  'supervised-checking': {
    ...SUPERVISED,
    async reach(s) {
      await s.apply(serverPlan())
      await s.until('the checks have a pod', () =>
        s.jobs().some(({ status }) => status?.active === 1),
      )
    },
  },
  'supervised-upgrading': {
    ...SUPERVISED,
    async reach(s, observed) {
      await s.apply(serverPlan())
      await untilUpgrading(s, observed)
    },
  },
  'supervised-fallback': {
    ...SUPERVISED,
    async reach(s, observed) {
      machine(s, 'server-1').trouble.payload = { refusal: 'WritableByOthers' }
      await s.apply(serverPlan())
      await untilUpgrading(s, observed)
    },
  },
  'supervised-rolled-back': {
    ...SUPERVISED,
    async reach(s) {
      s.sandbox.releases.set(NEW, 'crash')
      await s.apply(serverPlan())
      await untilRecorded(s, 'past')
      await s.wait(MINUTE)
    },
  },
  'rollback-in-progress': {
    ...FOLLOWING,
    async reach(s, { upgradeJobs }, code) {
      await startRollback(s, code)
      await s.until('a node goes back', () =>
        Object.values(upgradeJobs).some((jobs) => jobs.length === 2),
      )
      await s.wait(10 * SECOND)
    },
  },
  'rollback-served': {
    ...FOLLOWING,
    async reach(s, _, code) {
      await startRollback(s, code)
      await untilAllRun(s, OLD)
    },
  },
} satisfies Record<string, Phase>

export function lifecycleOf(commit: string): readonly (readonly [string, Phase])[] {
  if (hasLifecycle(commit)) return Object.entries(LIFECYCLE)
  return hasHealth(commit) ? Object.entries(HEALTH) : []
}

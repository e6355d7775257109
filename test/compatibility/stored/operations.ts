/**
 * Phases of paths, restarts, protected drains and rollout records, most of them begun by the
 * release's own commands. Each has its own test in operations.test.ts.
 */
import type { Pod } from '../../../src/kube/objects/types.ts'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import { blocked, NEW, type Story } from '../../support/controller/story-kit.ts'
import { AUTO, machine, PROTECT } from '../../support/controller/supervision-kit.ts'
import { MINUTE, SECOND } from '../../support/time.ts'
import type { ReleaseCode } from '../load-release.ts'
import { hasOperations } from '../recordings.ts'
import { ON_CHANNEL, TWO_NODES } from './lifecycle.ts'
import { type Phase, untilRecorded, untilUpgradesStarted } from './phases.ts'
import { runOrThrow } from './run-command.ts'
import { type Observed, PREVIOUS_MINOR } from './surroundings.ts'

export const UPGRADE_PLANS = ['server-plan', 'agent-plan']

const BY_COMMAND = { cluster: TWO_NODES, env: PROTECT, withoutPlan: true }
const TWO_BEHIND = { ...BY_COMMAND, cluster: { ...TWO_NODES, version: 'v1.31.5+rke2r1' } }
const BY_POLICY = { ...TWO_BEHIND, policy: { versionPath: { stepThroughMinors: true } } }
const RESTART = 'restart --yes --no-wait'

const podsOf = (s: Story) => s.sandbox.server.peekAll('pods') as unknown as Pod[]

export const detachedPods = (s: Story): Pod[] =>
  podsOf(s).filter(({ metadata }) => metadata?.labels?.['drover.io/detached'] !== undefined)

export const aheadPods = (s: Story): Pod[] =>
  podsOf(s).filter(({ metadata }) => metadata?.labels?.['drover.io/role'] === 'prepare-ahead')

/** Ends while the agent, which is the last node, gets the first step. */
async function beginPath(s: Story, observed: Observed, code: ReleaseCode): Promise<void> {
  await runOrThrow(s, code, `upgrade --to ${NEW} --via ${PREVIOUS_MINOR} --yes --no-wait`)
  await untilUpgradesStarted(s, observed, 2)
}

/** Ends at the same point as `beginPath`. */
async function beginPolicyStep(s: Story, observed: Observed): Promise<void> {
  observed.stable = NEW
  await s.apply(agentPlan(ON_CHANNEL))
  await s.apply(serverPlan(ON_CHANNEL))
  await untilUpgradesStarted(s, observed, 2)
}

async function abortUpgrade(s: Story, code: ReleaseCode): Promise<void> {
  for (const plan of UPGRADE_PLANS) await runOrThrow(s, code, `abort ${plan} --yes`)
}

export const OPERATIONS = {
  'path-first-step': { ...TWO_BEHIND, reach: beginPath },
  'path-last-step': {
    ...TWO_BEHIND,
    async reach(s, observed, code) {
      await beginPath(s, observed, code)
      await s.until('the last step starts', () => observed.upgradeJobs['server-1']?.length === 2)
      await s.wait(10 * SECOND)
    },
  },
  'path-aborted-in-a-step': {
    ...TWO_BEHIND,
    async reach(s, observed, code) {
      await beginPath(s, observed, code)
      await runOrThrow(s, code, 'abort agent-plan --yes')
      await s.wait(5 * SECOND)
    },
  },
  'path-aborted-between-steps': {
    ...TWO_BEHIND,
    async reach(s, observed, code) {
      await beginPath(s, observed, code)
      const ofFirstStep = UPGRADE_PLANS.map((plan) => s.hash(plan))
      await s.until('the last step is due', () =>
        UPGRADE_PLANS.every((plan) => !ofFirstStep.includes(s.hash(plan))),
      )
      await abortUpgrade(s, code)
      await s.wait(MINUTE)
    },
  },
  'policy-step': { ...BY_POLICY, reach: beginPolicyStep },
  'policy-step-aborted': {
    ...BY_POLICY,
    async reach(s, observed, code) {
      await beginPolicyStep(s, observed)
      await abortUpgrade(s, code)
      await s.wait(5 * SECOND)
    },
  },
  'restart-in-progress': {
    ...BY_COMMAND,
    async reach(s, observed, code) {
      await runOrThrow(s, code, RESTART)
      await untilUpgradesStarted(s, observed, 2)
    },
  },
  'restart-aborted': {
    ...BY_COMMAND,
    async reach(s, observed, code) {
      await runOrThrow(s, code, RESTART)
      await untilUpgradesStarted(s, observed, 1)
      await runOrThrow(s, code, 'abort drover-restart --yes')
      await s.until('the server is done', () => s.slots('drover-restart').length === 0)
      await s.wait(10 * SECOND)
    },
  },
  'restart-failed': {
    ...BY_COMMAND,
    async reach(s, _, code) {
      machine(s, 'agent-1').trouble.badRelease = true
      await runOrThrow(s, code, RESTART)
      await untilRecorded(s, 'past')
      await s.wait(10 * SECOND)
    },
  },
  'pod-detached': {
    cluster: {
      ...blocked,
      agents: 2,
      workloads: [{ name: 'web', replicas: 1, readyAfterMs: MINUTE }],
    },
    env: PROTECT,
    plan: { drain: {} },
    before: (s) => s.wait(2 * MINUTE),
    async reach(s) {
      await s.until('a pod is detached', () => detachedPods(s).length > 0)
      await s.wait(5 * SECOND)
    },
  },
  'node-prepared': {
    env: AUTO,
    async reach(s, observed) {
      await untilUpgradesStarted(s, observed, 1)
      await s.until('the next is prepared', () => aheadPods(s)[0]?.status?.phase === 'Succeeded')
    },
  },
  /** A restart, an upgrade that fails on the agent, its rollback, and a good upgrade. */
  history: {
    ...BY_COMMAND,
    async reach(s, _, code) {
      await runOrThrow(s, code, 'restart --yes')
      await runOrThrow(s, code, 'upgrade --to v1.33.5+rke2r1 --yes --no-wait')
      await s.until('the server is done', () => s.complete('server-plan'))
      s.sandbox.releases.set('v1.33.5+rke2r1', 'crash')
      await untilRecorded(s, 'past')
      await s.wait(MINUTE)
      await runOrThrow(s, code, 'rollback --yes')
      await runOrThrow(s, code, `upgrade --to ${NEW} --yes`)
    },
  },
} satisfies Record<string, Phase>

export const operationsOf = (commit: string): readonly (readonly [string, Phase])[] =>
  hasOperations(commit) ? Object.entries(OPERATIONS) : []

/** What `drover rollback` reads. By default, server-1 and agent-1 have gone from OLD to NEW. */
import type { PlanSpec } from '../../../../src/api/plan/plan.ts'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import { toTagForm, type Version } from '../../../../src/api/releases/version.ts'
import type {
  AgentsRecord,
  RolloutRecord,
  ServerRecord,
} from '../../../../src/api/state/history.ts'
import { parseRelease } from '../../../../src/api/state/rollback-request.ts'
import {
  proposeRollback,
  type RollbackProposal,
  type RollbackWish,
} from '../../../../src/commands/rollback/propose.ts'
import type { Inventory } from '../../../../src/operate/planning/inventory.ts'
import { SELECTORS } from '../../../../src/operate/planning/new-plans.ts'
import type { NodeView } from '../../../../src/rollout/public/state.ts'
import {
  aNode,
  aPlan,
  aRecord,
  aServer,
  aWork,
  type KnownPlan,
  NEW,
  OLD,
  settings,
} from '../../../support/rollout/build.ts'

export const OLDER = 'v1.33.2+rke2r1'
export const NEWER = 'v1.33.5+rke2r1'
export const STARTED_AT = '2026-03-02T10:00:00Z'
export const START = Date.parse(STARTED_AT)
export const REQUEST = { 'drover.io/rollback': `${NEW}>${OLD}` }
export const ON_CHANNEL = { version: '', channel: 'https://channels.example/stable' }

export const release = (text: string): Version => parseRelease(text)!

export const server = (name = 'server-1', more: Partial<NodeView> = {}): NodeView =>
  aServer(name, { kubeletVersion: NEW, ...more })

export const agent = (name = 'agent-1', more: Partial<NodeView> = {}): NodeView =>
  aNode(name, { kubeletVersion: NEW, ...more })

export const serverRecord = (more: Partial<ServerRecord> = {}): ServerRecord => ({
  name: 'server-1',
  from: OLD,
  state: 'Done',
  runs: NEW,
  startedAt: STARTED_AT,
  supervised: true,
  ...more,
})

const UPGRADE: RolloutRecord = {
  id: 'upgrade',
  kind: 'Upgrade',
  kubernetes: true,
  target: NEW,
  from: [OLD],
  hash: '',
  startedAt: STARTED_AT,
  outcome: 'Complete',
  nodes: 1,
  failed: 0,
}

export const rolloutOfServers = (servers = [serverRecord()]): RolloutRecord => ({
  ...UPGRADE,
  details: { servers, agents: { from: [], supervised: 'NotStarted' }, failures: [] },
})

export function rolloutOfAgents(more: Partial<AgentsRecord> = {}): RolloutRecord {
  const from = [{ version: OLD, count: 1, examples: ['agent-1'] }]
  const agents: AgentsRecord = { from, supervised: 'All', ...more }
  return { ...UPGRADE, details: { servers: [], agents, failures: [] } }
}

export interface PlanFacts {
  readonly spec?: Partial<PlanSpec>
  readonly status?: Partial<PlanStatus>
  readonly annotations?: Readonly<Record<string, string>>
  readonly rollouts?: readonly RolloutRecord[]
}

/** The Plans are called `servers` and `agents`, and are complete by default. */
export interface ClusterFacts {
  readonly servers?: PlanFacts
  readonly agents?: PlanFacts
  readonly nodes?: readonly NodeView[]
}

export function planFor(role: 'server' | 'agent', facts: PlanFacts = {}): KnownPlan {
  const name = `${role}s`
  const { rollouts = [role === 'server' ? rolloutOfServers() : rolloutOfAgents()] } = facts
  const history = JSON.stringify({ v: 1, planUID: `uid-${name}`, rollouts })
  const status: Partial<PlanStatus> = {
    latestVersion: toTagForm(facts.spec?.version || NEW),
    latestHash: 'a'.repeat(56),
    conditions: [{ type: 'Complete', status: 'True' }],
    ...facts.status,
  }
  const annotations = { 'drover.io/history': history, ...facts.annotations }
  return aPlan(name, { nodeSelector: SELECTORS[role], ...facts.spec }, { status, annotations })
}

/** It still runs OLD, and its upgrade Job has started. */
export function upgradingServer(target = NEW): NodeView {
  const work = aWork(planFor('server'), { startedAt: STARTED_AT, target: toTagForm(target) })
  return server('server-1', { kubeletVersion: OLD, record: aRecord('server-1', { work }) })
}

export function inventoryOf({ servers, agents, nodes }: ClusterFacts = {}): Inventory {
  const views = [planFor('server', servers), planFor('agent', agents)]
  return {
    nodes: nodes ?? [server(), agent()],
    servers: [],
    plans: views.map((view) => ({ view, raw: { metadata: {} } })),
    policies: [],
    hasPlanCRD: true,
    hasServiceAccount: true,
    hasRancherController: false,
    forbidden: [],
  }
}

const NO_FLAGS: RollbackWish = {
  to: undefined,
  plans: [],
  inWindow: false,
  skipsGates: false,
  serial: 7,
  command: 'drover',
}

export const proposalFor = (
  inventory: Inventory,
  wish: Partial<RollbackWish> = {},
): RollbackProposal => proposeRollback(inventory, { ...NO_FLAGS, ...wish }, settings)

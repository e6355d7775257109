/** The charts, workloads and agents that a release may break, and the rules about them. */
import type { JsonObject } from '../../src/base/json.ts'
import type { WorkloadSpec } from '../../src/sandbox/standard-cluster.ts'
import { MINUTE } from '../support/time.ts'
import { recordOf, type SeenNode } from './checkers/seen.ts'
import type { Dice } from './dice.ts'
import { OPS } from './policy-surroundings.ts'
import type { Action, Happening, PolicyObject, Scenario } from './scenario.ts'
import { person, type Stage } from './stage.ts'

const INGRESS: WorkloadSpec = { name: 'ingress', namespace: 'kube-system', replicas: 1 }

const CALICO: WorkloadSpec = { name: 'calico-typha', namespace: 'calico-system', replicas: 1 }

const GATE_OBJECT = 'alerts'

const PLAN_END = {
  name: 'no-alerts',
  at: ['PlanEnd'],
  object: {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    namespace: OPS,
    name: GATE_OBJECT,
    expect: [{ path: '.data.state', operator: 'in', values: ['green'] }],
  },
}

/** No node has this label, so the pods stay Pending. */
const NOWHERE = { 'example.com/missing': 'true' }

export type AddOnAction = Extract<Action, { do: 'breakAddOn' | 'repairAddOn' }>

/** Adds soaks, `health` and damage to a world with these releases. */
export function withAddOns(d: Dice, scenario: Scenario, releases: readonly string[]): Scenario {
  const soak = d.chance(0.65) ? d.pick(['6m', '12m', '18m']) : undefined
  const hasGate = soak !== undefined && d.chance(0.35) && scenario.policies.length > 0
  const stops = d.chance(0.5)
  const policies = scenario.policies.map(
    ({ spec, ...policy }): PolicyObject => ({
      ...policy,
      spec: {
        ...spec,
        ...(soak !== undefined && { release: { ...(spec['release'] as object), soak } }),
        ...(stops && { health: { onDegraded: 'Stop' } }),
        ...(hasGate && { gates: [...((spec['gates'] ?? []) as readonly object[]), PLAN_END] }),
      },
    }),
  )
  const after = (until: 'first' | 'done', happenings: readonly Happening[]): Happening => ({
    atMs: 0,
    action: { do: 'awaitRollout', version: d.pick(releases), until, happenings },
  })
  const alert = (): Happening[] =>
    lasting(
      d,
      { do: 'turnGate', object: GATE_OBJECT, state: 'red' },
      { do: 'turnGate', object: GATE_OBJECT, state: 'green' },
    )
  const addOn = d.pick(['Deployment', 'Job', 'Calico', 'Removal', 'Agent', 'Application'] as const)
  const damage = (): Happening[] =>
    lasting(d, { do: 'breakAddOn', addOn }, { do: 'repairAddOn', addOn })
  const { gateObjects = [] } = scenario.surroundings
  return {
    ...scenario,
    policies,
    workloads: [...scenario.workloads, addOn === 'Calico' ? CALICO : INGRESS],
    surroundings: {
      ...scenario.surroundings,
      ...(hasGate && { gateObjects: [...gateObjects, GATE_OBJECT] }),
      brokenAddOn: d.chance(0.35),
    },
    happenings: [
      ...(d.chance(0.8) ? [after(d.pick(['first', 'first', 'done']), damage())] : []),
      ...(hasGate && d.chance(0.7) ? [after('done', alert())] : []),
      ...scenario.happenings,
    ],
  }
}

/** Trouble that passes before it counts, that ends after it has counted, that stays, or that keeps returning. */
function lasting(d: Dice, begin: Action, end: Action): Happening[] {
  const minutes = d.pick([2, 18, 18, 0, 'returning'] as const)
  if (minutes === 'returning')
    return [0, 5, 10, 15, 20].flatMap((minute) => [
      { atMs: minute * MINUTE, action: begin },
      { atMs: (minute + 4) * MINUTE, action: end },
    ])
  return [
    { atMs: 0, action: begin },
    ...(minutes === 0 ? [] : [{ atMs: minutes * MINUTE, action: end }]),
  ]
}

const JOBS = '/apis/batch/v1/namespaces/kube-system/jobs'
const CHART = 'rke2-ingress-nginx'

export function addOnAct(stage: Stage, { do: what, addOn }: AddOnAction): void {
  const breaks = what === 'breakAddOn'
  const template = { spec: { nodeSelector: breaks ? NOWHERE : null } }
  const patch = ({ namespace, name }: WorkloadSpec, spec: JsonObject): void =>
    person(stage, {
      method: 'PATCH',
      path: `/apis/apps/v1/namespaces/${namespace}/deployments/${name}`,
      body: { spec },
      contentType: 'application/merge-patch+json',
    })
  switch (addOn) {
    case 'Deployment':
      return patch(INGRESS, { template })
    case 'Calico':
      return patch(CALICO, { template })
    case 'Removal':
      return patch(INGRESS, { replicas: breaks ? 0 : 1 })
    case 'Job':
      return setChartFailing(stage, CHART, breaks)
    // Does the release no harm.
    case 'Application':
      return setChartFailing(stage, 'my-shop', breaks)
    case 'Agent':
      return breaks ? failUpgradedAgent(stage) : repairAgents(stage)
  }
}

function setChartFailing(stage: Stage, chart: string, fails: boolean): void {
  const query = { propagationPolicy: 'Background' }
  person(
    stage,
    fails
      ? { method: 'POST', path: JOBS, body: failingJob(chart) }
      : { method: 'DELETE', path: `${JOBS}/helm-install-${chart}`, query },
  )
}

const agentsOf = ({ sandbox }: Stage) =>
  [...sandbox.machines.values()].filter(({ spec }) => spec.role === 'agent')

/** Waits a few minutes for an agent to be upgraded. An operator repairs it after 18 minutes. */
function failUpgradedAgent(stage: Stage, tries = 45): void {
  const agent = agentsOf(stage).find(({ name, running, spec }) => {
    const node = stage.sandbox.server.peek('nodes', name) as unknown as SeenNode | undefined
    return running !== spec.version && node !== undefined && recordOf(node)?.work === undefined
  })
  if (agent !== undefined) {
    agent.trouble.notReady = true
    stage.soon(18 * MINUTE, () => repairAgents(stage))
  } else if (tries > 0) stage.soon(20_000, () => failUpgradedAgent(stage, tries - 1))
}

function repairAgents(stage: Stage): void {
  for (const { trouble } of agentsOf(stage)) trouble.notReady = false
}

const POD = {
  nodeSelector: NOWHERE,
  containers: [{ name: 'main', image: 'registry.example/app:1' }],
}

const failingJob = (chart: string): JsonObject => ({
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: {
    name: `helm-install-${chart}`,
    labels: { 'helmcharts.helm.cattle.io/chart': chart },
  },
  spec: { activeDeadlineSeconds: 60, template: { spec: { ...POD, restartPolicy: 'Never' } } },
})

/** A workload that has never been available. */
export const BROKEN_ADD_ON = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'metrics-server', namespace: 'kube-system' },
  spec: {
    replicas: 1,
    selector: { matchLabels: { app: 'metrics-server' } },
    template: { metadata: { labels: { app: 'metrics-server' } }, spec: POD },
  },
}

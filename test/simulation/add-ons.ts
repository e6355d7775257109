/** The charts and workloads in kube-system, which a release may break, and the rules about them. */
import type { JsonObject } from '../../src/base/json.ts'
import type { WorkloadSpec } from '../../src/sandbox/standard-cluster.ts'
import type { Dice } from './dice.ts'
import { OPS } from './policy-surroundings.ts'
import type { Action, Happening, PolicyObject, Scenario } from './scenario.ts'
import { person, type Stage } from './stage.ts'

const MINUTE = 60_000

const INGRESS: WorkloadSpec = { name: 'ingress', namespace: 'kube-system', replicas: 1 }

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
  const addOn = d.pick(['Deployment', 'Job'] as const)
  const damage = (): Happening[] =>
    lasting(d, { do: 'breakAddOn', addOn }, { do: 'repairAddOn', addOn })
  const { gateObjects = [] } = scenario.surroundings
  return {
    ...scenario,
    policies,
    workloads: [...scenario.workloads, INGRESS],
    surroundings: {
      ...scenario.surroundings,
      ...(hasGate && { gateObjects: [...gateObjects, GATE_OBJECT] }),
      brokenAddOn: d.chance(0.35),
    },
    happenings: [
      ...(d.chance(0.6) ? [after(d.pick(['first', 'first', 'done']), damage())] : []),
      ...(hasGate && d.chance(0.7) ? [after('done', alert())] : []),
      ...scenario.happenings,
    ],
  }
}

/** Trouble that passes before it counts, that ends after it has counted, or that stays. */
function lasting(d: Dice, begin: Action, end: Action): Happening[] {
  const minutes = d.pick([2, 18, 18, 0])
  return [
    { atMs: 0, action: begin },
    ...(minutes === 0 ? [] : [{ atMs: minutes * MINUTE, action: end }]),
  ]
}

export function addOnAct(stage: Stage, { do: what, addOn }: AddOnAction): void {
  const jobs = '/apis/batch/v1/namespaces/kube-system/jobs'
  if (addOn === 'Deployment')
    return person(stage, {
      method: 'PATCH',
      path: `/apis/apps/v1/namespaces/kube-system/deployments/${INGRESS.name}`,
      body: {
        spec: { template: { spec: { nodeSelector: what === 'breakAddOn' ? NOWHERE : null } } },
      },
      contentType: 'application/merge-patch+json',
    })
  person(
    stage,
    what === 'breakAddOn'
      ? { method: 'POST', path: jobs, body: FAILING_JOB }
      : {
          method: 'DELETE',
          path: `${jobs}/helm-install-ingress`,
          query: { propagationPolicy: 'Background' },
        },
  )
}

const POD = {
  nodeSelector: NOWHERE,
  containers: [{ name: 'main', image: 'registry.example/app:1' }],
}

const FAILING_JOB: JsonObject = {
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: {
    name: 'helm-install-ingress',
    labels: { 'helmcharts.helm.cattle.io/chart': 'ingress' },
  },
  spec: { activeDeadlineSeconds: 60, template: { spec: { ...POD, restartPolicy: 'Never' } } },
}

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

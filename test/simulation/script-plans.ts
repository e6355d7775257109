/**
 * Plans that are not Kubernetes upgrades: slow patches, scheduled reboots, and scripts that only
 * borrow an upgrade image.
 */
import type { MachineSpec } from '../../src/sandbox/machines/model.ts'
import { MINUTE } from '../support/time.ts'
import { lengthOf } from './checkers/policy-seen.ts'
import type { Dice } from './dice.ts'
import { OS_PATCH, REBOOT } from './plans.ts'
import { type Happening, NAMESPACE, type PlanObject, type Scenario } from './scenario.ts'
import { withoutMachines } from './shrink.ts'

/** Every machine sends heartbeats while the cluster waits, so long waits are for small clusters. */
const MAX_MACHINES = { noDeadline: 5, reboot: 10 }

const PATCH = 'sleep 10; echo patched'

const PATCH_AND_REBOOT = `${PATCH}; shutdown -r +1`

const script = (image: string, text: string) => ({ image, command: ['sh', '-c', text] })

const isScript = ({ spec }: PlanObject): boolean => 'command' in (spec['upgrade'] as object)

/** Changes the spec of each Plan that runs a script. Returns the scenario itself if it has none. */
function withScripts(
  scenario: Scenario,
  change: (plan: PlanObject) => PlanObject['spec'],
): Scenario {
  if (!scenario.plans.some(isScript)) return scenario
  return {
    ...scenario,
    plans: scenario.plans.map((plan) => (isScript(plan) ? { ...plan, spec: change(plan) } : plan)),
  }
}

const draining = ({ spec }: PlanObject): PlanObject['spec'] => ({
  drain: { force: true, deleteEmptydirData: true },
  ...spec,
})

/** Adds pods for the drains to evict. */
function withPods(
  scenario: Scenario,
  name: string,
  budget: { readonly minAvailable?: number } = {},
): Scenario {
  const workload = { name, replicas: scenario.machines.length, graceSeconds: 5, ...budget }
  return { ...scenario, workloads: [...scenario.workloads, workload] }
}

/**
 * A patch without a deadline. On one machine it takes longer than an hour plus twice the time for
 * verification.
 */
export function withNoDeadline(d: Dice, scenario: Scenario): Scenario {
  if (scenario.machines.length > MAX_MACHINES.noDeadline) return scenario
  const slowMs = 65 * MINUTE + 2 * lengthOf(scenario.env['DROVER_VERIFY_TIMEOUT'] ?? '15m')
  const envs = [
    { name: 'SLOW_NODE', value: d.pick(scenario.machines).name },
    { name: 'SLOW_MS', value: String(slowMs) },
  ]
  const upgrade = { ...script(OS_PATCH, 'run'), envs }
  return withScripts(scenario, ({ spec }) => ({
    ...spec,
    nodeSelector: {},
    jobActiveDeadlineSecs: 0,
    upgrade,
  }))
}

/**
 * A script schedules a reboot and exits with 0, so the machine goes down a minute after its Job has
 * succeeded.
 */
export function withScheduledReboot(_d: Dice, scenario: Scenario): Scenario {
  if (scenario.machines.length > MAX_MACHINES.reboot || !isUnchanged(scenario)) return scenario
  const changed = withScripts(scenario, (plan) => ({
    ...draining(plan),
    nodeSelector: {},
    upgrade: script('alpine', PATCH_AND_REBOOT),
  }))
  return changed === scenario ? scenario : withPods(changed, 'web')
}

/** A script runs in the upgrade image of RKE2 or K3s, because that has a shell. */
export function withOwnCommand(d: Dice, scenario: Scenario): Scenario {
  if (!isUnchanged(scenario)) return scenario
  const reboots = scenario.machines.length <= MAX_MACHINES.reboot && d.chance(0.3)
  return withScripts(scenario, ({ spec }) => ({
    ...spec,
    ...ownCommand(d, scenario, reboots ? PATCH_AND_REBOOT : PATCH),
  }))
}

/**
 * The version is free-form, or one that a Kubernetes upgrade would find done, refuse as a
 * downgrade, or refuse as too large a step.
 */
function ownCommand(d: Dice, { machines }: Scenario, text: string): PlanObject['spec'] {
  const [distro, suffix] =
    machines[0]?.version.includes('+k3s') === true ? ['k3s', 'k3s1'] : ['rke2', 'rke2r1']
  const version = d.pick([
    'patch-day-12',
    `v1.33.3+${suffix}`,
    `v1.33.3+${suffix}`,
    `v1.31.1+${suffix}`,
    `v1.36.0+${suffix}`,
  ])
  const tag = !version.startsWith('v') || d.chance(0.3) ? `:v1.33.0-${suffix}` : ''
  return { version, upgrade: script(`rancher/${distro}-upgrade${tag}`, text) }
}

/** No function of this file has replaced the scripts yet. */
const isUnchanged = ({ likeness = [] }: Scenario): boolean =>
  !likeness.some((name) => name === 'no deadline' || name === 'scheduled reboot')

/**
 * All Plans drain, one of them reboots, and no other node can take the pods of the first machine:
 * there is none, or the others are tainted or cordoned. Some are cordoned only while a
 * PodDisruptionBudget blocks the drain.
 */
export function withNoSpareNode(d: Dice, scenario: Scenario): Scenario {
  if (scenario.likeness?.some((name) => name === 'recommended' || name === 'no deadline') === true)
    return scenario
  const others = d.pick([
    'none',
    'none',
    'tainted',
    'cordoned',
    'cordoned later',
    'cordoned later',
  ] as const)
  const small = withoutMachines(
    scenario,
    others === 'none' ? 1 : d.int(2, 3),
    scenario.machines.length,
  )
  const reboot = d.pick([
    { upgrade: script(REBOOT, 'run') },
    { upgrade: script('alpine', PATCH_AND_REBOOT) },
    ownCommand(d, scenario, PATCH_AND_REBOOT),
  ])
  const plans = (small.plans.some(isScript) ? small.plans : [...small.plans, REBOOT_PLAN]).map(
    (plan) => ({
      ...plan,
      spec: { ...draining(plan), ...(isScript(plan) ? { ...reboot, nodeSelector: {} } : {}) },
    }),
  )
  const atMs = others === 'cordoned' ? 0 : Math.min(d.int(1, 4) * MINUTE, scenario.calmMs / 2)
  const cordons = [...small.machines.keys()]
    .slice(1)
    .map((machine): Happening => ({ atMs, action: { do: 'cordon', machine } }))
  const changed = {
    ...small,
    plans,
    machines: small.machines.map((spec, index) =>
      others === 'tainted' && index > 0 ? tainted(spec) : spec,
    ),
    happenings: [...(others.startsWith('cordoned') ? cordons : []), ...small.happenings].toSorted(
      (a, b) => a.atMs - b.atMs,
    ),
  }
  return withPods(
    changed,
    'database',
    others === 'cordoned later' ? { minAvailable: small.machines.length } : {},
  )
}

const tainted = (spec: MachineSpec): MachineSpec => ({
  ...spec,
  taints: [{ key: 'dedicated', value: 'db', effect: 'NoSchedule' }],
})

const REBOOT_PLAN: PlanObject = {
  apiVersion: 'upgrade.cattle.io/v1',
  kind: 'Plan',
  metadata: { name: 'reboot', namespace: NAMESPACE },
  spec: { concurrency: 1, version: '2026-01', upgrade: script(REBOOT, 'run') },
}

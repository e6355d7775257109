/**
 * Random clusters of the simulation, without its faults, in which a second rollout is foretold and
 * then takes place.
 */
import { type Rehearsal, rehearse } from '../../../../src/inspect/rehearsal/rehearse.ts'
import { readSnapshot } from '../../../../src/inspect/rehearsal/snapshot.ts'
import { runController } from '../../../../src/controller/run.ts'
import { createSandbox, type Sandbox } from '../../../../src/sandbox/cluster.ts'
import { apply } from '../../../../src/sandbox/standard-cluster.ts'
import { buildCluster } from '../../../simulation/build.ts'
import { slotsOf } from '../../../simulation/checkers/seen.ts'
import { registerPrograms } from '../../../simulation/programs.ts'
import type { PlanObject, PolicyObject, Scenario } from '../../../simulation/scenario.ts'
import { makeScenario } from '../../../simulation/world.ts'
import { CONTROLLER, settingsFor } from '../../../support/controller/harness.ts'
import { PLANS } from '../../../support/names.ts'
import { HOUR } from '../../../support/time.ts'

const MAX_MACHINES = 9

/** `from` names the version in the first rollout, `to` that in the second. */
interface Version {
  readonly from: string
  readonly to: string
}

/**
 * The first worlds that are small and whose Plans do not compete: which of two Plans gets a node
 * that both want depends on milliseconds. What can stop a rollout for good is left out, too.
 */
export function* calmWorlds(): Generator<Scenario> {
  for (let seed = 1; ; seed++) {
    const scenario = makeScenario(seed)
    const alone =
      scenario.plans.length === 1 ||
      scenario.plans.every(({ metadata }) => /^(server|agent)-plan$/.test(metadata.name))
    if (!alone || scenario.machines.length > MAX_MACHINES) continue
    yield {
      ...scenario,
      machines: scenario.machines.map((machine) => ({
        ...machine,
        version: `v1.33.3+${machine.version.replace(/.*\+/, '')}`,
      })),
      workloads: scenario.workloads.filter(({ minAvailable }) => minAvailable === undefined),
      plans: scenario.plans.map((plan) => calmPlan(plan, versionOf(plan, scenario).from)),
      policies: scenario.policies.map(calmPolicy),
      batches: [],
      leftovers: [],
      surroundings: {},
    }
  }
}

function versionOf({ spec }: PlanObject, { machines }: Scenario): Version {
  const given = spec['version']
  if (typeof given === 'string' && !given.startsWith('v')) return { from: given, to: `${given}-2` }
  const suffix = machines[0]?.version.replace(/.*\+/, '')
  return { from: `v1.33.4+${suffix}`, to: `v1.33.5+${suffix}` }
}

function calmPlan(plan: PlanObject, version: string): PlanObject {
  const {
    channel: _channel,
    window: _window,
    jobActiveDeadlineSecs: _deadline,
    drain,
    ...spec
  } = plan.spec
  const {
    timeout: _timeout,
    ignoreDaemonSets: _daemonSets,
    ...rest
  } = (drain ?? {}) as Readonly<Record<string, unknown>>
  return {
    ...plan,
    spec: {
      ...spec,
      version,
      concurrency: Number(spec['concurrency']) || 2,
      tolerations: [{ operator: 'Exists' }],
      ...(drain === undefined ? {} : { drain: { ...rest, force: true } }),
    },
  }
}

/** Budgets, waves, soaks, retries and rules for drains stay. */
function calmPolicy(policy: PolicyObject): PolicyObject {
  const kept = [
    'planNames',
    'planSelector',
    'soak',
    'failure',
    'verify',
    'after',
    'versionPath',
    'drain',
  ]
  const { budget, waves } = policy.spec as {
    budget?: { maxUnavailable?: unknown }
    waves?: readonly { approval?: string }[]
  }
  return {
    ...policy,
    spec: {
      ...Object.fromEntries(Object.entries(policy.spec).filter(([field]) => kept.includes(field))),
      ...(budget === undefined
        ? {}
        : { budget: budget.maxUnavailable === 0 ? { maxUnavailable: 1 } : budget }),
      ...(waves === undefined
        ? {}
        : { waves: waves.map(({ approval: _approval, ...wave }) => wave) }),
    },
  }
}

export interface Compared {
  readonly foretold: Rehearsal
  /** When the last node was done, by the wall clock. */
  readonly endedMs: number
  /**
   * Nodes in the order in which they were taken, by Plan and role: servers and agents of one Plan
   * advance side by side.
   */
  readonly order: { readonly foretold: readonly string[]; readonly real: readonly string[] }
}

export async function compare(scenario: Scenario): Promise<Compared> {
  const sandbox = createSandbox({ seed: scenario.seed, heartbeatMs: 20_000 })
  try {
    registerPrograms(sandbox.programs)
    await buildCluster(sandbox, scenario)
    const settings = settingsFor(scenario.env)
    sandbox.spawn((process, signal) => runController(process, settings, signal), {
      name: 'drover-1',
      user: CONTROLLER,
    })
    await sandbox.run(() => false, 5_000)
    for (const plan of scenario.plans) await sandbox.finish(apply(sandbox, plan))
    await completion(sandbox, scenario, 1)
    await sandbox.run(() => false, 60_000)

    const began = sandbox.history.length
    for (const plan of scenario.plans)
      await edit(
        sandbox,
        plan,
        versionOf({ ...plan, spec: { version: plan.spec['version'] } }, scenario).to,
      )
    const foretold = rehearse(
      await sandbox.finish(readSnapshot(sandbox.process('operator'), settings)),
    )
    await completion(sandbox, scenario, 2)
    return { foretold, ...whatHappened(sandbox, began, foretold) }
  } finally {
    await sandbox.stop()
  }
}

async function completion(
  sandbox: Sandbox,
  { seed, plans }: Scenario,
  generation: number,
): Promise<void> {
  const ended = await sandbox.run(
    () =>
      plans.every(({ metadata }) => {
        const { status } = sandbox.server.peek(
          'plans.upgrade.cattle.io',
          metadata.name,
          metadata.namespace,
        ) as unknown as PlanSeen
        const complete = status?.conditions?.some(
          ({ type, status: is }) => type === 'Complete' && is === 'True',
        )
        return complete === true && (status?.observedGeneration ?? 0) >= generation
      }),
    6 * HOUR,
  )
  if (!ended) throw new Error(`seed ${seed}: rollout ${generation} has not ended`)
}

interface PlanSeen {
  readonly status?: {
    readonly applying?: readonly string[]
    readonly observedGeneration?: number
    readonly conditions?: readonly { readonly type: string; readonly status: string }[]
  }
}

async function edit(sandbox: Sandbox, { metadata }: PlanObject, version: string): Promise<void> {
  const request = {
    method: 'PATCH',
    path: `${PLANS}/${metadata.name}`,
    body: { spec: { version } },
    contentType: 'application/merge-patch+json',
  } as const
  await sandbox.finish(sandbox.as('admin').send(request, new AbortController().signal))
}

const laneOf = (plan: string, node: string): string =>
  `${plan} ${node.startsWith('server') ? 'servers' : 'agents'}`

function whatHappened(
  { history }: Sandbox,
  began: number,
  { upgrades }: Rehearsal,
): Pick<Compared, 'endedMs' | 'order'> {
  const foretold = upgrades.map(({ plan, node }) => `${laneOf(plan, node)}: ${node}`)
  const real: string[] = []
  let endedMs = 0
  for (const { at, ref, before, after } of history.slice(began)) {
    if (after === undefined) continue
    const record = (object: typeof after | undefined): string =>
      object?.metadata.annotations?.['drover.io/node-upgrade'] ?? ''
    if (
      ref.resource === 'nodes' &&
      record(before).includes('"work"') &&
      !record(after).includes('"work"')
    )
      endedMs = at
    if (ref.resource !== 'plans') continue
    const held = slotsOf(before as unknown as PlanSeen | undefined)
    const taken = slotsOf(after as unknown as PlanSeen).filter((node) => !held.includes(node))
    const claims = taken.map((node) => `${laneOf(`${ref.namespace}/${ref.name}`, node)}: ${node}`)
    // Nodes that are claimed in one write have no order.
    real.push(...claims.toSorted((a, b) => foretold.indexOf(a) - foretold.indexOf(b)))
  }
  const lane = (entry: string): string => entry.slice(0, entry.indexOf(':'))
  const byLane = (entries: readonly string[]): readonly string[] =>
    entries.toSorted((a, b) => lane(a).localeCompare(lane(b)))
  return { endedMs, order: { foretold: byLane(foretold), real: byLane(real) } }
}

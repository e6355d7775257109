/**
 * Worlds in which an operator rolls the Plans' release back, at any moment of its rollout.
 *
 * Besides all other checks, only the requested step may go back, servers need a snapshot, and the
 * release is not installed again.
 */
import { seededRandom } from '../../src/base/random.ts'
import { MINUTE } from '../support/time.ts'
import { redirectTo } from './channels.ts'
import type { SeenPlan } from './checkers/seen.ts'
import { isKnownImage } from './checkers/versions.ts'
import { type Dice, dice } from './dice.ts'
import {
  type Action,
  type Happening,
  NAMESPACE,
  type PlanObject,
  type Scenario,
} from './scenario.ts'
import { withoutMachines } from './shrink.ts'
import { person, type Stage } from './stage.ts'
import { withSupervisionOfSeed } from './supervision.ts'
import { makeScenario } from './world.ts'

/** These worlds have up to three rollouts, so they get few machines. */
const MOST = { server: 3, agent: 2 } as const

export function makeRollbackWorld(seed: number): Scenario {
  const d = dice(seededRandom(seed ^ 0xbac))
  const world = smaller(worldWithUpgrade(d))
  const suffix = world.machines[0]?.version.replace(/.*\+/, '') ?? ''
  // Servers must refuse to go back from the next minor version.
  const [to, from, next] = (
    d.chance(0.9) ? ['v1.33.3', 'v1.33.4', 'v1.33.5'] : ['v1.32.3', 'v1.33.4', 'v1.33.5']
  ).map((core) => `${core}+${suffix}`) as [string, string, string]
  const urls = Object.keys(world.channels)
  const options = d.pick(['', '', '/window', '/skip-gates'])
  const request = world.plans
    .filter(installs)
    .map(({ metadata }): Action => ({ do: 'rollBack', plan: metadata.name, from, to, options }))
  const delayMs = d.pick([0, 50, 2_000, 20_000, 2 * MINUTE, 6 * MINUTE])
  const gapMs = d.pick([0, 0, 30_000])
  const fixAtMs = delayMs + d.int(0, 15) * MINUTE
  const happenings: Happening[] = [
    { atMs: delayMs, action: { do: 'etcdSnapshot', usable: d.chance(0.8) } },
    ...request.map((action, index) => ({ atMs: delayMs + index * gapMs, action })),
    ...(d.chance(0.5) ? urls : []).map(
      (url): Happening => ({
        atMs: fixAtMs,
        action: { do: 'moveChannel', url, answer: redirectTo(next) },
      }),
    ),
  ]
  const until = d.pick(['begin', 'first', 'first', 'done'] as const)
  const bad: Action = {
    do: 'badRelease',
    version: from,
    how: d.pick(['crash', 'apiServer', 'kube-proxy']),
  }
  const first: readonly Action[] = [
    { do: 'awaitRollout', version: from, until, happenings },
    ...(d.chance(0.1) ? [bad] : []),
  ]
  // Long enough for crashes and faults during the rollback.
  const calmMs = Math.max(world.calmMs, d.int(12, 25) * MINUTE)
  // The operator also gives up on a rollout that has not got that far.
  const latestMs = Math.floor(calmMs * (0.3 + 0.5 * d.random()))
  return withSupervisionOfSeed({
    ...world,
    seed,
    machines: world.machines.map((spec) => ({ ...spec, version: to })),
    plans: world.plans.map((plan) =>
      installs(plan) && plan.spec['version'] !== undefined
        ? { ...plan, spec: { ...plan.spec, version: from } }
        : plan,
    ),
    channels: Object.fromEntries(urls.map((url) => [url, redirectTo(from)])),
    surroundings: { ...world.surroundings, snapshots: true },
    calmMs,
    happenings: [
      ...first.map((action) => ({ atMs: 0, action })),
      ...request.map((action) => ({ atMs: latestMs, action })),
      ...world.happenings.filter(({ action }) => !choosesVersion(action)),
    ],
  })
}

/** Mostly RKE2, because K3s can go back only with supervision. */
function worldWithUpgrade(d: Dice): Scenario {
  const mayBeK3s = d.chance(0.2)
  for (;;) {
    const world = makeScenario(d.int(0, 2 ** 30))
    if (world.plans.some(installs) && (mayBeK3s || world.machines[0]?.version.includes('rke2')))
      return world
  }
}

function smaller(world: Scenario): Scenario {
  const { length } = world.machines
  const servers = world.machines.filter(({ role }) => role === 'server').length
  const fewer = withoutMachines(world, Math.min(servers + MOST.agent, length), length)
  return withoutMachines(fewer, Math.min(MOST.server, servers), servers)
}

function installs({ spec }: PlanObject): boolean {
  const { image } = spec['upgrade'] as { readonly image: string }
  return isKnownImage(image) && !image.includes(':')
}

const choosesVersion = (action: Action): boolean =>
  action.do === 'moveChannel' || (action.do === 'editPlan' && 'version' in action.spec)

/** Writes what `drover rollback` writes. */
export function rollBack(stage: Stage, action: Extract<Action, { do: 'rollBack' }>): void {
  const { plan: name, from, to, options } = action
  const plan = stage.sandbox.server.peek('plans.upgrade.cattle.io', name, NAMESPACE)
  const isPinned = (plan as SeenPlan | undefined)?.spec.version !== undefined
  person(stage, {
    method: 'PATCH',
    path: `/apis/upgrade.cattle.io/v1/namespaces/${NAMESPACE}/plans/${name}`,
    body: {
      metadata: { annotations: { 'drover.io/rollback': `${from}>${to}${options}` } },
      ...(isPinned ? { spec: { version: to } } : {}),
    },
    contentType: 'application/merge-patch+json',
  })
}

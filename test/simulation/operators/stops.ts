/** No node starts after a stop, and no one-way step begins while its request's damage stands. */
import type { Damage } from './damage.ts'
import type { NodeStart } from './ledger.ts'
import type { Order } from './orders.ts'
import { RESTART_PLAN } from './plans.ts'
import { timeOfDay } from './time.ts'

/** A Job may already be on its way when the stop is written. */
const IN_FLIGHT_MS = 1000
/** Within a step, Drover finds crashes with two reads, and repeats each every 30 seconds. */
const NOTICE_MS = 65_000

const LIFTED_BY: Partial<Record<Order['kind'], readonly Order['kind'][]>> = {
  Pause: ['EndPause'],
  Abort: ['EndAbort', 'Request'],
  Restore: ['Retry', 'Request'],
}

export interface Past {
  readonly orders: readonly Order[]
  readonly damage: readonly Damage[]
}

export const findStartsAfterStop = (starts: readonly NodeStart[], past: Past): string[] =>
  starts.flatMap((start) => [
    ...stopsBefore(start, past.orders).map(
      ({ kind, at }) => `${startText(start)} despite the ${kind.toLowerCase()} at ${timeOfDay(at)}`,
    ),
    // A node that is in progress finishes, so its cordon counts.
    ...damageBefore(start, past)
      .filter(({ kind, from }) => kind === 'Applications' && from + NOTICE_MS < start.cordonedAt)
      .map((damage) => `${startText(start)} ${damageText(damage)}`),
  ])

export const findStepsOverDamage = (starts: readonly NodeStart[], past: Past): string[] =>
  starts
    .filter(({ isOneWay }) => isOneWay)
    .flatMap((start) =>
      damageBefore(start, past).map((damage) => `${startText(start)} ${damageText(damage)}`),
    )

function stopsBefore(start: NodeStart, orders: readonly Order[]): Order[] {
  const earlier = orders.filter(({ plan, at }) => plan === start.plan && at <= start.at)
  return earlier.filter((stop) => {
    const lifts = LIFTED_BY[stop.kind]
    if (lifts === undefined || stop.at + IN_FLIGHT_MS > start.at) return false
    return !earlier.some(({ kind, at }) => lifts.includes(kind) && at > stop.at)
  })
}

/** A restart is a request of its own. */
const damageBefore = ({ plan, at }: NodeStart, past: Past): Damage[] =>
  plan === RESTART_PLAN ? [] : standingDamage(past, at)

/** What the current request has broken, unless it is repaired or an operator has accepted it. */
export function standingDamage({ orders, damage }: Past, now: number): Damage[] {
  const isOrdered = (wanted: Order['kind'], since: number): boolean =>
    orders.some(
      ({ kind, plan, at }) => kind === wanted && plan !== RESTART_PLAN && at > since && at <= now,
    )
  return damage.filter(({ kind, causedAt, from, until = Number.POSITIVE_INFINITY }) => {
    if (now < from || now >= until || isOrdered('Request', causedAt)) return false
    // A retry accepts broken applications. A broken node only gets another attempt.
    return kind !== 'Applications' || !isOrdered('Retry', from)
  })
}

const startText = ({ machine, plan, version, at }: NodeStart): string =>
  `${plan} started ${version} on ${machine} at ${timeOfDay(at)}`

export const damageText = ({ subject, release, from }: Damage): string =>
  `although ${release} broke ${subject} at ${timeOfDay(from)}`

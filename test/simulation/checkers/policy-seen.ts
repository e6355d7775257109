import { rollbackOf, type SeenRollback } from './rollback-seen.ts'
import { type Meta, type SeenPlan, type Selector, selects } from './seen.ts'

/**
 * RolloutPolicies as the judge reads them: written anew from docs/policies.md, with only the fields
 * that these worlds use.
 */
export interface SeenPolicy {
  readonly metadata: Meta
  readonly spec?: {
    readonly planNames?: readonly string[]
    readonly planSelector?: Selector
    readonly paused?: boolean
    readonly budget?: {
      readonly maxUnavailable?: Share
      readonly spread?: readonly {
        readonly topologyKey: string
        readonly maxUnavailable?: Share
        readonly domains?: string
      }[]
    }
    readonly after?: readonly string[]
    readonly windows?: readonly SeenWindow[]
    readonly exclusions?: readonly { readonly from: string; readonly to: string }[]
    readonly waves?: readonly SeenWave[]
    readonly release?: SeenRelease
    readonly health?: { readonly onDegraded?: string }
    readonly versionPath?: {
      readonly allow?: readonly string[]
      readonly stepThroughMinors?: boolean
    }
    readonly failure?: {
      readonly retries?: number
      readonly maxFailures?: Share
      readonly uncordonOnFailure?: string
      readonly backoff?: { readonly base?: string; readonly cap?: string }
    }
    readonly verify?: { readonly reboot?: string }
    readonly drain?: SeenDrain
    readonly gates?: readonly SeenGate[]
    readonly hooks?: Readonly<
      Partial<
        Record<
          'before' | 'after',
          readonly { readonly name: string; readonly ackAnnotation: string }[]
        >
      >
    >
    readonly coordinate?: { readonly kured?: boolean }
    readonly etcdSnapshot?: { readonly policy?: string; readonly maxAge?: string }
  }
}

export interface SeenRelease {
  readonly minAge?: string
  readonly stagger?: string
  readonly minorsBehind?: number
  readonly block?: readonly string[]
  readonly soak?: string
}

/** These worlds use only gates on a ConfigMap's state, which must be one of the listed values. */
export interface SeenGate {
  readonly name: string
  readonly at: readonly string[]
  readonly object?: {
    readonly namespace: string
    readonly name: string
    readonly expect: readonly { readonly values: readonly string[] }[]
  }
  readonly stableFor?: string
  readonly timeout?: string
  readonly onTimeout?: string
}

export interface SeenDrain {
  readonly timeout?: string
  readonly onTimeout?: string
  readonly maxBlockedNodes?: Share
  readonly rules?: readonly {
    readonly podSelector?: Selector
    readonly behavior?: string
    readonly order?: number
    readonly timeout?: string
  }[]
}

type Share = number | string

interface SeenWindow {
  readonly start: string
  readonly duration: string
  readonly timeZone?: string
}

export interface SeenWave {
  readonly name: string
  readonly size?: Share
  readonly nodeSelector?: Selector
  readonly maxUnavailable?: Share
  readonly soak?: string
  readonly approval?: string
}

/** What governs a Plan. */
export type Rule =
  | { readonly kind: 'none' }
  /** `among`: all policies of the namespace at that time. */
  | { readonly kind: 'policy'; readonly policy: SeenPolicy; readonly among: readonly SeenPolicy[] }
  | { readonly kind: 'conflict' | 'unreadable'; readonly why: string }

/**
 * A policy that names the Plan goes before one that selects it, which goes before the one called
 * `default`. Two of the same rank conflict.
 */
export function ruleFor(plan: SeenPlan, policies: Iterable<SeenPolicy>): Rule {
  const meant = [...policies].filter(
    ({ metadata }) => metadata.namespace === plan.metadata.namespace,
  )
  const tests = [
    ({ spec }: SeenPolicy) => spec?.planNames?.includes(plan.metadata.name) === true,
    ({ spec }: SeenPolicy) => selects(spec?.planSelector, plan.metadata.labels ?? {}),
    ({ metadata }: SeenPolicy) => metadata.name === 'default',
  ]
  for (const test of tests) {
    const found = meant.filter(test)
    const [policy] = found
    if (policy === undefined) continue
    const names = found.map(({ metadata }) => metadata.name)
    if (found.length > 1)
      return { kind: 'conflict', why: `${names.join(' and ')} contradict each other` }
    const window = policy.spec?.windows?.find((one) => !isReadable(one))
    if (window !== undefined)
      return { kind: 'unreadable', why: `a window of ${names[0]} cannot be read` }
    const waveless =
      (policy.spec?.waves ?? []).length === 0 &&
      policy.spec?.gates?.some(({ at }) => at.includes('WaveEnd')) === true
    if (waveless)
      return { kind: 'unreadable', why: `${names[0]} has a gate at the end of waves, but no waves` }
    return { kind: 'policy', policy: forRollback(policy, rollbackOf(plan)), among: meant }
  }
  return { kind: 'none' }
}

/** What docs/rollback.md says that a rollback does not wait for. */
function forRollback(policy: SeenPolicy, rollback: SeenRollback | undefined): SeenPolicy {
  if (rollback === undefined) return policy
  const { waves = [], gates = [], windows = [] } = policy.spec ?? {}
  const skipped = [
    'PlanStart',
    'WaveEnd',
    ...(rollback.options.includes('skip-gates') ? ['NodeStart', 'NodeEnd'] : []),
  ]
  const spec = {
    ...policy.spec,
    health: {},
    windows: rollback.options.includes('window') ? windows : [],
    waves: waves.map(({ soak: _soak, approval: _approval, ...wave }) => wave),
    gates: gates.map((gate) => ({ ...gate, at: gate.at.filter((at) => !skipped.includes(at)) })),
  }
  return { ...policy, spec }
}

/** A number, or a percentage that is rounded down to at least 1, unless it is 0 %. */
export function shareOf(value: Share, all: number): number {
  if (typeof value === 'number' || !value.endsWith('%')) return Number(value)
  const percent = Number(value.slice(0, -1))
  return percent === 0 ? 0 : Math.max(1, Math.floor((all * percent) / 100))
}

/** Parses a duration such as `1h30m` into milliseconds. */
export function lengthOf(text: string): number {
  const unit: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1000 }
  return [...text.matchAll(/(\d+)([hms])/g)].reduce(
    (sum, [, count, name]) => sum + Number(count) * (unit[name ?? ''] ?? 0),
    0,
  )
}

/** Returns true when the policy's windows and exclusions allow admissions at that time. */
export function isOpen({ spec }: SeenPolicy, wall: number): boolean {
  if (
    (spec?.exclusions ?? []).some(
      ({ from, to }) => Date.parse(from) <= wall && wall < Date.parse(to),
    )
  )
    return false
  const windows = spec?.windows ?? []
  return windows.length === 0 || windows.some((window) => isInside(window, wall))
}

/**
 * The cron expressions of these worlds use only minutes (all, every n-th, or one), hours (all or
 * one), and at most one day of the week.
 */
const CRON = /^(?:(\d+)|\*(?:\/(\d+))?) (?:(\d+)|\*) \* \* (?:\*|([A-Z]{3}))$/

const DAYS = ['THU', 'FRI', 'SAT', 'SUN', 'MON', 'TUE', 'WED']

function isReadable({ start, timeZone }: SeenWindow): boolean {
  return CRON.test(start) && aheadOfUTC(timeZone ?? 'UTC', 0) !== undefined
}

function isInside({ start, duration, timeZone }: SeenWindow, wall: number): boolean {
  const [, minute, every, hour, day] = CRON.exec(start) ?? []
  const length = lengthOf(duration)
  const there = wall + (aheadOfUTC(timeZone ?? 'UTC', wall) ?? 0)
  for (let at = Math.floor(there / 60_000); there - at * 60_000 < length; at -= 1) {
    const ofDay = at % 1440
    const right =
      minute === undefined ? (ofDay % 60) % Number(every ?? 1) === 0 : ofDay % 60 === Number(minute)
    // Time begins on a Thursday.
    if (
      right &&
      (hour === undefined || Math.floor(ofDay / 60) === Number(hour)) &&
      (day === undefined || DAYS[Math.floor(at / 1440) % 7] === day)
    )
      return true
  }
  return false
}

const formats = new Map<string, Intl.DateTimeFormat>()

/**
 * The time zone's offset in milliseconds, rounded to whole hours. Undefined when the time zone does
 * not exist.
 */
function aheadOfUTC(timeZone: string, wall: number): number | undefined {
  try {
    const format =
      formats.get(timeZone) ??
      new Intl.DateTimeFormat('en', { timeZone, hour: 'numeric', hourCycle: 'h23' })
    formats.set(timeZone, format)
    const there = Number(format.format(wall))
    return (((there - Math.floor(wall / 3_600_000) + 12 + 24 * 1_000_000) % 24) - 12) * 3_600_000
  } catch {
    return undefined
  }
}

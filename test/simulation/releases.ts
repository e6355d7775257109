/**
 * Worlds in which Plans follow a release channel unattended: releases appear and are withdrawn, and
 * policies say which of them to take, and when.
 */
import { rolloutPolicy } from '../support/policy.ts'
import { MINUTE } from '../support/time.ts'
import { withAddOns } from './add-ons.ts'
import { redirectTo } from './channels.ts'
import { isKnownImage } from './checkers/versions.ts'
import type { Dice } from './dice.ts'
import { WINDOWS } from './policies.ts'
import type {
  Action,
  ChannelAnswer,
  Happening,
  PlanObject,
  PolicyObject,
  Scenario,
} from './scenario.ts'
import { withoutMachines } from './shrink.ts'

const CHANNELS = 'https://update.example.org/v1-release/channels'

const STABLE = `${CHANNELS}/stable`

/** These worlds have several rollouts, so they get few machines. */
const MOST = { server: 3, agent: 2 } as const

/** Long enough for a controller to ask the channel and to confirm its answer. */
const CONFIRMED_MS = 200_000

/** More than a Plan stores. */
const FLOOD = 15

/** The minor versions of a world. Those before v1.33 keep clear of the step to etcd 3.6. */
interface Minors {
  readonly cluster: number
  readonly stable: number
  readonly behind: number
}

const PATCHES: Minors = { cluster: 33, stable: 33, behind: 0 }

const MINORS: readonly Minors[] = [
  ...Array.from({ length: 6 }, () => PATCHES),
  { cluster: 30, stable: 31, behind: 1 },
  { cluster: 30, stable: 31, behind: 2 },
  { cluster: 30, stable: 32, behind: 1 },
  { cluster: 30, stable: 32, behind: 0 },
  { cluster: 29, stable: 32, behind: 1 },
]

/** What the channel server does, and what operators do about it. */
interface Story {
  readonly channels: Scenario['channels']
  readonly happenings: readonly Happening[]
  /** The releases that the Plans may take, in the order of their appearance. */
  readonly releases: readonly string[]
  /** A release is withdrawn when its first node has begun. */
  readonly needsSlowRollout: boolean
}

export function withReleases(d: Dice, before: Scenario): Scenario {
  const names = before.plans.filter(installs).map(({ metadata }) => metadata.name)
  // Other kinds have made their Plans for a purpose.
  if (names.length === 0 || before.likeness !== undefined) return before
  const scenario = smaller(before)
  const suffix = scenario.machines[0]?.version.replace(/.*\+/, '') ?? ''
  const name = (minor: number, patch: number) => `v1.${minor}.${patch}+${suffix}`
  const minors = d.pick(MINORS)
  const isFlood = minors === PATCHES && d.chance(0.08)
  const story = isFlood ? flood(name) : tell(d, minors, name, names)
  const steps = minors.stable - minors.behind > minors.cluster + 1
  const isFree = minors === PATCHES && !isFlood && scenario.policies.length === 0 && d.chance(0.25)
  const rules = {
    release: isFlood ? { block: story.releases } : makeRules(d, minors, story),
    ...(steps ? { versionPath: { stepThroughMinors: true } } : {}),
    ...(story.needsSlowRollout ? { soak: '3m' } : {}),
    ...(d.chance(0.15) ? { windows: WINDOWS } : {}),
  }
  const policies = isFree ? [] : withRules(scenario.policies, rules)
  const happenings = [
    ...scenario.happenings.filter(({ action }) => !choosesVersion(action)),
    ...story.happenings,
    ...(d.chance(0.15) ? blockLater(d, policies, story) : []),
  ].toSorted((a, b) => a.atMs - b.atMs)
  const made = {
    ...scenario,
    machines: scenario.machines.map((spec) => ({ ...spec, version: name(minors.cluster, 3) })),
    plans: scenario.plans.map((plan) => (installs(plan) ? following(plan, story) : plan)),
    policies,
    leftovers: [],
    channels: story.channels,
    happenings,
    calmMs: Math.max(scenario.calmMs, ...story.happenings.map(endOf)),
  }
  return !isFlood && d.chance(0.65) ? withAddOns(d, made, story.releases) : made
}

/** The calm would undo a pause early. */
const endOf = ({ atMs, action }: Happening): number =>
  atMs + (action.do === 'annotatePlan' ? (action.undoAfterMs ?? 0) : 0)

/** The image has no tag, so it installs the Plan's version. */
function installs({ spec }: PlanObject): boolean {
  const { image } = spec['upgrade'] as { readonly image: string }
  return isKnownImage(image) && !image.includes(':')
}

function following(plan: PlanObject, { needsSlowRollout }: Story): PlanObject {
  const { version: _version, ...spec } = plan.spec
  return {
    ...plan,
    spec: { ...spec, channel: STABLE, ...(needsSlowRollout && { concurrency: 1 }) },
  }
}

const choosesVersion = (action: Action): boolean =>
  action.do === 'moveChannel' || (action.do === 'editPlan' && 'version' in action.spec)

/** Servers come first in the list of machines. */
function smaller(scenario: Scenario): Scenario {
  const { length } = scenario.machines
  const servers = scenario.machines.filter(({ role }) => role === 'server').length
  const fewer = withoutMachines(scenario, Math.min(servers + MOST.agent, length), length)
  return withoutMachines(fewer, Math.min(MOST.server, servers), servers)
}

function makeRules(d: Dice, { behind }: Minors, { releases }: Story): object {
  const blocked = d.pick(releases)
  return {
    minAge: d.pick(['0s', '4m', '8m', '8m']),
    ...(d.chance(0.35) ? { stagger: d.pick(['2m', '6m']) } : {}),
    ...(behind > 0 ? { minorsBehind: behind } : {}),
    ...(d.chance(0.3) ? { block: [d.pick([blocked, blocked.replace(/\+.*/, '')])] } : {}),
  }
}

function withRules(policies: readonly PolicyObject[], rules: object): readonly PolicyObject[] {
  const empty: PolicyObject = rolloutPolicy({})
  return (policies.length > 0 ? policies : [empty]).map((one) => ({
    ...one,
    spec: { ...one.spec, ...rules },
  }))
}

/** An operator hears of a bad release, which may be under way by then. */
function blockLater(d: Dice, policies: readonly PolicyObject[], story: Story): Happening[] {
  const atMs = d.int(1, 15) * MINUTE
  const spec = { release: { block: [d.pick(story.releases)] } }
  return policies.map(({ metadata }) => ({
    atMs,
    action: { do: 'editPolicy', policy: metadata.name, spec },
  }))
}

type Name = (minor: number, patch: number) => string

/** Releases in quick succession, all of which the policy blocks. */
function flood(name: Name): Story {
  const releases = Array.from({ length: FLOOD }, (_, i) => name(PATCHES.stable, 4 + i))
  return {
    channels: { [STABLE]: redirectTo(name(PATCHES.stable, 3)) },
    happenings: releases.map((version, i) => ({
      atMs: (i + 1) * CONFIRMED_MS,
      action: { do: 'moveChannel', url: STABLE, answer: redirectTo(version) },
    })),
    releases,
    needsSlowRollout: false,
  }
}

function tell(d: Dice, minors: Minors, name: Name, plans: readonly string[]): Story {
  const { cluster, stable } = minors
  const followed = Math.max(cluster, stable - minors.behind)
  const urlsOf = (minor: number) => [
    `${CHANNELS}/v1.${minor}`,
    ...(minor === stable ? [STABLE] : []),
  ]
  const channels: Record<string, ChannelAnswer> = {}
  const patches = new Map<number, number>()
  for (let minor = cluster; minor <= stable; minor += 1) {
    const patch = minor === cluster ? d.pick([3, 4]) : 1
    patches.set(minor, patch)
    for (const url of urlsOf(minor)) channels[url] = redirectTo(name(minor, patch))
  }
  const happenings: Happening[] = []
  const add = (atMs: number, ...actions: readonly Action[]) =>
    happenings.push(...actions.map((action) => ({ atMs, action })))
  const moves = (minor: number, patch: number) =>
    urlsOf(minor).map(
      (url) => ({ do: 'moveChannel', url, answer: redirectTo(name(minor, patch)) }) as const,
    )
  const releases = patches.get(followed) === 3 ? [] : [name(followed, patches.get(followed) ?? 0)]
  let needsSlowRollout = false
  let now = d.int(1, 4) * MINUTE
  for (let left = d.int(1, 2); left > 0; left -= 1) {
    // On the way through several minor versions, the intermediate ones get releases too.
    const minor = followed > cluster + 1 && d.chance(0.5) ? followed - 1 : followed
    const patch = (patches.get(minor) ?? 0) + 1
    const version = name(minor, patch)
    patches.set(minor, patch)
    releases.push(version)
    add(now, ...moves(minor, patch))
    const back = moves(minor, patch - 1)
    const fate = d.pick(['stays', 'stays', 'urgent', 'before', 'before', 'begin', 'done'] as const)
    if (fate === 'urgent')
      add(now + d.int(1, 5) * MINUTE, { do: 'startRelease', version, inWindow: d.chance(0.3) })
    if (fate === 'begin' || fate === 'done')
      add(now, {
        do: 'awaitRollout',
        version,
        until: fate,
        happenings: back.map((action) => ({ atMs: 0, action })),
      })
    if (fate === 'before') {
      const pause = { do: 'annotatePlan', annotation: 'paused', value: 'true' } as const
      add(now, ...plans.map((plan) => ({ ...pause, plan, undoAfterMs: 12 * MINUTE })))
      add(now + CONFIRMED_MS, ...back)
      now += 9 * MINUTE
    }
    needsSlowRollout ||= fate === 'begin'
    now += d.int(4, 12) * MINUTE
  }
  const url = followed === stable ? STABLE : `${CHANNELS}/v1.${followed}`
  const disturb = (answer: ChannelAnswer, ms: number) =>
    add(d.int(1, now / MINUTE) * MINUTE, { do: 'disturbChannel', url, answer, ms })
  if (d.chance(0.4)) disturb(redirectTo(name(followed, d.pick([0, 0, 9]))), d.int(1, 40) * 1000)
  if (d.chance(0.3))
    disturb(d.pick<ChannelAnswer>(['down', { status: 503, body: '' }]), d.int(2, 9) * MINUTE)
  return { channels, happenings, releases, needsSlowRollout }
}

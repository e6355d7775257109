/**
 * The timers of a reconcile. A timer is named by its kind and its subject. Nothing stops a timer:
 * it ends with the first reconcile that does not keep it, and only the methods named `keep…` do.
 * Only the leader has timers, so a new leader starts them all again.
 */
import { cachedByText, groupedBy } from '../../base/cached.ts'
import type { ClusterState, Moment } from './cluster-state.ts'

/**
 * A `WhileKept` timer measures how long something has been true without a break. Every reconcile
 * must keep it, so an early return above the call resets it.
 *
 * The others measure the time since something happened. Their subject is their owner, and they
 * last while any `keep…` call names that owner, with whatever kind.
 */
type Lifetime =
  | 'WhileKept'
  /** The Plan's key and hash. `status/durations.ts` keeps it while it records upgrades. */
  | 'WithRollout'
  /** `claimKey`. `stages/pick-nodes.ts` keeps it while the node is awaited or at a limit. */
  | 'WithCandidate'
  /** The Plan's key and the node's UID. `stages/pick-nodes.ts` keeps it when it checks the node. */
  | 'WithPlanNode'
  /** `claimOf`. `advanceBeforeStart` keeps it before any stage runs. */
  | 'WithClaim'
  /** `StartedUpgrade.key`. `advanceAfterStart` keeps it before any stage runs. */
  | 'WithUpgrade'

const LIFETIMES = {
  // A Plan and its status.
  blocker: 'WhileKept',
  noProgress: 'WhileKept',
  onlyLostNodes: 'WhileKept',
  stalled: 'WhileKept',
  notStalled: 'WhileKept',
  noNodeToTake: 'WhileKept',
  slotsChanged: 'WhileKept',
  statusChanged: 'WhileKept',
  recordingNotifications: 'WhileKept',
  channelFailing: 'WhileKept',
  crdsRead: 'WhileKept',
  awaitingLabel: 'WhileKept',

  // A node that waits for its turn.
  notReady: 'WhileKept',
  pulling: 'WhileKept',
  pullPodEnded: 'WhileKept',
  podUnscheduled: 'WhileKept',
  unknownClaim: 'WhileKept',
  replacedJob: 'WhileKept',
  recovered: 'WhileKept',
  retryWaiting: 'WhileKept',
  gateUnmet: 'WhileKept',
  gateMet: 'WhileKept',
  nodeEndGates: 'WhileKept',
  hookRequested: 'WhileKept',

  // A claim whose upgrade has not started.
  recordWritten: 'WhileKept',
  claimed: 'WhileKept',
  blocked: 'WhileKept',
  preparingAhead: 'WhileKept',
  prepareEnding: 'WhileKept',
  pullErrors: 'WhileKept',
  snapshotDue: 'WhileKept',
  cleared: 'WhileKept',
  jobCreated: 'WhileKept',
  jobStartedElsewhere: 'WhileKept',
  cordonedBeforeJob: 'WhileKept',

  // A drain.
  draining: 'WhileKept',
  podsListed: 'WhileKept',
  podsUnreadable: 'WhileKept',
  podSeen: 'WhileKept',
  podTerminating: 'WhileKept',
  podStuck: 'WhileKept',
  terminatingPods: 'WhileKept',
  evictionDue: 'WhileKept',
  neverEvictable: 'WhileKept',
  drained: 'WhileKept',

  // The workloads that a drain moves.
  recordingMoves: 'WhileKept',
  evictionGranted: 'WhileKept',
  podReady: 'WhileKept',
  unplaced: 'WhileKept',
  mayNeedUncordon: 'WhileKept',
  budgetsUnreadable: 'WhileKept',
  evictionsBlocked: 'WhileKept',
  turnUnused: 'WhileKept',
  replacementAwaited: 'WhileKept',
  strandedUnread: 'WhileKept',
  workloadStatus: 'WhileKept',
  podRetired: 'WhileKept',
  workloadShort: 'WhileKept',
  detachRefused: 'WhileKept',
  detachEnded: 'WhileKept',
  sparingDNS: 'WhileKept',
  returning: 'WhileKept',
  workloadAwaited: 'WhileKept',
  workloadReturned: 'WhileKept',
  workloadsFailing: 'WhileKept',

  // An upgrade that has started.
  started: 'WhileKept',
  jobEnding: 'WhileKept',
  jobEnded: 'WhileKept',
  jobGone: 'WhileKept',
  jobSuspended: 'WhileKept',
  idle: 'WhileKept',
  silent: 'WhileKept',
  back: 'WhileKept',
  podUnchanged: 'WhileKept',
  nodeReady: 'WhileKept',
  readyAtTarget: 'WhileKept',
  verified: 'WhileKept',
  healthy: 'WhileKept',
  controlPlaneDown: 'WhileKept',
  staticPodUnchanged: 'WhileKept',
  staticPodRunning: 'WhileKept',
  staticPodDown: 'WhileKept',
  leftNotReady: 'WhileKept',
  stillNotReady: 'WhileKept',

  // The network probe.
  probing: 'WhileKept',
  probeMissing: 'WhileKept',
  probeStarting: 'WhileKept',
  probeCrashed: 'WhileKept',

  // The check of a release's images.
  checkingImages: 'WhileKept',
  imagesMissing: 'WhileKept',

  // The cluster's health.
  baseline: 'WhileKept',
  faultSeen: 'WhileKept',
  faultUnexplained: 'WhileKept',
  faultGone: 'WhileKept',
  faultStep: 'WhileKept',
  faultAsBefore: 'WhileKept',
  failure: 'WhileKept',
  unsettled: 'WhileKept',
  addOnsUnreadable: 'WhileKept',
  serversDone: 'WhileKept',
  stepEnded: 'WhileKept',
  watching: 'WhileKept',

  // A time in the Plan's state (`stamps.ts`).
  stamp: 'WhileKept',

  // An event that is recorded once while its cause lasts.
  warned: 'WhileKept',

  // Something has happened.
  pullBegun: 'WithRollout',
  pullEnded: 'WithRollout',
  awaited: 'WithCandidate',
  podsAwaited: 'WithCandidate',
  passedOver: 'WithPlanNode',
  drainSkipped: 'WithClaim',
  drainIncomplete: 'WithClaim',
  volumesLeft: 'WithClaim',
  jobSeen: 'WithUpgrade',
  lost: 'WithUpgrade',
  waitsForEnd: 'WithUpgrade',
  durationNoted: 'WithUpgrade',
} as const satisfies Record<string, Lifetime>

export type TimerKind = keyof typeof LIFETIMES

type KindThatLasts<L extends Lifetime> = {
  [Kind in TimerKind]: (typeof LIFETIMES)[Kind] extends L ? Kind : never
}[TimerKind]

/** The owners of the other kinds are kept by their readers, with `keepOwnerAndPeek`. */
type KeptElsewhere = KindThatLasts<'WhileKept' | 'WithClaim' | 'WithUpgrade'>

export interface Timers {
  /** Starts the timer unless it runs, and keeps it until the next reconcile. */
  keepRunning(kind: TimerKind, subject: string): void
  /** Like `keepRunning`, and returns when the timer was started. */
  keepAndGetStart(kind: TimerKind, subject: string): Moment
  /**
   * Like `keepRunning`, and returns whether the timer has run for `ms`. If not, requests a
   * reconcile for that time.
   */
  keepAndCheckElapsed(kind: TimerKind, subject: string, ms: number): boolean
  /** Like `keepRunning`, and returns true if this reconcile starts the timer. */
  keepAndCheckNew(kind: TimerKind, subject: string): boolean
  /** Keeps the timers that last with this owner. Starts none, and keeps no `WhileKept` timer. */
  keepOwner(owner: string): void
  /** `keepOwner`, then `peek`. */
  keepOwnerAndPeek(kind: TimerKind, owner: string): Moment | undefined
  /** When the timer was started, if the last reconcile left it running. Keeps nothing. */
  peek(kind: KeptElsewhere, subject: string): Moment | undefined
  /** False when no timer's subject ends with this word. Faster than building a subject to peek. */
  mention(word: string): boolean
  /** The subjects of the timers of this kind that the last reconcile left running. */
  subjects(kind: TimerKind): string[]
  /** The keys of the timers that continue after this reconcile. */
  running(): ReadonlySet<string>
}

const timerKey = (kind: TimerKind, subject: string): string => `${kind} ${subject}`

const OWNED_KINDS: ReadonlySet<string> = new Set(
  Object.entries(LIFETIMES).flatMap(([kind, lifetime]) => (lifetime === 'WhileKept' ? [] : [kind])),
)

interface TimerName {
  readonly key: string
  readonly kind: string
  readonly subject: string
  readonly lastWord: string
}

/** Building and hashing these texts again would take a tenth of a reconcile. */
const nameOf = cachedByText(2048, (key): TimerName => {
  const space = key.indexOf(' ')
  const lastWord = key.slice(key.lastIndexOf(' ') + 1)
  return { key, kind: key.slice(0, space), subject: key.slice(space + 1), lastWord }
})

const keyAmong = (names: readonly TimerName[] | undefined, kind: TimerKind): string | undefined =>
  names?.find((name) => name.kind === kind)?.key

export function createTimers(
  { timers: since, now }: Pick<ClusterState, 'timers' | 'now'>,
  wakeAt: (mono: number) => void,
): Timers {
  const kept = new Set<string>()
  const keptOwners = new Set<string>()
  const earlier = Array.from(since.keys(), nameOf)
  const bySubject = groupedBy(earlier, ({ subject }) => subject)
  // Most of the thousands of nodes that a reconcile asks about have no timer at all.
  const lastWords = new Set(earlier.map(({ lastWord }) => lastWord))

  /** Returns the owner's timers that the last reconcile left running. */
  function keepOwner(owner: string): readonly TimerName[] | undefined {
    const names = bySubject.get(owner)
    if (names !== undefined) keptOwners.add(owner)
    return names
  }

  function keep(kind: TimerKind, subject: string): Moment | undefined {
    const key = keyAmong(keepOwner(subject), kind) ?? timerKey(kind, subject)
    kept.add(key)
    return since.get(key)
  }

  function startOf(key: string | undefined): Moment | undefined {
    return key === undefined ? undefined : since.get(key)
  }

  const timers: Timers = {
    mention: (word) => lastWords.has(word),
    peek: (kind, subject) => startOf(keyAmong(bySubject.get(subject), kind)),
    keepOwner,
    keepOwnerAndPeek: (kind, owner) => startOf(keyAmong(keepOwner(owner), kind)),
    keepRunning: keep,
    keepAndCheckNew: (kind, subject) => keep(kind, subject) === undefined,
    keepAndGetStart: (kind, subject) => keep(kind, subject) ?? now,
    keepAndCheckElapsed(kind, subject, ms) {
      const end = timers.keepAndGetStart(kind, subject).mono + ms
      if (now.mono < end && Number.isFinite(end)) wakeAt(end)
      return now.mono >= end
    },
    subjects: (kind) => earlier.filter((name) => name.kind === kind).map(({ subject }) => subject),
    running() {
      for (const { key, kind, subject } of earlier)
        if (OWNED_KINDS.has(kind) && keptOwners.has(subject)) kept.add(key)
      return kept
    },
  }
  return timers
}

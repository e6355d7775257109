/**
 * The timers of a reconcile. A timer is named by its kind and its subject. Only the leader keeps
 * timers, so a new leader starts them all again.
 */
import { cachedByText, groupedBy } from '../../base/cached.ts'
import type { ClusterState, Moment } from './cluster-state.ts'

/**
 * These measure how long something has been true without a break: they stop in the first reconcile
 * that does not read them.
 */
const CONTINUOUS = [
  // A Plan and its status.
  [
    'blocker',
    'noProgress',
    'onlyLostNodes',
    'stalled',
    'notStalled',
    'noNodeToTake',
    'slotsChanged',
    'statusChanged',
    'recordingNotifications',
    'channelFailing',
    'crdsRead',
    'awaitingLabel',
  ],
  // A node that waits for its turn.
  [
    'notReady',
    'pulling',
    'pullPodEnded',
    'podUnscheduled',
    'unknownClaim',
    'replacedJob',
    'recovered',
    'gateUnmet',
    'gateMet',
    'nodeEndGates',
    'hookRequested',
  ],
  // A claim whose upgrade has not started.
  [
    'recordWritten',
    'claimed',
    'blocked',
    'preparingAhead',
    'prepareEnding',
    'pullErrors',
    'snapshotDue',
    'cleared',
    'jobCreated',
    'jobStartedElsewhere',
    'cordonedBeforeJob',
  ],
  // A drain.
  [
    'draining',
    'podsListed',
    'podsUnreadable',
    'podSeen',
    'podTerminating',
    'podStuck',
    'terminatingPods',
    'neverEvictable',
    'drained',
  ],
  // The workloads that a drain moves.
  [
    'recordingMoves',
    'evictionGranted',
    'podReady',
    'unplaced',
    'mayNeedUncordon',
    'budgetsUnreadable',
    'evictionsBlocked',
    'turnUnused',
    'replacementAwaited',
    'strandedUnread',
    'workloadStatus',
    'podRetired',
    'workloadShort',
    'detachRefused',
    'detachEnded',
    'sparingDNS',
    'returning',
    'workloadAwaited',
    'workloadReturned',
    'workloadsFailing',
  ],
  // An upgrade that has started.
  [
    'started',
    'jobEnding',
    'jobEnded',
    'jobGone',
    'jobSuspended',
    'idle',
    'silent',
    'back',
    'podUnchanged',
    'nodeReady',
    'readyAtTarget',
    'verified',
    'healthy',
    'controlPlaneDown',
    'staticPodUnchanged',
    'staticPodRunning',
    'staticPodDown',
    'leftNotReady',
    'stillNotReady',
  ],
  // The network probe.
  ['probing', 'probeMissing', 'probeStarting', 'probeCrashed'],
  // The check of a release's images.
  ['checkingImages', 'imagesMissing'],
  // The cluster's health.
  [
    'baseline',
    'faultSeen',
    'faultUnexplained',
    'faultGone',
    'faultStep',
    'faultAsBefore',
    'failure',
    'unsettled',
    'addOnsUnreadable',
    'serversDone',
    'stepEnded',
    'watching',
  ],
  // A time in the persisted state (`stamps.ts`).
  ['stamp'],
  // An event that is recorded once while its cause lasts.
  ['warned'],
] as const

/**
 * These measure the time since something happened: they run for as long as any timer of their
 * subject is read, whatever code is skipped.
 */
const LASTING = [
  ['pullBegun', 'pullEnded', 'awaited', 'podsAwaited', 'passedOver'],
  [
    'drainSkipped',
    'drainIncomplete',
    'volumesLeft',
    'jobSeen',
    'lost',
    'waitsForEnd',
    'durationNoted',
  ],
] as const

export type TimerKind = (typeof CONTINUOUS | typeof LASTING)[number][number]

export interface Timers {
  /** Starts the timer unless it runs, for code that reads it elsewhere or in a later reconcile. */
  keepRunning(kind: TimerKind, subject: string): void
  /** Starts the timer unless it runs, and returns when it was started. */
  since(kind: TimerKind, subject: string): Moment
  /**
   * Starts the timer unless it runs, and returns whether it has run for `ms`. If not, requests a
   * reconcile for that time.
   */
  elapsed(kind: TimerKind, subject: string, ms: number): boolean
  /** Starts the timer unless it runs, and returns true if it did not. */
  isNew(kind: TimerKind, subject: string): boolean
  /** Returns when the timer was started, without starting it. */
  peek(kind: TimerKind, subject: string): Moment | undefined
  /** False when no timer's subject ends with this word. Faster than building a subject to peek. */
  mention(word: string): boolean
  /** The subjects of the timers of this kind that the last reconcile left running. */
  subjects(kind: TimerKind): string[]
  /** The keys of the timers that continue after this reconcile. */
  running(): ReadonlySet<string>
}

const timerKey = (kind: TimerKind, subject: string): string => `${kind} ${subject}`

const LASTS: ReadonlySet<string> = new Set(LASTING.flat())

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

export function createTimers(
  { timers: since, now }: Pick<ClusterState, 'timers' | 'now'>,
  wakeAt: (mono: number) => void,
): Timers {
  const started = new Set<string>()
  /** Those that have a timer and were read. */
  const subjects = new Set<string>()
  const earlier = Array.from(since.keys(), nameOf)
  const bySubject = groupedBy(earlier, ({ subject }) => subject)
  // Most of the thousands of nodes that a reconcile asks about have no timer at all.
  const lastWords = new Set(earlier.map(({ lastWord }) => lastWord))

  /** Returns the timer's key, if the last reconcile left it running. */
  function read(kind: TimerKind, subject: string): string | undefined {
    const names = bySubject.get(subject)
    if (names !== undefined) subjects.add(subject)
    return names?.find((name) => name.kind === kind)?.key
  }

  function start(kind: TimerKind, subject: string): Moment | undefined {
    const key = read(kind, subject) ?? timerKey(kind, subject)
    started.add(key)
    return since.get(key)
  }

  const timers: Timers = {
    mention: (word) => lastWords.has(word),
    peek(kind, subject) {
      const key = read(kind, subject)
      return key === undefined ? undefined : since.get(key)
    },
    isNew: (kind, subject) => start(kind, subject) === undefined,
    since: (kind, subject) => start(kind, subject) ?? now,
    keepRunning(kind, subject) {
      timers.since(kind, subject)
    },
    elapsed(kind, subject, ms) {
      const end = timers.since(kind, subject).mono + ms
      if (now.mono < end && Number.isFinite(end)) wakeAt(end)
      return now.mono >= end
    },
    subjects: (kind) => earlier.filter((name) => name.kind === kind).map(({ subject }) => subject),
    running() {
      for (const { key, kind, subject } of earlier)
        if (LASTS.has(kind) && subjects.has(subject)) started.add(key)
      return started
    },
  }
  return timers
}

/**
 * The interface for recording metrics, which keeps callers independent of how they are published.
 * The published names and their meanings are in prometheus.ts and docs/reference/metrics.md. All labels have
 * a bounded set of values, except those that name a Plan or its version. A cluster has few Plans,
 * and each has one version per metric.
 */

/** Result of one reconcile, in the terms of controller-runtime. */
export type ReconcileResult = 'success' | 'error' | 'requeue' | 'requeue_after'
/**
 * `blocked`: refused by a PodDisruptionBudget or by admission. `gone`: the pod no longer existed.
 */
export type EvictionResult = 'evicted' | 'deleted' | 'blocked' | 'gone' | 'error'
/** `refused`: the channel responded with a lower version, or with no valid one. */
export type ChannelResult = 'resolved' | 'refused' | 'error'
/**
 * `retried`: an attempt failed and another one follows. `refused`: the webhook rejected the
 * message. `failed`: no retries are left.
 */
export type NotifyResult = 'sent' | 'retried' | 'refused' | 'failed'

export interface PhaseCount {
  /** `namespace/name` of the Plan. */
  readonly plan: string
  readonly phase: string
  readonly count: number
}

export interface BlockerCount {
  /** `namespace/name` of the Plan. */
  readonly plan: string
  readonly reason: string
  /** `time`, `cluster` or `person`. */
  readonly endedBy: string
  readonly count: number
}

export interface FailureCount {
  /** `namespace/name` of the Plan. */
  readonly plan: string
  readonly reason: string
  readonly count: number
}

export interface Stall {
  /** `namespace/name` of the Plan. */
  readonly plan: string
  readonly reason: string
  /** `time`, `cluster` or `person`. */
  readonly endedBy: string
}

export type SoakState = 'Soaking' | 'Interrupted' | 'Overdue' | 'Qualified'

/** What concerns a Plan between rollouts. A member is missing when it does not apply. */
export interface ReleaseFigures {
  /** `namespace/name` of the Plan. */
  readonly plan: string
  /** How long its channel has failed. */
  readonly silentSeconds?: number | undefined
  /** `startsAt` is in seconds since the epoch. */
  readonly next?: { readonly version: string; readonly startsAt: number } | undefined
  /** The Plan's version, if the channel has withdrawn it. */
  readonly withdrawn?: string | undefined
  /** `Healthy`, `Degraded` or `Unknown`. */
  readonly health?: string | undefined
  readonly soak?: { readonly version: string; readonly state: SoakState } | undefined
}

/** Totals since the queue was created, and its current state. Durations are in milliseconds. */
export interface QueueFigures {
  readonly depth: number
  readonly adds: number
  readonly retries: number
  /** Time between being added and being started. */
  readonly queueDurationMs: { readonly sum: number; readonly count: number }
  /** Time between being started and being done. */
  readonly workDurationMs: { readonly sum: number; readonly count: number }
  readonly unfinishedWorkMs: number
  readonly longestRunningMs: number
}

export interface Metrics {
  /** A reconcile ended. */
  reconciled(result: ReconcileResult, seconds: number): void
  /** Registers a work queue; `read` is called at each scrape. */
  queue(name: string, read: () => QueueFigures): void
  /**
   * An API request ended. `code` is the status, or `<error>` when there was no response; `path` has
   * placeholders instead of names.
   */
  requested(method: string, path: string, code: string): void
  /** Whether this replica leads. Only the leader exports metrics about Plans. */
  leads(lease: string, leading: boolean): void
  /** All nodes by Plan and phase; replaces the previous counts. */
  nodes(counts: readonly PhaseCount[]): void
  /** All blockers by Plan and reason; replaces the previous counts. */
  blockers(counts: readonly BlockerCount[]): void
  /** All failed nodes by Plan and reason; replaces the previous counts. */
  failures(counts: readonly FailureCount[]): void
  /** All stalled Plans; replaces the previous ones. */
  stalls(stalls: readonly Stall[]): void
  /** The figures of all Plans; replaces the previous ones. */
  releases(figures: readonly ReleaseFigures[]): void
  /** A node left a phase after this many seconds. */
  phaseEnded(phase: string, seconds: number): void
  claimWithdrawn(): void
  evicted(result: EvictionResult): void
  watchRestarted(resource: string): void
  channelPolled(result: ChannelResult): void
  /** An attempt to send a message to a webhook ended. */
  notified(result: NotifyResult): void
}

/** Discards everything. */
export const noMetrics: Metrics = {
  reconciled() {},
  queue() {},
  requested() {},
  leads() {},
  nodes() {},
  blockers() {},
  failures() {},
  stalls() {},
  releases() {},
  phaseEnded() {},
  claimWithdrawn() {},
  evicted() {},
  watchRestarted() {},
  channelPolled() {},
  notified() {},
}

/** How the watch of a rollout has ended. ending-summary.ts puts it on the screen. */
import type { ComponentHealth, MissingWorkload } from '../../api/plan/status.ts'
import type { Version } from '../../api/releases/version.ts'
import type { Notice } from '../../inspect/view/view.ts'

export interface EndingRemark {
  readonly kind: 'Damage' | 'Warning' | 'Unchecked' | 'Note'
  /** Without a final period. */
  readonly text: string
}

export interface Ending {
  readonly outcome:
    | 'Upgraded'
    | 'Started'
    | 'Scheduled'
    | 'Incomplete'
    | 'Failed'
    | 'Stalled'
    | 'Aborted'
    | 'Superseded'
    | 'TimedOut'
    | 'Interrupted'
  /** A sentence without a final period. */
  readonly message: string
  /** What `message` says besides the outcome, if it states both. */
  readonly cause?: string
  /** The notice that explains the ending. */
  readonly notice?: Notice | undefined
  readonly waitsFor?: 'Controller' | 'Image' | 'ManualRollback'
  /** With `Incomplete`: one of the nodes that the Plans have left out. */
  readonly leftOut?: string | undefined
  readonly remarks?: readonly EndingRemark[]
  /** With `Upgraded`: not all nodes run the target, as `message` explains. */
  readonly hasExceptions?: boolean
  /** With `Upgraded`: the target, or the revision that has replaced it. */
  readonly version?: Version
  /** With `Upgraded`: how far the cluster's health was checked after the last node. */
  readonly healthCheck?: 'Passed' | 'CutShort' | 'HasFindings' | 'NotMade'
  /** With `Upgraded`: what is worse than before. */
  readonly unhealthy?: readonly ComponentHealth[]
  readonly workloadsNotReturned?: readonly MissingWorkload[]
  /** A Plan that protects workloads finds the cluster degraded, or several of them crashing. */
  readonly failsProtection?: boolean
}

/** An ending that becomes final once it has lasted for `afterMs`. */
export interface PendingEnding extends Ending {
  readonly afterMs: number
}

/** Trouble must last this long, so that a pause between two nodes is not taken for the end. */
export const LASTING_TROUBLE_MS = 10_000
/** Several times the longest handover between two replicas. */
export const NO_CONTROLLER_MS = 300_000

/** The result of `drover check`, which is also its JSON output. */
import type { Rollback } from '../../api/messages/rollback.ts'
import type { Reversibility } from '../../api/releases/reversibility.ts'
import type { Distribution } from '../../api/releases/version.ts'

export type CheckName =
  | 'version'
  | 'skew'
  | 'etcd'
  | 'snapshot'
  | 'rollback'
  | 'nodes'
  | 'cgroups'
  | 'risks'
  | 'drain'
  | 'protection'
  | 'charts'
  | 'crds'
  | 'helm'
  | 'workloads'
  | 'apis'
  | 'plans'
  | 'policies'
  | 'support'
  | 'certs'

/** `error` needs evidence that the upgrade would be refused, be stuck or do harm. */
export type Severity = 'error' | 'warning' | 'info'

/** Listed in docs/runbook.md. Where the controller has a blocker for it, the code is its reason. */
export const FINDING_CODES = [
  'UnsupportedKubernetes',
  'WrongDistribution',
  'UnknownDistribution',
  'VersionUnknown',
  'Downgrade',
  'CannotRollBack',
  'ImageRefusesDowngrade',
  'SkippedMinor',
  'ReleaseBlocked',
  'ReleaseWithdrawn',
  'VersionSkew',
  'EtcdQuorum',
  'EtcdMemberUnhealthy',
  'EtcdNotRedundant',
  'EtcdTooOld',
  'ControlPlaneAway',
  'NoRecentEtcdSnapshot',
  'NoSQLiteBackup',
  'NoDatastoreBackup',
  'NoRollback',
  'CannotSupervise',
  'NodeNotReady',
  'NodeFailed',
  'NodePressure',
  'UntoleratedTaint',
  'CordonedByOthers',
  'NodeHeld',
  'ManagedElsewhere',
  'HostnameInvalid',
  'WindowsNode',
  'VirtualNode',
  'OptionRejected',
  'KnownRisk',
  'RisksUnknown',
  'ReleaseFailedBefore',
  'BudgetNeverAllows',
  'BudgetsOverlap',
  'BudgetSyncFailed',
  'BudgetCannotRecover',
  'BudgetExhausted',
  'BudgetOfOperator',
  'DrainImpossible',
  'WorkloadCannotMove',
  'WorkloadInterrupted',
  'PodWithoutController',
  'EmptyDirData',
  'MinorWithoutDrain',
  'ProtectionLimited',
  'ChartFailed',
  'ChartNotInstalled',
  'CrdsAtRisk',
  'ChartWillFail',
  'ChartUnmanaged',
  'ChartExcludesVersion',
  'WorkloadUnavailable',
  'StaticPodDown',
  'ClusterDegraded',
  'RemovedAPI',
  'DeprecatedAPI',
  'UpgradeInProgress',
  'PolicyUnusable',
  'PolicyDropsSafeguards',
  'EndOfLife',
  'CertificateExpiring',
  'CACertificateExpiring',
] as const

export interface Finding {
  readonly check: CheckName
  readonly code: (typeof FINDING_CODES)[number]
  readonly severity: Severity
  /** As `Kind/name` or `Kind/namespace/name`. Missing if the finding is about the cluster. */
  readonly object?: string
  readonly message: string
  readonly fix: string
  /** Shell commands that carry out the fix. */
  readonly commands?: readonly string[]
}

/** Why a check passed, or why it could not be completed. */
export interface Note {
  readonly check: CheckName
  readonly message: string
}

export interface CheckResult {
  /** `NotReady` with any error. Otherwise `Unknown` if the nodes could not be read. */
  readonly verdict: 'Ready' | 'NotReady' | 'Unknown'
  readonly target?: string
  /** Missing unless the nodes report exactly one. */
  readonly distribution?: Distribution
  /** Errors first. */
  readonly findings: readonly Finding[]
  readonly passed: readonly Note[]
  readonly notChecked: readonly Note[]
  /** Whether the nodes that need the upgrade can roll back. Several entries if they differ. */
  readonly rollback: readonly Rollback[]
  /** Missing if no server changes its release. */
  readonly wayBack?: WayBack | undefined
  /** Missing if no node needs the upgrade, or if the controller's default is unknown. */
  readonly protection?: ProtectionStatement | undefined
}

/** `Protect` only if that applies to all nodes that need the upgrade. */
export type ProtectionStatement =
  | { readonly mode: 'Protect'; readonly message: string }
  | { readonly mode: 'Report'; readonly message: string; readonly fix: string }

/** Whether the upgrade of the servers can be undone. */
export type WayBack = Reversibility & {
  /** The older release. */
  readonly version: string
  readonly messages: readonly string[]
}

export type CheckProblem = Omit<Finding, 'check'>

/** What one check found. */
export interface CheckOutcome {
  readonly problems?: readonly CheckProblem[]
  /** Shown if the check is complete, and has found no error and no warning. */
  readonly passed?: string
  /** Why the check is incomplete. */
  readonly notChecked?: string | undefined
}

/** What each finding of `drover check` means, unless a blocker or a warning has its name. */
import type { BlockerReason } from '../../../../src/api/reasons/reasons.ts'
import type { Finding } from '../../../../src/commands/check/result.ts'
import type { WARNINGS } from './warnings.ts'

type OnlyFinding = Exclude<Finding['code'], BlockerReason | keyof typeof WARNINGS>

export const FINDINGS: Record<OnlyFinding, string> = {
  BudgetCannotRecover: "A budget's pods cannot move, or concurrent drains block each other.",
  BudgetExhausted: 'A PodDisruptionBudget allows no eviction now.',
  BudgetNeverAllows: 'A PodDisruptionBudget allows no eviction, even with all pods healthy.',
  BudgetOfOperator: 'The drain waits for a Kubernetes operator to lift its budget.',
  BudgetsOverlap: 'A pod has several budgets, so it cannot be evicted.',
  BudgetSyncFailed: 'Kubernetes cannot evaluate a budget.',
  CACertificateExpiring: 'A CA certificate expires within a year. Drover does not rotate it.',
  CertificateExpiring:
    "A node's certificate expires soon. A [restart](restart.md) or upgrade renews it.",
  ChartExcludesVersion: 'An installed Helm chart does not support the target.',
  ChartFailed: 'A HelmChart in `kube-system` has failed.',
  ChartNotInstalled: 'A `helm-install` Job has not finished.',
  ChartUnmanaged: 'An [unmanaged chart](reference/bundled-crds.md) will not be updated.',
  ChartWillFail: "The target's chart lacks a stored CRD version.",
  DeprecatedAPI: 'A client uses an API that a later version removes.',
  EmptyDirData: 'The drain deletes `emptyDir` data.',
  EndOfLife: 'Kubernetes no longer maintains this minor version.',
  EtcdMemberUnhealthy: 'A member is not Ready, or does not vote.',
  HostnameInvalid: 'A hostname label is missing or not unique.',
  ImageRefusesDowngrade:
    'The [image refuses](reference/versions.md#what-the-upgrade-images-refuse) a downgrade that the policy allows.',
  MinorWithoutDrain: 'Nodes would get a new minor version without a drain.',
  NoDatastoreBackup: 'Drover cannot back up an external datastore.',
  NodeFailed: "A node's last upgrade failed.",
  NodePressure: 'A node lacks memory, disk space, process IDs or a network.',
  NoRollback: 'Automatic rollback is on, but some nodes cannot use it.',
  NoSQLiteBackup:
    "The Plan takes no [backup](reference/manual-rollback.md#backups) of K3s's SQLite database.",
  PodWithoutController: 'The drain deletes a pod that nothing recreates.',
  PolicyUnusable: 'A policy is invalid, or conflicts with another.',
  ProtectionLimited:
    'The controller lacks a [permission](reference/permissions.md) to protect workloads.',
  ReleaseFailedBefore: 'This release has failed in this cluster before.',
  RemovedAPI: 'A client uses an API that the target removes.',
  RisksUnknown: "The target is newer than Drover's table of risks.",
  StaticPodDown: 'A static pod is down on a Ready node.',
  UnknownDistribution: 'No node runs RKE2 or K3s.',
  UnsupportedKubernetes: 'The cluster is older than v1.25. First upgrade it manually or with SUC.',
  UpgradeInProgress: 'A Plan is still upgrading a node.',
  VirtualNode: 'A virtual node is left out.',
  WindowsNode: 'Windows nodes must be upgraded manually.',
  WorkloadCannotMove: 'Pods fit on no other node.',
  WorkloadUnavailable: 'A workload already lacks pods.',
  WrongDistribution: 'The target is for the other distribution.',
}

/** What each reason means, in Markdown. list.ts adds what clears it, and the command of its advice. */
import type { BlockerReason, FailureReason } from '../../../../src/api/reasons/reasons.ts'

export const BLOCKERS: Record<BlockerReason, string> = {
  Aborted:
    'The rollout was aborted. It stays stopped until you resume it or set a new version. The error code `Aborted` means that a request was interrupted.',
  AheadOfServers:
    'The agent would become newer than the oldest server. If no Plan upgrades the servers, create one.',
  AnotherController: 'Another SUC or Drover, with a different Lease, upgrades the same nodes.',
  AwaitingApproval: 'A wave with `approval: Manual` is done.',
  BackingOff: 'The node failed, and is retried after `failure.backoff`.',
  BudgetReached:
    'A [budget](reference/budgets-and-waves.md) or `DROVER_CLUSTER_MAX_UNAVAILABLE` allows no more unavailable nodes, or `domains: Sequential` waits for another zone.',
  CannotRollBack:
    'The requested [rollback](rollback.md#when-it-refuses) is not possible. You may need a restore.',
  CannotSupervise:
    "The node must be [supervised](rollback.md#automatic-rollback), but cannot be. [Remove the obstacle](reference/payload.md#when-a-node-falls-back), or change the policy's `supervise`.",
  CheckingCrds: 'Drover is reading the bundled CRDs.',
  CheckingImages: 'Drover is looking for the listed images on the nodes.',
  ClaimWithdrawn: 'Drover released the node again, because a limit was exceeded.',
  ClusterDegraded:
    'A node, static pod, chart, workload or the pod network [broke during the rollout](reference/cluster-health.md). Repair it. For a chart, read the log of its `helm-install` Job. If you repair the release with Helm, delete that Job once the release is `deployed`.',
  ClusterSettling:
    'Part of the cluster is not ready yet. This is normal for some minutes after the last server.',
  ConcurrencyReached: "All of the Plan's slots are occupied, possibly by failed nodes.",
  ConcurrencyZero: '`spec.concurrency` is missing or 0.',
  ConfirmingQuorum: 'Drover is waiting for heartbeats from the other etcd members.',
  ControlPlaneAway:
    'An RKE2 server is Ready, but its etcd or API server is not. An upgraded node fails if a static pod does not return. Look for a missing image or a rejected setting in [the logs](#nodelost). The node is done once its pods are Ready.',
  ControlPlaneBusy:
    'Servers are upgraded one at a time. If another one has failed, repair and retry it.',
  CordonedByOthers: 'The node was cordoned outside Drover. By default, this blocks only servers.',
  CrdsAtRisk:
    'Helm would delete [bundled CRDs](reference/bundled-crds.md) together with your objects, or Drover cannot read them. Keep them, or [accept the loss](reference/bundled-crds.md#accept-the-loss).',
  DisabledByRancher:
    'Rancher [disabled the Plan](suc-and-rancher.md#protect-your-own-plans) during its own upgrade. The Plan needs the label `rancher-managed: "false"`, also in Git. Then remove every `upgrade.cattle.io/disable` entry from its `nodeSelector`.',
  Downgrade:
    "The target is older than the node's version. To undo an upgrade, use `drover rollback`.",
  DrainBlocked:
    "A PodDisruptionBudget or admission control denies an eviction, usually until another replica is healthy. You must act if the budget can never allow it, or if a pod is stuck terminating. The Plan's `drain.skipWaitForDeleteTimeout` skips stuck pods, but their containers may keep running.",
  DrainForecastBlocked:
    'A pod cannot be evicted now, so other nodes go first. You must act if it has several budgets, or if a webhook always denies it.',
  DrainImpossible:
    'The drain options forbid an eviction. `force` deletes pods without a controller for good. `deleteEmptydirData` deletes local data. `ignoreDaemonSets` leaves DaemonSet pods running.',
  Draining: 'Pods are being evicted.',
  DrainPutOff:
    'The drain timed out, and the node is retried after the others. To retry now, run `drover retry server-plan`.',
  DryRunPending: "The API server has not answered the upgrade pod's dry run.",
  EtcdQuorum:
    'Without this node, etcd would lose its quorum. Repair the members whose condition `Ready` or `EtcdIsVoter` is not True. If a node wrongly reports itself as a member, label it `node-role.kubernetes.io/etcd=false`.',
  EtcdTooOld:
    "The target's etcd needs [an intermediate release](reference/versions.md#etcd-36) on every member.",
  Excluded: "One of the policy's [exclusions](reference/windows.md) is in effect.",
  GateFailed:
    'A [gate](reference/gates.md) timed out. At `NodeEnd` with `onTimeout: Fail`, the node fails and stays cordoned.',
  GatePending:
    'A [gate](reference/gates.md) has not passed yet. If it lacks a permission or a Secret, supply that.',
  HeartbeatMissing: 'Another etcd member sends no heartbeats. Check its service.',
  HookOverdue:
    'A [hook](reference/gates.md#hooks) timed out. Check its program, or write its annotation yourself.',
  HookPending: 'A [hook](reference/gates.md#hooks) has not acknowledged the node yet.',
  HostnameDuplicate:
    "Another node's Job could run here, because both have the same hostname label. Correct it, and find out who changed it.",
  HostnameMissing: 'The node has no hostname label.',
  ImagesMissing:
    'A node cannot get a [listed image](reference/air-gap.md#the-image-check) or cannot be checked, or the list is invalid. Add the image to the registry, or its archive to the node. The rollout then continues within five minutes. The command below turns the check off.',
  ImageUnavailable:
    'The node cannot pull the upgrade image. Check the registry, credentials and mirror, and that the release [has an image](reference/versions.md#revisions-without-an-image). To import the image, use another Plan, because `prepare` runs after the pull.',
  ImageVersionMismatch: "The tag of `upgrade.image` is not the Plan's version.",
  InternalError: 'A bug stopped this Plan or node.',
  JobNameConflict:
    "Another node's Job has the name that this node needs. If that node is still being upgraded, wait for it.",
  KuredLocked:
    "Drover is waiting for [kured's lock](reference/gates.md#kured). You must act if the lock is unreadable or belongs to a deleted node, or if kured's DaemonSet is missing.",
  ManagedElsewhere:
    "Rancher or Cluster API manages the node's version. Upgrade it there, or set the policy's `managedElsewhere: Ignore`.",
  MaxFailuresExceeded: 'The Plan has reached `failure.maxFailures`. Automatic retries still run.',
  MemoryUnreadable:
    'The annotation `drover.io/rollout` is corrupt. Restore it if you can. After a reset, Drover resolves the channel and assigns waves again, forgets a deleted policy, and may repeat notifications.',
  NamespaceHeld: "The Plan's namespace is on hold.",
  NodeBusy:
    'Another Plan, in any namespace, has claimed the node. If it failed there, repair the node and retry that Plan. A repair Plan is not blocked if it does not cordon, drain or upgrade Kubernetes.',
  NodeDeleting: 'The node is being deleted.',
  NodeHeld: 'The node is on hold.',
  NodeNotReady:
    'The node is not Ready. Try restarting RKE2 or K3s there. After its upgrade, this is a failure, which you must repair or [roll back](reference/node-lifecycle.md#nodes-that-are-not-ready).',
  NoRecentEtcdSnapshot:
    'Drover sees no snapshot within `etcdSnapshot.maxAge`. Run `rke2 etcd-snapshot save` or `k3s etcd-snapshot save`, and wait two minutes. Your own `prepare` container runs only after this check. With `etcdSnapshot.policy: Warn`, the upgrade continues.',
  NotLabeledByRancher:
    "Rancher has not labeled the remaining nodes for its upgrade. Repair those nodes or Rancher's connection, or set the label to `true` yourself.",
  OptionRejected:
    "The target does not work with the node's [configuration](reference/versions.md#rejected-options). Change it, and restart the service. You can also [override the check](reference/versions.md#overriding-a-check).",
  OutsideWindow:
    "The [maintenance window](reference/windows.md) is closed. A Plan's `window` without `days` never opens.",
  Paused: 'The Plan or its policy is paused. Cordoned nodes stay cordoned.',
  PlanInvalid: 'The Plan has an invalid field, or names a missing Secret.',
  PlanUnreadable: 'A field of the Plan cannot be decoded.',
  PodRejected:
    'The API server rejected the upgrade pod in a dry run. Correct the Plan, or allow privileged pods in the namespace.',
  PodsFailing:
    "The Job's pods fail, and the Job is retrying. If the machine is the cause, repairing it is enough. You can retry the node only after the Job has failed.\n\nIf the Plan is the cause, correct it. Then delete the Job with `kubectl -n system-upgrade delete job -l upgrade.cattle.io/node=agent-1`. A prepare Job has the label `drover.io/node` instead. To give up and uncordon the node, run `drover abort server-plan` before you delete the Job.",
  PolicyConflict:
    'Two policies apply with the same [precedence](policies.md#which-policy-applies). Make only one select the Plan.',
  PolicyGone: "The Plan's policy was deleted. Restore it if you want its limits.",
  PolicyUnreadable:
    'A policy has an unknown or invalid field, or an empty group such as `budget: {}`. Correct it.',
  Preparing: "The `prepare` container or Drover's checks are running.",
  PreviousFailure:
    'The Plan has [failed](#failures) on this node. If the release is at fault, run `drover rollback`.',
  Pulling: 'The upgrade image is being pulled.',
  Quarantined: 'The drain timed out. The node stays cordoned, but frees its slot.',
  RecordUnreadable:
    "The annotation `drover.io/node-upgrade` is corrupt. Restore it if you can. After a reset, you must undo Drover's cordon yourself.",
  Refused:
    'A missing permission, a quota, an invalid label or admission control blocks a request. Drover needs everything in `manifests/rbac-controller.yaml`. With `endedBy: cluster`, a watch is failing instead: check the API server and its load balancer.',
  ReleaseBlocked:
    'The version is in `release.block`, or was rolled back. To allow it, remove that entry or the annotation `drover.io/rollback`.',
  ReleasePending:
    'The release is younger than `release.minAge`. To skip the wait, run `drover start`. The first node also waits briefly while Drover confirms the release with the channel.',
  ReleaseWithdrawn:
    'The channel has [withdrawn the release](reference/channels.md#withdrawn-releases). Upgraded nodes keep it. Read its release notes. A Plan ignores its channel while it has a `version`.',
  RestartStopped:
    'A node was deleted, replaced or released before its [restart](restart.md) succeeded.',
  RestoredState:
    'The cluster may have been [restored](reference/manual-rollback.md#how-drover-detects-a-restore) from a snapshot of this rollout. If you restored to get rid of the release, undo the upgrade, which sets the Plans back. Otherwise, wait until all servers have rejoined and then retry each stopped Plan.',
  SkippedMinor:
    'A server would skip a minor version. Drover can [take the steps](reference/upgrade.md#steps) for you.',
  Soaking: 'The upgraded node keeps its slot for `soak` or `postCompleteDelay`.',
  Stepping:
    'The Plan has finished a [step](reference/upgrade.md#steps), and waits for another Plan or the next channel.',
  TooManyBlockedNodes: 'More drains timed out than `drain.maxBlockedNodes` allows.',
  Uninstalling: 'Drover is being uninstalled.',
  UnsupportedDistribution: 'The node runs RKE1, which the upgrade images cannot upgrade.',
  UntoleratedTaint:
    'The upgrade pod does not tolerate a taint. For `DiskPressure`, free disk space instead of adding a toleration.',
  Upgrading: 'The upgrade Job is running.',
  Verifying: 'Drover is verifying the node, for up to `verify.timeout` or `DROVER_VERIFY_TIMEOUT`.',
  VersionSkew:
    'Another node would fall [too far behind](reference/versions.md#version-skew). If another Plan is upgrading it, wait. If its machine is gone, delete that Node.',
  VersionUnknown:
    'A node reports no version, or runs the other distribution. Wait for the version, correct the Plan or exclude the node. In a policy, `verify.version: "Off"` skips this check, but also those for downgrades and skew.',
  VersionUnresolved:
    "The Plan has no version yet. Check the [channel's](reference/channels.md) URL, the proxy and the certificate authority, or set `version`. The channel must redirect to a release, not to a login or error page.",
  VolumesAttached:
    'The drained node still has volumes. It continues after `drain.volumeDetachTimeout`. Check the CSI driver.',
  WaitingForCompletion: 'A [drain rule](reference/drains.md) lets a pod finish.',
  WaitingForPlan:
    'The Plan named in `prepare` or `after` goes first. You must act if it is missing, has another version, omits the servers or waits for this one.',
  WaitingForPods:
    "An earlier Job's pods remain, or the node has no room for Drover's pod. An unreachable node must return or be deleted.",
  WaitingForWorkload:
    'A [protected workload](reference/workloads.md) is starting a replacement pod.',
  WavePending: 'An earlier wave is not done.',
  WaveSoaking: 'An earlier wave is soaking.',
  WavesTooLarge:
    'The [waves](reference/budgets-and-waves.md) list too many nodes. Shrink them, or split the Plan.',
  WindowTooShort:
    'The window has less time left than `lead`. If no window is long enough, reduce `lead`.',
  WorkloadNotReady:
    'A [replacement pod](reference/workloads.md) did not become Ready, so Drover uncordoned the node. Repair the workload, or scale it down. If the message begins with `cannot drain`, also replace the old pod with `kubectl rollout restart`.\n\nIf the old pod must stop first, annotate it and its template with `drover.io/start-replacement-first: "false"`. If you continue without protection, drains may evict the last working pod.',
  WorkloadsFailing:
    'Moved pods [fail on upgraded nodes](reference/workloads.md), probably because of the release. After a repair, replace any old pods with `kubectl rollout restart`.',
}

export const FAILURES: Record<Exclude<FailureReason, BlockerReason>, string> = {
  DrainTimeout:
    'Pods remained when the [drain timed out](reference/drains.md#timeouts). Move or unblock them. A policy can choose [`DrainPutOff`](#drainputoff) or [`Quarantined`](#quarantined) instead of a failure.',
  JobDeleted: 'The running Job was deleted three times. Find out what deletes it.',
  JobFailed:
    'The upgrade Job failed. Run `drover logs agent-1`, and for a supervised upgrade look up its [result](reference/payload.md#results).',
  NetworkBroken:
    'New pods on the upgraded node fail the [network probe](reference/network-probe.md). Run `drover rollback`, or repair the CNI or kube-proxy and run `drover retry server-plan`. To continue anyway, [skip the probe](reference/network-probe.md#skip-the-probe).',
  NodeLost:
    'The node stopped reporting, and did not return in time. On an RKE2 server, etcd or the API server may not have started.\n\nOn the machine, read `journalctl -u rke2-server`, `/var/lib/rancher/rke2/agent/logs/kubelet.log` and `/var/log/pods`. `/var/lib/drover/journal.json` shows how far a supervised upgrade got. You may need a [manual rollback](reference/manual-rollback.md). If the node returns with its old version, retry it.',
  NotRebooted:
    'The policy requires a reboot, and none happened. Reboot the machine, or correct the script.',
  PrepareFailed:
    'The `prepare` container, a check or a required snapshot failed. The upgrade has not started. Look up the [result](reference/payload.md#results).',
  VersionMismatch:
    'The kubelet does not report the target version. The service may not have restarted.',
}

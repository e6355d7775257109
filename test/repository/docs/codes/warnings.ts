/** What each Warning event means, unless reasons.ts has its name. */
export const WARNINGS = {
  BackupIncomplete: 'The upgrade continues without a backup, or without its copy in S3.',
  ChannelSilent: 'See [Silent channel](#silent-channel).',
  ConfigurationChanged: 'The restart also applies configuration files that have changed.',
  CordonedAgain: 'The node was uncordoned during its drain. To stop a drain, put the node on hold.',
  DeprecatedField: '`drain.engine` is ignored. Remove it.',
  DrainForecast: 'A pod would block the drain.',
  DrainIncomplete: 'The node is upgraded with pods still on it.',
  EtcdNotRedundant: 'With one or two etcd members, the API is down while one restarts.',
  GatePassedOver: 'A gate timed out, and was skipped.',
  HealthNotChecked:
    'The controller [cannot read](reference/permissions.md) some charts or workloads.',
  ImagesNotChecked: 'The image check left out some nodes.',
  KnownRisk: 'The target has a [known risk](reference/versions.md#known-risks).',
  NoMatchingNodes: 'The Plan selects no node.',
  NotifyFailed: 'A [notification](reference/notifications.md) was not delivered. Check the URL.',
  OfflineNodesIgnored: 'Offline nodes fall too far behind. Upgrade them before they rejoin.',
  OvernightWindow:
    "The [Plan's window](reference/plan-fields.md#windows) crosses midnight, and may open on unexpected days.",
  PackageInstalled: 'An [RPM update](reference/hosts.md#rpm-packages) can undo the upgrade.',
  PackagesNotSynced:
    'The node is upgraded, but its [RPM packages](reference/hosts.md#when-the-packages-do-not-follow) are not.',
  PolicyDropsSafeguards:
    'A [named policy](policies.md#give-a-plan-its-own-policy) omits a safeguard of `default`.',
  ReleaseAnnounced: 'As a warning, it means that a new release cannot start.',
  ResolveFailed: 'See [`VersionUnresolved`](#versionunresolved).',
  RevisionSkipped:
    'A revision has [no image](reference/versions.md#revisions-without-an-image), so the Plans take a lower one.',
  Unsupervised:
    'The node uses the upstream script, without [automatic rollback](rollback.md#automatic-rollback).',
  ValidateFailed: 'See [`PlanInvalid`](#planinvalid).',
  WindowWidened:
    'A window opens on more days than in an [earlier build](reference/earlier-builds.md).',
  WorkloadInterrupted: "A workload's only pod stops before its replacement starts.",
  WorkloadNotProtected:
    'The controller [may not read](reference/permissions.md) a workload, so the drain does not protect it.',
} satisfies Record<string, string>

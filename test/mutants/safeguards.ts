/** Files and folders in which a mistake can cost data or an outage. No survivor there is a `gap`. */
export const SAFEGUARD_PATHS: readonly string[] = [
  // Backup.
  'src/rollout/guards/etcd-restore.ts',
  'src/rollout/guards/etcd-snapshot.ts',
  'src/rollout/stages/member-backup.ts',

  // Rollback, and the records that it relies on.
  'src/commands/rollback/',
  'src/operate/execution/rollback-ending.ts',
  'src/rollout/guards/bundled-crds.ts',
  'src/rollout/guards/rollback.ts',
  'src/rollout/history/',
  'src/rollout/plans/rollback.ts',
  'src/rollout/policy/rollback-rules.ts',
  'src/rollout/reconcile/unready.ts',
  'src/rollout/stages/crds-before.ts',
  'src/rollout/status/rollout-record.ts',

  // Supervision and image checks. The payload also takes backups and rolls back.
  'src/payload/',
  'src/rollout/guards/supervision.ts',
  'src/rollout/helper-pods/',
  'src/rollout/images/',
  'src/rollout/stages/ahead/',
  'src/rollout/stages/jobs/check-verdict.ts',
  'src/rollout/stages/jobs/prepare-job.ts',
  'src/rollout/stages/jobs/supervised-pod.ts',
  'src/rollout/stages/observed-time.ts',
  'src/rollout/stages/payload-warnings.ts',
  'src/rollout/stages/preflight-job.ts',
  'src/rollout/stages/release-images.ts',
  'src/rollout/stages/standby.ts',
  'src/rollout/stages/supervising.ts',
  'src/rollout/status/supervision.ts',
  'src/rollout/supervision/',

  // The protection of workloads.
  'src/rollout/guards/drain-timeouts.ts',
  'src/rollout/guards/network.ts',
  'src/rollout/guards/workloads.ts',
  'src/rollout/health/not-returned.ts',
  'src/rollout/probe/',
  'src/rollout/stages/drain/',
  'src/rollout/stages/draining.ts',
  'src/rollout/stages/probing.ts',
  'src/rollout/stages/returning.ts',
  'src/rollout/stages/spare-dns.ts',
  'src/rollout/workloads/',
]

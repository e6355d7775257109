import type { StableRun } from '../api/pods/payload-result.ts'
import type { ComparedBinary } from '../api/pods/release-origin.ts'
import { DEFAULT_MAX_WAIT_MS, DEFAULT_TIMEOUT_MS, type RpmMode } from '../api/policy/supervision.ts'

/** Options of the payload. Durations are in milliseconds. */
export interface PayloadOptions {
  /** Folder in the image with the program, SHA256SUMS and images/. Default /opt. */
  readonly folder: string
  /** Folder where the pod's labels and annotations are mounted. Default /run/system-upgrade/pod. */
  readonly podInfo: string
  /** SYSTEM_UPGRADE_PLAN_LATEST_HASH, which is set in every upgrade pod. */
  readonly planHash: string
  /** SYSTEM_UPGRADE_PLAN_LATEST_VERSION. */
  readonly planVersion: string | undefined
  /** The systemd unit to upgrade, when several services run. */
  readonly unit: string | undefined
  readonly allowDowngrade: boolean
  /** The only version that may be downgraded, whatever `allowDowngrade` says. */
  readonly rollbackFrom: string | undefined
  /** Allow servers to skip minor versions. */
  readonly allowSkip: boolean
  /** What to do if an RPM package owns the binary. */
  readonly rpm: RpmMode
  /** Retry a release that failed on this machine before. */
  readonly force: boolean
  readonly rollback: boolean
  /** Before a step that may need a restore, require the images of RKE2's control plane. */
  readonly imageCheck: boolean
  /** `prepare` only takes an etcd snapshot. */
  readonly backupOnly: boolean
  /** `prepare` takes no backup, because the node's turn has not come. */
  readonly ahead: boolean
  /** At least 1, and infinite if none is to be removed; see retention.ts. Default 3. */
  readonly keepBackups: number
  /** Start a standby before the binary is replaced. */
  readonly standby: boolean
  /** `prepare` takes an etcd snapshot, and `upgrade` backs up SQLite. */
  readonly snapshot: boolean
  /** Refuse a configuration with which the service would not start again. */
  readonly configCheck: boolean
  /** Refuse a binary that the system would put back, or that it builds itself. */
  readonly hostCheck: boolean
  /** Also require the estimated space, and what the kubelet keeps free. */
  readonly spaceCheck: boolean
  /** Ask etcd before the restart whether it keeps its quorum. */
  readonly quorumCheck: boolean
  /** How long to wait for enough healthy etcd members. Default 2 min. */
  readonly quorumWaitMs: number
  /** How long the service must stay healthy. Default 10 s. */
  readonly stableMs: number
  /**
   * How long the start may make no progress; see progress.ts. Default 4 min, about twice the
   * longest pause seen in a good start.
   */
  readonly timeoutMs: number
  /**
   * How long a start may take that keeps making progress. Default 15 min. Never less than
   * `timeoutMs`.
   */
  readonly maxWaitMs: number
  /** `timeoutMs` for the old release after a rollback. Default 3 min. */
  readonly rollbackTimeoutMs: number
  /**
   * Number of early exits that count as a failure, if they span at least `downMs`: systemd restarts
   * RKE2 every 5 s, other supervisors restart it at once, and a busy machine may need several
   * starts. Default 4; 0 disables this check.
   */
  readonly maxCrashes: number
  /**
   * How long no process of the service may be seen. Default 20 s, because services are restarted
   * after 5 s.
   */
  readonly downMs: number
}

export const DEFAULTS: PayloadOptions = {
  folder: '/opt',
  podInfo: '/run/system-upgrade/pod',
  planHash: '',
  planVersion: undefined,
  unit: undefined,
  allowDowngrade: false,
  rollbackFrom: undefined,
  allowSkip: false,
  rpm: 'refuse',
  force: false,
  rollback: true,
  imageCheck: true,
  backupOnly: false,
  ahead: false,
  keepBackups: 3,
  standby: true,
  snapshot: true,
  configCheck: true,
  hostCheck: true,
  spaceCheck: true,
  quorumCheck: true,
  quorumWaitMs: 120_000,
  stableMs: 10_000,
  timeoutMs: DEFAULT_TIMEOUT_MS,
  maxWaitMs: DEFAULT_MAX_WAIT_MS,
  rollbackTimeoutMs: 180_000,
  maxCrashes: 4,
  downMs: 20_000,
}

/** Input of a payload run, besides the machine. */
export interface Run {
  readonly options: PayloadOptions
  /**
   * Logs a line for operators. Keep it to a few lines, because nothing reads the log's pipe while
   * containerd is down.
   */
  readonly say: (text: string) => void
  readonly signal: AbortSignal
}

export interface Success {
  readonly result: 'Upgraded' | 'AlreadyThere' | 'Prepared' | 'Restarted'
  readonly message: string
  readonly from?: string
  readonly to?: string
  readonly snapshot?: string
  /** With `ahead`: whether `prepare` has to run again for a backup. */
  readonly needsBackup?: boolean
  readonly compared?: ComparedBinary | undefined
  readonly stable?: StableRun | undefined
  /** What the backup lacks. At most 512 characters. */
  readonly backupWarning?: string | undefined
  /** What an operator should do although the command succeeded. At most 512 characters. */
  readonly warning?: string
  /** Names the changed files that the restart will apply. At most 512 characters. */
  readonly configWarning?: string | undefined
  /** Why the RPM packages have not followed the binary. At most 512 characters. */
  readonly packageWarning?: string | undefined
}

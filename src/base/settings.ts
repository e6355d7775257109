/**
 * All settings of a controller, parsed in src/controller/setup/settings.ts. Durations are in
 * milliseconds unless the name says otherwise.
 */
export interface Settings {
  /**
   * The controller's name: label value, Lease name, objectset ID. SYSTEM_UPGRADE_CONTROLLER_NAME.
   */
  readonly name: string
  /** Namespace of the Plans to act on. SYSTEM_UPGRADE_CONTROLLER_NAMESPACE. */
  readonly namespace: string
  /**
   * Node that the controller runs on; gets its Starting and Started events.
   * SYSTEM_UPGRADE_CONTROLLER_NODE_NAME.
   */
  readonly nodeName: string | undefined
  readonly debug: boolean
  /**
   * SYSTEM_UPGRADE_CONTROLLER_LEADER_ELECT. Read for compatibility; Drover always elects a leader.
   */
  readonly leaderElect: boolean
  readonly kubeConfig: string | undefined
  readonly masterURL: string | undefined
  /** SYSTEM_UPGRADE_CONTROLLER_THREADS. Read for compatibility; has no effect. */
  readonly threads: number
  readonly job: JobSettings
  /**
   * How often a channel is polled, default 15 min. A value of one minute or less is ignored, as in
   * SUC.
   */
  readonly planPollingIntervalMs: number
  readonly verify: {
    /**
     * How long a node must stay Ready after it was first verified. DROVER_VERIFY_MIN_READY, default
     * 10 s.
     */
    readonly minReadyMs: number
    /**
     * How long a node may stay unverified after its Job's end or its last heartbeat.
     * DROVER_VERIFY_TIMEOUT, default 15 min.
     */
    readonly timeoutMs: number
  }
  readonly drain: {
    /**
     * A drain without a timeout is reported as stalled after this long, and continues.
     * DROVER_DRAIN_STALLED_AFTER, default 1 h.
     */
    readonly stalledAfterMs: number
  }
  /**
   * A rollout without progress is reported as stalled after this long; 0 = never.
   * DROVER_STALLED_AFTER, default 2 h.
   */
  readonly stalledAfterMs: number
  /**
   * Maximum number or percentage (such as `10%`) of all nodes that may be unavailable.
   * DROVER_CLUSTER_MAX_UNAVAILABLE, default no limit.
   */
  readonly clusterMaxUnavailable: string | undefined
  /** For notifications. DROVER_CLUSTER_NAME. */
  readonly clusterName: string | undefined
  /** kured's DaemonSet, which carries its lock. DROVER_KURED, default `kube-system/kured`. */
  readonly kured: { readonly namespace: string; readonly name: string }
  /** Write the kstatus conditions Ready, Reconciling, Stalled. DROVER_KSTATUS, default true. */
  readonly kstatus: boolean
  /**
   * How long counts, messages and node phases in a Plan's status may lag, so that a node that
   * finishes quickly needs no status write of its own. DROVER_STATUS_DELAY, default 25 s.
   */
  readonly statusDelayMs: number
  /**
   * Other namespaces whose Plans can claim nodes; undefined = all. Anyone who can write Plans in
   * such a namespace can block every node. DROVER_TRUSTED_NAMESPACES.
   */
  readonly trustedNamespaces: readonly string[] | undefined
  /** The Deployments that must have stopped before this controller starts. DROVER_REPLACES. */
  readonly replaces: readonly string[]
  /**
   * Store the end of a failed upgrade's log in the record on its Node. DROVER_FAILURE_LOG, default
   * true.
   */
  readonly failureLog: boolean
  /** For Plans whose policy does not set `supervise`. DROVER_SUPERVISE, default Off. */
  readonly supervise: 'Auto' | 'Required' | 'Off'
  /** For Plans whose policy does not set `workloads`. DROVER_WORKLOADS, default Report. */
  readonly workloads: 'Protect' | 'Report'
  /** Runs the payload in place of the controller's own image. DROVER_SUPERVISE_IMAGE. */
  readonly superviseImage: string | undefined
  /** The payload's `--rpm` for supervised Plans that do not set it. DROVER_SUPERVISE_RPM. */
  readonly superviseRpm: 'refuse' | 'replace' | 'sync'
  /** In a pod, the pod's name. HOSTNAME, which container runtimes set. */
  readonly hostname: string | undefined
  /** Check the controller's own permissions at start. DROVER_SELF_CHECK, default true. */
  readonly selfCheck: boolean
  /**
   * How long a channel must return the same new version before Drover uses it.
   * DROVER_CHANNEL_AGREEMENT, default 60 s.
   */
  readonly channelAgreementMs: number
  /** Longest wait for a channel's response. DROVER_CHANNEL_TIMEOUT, default 10 s. */
  readonly channelTimeoutMs: number
  readonly lease: {
    /**
     * DROVER_LEASE_DURATION, default 90 s, which is longer than a restart of the API server takes.
     */
    readonly durationMs: number
    /** DROVER_LEASE_RENEW_DEADLINE, default 60 s. Must be below the duration. */
    readonly renewDeadlineMs: number
    /** DROVER_LEASE_RETRY, default 10 s. Must be below the renew deadline. */
    readonly retryMs: number
  }
  /**
   * Address of /metrics, /healthz and /readyz. DROVER_METRICS_ADDRESS, default `:8080`; empty turns
   * them off.
   */
  readonly metricsAddress: string
}

/** Settings of upgrade Jobs. The variables begin with SYSTEM_UPGRADE_JOB_. */
export interface JobSettings {
  /** ACTIVE_DEADLINE_SECONDS, default 600. */
  readonly activeDeadlineSeconds: number
  /** ACTIVE_DEADLINE_SECONDS_MAX, default 0: no limit. */
  readonly activeDeadlineSecondsMax: number
  /** BACKOFF_LIMIT, default 2. */
  readonly backoffLimit: number
  /** PRIVILEGED, default true. */
  readonly privileged: boolean
  /** IMAGE_PULL_POLICY, default IfNotPresent. */
  readonly imagePullPolicy: string
  /** TTL_SECONDS_AFTER_FINISH, default 900. */
  readonly ttlSecondsAfterFinish: number
  /** POD_REPLACEMENT_POLICY, default TerminatingOrFailed. */
  readonly podReplacementPolicy: string
}

/** What a first `drover install` turns on. */
export const INSTALL_DEFAULTS = { supervise: 'Auto', workloads: 'Protect' } as const

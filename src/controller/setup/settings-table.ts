import { KURED } from '../../api/kured-lock.ts'
import {
  bool,
  duration,
  integer,
  intOrPercent,
  type Kind,
  namespacedName,
  namespaces,
  optionalText,
  text,
} from './setting-kinds.ts'

const INT32 = 2 ** 31 - 1

const MINUTE = 60_000

/** One setting. docs/settings.md is generated from these rows. */
export interface Row<T> {
  readonly env: string
  /**
   * Command-line flag without dashes. Flags win over the environment. SUC's flags have their SUC
   * names.
   */
  readonly flag?: string
  readonly kind: Kind<T>
  /** Written like a value of the variable; empty for none. */
  readonly default: string
  readonly about: string
  /** An empty variable is a value. By default it counts as not set. */
  readonly emptyCounts?: true
}

const row = <T>(fields: Row<T>): Row<T> => fields

const controller = (name: string) => `SYSTEM_UPGRADE_CONTROLLER_${name}`

const job = (name: string) => `SYSTEM_UPGRADE_JOB_${name}`

/** All settings: SUC's with SUC's defaults (v0.20), then Drover's. */
export const SETTINGS = {
  name: row({
    env: controller('NAME'),
    flag: 'name',
    kind: text,
    // SUC has no default. This is the value in SUC's manifests, so that both controllers compete
    // for one Lease, and Drover starts without arguments.
    default: 'system-upgrade-controller',
    about: 'The controller: label value on Jobs and pods, name of the Lease.',
  }),
  namespace: row({
    env: controller('NAMESPACE'),
    flag: 'namespace',
    kind: optionalText,
    default: '',
    about:
      'Namespace of the Plans to act on. Without it: the namespace of the pod; outside a cluster it is required.',
  }),
  nodeName: row({
    env: controller('NODE_NAME'),
    flag: 'node-name',
    kind: optionalText,
    default: '',
    about: 'The node the controller runs on; its Starting and Started events go there.',
  }),
  debug: row({
    env: controller('DEBUG'),
    flag: 'debug',
    kind: bool,
    default: 'false',
    about: 'Write debug log lines.',
  }),
  leaderElect: row({
    env: controller('LEADER_ELECT'),
    flag: 'leader-elect',
    kind: bool,
    default: 'false',
    about: 'Read for compatibility. Drover always elects a leader.',
  }),
  kubeConfig: row({
    env: controller('KUBE_CONFIG'),
    flag: 'kubeconfig',
    kind: optionalText,
    default: '',
    about:
      'Path of a kubeconfig. Without it: the service account of the pod, else $KUBECONFIG or ~/.kube/config.',
  }),
  masterURL: row({
    env: controller('MASTER_URL'),
    flag: 'master',
    kind: optionalText,
    default: '',
    about: "URL of the API server, in place of the kubeconfig's.",
  }),
  threads: row({
    env: controller('THREADS'),
    flag: 'threads',
    kind: integer(1, 1000),
    default: '2',
    about: 'Read for compatibility. Drover carries out up to 32 steps at once.',
  }),
  jobActiveDeadlineSeconds: row({
    env: job('ACTIVE_DEADLINE_SECONDS'),
    kind: integer(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
    default: '600',
    about: 'Deadline of upgrade Jobs in seconds, where the Plan names none.',
  }),
  jobActiveDeadlineSecondsMax: row({
    env: job('ACTIVE_DEADLINE_SECONDS_MAX'),
    kind: integer(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
    default: '0',
    about: 'Longest deadline in seconds that a Plan may ask for; 0 = no limit.',
  }),
  jobBackoffLimit: row({
    env: job('BACKOFF_LIMIT'),
    kind: integer(-INT32 - 1, INT32),
    default: '2',
    about: "How often an upgrade Job's pod is tried again.",
  }),
  jobPrivileged: row({
    env: job('PRIVILEGED'),
    kind: bool,
    default: 'true',
    about: 'Run the upgrade container privileged, unless the Plan has a securityContext.',
  }),
  jobImagePullPolicy: row({
    env: job('IMAGE_PULL_POLICY'),
    kind: text,
    default: 'IfNotPresent',
    about: "Pull policy of a Job's containers.",
  }),
  jobTtlSecondsAfterFinish: row({
    env: job('TTL_SECONDS_AFTER_FINISH'),
    kind: integer(-INT32 - 1, INT32),
    default: '900',
    about: 'How many seconds a finished Job is kept.',
  }),
  jobPodReplacementPolicy: row({
    env: job('POD_REPLACEMENT_POLICY'),
    kind: text,
    default: 'TerminatingOrFailed',
    about: 'When a Job replaces a pod: TerminatingOrFailed or Failed.',
  }),
  planPollingInterval: row({
    env: 'SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL',
    kind: duration(MINUTE),
    default: '15m',
    about: 'How often a release channel is asked. A minute or less is refused.',
  }),
  allowUserDefinedSecurityContext: row({
    env: 'ALLOW_USER_DEFINED_SECURITY_CONTEXT',
    kind: bool,
    default: 'true',
    about: 'Read for compatibility; without effect, as in SUC.',
  }),
  jobKubectlImage: row({
    env: job('KUBECTL_IMAGE'),
    kind: optionalText,
    default: '',
    about: 'Read for compatibility; has no effect, because Drover drains nodes itself.',
  }),
  jobKubectlImageWindows: row({
    env: job('KUBECTL_IMAGE_WINDOWS'),
    kind: optionalText,
    default: '',
    about: 'Read for compatibility; has no effect, because Drover drains nodes itself.',
  }),
  compatibility: row({
    env: 'DROVER_COMPATIBILITY',
    kind: optionalText,
    default: '',
    about: 'Deprecated; has no effect. The controller logs a warning at startup if it is set.',
  }),
  verifyMinReady: row({
    env: 'DROVER_VERIFY_MIN_READY',
    kind: duration(-1),
    default: '10s',
    about: 'How long a node must stay Ready after it was first proven.',
  }),
  verifyTimeout: row({
    env: 'DROVER_VERIFY_TIMEOUT',
    kind: duration(0),
    default: '15m',
    about:
      "How long a node may stay unproven after its Job's end or its last heartbeat. Plans that do not upgrade Kubernetes wait for a silent node at least until the Job's deadline.",
  }),
  drainStalledAfter: row({
    env: 'DROVER_DRAIN_STALLED_AFTER',
    kind: duration(0),
    default: '1h',
    about: 'A drain that takes longer is reported as stalled. It continues.',
  }),
  stalledAfter: row({
    env: 'DROVER_STALLED_AFTER',
    kind: duration(-1),
    default: '2h',
    about:
      'A rollout in which no upgrade has started or ended for so long is reported as stalled. It continues. Counted anew after a closed window, a pause, a soak or an approval. 0 = never.',
  }),
  clusterMaxUnavailable: row({
    env: 'DROVER_CLUSTER_MAX_UNAVAILABLE',
    kind: intOrPercent,
    default: '',
    about:
      'Most nodes of the whole cluster that may be unavailable, from any cause, while a node is taken: a number or a percentage. Without it: no limit.',
  }),
  kured: row({
    env: 'DROVER_KURED',
    kind: namespacedName,
    default: `${KURED.namespace}/${KURED.name}`,
    about:
      "kured's DaemonSet, for RolloutPolicies with coordinate.kured. Helm installs it in any namespace, under the release's name.",
  }),
  kstatus: row({
    env: 'DROVER_KSTATUS',
    kind: bool,
    default: 'true',
    about: 'Write the conditions Ready, Reconciling and Stalled on Plans.',
  }),
  statusDelay: row({
    env: 'DROVER_STATUS_DELAY',
    kind: duration(-1),
    default: '25s',
    about:
      "How long counts, messages and node phases in a Plan's status may lag. Conditions and fields that programs act on never do.",
  }),
  trustedNamespaces: row({
    env: 'DROVER_TRUSTED_NAMESPACES',
    kind: namespaces,
    default: '',
    about:
      'Other namespaces whose Plans count as users of nodes, separated by commas. Without it: all. List those of other upgrade controllers.',
  }),
  failureLog: row({
    env: 'DROVER_FAILURE_LOG',
    kind: bool,
    default: 'true',
    about:
      "Store the last 1,024 characters of a failed upgrade's log in the annotation `drover.io/node-upgrade` of its Node.",
  }),
  selfCheck: row({
    env: 'DROVER_SELF_CHECK',
    kind: bool,
    default: 'true',
    about: 'Check at start that the controller may do all it needs to.',
  }),
  channelAgreement: row({
    env: 'DROVER_CHANNEL_AGREEMENT',
    kind: duration(-1),
    default: '60s',
    about: 'How long a channel must name the same new version before it is taken.',
  }),
  channelTimeout: row({
    env: 'DROVER_CHANNEL_TIMEOUT',
    kind: duration(0),
    default: '10s',
    about: "Longest wait for a channel's answer.",
  }),
  leaseDuration: row({
    env: 'DROVER_LEASE_DURATION',
    kind: duration(1000),
    default: '90s',
    about:
      'How long others respect a leader that does not renew. Longer than a restart of the API server takes.',
  }),
  leaseRenewDeadline: row({
    env: 'DROVER_LEASE_RENEW_DEADLINE',
    kind: duration(0),
    default: '60s',
    about: 'How long a leader that cannot renew goes on. Shorter than the duration.',
  }),
  leaseRetry: row({
    env: 'DROVER_LEASE_RETRY',
    kind: duration(0),
    default: '10s',
    about: 'Time between two attempts to take or renew the Lease. Shorter than the renew deadline.',
  }),
  metricsAddress: row({
    env: 'DROVER_METRICS_ADDRESS',
    kind: text,
    default: ':8080',
    about:
      'Where /metrics, /healthz and /readyz are served: host:port or :port. An empty value turns them off.',
    emptyCounts: true,
  }),
} as const

export type SettingKey = keyof typeof SETTINGS

type ValueOf<R> = R extends Row<infer T> ? T : never

export type SettingValues = { readonly [K in SettingKey]: ValueOf<(typeof SETTINGS)[K]> }

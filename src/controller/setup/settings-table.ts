import { RPM_MODES, SUPERVISE_MODES } from '../../api/policy/supervision.ts'
import { WORKLOAD_MODES } from '../../api/policy/workloads.ts'
import { DEFAULT_KURED_DAEMONSET } from '../../api/state/kured-lock.ts'
import { parseDuration } from '../../kube/objects/duration.ts'
import {
  anyText,
  bool,
  duration,
  integerWithin,
  intOrPercent,
  namespacedName,
  namespaces,
  oneOf,
  optionalText,
  type SettingKind,
} from './setting-kinds.ts'

const INT32 = 2 ** 31 - 1

const MINUTE = 60_000

/** One setting. docs/reference/settings.md is generated from these rows. */
export interface SettingRow<T> {
  readonly env: string
  /** Command-line flag without dashes, named as in SUC. Flags override the environment. */
  readonly flag?: string
  readonly kind: SettingKind<T>
  /** Written like a value of the variable; empty for none. */
  readonly default: string
  readonly about: string
  /** Treats an empty variable as a value. By default it counts as unset. */
  readonly emptyCounts?: true
}

const row = <T>(fields: SettingRow<T>): SettingRow<T> => fields

const controller = (name: string) => `SYSTEM_UPGRADE_CONTROLLER_${name}`

const job = (name: string) => `SYSTEM_UPGRADE_JOB_${name}`

const NO_KUBECTL_IMAGE =
  'Accepted for compatibility with system-upgrade-controller. Has no effect, because Drover drains nodes itself.'

/** All settings: SUC's with SUC's defaults (v0.20), then Drover's. */
export const SETTINGS = {
  name: row({
    env: controller('NAME'),
    flag: 'name',
    kind: anyText,
    // SUC has no default. This is the value in SUC's manifests, so that both controllers compete
    // for one Lease, and Drover starts without arguments.
    default: 'system-upgrade-controller',
    about:
      'Name of the controller. Used as the name of the leader election Lease and as a label value on Jobs and pods.',
  }),
  namespace: row({
    env: controller('NAMESPACE'),
    flag: 'namespace',
    kind: optionalText,
    default: '',
    about:
      "Namespace whose Plans the controller manages. Defaults to the pod's namespace. Required outside a cluster.",
  }),
  nodeName: row({
    env: controller('NODE_NAME'),
    flag: 'node-name',
    kind: optionalText,
    default: '',
    about:
      'Name of the node that the controller runs on. The controller records its startup events (Starting and Started) on this Node object.',
  }),
  debug: row({
    env: controller('DEBUG'),
    flag: 'debug',
    kind: bool,
    default: 'false',
    about: 'Enables debug logging.',
  }),
  leaderElect: row({
    env: controller('LEADER_ELECT'),
    flag: 'leader-elect',
    kind: bool,
    default: 'false',
    about:
      'Accepted for compatibility with system-upgrade-controller. Has no effect, because Drover always uses leader election.',
  }),
  kubeConfig: row({
    env: controller('KUBE_CONFIG'),
    flag: 'kubeconfig',
    kind: optionalText,
    default: '',
    about:
      "Path to a kubeconfig file. If unset, Drover uses the first of these that is available: the pod's service account, $KUBECONFIG, ~/.kube/config.",
  }),
  masterURL: row({
    env: controller('MASTER_URL'),
    flag: 'master',
    kind: optionalText,
    default: '',
    about: 'URL of the API server. Overrides the server in the kubeconfig.',
  }),
  threads: row({
    env: controller('THREADS'),
    flag: 'threads',
    kind: integerWithin(1, 1000),
    default: '2',
    about:
      'Accepted for compatibility with system-upgrade-controller. Has no effect: Drover runs up to 32 operations concurrently.',
  }),
  jobActiveDeadlineSeconds: row({
    env: job('ACTIVE_DEADLINE_SECONDS'),
    kind: integerWithin(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
    default: '600',
    about: 'Deadline of upgrade Jobs in seconds, for Plans that do not set jobActiveDeadlineSecs.',
  }),
  jobActiveDeadlineSecondsMax: row({
    env: job('ACTIVE_DEADLINE_SECONDS_MAX'),
    kind: integerWithin(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
    default: '0',
    about:
      'Upper limit, in seconds, for the Job deadline that a Plan sets in jobActiveDeadlineSecs. Set to 0 for no limit.',
  }),
  jobBackoffLimit: row({
    env: job('BACKOFF_LIMIT'),
    kind: integerWithin(-INT32 - 1, INT32),
    default: '2',
    about: "Number of times that an upgrade Job retries a failed pod (the Job's backoffLimit).",
  }),
  jobPrivileged: row({
    env: job('PRIVILEGED'),
    kind: bool,
    default: 'true',
    about: 'Runs the upgrade container in privileged mode, unless the Plan sets a securityContext.',
  }),
  jobImagePullPolicy: row({
    env: job('IMAGE_PULL_POLICY'),
    kind: anyText,
    default: 'IfNotPresent',
    about: 'Image pull policy for the containers of upgrade Jobs.',
  }),
  jobTtlSecondsAfterFinish: row({
    env: job('TTL_SECONDS_AFTER_FINISH'),
    kind: integerWithin(-INT32 - 1, INT32),
    default: '900',
    about: 'Number of seconds to keep a finished Job before it is deleted.',
  }),
  jobPodReplacementPolicy: row({
    env: job('POD_REPLACEMENT_POLICY'),
    kind: anyText,
    default: 'TerminatingOrFailed',
    about: 'The podReplacementPolicy of upgrade Jobs: TerminatingOrFailed or Failed.',
  }),
  planPollingInterval: row({
    env: 'SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL',
    // SUC reads this variable too, and has no unit for days.
    kind: duration(MINUTE, parseDuration),
    default: '15m',
    about: 'How often to check a release channel for a new version. Must be longer than 1m.',
  }),
  allowUserDefinedSecurityContext: row({
    env: 'ALLOW_USER_DEFINED_SECURITY_CONTEXT',
    kind: bool,
    default: 'true',
    about:
      'Accepted for compatibility with system-upgrade-controller. Has no effect in either controller.',
  }),
  jobKubectlImage: row({
    env: job('KUBECTL_IMAGE'),
    kind: optionalText,
    default: '',
    about: NO_KUBECTL_IMAGE,
  }),
  jobKubectlImageWindows: row({
    env: job('KUBECTL_IMAGE_WINDOWS'),
    kind: optionalText,
    default: '',
    about: NO_KUBECTL_IMAGE,
  }),
  compatibility: row({
    env: 'DROVER_COMPATIBILITY',
    kind: optionalText,
    default: '',
    about:
      'Deprecated and has no effect. If this variable is set, the controller logs a warning at startup.',
  }),
  verifyMinReady: row({
    env: 'DROVER_VERIFY_MIN_READY',
    kind: duration(-1),
    default: '10s',
    about:
      'How long a node must stay Ready after its upgrade before the upgrade counts as successful.',
  }),
  verifyTimeout: row({
    env: 'DROVER_VERIFY_TIMEOUT',
    kind: duration(0),
    default: '15m',
    about:
      "How long Drover waits for an upgraded node to become healthy before it marks the upgrade as failed. The time starts when the upgrade Job ends or the node stops responding, whichever happens first. If the Plan does not upgrade Kubernetes (for example, an OS patch), a node that is not Ready has at least until the Job's deadline.",
  }),
  drainStalledAfter: row({
    env: 'DROVER_DRAIN_STALLED_AFTER',
    kind: duration(0),
    default: '1h',
    about:
      'How long a node drain can take before Drover reports it as stalled. Reporting does not stop the drain.',
  }),
  stalledAfter: row({
    env: 'DROVER_STALLED_AFTER',
    kind: duration(-1),
    default: '2h',
    about:
      'How long a rollout can go without any node starting or finishing its upgrade before Drover reports the rollout as stalled. Reporting does not stop the rollout. The timer restarts after an intended wait: for a maintenance window, a pause, an approval, or the observation period after an upgrade (soak). Set to 0 to disable this report.',
  }),
  clusterName: row({
    env: 'DROVER_CLUSTER_NAME',
    kind: optionalText,
    default: '',
    about:
      "Name of the cluster in notifications. The annotation drover.io/cluster-name on the Plans' namespace takes precedence.",
  }),
  clusterMaxUnavailable: row({
    env: 'DROVER_CLUSTER_MAX_UNAVAILABLE',
    kind: intOrPercent,
    default: '',
    about:
      'Maximum number or percentage of nodes in the whole cluster that can be unavailable, for any reason. Drover does not start an upgrade that would exceed this limit. If unset, there is no limit.',
  }),
  kured: row({
    env: 'DROVER_KURED',
    kind: namespacedName,
    default: `${DEFAULT_KURED_DAEMONSET.namespace}/${DEFAULT_KURED_DAEMONSET.name}`,
    about:
      'DaemonSet of kured, the reboot daemon, as NAMESPACE/NAME. Used by RolloutPolicies that set coordinate.kured. If you installed kured with Helm, the namespace and name depend on the Helm release.',
  }),
  kstatus: row({
    env: 'DROVER_KSTATUS',
    kind: bool,
    default: 'true',
    about: 'Adds the conditions Ready, Reconciling and Stalled to the status of Plans.',
  }),
  statusDelay: row({
    env: 'DROVER_STATUS_DELAY',
    kind: duration(-1),
    default: '25s',
    about:
      "How long Drover can delay writing progress details (node counts, node phases and messages) to a Plan's status, to reduce API requests. Changes that automation relies on, such as a condition becoming True, are written immediately.",
  }),
  trustedNamespaces: row({
    env: 'DROVER_TRUSTED_NAMESPACES',
    kind: namespaces,
    default: '',
    about:
      'Comma-separated list of the namespaces of your other upgrade controllers. Drover does not upgrade a node while a Plan in one of these namespaces is upgrading it. If unset, Drover waits for Plans in any namespace.',
  }),
  replaces: row({
    env: 'DROVER_REPLACES',
    kind: optionalText,
    default: '',
    about:
      "Comma-separated list of the Deployments of system-upgrade-controller in Drover's namespace. A new pod of Drover stands by until they are scaled to 0 and their pods have ended. Set by `drover install`.",
  }),
  supervise: row({
    env: 'DROVER_SUPERVISE',
    kind: oneOf(SUPERVISE_MODES),
    default: 'Off',
    about:
      'Whether upgrades with the stock images are supervised, so that they can roll back. Applies to Plans whose RolloutPolicy does not set `supervise`.',
  }),
  superviseImage: row({
    env: 'DROVER_SUPERVISE_IMAGE',
    kind: optionalText,
    default: '',
    about:
      "Drover image that supervised upgrades run on the nodes. Defaults to the image of the controller's own pod. Required if the controller runs outside the namespace of its Plans.",
  }),
  superviseRpm: row({
    env: 'DROVER_SUPERVISE_RPM',
    kind: oneOf(RPM_MODES),
    default: 'replace',
    about:
      "What supervised upgrades do if an RPM package owns the binary: refuse the node, replace only the binary, or also sync RKE2's packages and repository. Applies to Plans that do not set DROVER_PAYLOAD_RPM.",
  }),
  workloads: row({
    env: 'DROVER_WORKLOADS',
    kind: oneOf(WORKLOAD_MODES),
    default: 'Report',
    about:
      'Whether rollouts protect applications, or only report those that did not return. Applies to Plans whose RolloutPolicy does not set `workloads`.',
  }),
  failureLog: row({
    env: 'DROVER_FAILURE_LOG',
    kind: bool,
    default: 'true',
    about:
      "Stores the last 1,024 characters of a failed upgrade's log in the Node's annotation `drover.io/node-upgrade`.",
  }),
  selfCheck: row({
    env: 'DROVER_SELF_CHECK',
    kind: bool,
    default: 'true',
    about: "Checks the controller's RBAC permissions at startup and logs any that are missing.",
  }),
  channelAgreement: row({
    env: 'DROVER_CHANNEL_AGREEMENT',
    kind: duration(-1),
    default: '60s',
    about:
      'How long a release channel must keep returning the same new version before Drover uses it.',
  }),
  channelTimeout: row({
    env: 'DROVER_CHANNEL_TIMEOUT',
    kind: duration(0),
    default: '10s',
    about: 'Timeout for requests to a release channel.',
  }),
  leaseDuration: row({
    env: 'DROVER_LEASE_DURATION',
    kind: duration(1000),
    default: '90s',
    about:
      'How long other replicas wait before they take over from a leader that has stopped renewing its Lease. Should be longer than a restart of the API server.',
  }),
  leaseRenewDeadline: row({
    env: 'DROVER_LEASE_RENEW_DEADLINE',
    kind: duration(0),
    default: '60s',
    about:
      'How long the leader keeps trying to renew its Lease before it gives up leadership. Must be shorter than DROVER_LEASE_DURATION.',
  }),
  leaseRetry: row({
    env: 'DROVER_LEASE_RETRY',
    kind: duration(0),
    default: '10s',
    about:
      'Interval between attempts to acquire or renew the Lease. Must be shorter than DROVER_LEASE_RENEW_DEADLINE.',
  }),
  metricsAddress: row({
    env: 'DROVER_METRICS_ADDRESS',
    kind: anyText,
    default: ':8080',
    about:
      'Address on which to serve /metrics, /healthz and /readyz, as host:port or :port. Set to an empty value to disable these endpoints.',
    emptyCounts: true,
  }),
} as const

export type SettingKey = keyof typeof SETTINGS

type ValueOf<R> = R extends SettingRow<infer T> ? T : never

export type SettingValues = { readonly [K in SettingKey]: ValueOf<(typeof SETTINGS)[K]> }

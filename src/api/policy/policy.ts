/**
 * RolloutPolicy (`drover.io/v1alpha1`): limits and checks for the rollout of Plans. Each field is
 * defined once, here or in a file that this one imports. After a change, run
 * `node tools/write-manifests.js` for the CRD and `UPDATE_DOCS=1 npm test -- test/repository/docs/policy` for
 * docs/reference/policy-fields.md.
 */
import * as f from './policy-fields.ts'
import { gates, hooks } from './gates-and-hooks.ts'
import { health } from './health.ts'
import { type NotificationTest, webhooks } from './notify.ts'
import { exclusion, lead, window } from './policy-schedule.ts'
import { release } from './release.ts'
import { SUPERVISE_MODES } from './supervision.ts'
import { WORKLOAD_MODES } from './workloads.ts'

const spread = f.object({
  topologyKey: f.notEmpty(f.text)(
    'Node label whose values define the topology domains, such as ' +
      'topology.kubernetes.io/zone. Nodes without the label form one domain.',
    { required: true },
  ),
  maxUnavailable: f.intOrPercent(
    'Maximum number or percentage of nodes in each topology domain that can be unavailable at ' +
      'once. If unset, there is no limit per domain.',
  ),
  domains: f.choice(['Any', 'Sequential'])(
    'Whether nodes in different topology domains can be upgraded at the same time (Any), or ' +
      'only in one domain at a time (Sequential). Defaults to Any.',
    { default: 'Any' },
  ),
})

const budget = f.group({
  maxUnavailable: f.intOrPercent(
    'Maximum number or percentage of nodes that can be unavailable at once, for any ' +
      'reason, across all Plans that use this policy. If set to 0, only nodes that are ' +
      "already unavailable are upgraded. If unset, only each Plan's concurrency applies.",
  ),
  spread: f.list(spread)('Limits on unavailable nodes per topology domain, such as a zone.', {
    default: [],
  }),
  alreadyUnavailable: f.choice(['Skip', 'Last', 'Include'])(
    'How to treat nodes that were cordoned by a user or another controller. Skip: wait ' +
      'until they are uncordoned. Last: upgrade them after all other nodes. Include: ' +
      'upgrade them in the normal order. Drover never uncordons these nodes. Defaults to ' +
      'Skip for server nodes and Last for agent nodes.',
  ),
})

const FULL_VERSION = /^v\d+\.\d+\.\d+/

/** `v1.33.4+rke2r1>v1.32.9+rke2r1`, with `-` for `+` as in labels. */
function readVersionChange(
  value: string,
): f.DecodeResult<{ readonly from: string; readonly to: string }> {
  const [from, to, ...more] = value.split('>').map((part) => part.trim().replaceAll('+', '-'))
  if (
    from === undefined ||
    to === undefined ||
    !FULL_VERSION.test(from) ||
    !FULL_VERSION.test(to) ||
    more.length > 0
  )
    return {
      is: 'Failed',
      error:
        'must be two versions in the form FROM>TO, such as ' +
        `v1.33.4+rke2r1>v1.32.9+rke2r1, got ${JSON.stringify(value)}`,
    }
  return { is: 'Ok', value: { from, to } }
}

const versionPath = f.group({
  stepThroughMinors: f.flag(
    "If true, and the Plan's version is more than one minor version ahead of the cluster, " +
      'Drover first upgrades the cluster to the latest release of each minor version in ' +
      'between. Defaults to false.',
    { default: false },
  ),
  allow: f.list(f.parsed(f.text, readVersionChange, 'string'), f.ATOMIC)(
    'Version changes that are exempt from the checks for downgrades, skipped minor versions, ' +
      'version skew and etcd compatibility. Each entry has the form FROM>TO, such as ' +
      'v1.33.4+rke2r1>v1.33.3+rke2r1.',
    { default: [] },
  ),
})

const verify = f.group({
  version: f.choice(['Auto', 'Kubelet', 'Off'])(
    "Whether to verify that the kubelet reports the Plan's version after the upgrade. " +
      'Auto: verify only if the Plan runs a standard RKE2 or K3s upgrade image with its ' +
      'default command. Kubelet: verify regardless of the image and command. Off: do not ' +
      'verify, and also skip the checks for downgrades and version skew. Defaults to Auto.',
    { default: 'Auto' },
  ),
  reboot: f.choice(['Auto', 'Required', 'Off'])(
    'How reboots affect the verification of an upgraded node. Auto: if the node reboots, it ' +
      'must be Ready for minReadySeconds afterward. Required: the upgrade fails unless the node ' +
      'reboots. Off: reboots are ignored. Defaults to Auto.',
    { default: 'Auto' },
  ),
  minReadySeconds: f.mapped(f.integer(0, 86_400), (seconds) => seconds * 1000)(
    'Number of seconds for which an upgraded node must stay Ready to pass verification. ' +
      'Between 0 and 86400. Defaults to the controller setting DROVER_VERIFY_MIN_READY (10s).',
    { as: 'minReadyMs' },
  ),
  timeout: f.duration(
    'How long to wait for an upgraded node to pass verification before marking the node ' +
      'as failed. The time is measured from when the upgrade Job ends or the node stops ' +
      'sending heartbeats, whichever comes first. Defaults to the controller setting ' +
      'DROVER_VERIFY_TIMEOUT (15m).',
    { as: 'timeoutMs' },
  ),
})

const wave = f.object(
  {
    name: f.name()(
      'Name of this wave (group of nodes), used in status messages and approvals. Must be ' +
        'unique within the policy.',
      { required: true },
    ),
    size: f.intOrPercent(
      "Maximum size of the wave, as a number of nodes or a percentage of all the Plan's " +
        'nodes. If unset, the wave includes every remaining node that matches its ' +
        'nodeSelector.',
    ),
    nodeSelector: f.labelSelector(
      'Selects the nodes of the wave by label. If unset, the wave can include any of the ' +
        "Plan's nodes, up to the number given by size.",
    ),
    maxUnavailable: f.intOrPercent(
      "Maximum number or percentage of the wave's nodes that can be unavailable at once. If " +
        'unset, the wave adds no limit.',
    ),
    soak: f.duration(
      'How long to wait after the last node of the wave is upgraded before starting the next ' +
        'wave, such as 30m. Defaults to 0s.',
      { default: '0s', as: 'soakMs' },
    ),
    approval: f.choice(['Manual', 'None'])(
      'Whether the rollout waits for approval after this wave is complete. Manual: the next ' +
        'wave starts only after you run "kubectl drover approve PLAN". None: no approval is ' +
        'needed. Defaults to None.',
      { default: 'None' },
    ),
  },
  {
    cel: 'has(self.size) || has(self.nodeSelector)',
    message: 'a wave must specify size or nodeSelector',
  },
  {
    isValid: ({ size, nodeSelector }) => size !== undefined || nodeSelector !== undefined,
    message: 'must specify size or nodeSelector',
  },
)

const backoff = f.group(
  {
    base: f.goDuration(
      'Delay before the first retry of a failed node upgrade. The delay doubles with each ' +
        'further retry. Defaults to 5m.',
      { default: '5m', as: 'baseMs' },
    ),
    cap: f.goDuration(
      'Maximum delay between retries of a failed node upgrade. Must not be shorter than ' +
        'backoff.base. Defaults to 24h.',
      { default: '24h', as: 'capMs' },
    ),
  },
  {
    message: 'backoff.base must not be greater than backoff.cap',
    cel: '!has(self.base) || !has(self.cap) || duration(self.base) <= duration(self.cap)',
    isValid: ({ baseMs, capMs }) => baseMs <= capMs,
  },
)

const failure = f.group({
  retries: f.integer(0, 100)(
    'Number of times a failed node upgrade is retried automatically. Between 0 ' +
      'and 100. Defaults to 0.',
    { default: 0 },
  ),
  backoff: backoff('Exponential backoff between automatic retries of a failed node upgrade.'),
  maxFailures: f.intOrPercent(
    'Number or percentage of failed nodes at which the rollout stops. Minimum 1. Defaults to 1.',
    { default: 1 },
  ),
  uncordonOnFailure: f.choice(['IfUnchanged', 'Never', 'Always'])(
    'Whether to uncordon a node after its upgrade fails: Always, Never, or IfUnchanged ' +
      '(uncordon only if the upgrade container never ran on the node, or if the node has rolled ' +
      'itself back and no other node can run its pods). Defaults to IfUnchanged.',
    { default: 'IfUnchanged' },
  ),
})

const drainRule = f.object(
  {
    podSelector: f.labelSelector(
      'Selects the pods that this drain rule applies to, in all namespaces. An ' +
        'empty selector matches all pods.',
      { required: true },
    ),
    behavior: f.choice(['Evict', 'Skip', 'WaitCompleted'])(
      'What the drain does with the selected pods. Evict: evict them. Skip: leave them ' +
        'running. WaitCompleted: wait for them to finish. Defaults to Evict.',
      { default: 'Evict' },
    ),
    order: f.integer(-1000, 1000)(
      'Eviction order of the selected pods. Pods are evicted only after all pods with a lower ' +
        'order are gone. Between -1000 and 1000. Defaults to 0.',
      { default: 0 },
    ),
    timeout: f.duration(
      'How long to wait for the selected pods to finish before evicting them, measured from ' +
        'when the node is cordoned. Only valid with behavior WaitCompleted. If unset or 0s, ' +
        'only the drain timeout applies.',
      { as: 'timeoutMs' },
    ),
  },
  {
    message: 'timeout is only allowed with behavior WaitCompleted',
    cel: "!has(self.timeout) || (has(self.behavior) && self.behavior == 'WaitCompleted')",
    isValid: ({ behavior, timeoutMs }) => timeoutMs === undefined || behavior === 'WaitCompleted',
  },
)

const drain = f.group(
  {
    engine: f.choice(['Controller', 'Job'])(
      'Deprecated and ignored. Nodes are always drained by the Drover controller, not by ' +
        'the upgrade Job.',
    ),
    patches: f.choice(['Drain', 'InPlace'])(
      'Whether to drain a node for a patch release of RKE2 or K3s, or for its rollback. Drain ' +
        '(the default): drain it. InPlace: cordon it and leave its pods running, so that nodes ' +
        'are drained only for minor versions and reboots.',
    ),
    forecast: f.choice(['Enforce', 'Warn', 'Off'])(
      'Whether to check, before cordoning a node, that its pods can be evicted. Warn: ' +
        'report PodDisruptionBudgets that would block the drain. Enforce: also dry-run the ' +
        "evictions, and postpone the node's upgrade while any eviction would be refused. Off: " +
        'do not report drains that would be blocked. Defaults to Warn.',
      { default: 'Warn' },
    ),
    timeout: f.duration(
      'Time limit for draining a node, such as 30m, measured from when it is cordoned. 0s ' +
        "means no limit. If unset, the Plan's spec.drain.timeout applies. If both this field " +
        "and onTimeout are unset, a drain that times out is retried until the upgrade Job's " +
        'backoff limit or deadline is reached.',
      { as: 'timeoutMs' },
    ),
    onTimeout: f.choice(['Fail', 'Release', 'Quarantine', 'Proceed'])(
      'What to do when draining a node times out. Fail (the default): mark the node as ' +
        'failed. Release: uncordon the node and retry it after the other nodes. Quarantine: ' +
        'leave the node cordoned until you run "kubectl drover retry", and continue with ' +
        'other nodes. Proceed: upgrade the node anyway, if the only pods left are those whose ' +
        'eviction was refused.',
    ),
    maxBlockedNodes: f.intOrPercent(
      'Maximum number or percentage of nodes whose upgrade can be postponed because their ' +
        'drain timed out. If more nodes are postponed, the rollout stops. Applies when ' +
        'onTimeout is Release or Quarantine. Defaults to 1.',
      { default: 1 },
    ),
    volumeDetachTimeout: f.duration(
      'How long to wait for volumes to detach from a drained node. After this time, the ' +
        'upgrade starts anyway. Defaults to 0s, which means no wait.',
      { default: '0s', as: 'volumeDetachMs' },
    ),
    freedByOperator: f.list(f.labelSelector, { ...f.ATOMIC, maxItems: 20 })(
      'Selects further pods, in all namespaces, that an operator program frees once their drain ' +
        'has begun. Their PodDisruptionBudgets and webhooks then neither prevent the cordon nor ' +
        'count as needing manual action. At most 20 selectors are allowed.',
      { default: [] },
    ),
    rules: f.list(drainRule)(
      'Rules that change how and in which order specific pods are drained. The first rule ' +
        'that matches a pod applies.',
      { default: [] },
    ),
  },
  {
    message: 'the timeout of a drain rule must not be longer than drain.timeout',
    isValid: ({ timeoutMs = 0, rules }) =>
      timeoutMs === 0 || rules.every((rule) => (rule.timeoutMs ?? 0) <= timeoutMs),
  },
)

const age = f.checked(f.duration, (ms) => ms > 0, 'must be greater than 0')
const etcdSnapshot = f.group({
  maxAge: age(
    'Maximum age of an etcd snapshot that still counts as recent. Must be ' +
      'greater than 0. Defaults to 24h.',
    { default: '24h', as: 'maxAgeMs' },
  ),
  policy: f.choice(['Off', 'Warn', 'Require'])(
    'What to do if there is no recent etcd snapshot before a server upgrade. ' +
      'Off: do not check. Warn: emit a warning event and continue. Require: wait ' +
      'for a snapshot. Defaults to Off.',
    { default: 'Off' },
  ),
})

const coordinate = f.group({
  kured: f.flag(
    'If true, Drover holds the lock of the kured reboot daemon during node upgrades, so ' +
      'that kured does not reboot nodes at the same time. If kured already holds the lock, ' +
      'Drover waits. Defaults to false.',
    { default: false },
  ),
})

const names = f.list(f.notEmpty(f.text), f.ATOMIC)
const selects = {
  planNames: names(
    'Names of the Plans that this policy applies to. If several policies match a Plan, ' +
      'one that lists the Plan here takes precedence, followed by one that selects the Plan ' +
      'by label, and then the policy named "default".',
    { default: [] },
  ),
  planSelector: f.labelSelector(
    'Selects the Plans that this policy applies to by label. An empty selector matches all ' +
      'Plans in the namespace. If unset, no Plans are selected by label.',
  ),
}

/**
 * The fields that select Plans. They are decoded separately if the rest of a policy is invalid.
 */
export const PLAN_SELECTION = f.object(selects)()

export const POLICY_SPEC = f.object({
  ...selects,
  paused: f.flag(
    'If true, the Plans that use this policy start no more node upgrades. Upgrade Jobs ' +
      'that are already running are allowed to finish. Defaults to false.',
    { default: false },
  ),
  budget: budget('Limits on how many nodes can be unavailable at once.'),
  after: names(
    'Names of other Plans to wait for. A Plan that uses this policy starts only after ' +
      'these Plans have finished rolling out the same version.',
    { default: [] },
  ),
  windows: f.list(window)(
    'Maintenance windows in which node upgrades can start. If the list is empty, the ' +
      'policy does not restrict when upgrades start. If a Plan sets its own spec.window, ' +
      'that window must also be open.',
    { default: [] },
  ),
  exclusions: f.list(exclusion)(
    'Periods, such as a change freeze, in which no node upgrade starts, even if a ' +
      'maintenance window is open.',
    {
      default: [],
    },
  ),
  lead: lead(
    'Minimum time that must remain in the maintenance window for a node upgrade to start. ' +
      "Specify a duration such as 30m, or Auto to use the duration of the Plan's slowest " +
      'node upgrade so far. 0s disables the check. Defaults to Auto.',
    { default: 'Auto', as: 'leadMs' },
  ),
  release: release(
    "Rules for which release of a Plan's channel is installed and when, and for when an " +
      'installed version counts as qualified.',
  ),
  health: health('Options for the comparison of the cluster with its state before a rollout.'),
  versionPath: versionPath(
    'Options for upgrades across several minor versions, and exceptions to the version checks.',
  ),
  verify: verify('Checks that a node must pass after its upgrade.'),
  soak: f.duration(
    'How long to wait after a node is upgraded and uncordoned before marking that node as ' +
      "done and starting the next one. Defaults to the Plan's postCompleteDelay.",
    { as: 'soakMs' },
  ),
  waves: f.listByName('wave', wave)(
    'Ordered groups of nodes (waves). Each wave is upgraded before the next one starts, ' +
      'so the first can serve as a canary. Nodes are assigned to waves once per rollout, ' +
      'and nodes that belong to no wave are upgraded last.',
    { default: [] },
  ),
  failure: failure(
    'Specifies how failed node upgrades are retried, and how many failures stop the rollout.',
  ),
  drain: drain('Options for draining nodes. They apply only to Plans that set spec.drain.'),
  temporaryTaints: f.list(f.notEmpty(f.text), { ...f.ATOMIC, maxItems: 100 })(
    'Keys of further taints that a program adds and removes by itself. Drover waits for a node ' +
      'with such a taint, and does not ask for a toleration. At most 100 are allowed.',
    { default: [] },
  ),
  etcdSnapshot: etcdSnapshot('Checks for a recent etcd snapshot before a server is upgraded.'),
  supervise: f.choice(SUPERVISE_MODES)(
    'Whether Drover supervises upgrades with the stock RKE2 and K3s upgrade images, so that ' +
      'a release that does not start is rolled back. Auto: supervise, and use the stock ' +
      'script on nodes where that is not possible. Required: supervise, or do not upgrade ' +
      "the node. Off: use the stock script. Defaults to the controller's DROVER_SUPERVISE.",
  ),
  workloads: f.choice(WORKLOAD_MODES)(
    'How a rollout treats applications. Protect: pace evictions, start replacements first, wait ' +
      "for the pods that were moved, and test each upgraded node's pod network. Report: drain " +
      "as kubectl does, and name the workloads that did not return. Defaults to the controller's " +
      'DROVER_WORKLOADS.',
  ),
  coordinate: coordinate(
    'Coordination with other controllers that disrupt nodes, so that they do ' +
      'not act at the same time as Drover.',
  ),
  managedElsewhere: f.choice(['Hold', 'Ignore'])(
    'What to do when a Plan would upgrade Kubernetes on a node that is managed by RKE1, ' +
      'Rancher or Cluster API. Hold: do not upgrade the node. Ignore: upgrade the node ' +
      'anyway. Defaults to Hold.',
    { default: 'Hold' },
  ),
  notify: webhooks(
    'Webhooks that receive rollout events, such as those of Slack, Teams or Google Chat. A ' +
      'failing webhook never delays a rollout. At most 10 webhooks are allowed.',
    { default: [] },
  ),
  gates: gates(
    'External checks, such as a Prometheus query, that must pass before the rollout ' +
      'continues. A check that cannot be evaluated blocks the rollout. At most 20 checks ' +
      'are allowed.',
    {
      default: [],
    },
  ),
  hooks: hooks(
    'External programs that Drover waits for before or after upgrading each node. A ' +
      'program signals that Drover can continue by setting an annotation on the node.',
  ),
})(
  'Limits and checks for the rollout of the selected Plans. All fields are optional. ' +
    'Where a field is a percentage of nodes, the result is rounded down, to a minimum of ' +
    'one node.',
)

export type PolicySpec = f.TypeOf<typeof POLICY_SPEC>
export type PlanSelection = f.TypeOf<typeof PLAN_SELECTION>
export type WindowSpec = f.TypeOf<typeof window>
export type ExclusionSpec = f.TypeOf<typeof exclusion>
export type WaveSpec = f.TypeOf<typeof wave>
export type DrainRule = f.TypeOf<typeof drainRule>

export interface RolloutPolicy {
  readonly metadata: PolicyMetadata
  readonly spec: PolicySpec
  /** The fields of `spec` that the user has set. In `spec`, an omitted list looks like `[]`. */
  readonly writtenFields: readonly string[]
}

export interface PolicyMetadata {
  readonly name: string
  readonly namespace: string
  readonly uid: string
  readonly resourceVersion: string
  readonly generation: number
}

/** Written by the controller for users; no rollout depends on it. */
export interface PolicyStatus {
  readonly observedGeneration: number
  /** Names of the Plans that the policy applies to. */
  readonly plans: readonly string[]
  readonly conditions: readonly PolicyCondition[]
  readonly notificationTest?: NotificationTest | undefined
}

export interface PolicyCondition {
  readonly type: string
  readonly status: string
  readonly reason: string
  readonly message: string
  readonly lastTransitionTime: string
}

/**
 * A policy in the cache. If it is invalid, `selects` still says which Plans it applies to, provided
 * that those fields are valid.
 */
export type PolicyView =
  | {
      readonly is: 'Ok'
      readonly policy: RolloutPolicy
      readonly status: PolicyStatus
      /** The value of the annotation that requests a test notification. */
      readonly testRequest?: string
    }
  | {
      readonly is: 'Failed'
      readonly metadata: PolicyMetadata
      readonly status: PolicyStatus
      /** Names the invalid field. */
      readonly error: string
      /** Undefined if these fields are invalid too. The policy might then apply to any Plan. */
      readonly selects: PlanSelection | undefined
    }

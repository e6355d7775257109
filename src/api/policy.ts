/**
 * RolloutPolicy (`drover.io/v1alpha1`): how carefully Plans are rolled out. Each field is defined
 * once, here or in gate.ts and notify.ts. After a change run `node tools/write-manifests.js` for
 * the CRD and `UPDATE_DOCS=1 npm test -- test/docs/policy` for the documentation.
 */
import * as f from './fields.ts'
import { gates, hooks } from './gate.ts'
import { webhooks } from './notify.ts'

const spread = f.object({
  topologyKey: f.notEmpty(f.text)('The node label. Nodes without it are a domain of their own.', {
    required: true,
  }),
  maxUnavailable: f.share('As above, within each domain.'),
  domains: f.choice(['Any', 'Sequential'])(
    'Sequential: only one domain at a time has nodes in flight. Any by default.',
    {
      default: 'Any',
    },
  ),
})

const budget = f.group({
  maxUnavailable: f.share(
    'Of the nodes of all Plans under this policy: a number, or a percentage, rounded down and at least 1. 0: only nodes that are unavailable anyway are taken. Missing: no limit but concurrency.',
  ),
  spread: f.list(spread)('Limits within each value of a node label, such as a zone.', {
    default: [],
  }),
  alreadyUnavailable: f.choice(['Skip', 'Last', 'Include'])(
    'Nodes that others have cordoned: Skip holds them, Last takes them after all others, Include in their turn; they stay cordoned. By default servers are skipped and others go last. A node that is not Ready always waits.',
  ),
})

const window = f.inOrder(
  f.object({
    start: f.text('When it opens: a cron expression as for a CronJob, such as 0 22 * * SAT.', {
      required: true,
    }),
    duration: f.duration('How long it stays open, e.g. 6h. At most 168h.', {
      required: true,
      as: 'durationMs',
    }),
    timeZone: f.text('IANA name of the time zone; UTC by default.', { default: 'UTC' }),
  }),
  'start',
  'duration',
)

function readInstant(value: string): f.Result<number> {
  const time = Date.parse(value)
  const complete = /^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}(:\d{2}(\.\d+)?)?(Z|[+-]\d{2}:\d{2})$/.test(value)
  if (complete && !Number.isNaN(time)) return { ok: true, value: time }
  return { ok: false, error: `${JSON.stringify(value)} is no time such as 2026-12-18T00:00:00Z` }
}
const instant = f.parsed(f.text, readInstant, 'time')

const exclusion = f.object(
  {
    from: instant('Begin, e.g. 2026-12-18T00:00:00Z.', { required: true, as: 'fromMs' }),
    to: instant('End.', { required: true, as: 'toMs' }),
    reason: f.text('Shown to whoever waits.', { default: '' }),
  },
  {
    message: 'from must be before to',
    cel: 'timestamp(self.from) < timestamp(self.to)',
    holds: ({ fromMs, toMs }) => fromMs < toMs,
  },
)

/** Returns undefined for `Auto`. */
function readLead(value: string): f.Result<number | undefined> {
  if (value === 'Auto') return { ok: true, value: undefined }
  const result = f.readDuration(value)
  return result.ok ? result : { ok: false, error: `must be Auto or a duration: ${result.error}` }
}
const lead = f.parsed(
  f.textWithin({ pattern: `^Auto$|${f.DURATION}` }),
  readLead,
  '`Auto` or duration',
)

/** A full version, as a kubelet reports it. A shorter one would never equal a node's version. */
const FULL_VERSION = /^v\d+\.\d+\.\d+/

/** `v1.33.4+rke2r1>v1.32.9+rke2r1`, with `-` for `+` as in labels. */
function readStep(value: string): f.Result<{ readonly from: string; readonly to: string }> {
  const [from, to, ...more] = value.split('>').map((part) => part.trim().replaceAll('+', '-'))
  if (
    from === undefined ||
    to === undefined ||
    !FULL_VERSION.test(from) ||
    !FULL_VERSION.test(to) ||
    more.length > 0
  )
    return {
      ok: false,
      error: `${JSON.stringify(value)} must name two versions, such as v1.33.4+rke2r1>v1.32.9+rke2r1`,
    }
  return { ok: true, value: { from, to } }
}

const versionPath = f.group({
  stepThroughMinors: f.flag(
    'Go to a version that is more than one minor off minor by minor, each time to the newest release of the channel vX.Y, servers then agents. false by default.',
    { default: false },
  ),
  allow: f.list(f.parsed(f.text, readStep, 'version step'), f.ATOMIC)(
    'Steps from a node version to a Plan version that are exempt from the checks for downgrades, skipped minor versions, version skew and etcd, such as v1.33.4+rke2r1>v1.32.9+rke2r1.',
    { default: [] },
  ),
})

const verify = f.group({
  version: f.choice(['Auto', 'Kubelet', 'Off'])(
    "Whether the kubelet's version proves the upgrade. Auto: for versions of RKE2 and K3s with a known upgrade image and its own entrypoint. Kubelet: whatever the image and command. Off: the Job's success counts.",
    { default: 'Auto' },
  ),
  reboot: f.choice(['Auto', 'Required', 'Off'])(
    'Auto (the default): a machine that boots anew must be Ready for minReadySeconds from then on. Required: it must have booted anew. Off: boots are not looked at.',
    { default: 'Auto' },
  ),
  minReadySeconds: f.mapped(f.integer(0, 86_400), (seconds) => seconds * 1000)(
    "How long the node must stay Ready, in seconds. Default: the controller's setting, 10.",
    { as: 'minReadyMs' },
  ),
  timeout: f.duration(
    "How long a node may stay unproven after its Job's end or its last heartbeat. Default: the controller's setting, 15m.",
    { as: 'timeoutMs' },
  ),
})

const wave = f.object(
  {
    name: f.name()('Name of the wave, by which it is approved.', { required: true }),
    size: f.share(
      "The first so many nodes of the Plan's order, of those that the selector matches: a number, or a share of all nodes of the Plan. Missing: all.",
    ),
    nodeSelector: f.labelSelector('Nodes of the wave. Missing: all.'),
    maxUnavailable: f.share('As budget.maxUnavailable, within the wave.'),
    soak: f.duration(
      'How long the wave is watched after its last node is done, e.g. 30m. None by default.',
      {
        default: '0s',
        as: 'soakMs',
      },
    ),
    approval: f.choice(['Manual', 'None'])(
      'Manual: somebody must approve the wave before the next begins. None by default.',
      {
        default: 'None',
      },
    ),
  },
  {
    cel: 'has(self.size) || has(self.nodeSelector)',
    message: 'a wave needs a size or a nodeSelector',
  },
  {
    holds: ({ size, nodeSelector }) => size !== undefined || nodeSelector !== undefined,
    message: 'needs a size or a nodeSelector',
  },
)

const backoff = f.group(
  {
    base: f.duration('5m by default.', { default: '5m', as: 'baseMs' }),
    cap: f.duration('24h by default.', { default: '24h', as: 'capMs' }),
  },
  {
    message: 'base must not be longer than cap',
    cel: '!has(self.base) || !has(self.cap) || duration(self.base) <= duration(self.cap)',
    holds: ({ baseMs, capMs }) => baseMs <= capMs,
  },
)

const failure = f.group({
  retries: f.integer(0, 100)(
    "Further attempts on a failed node without a person's word. 0 by default.",
    { default: 0 },
  ),
  backoff: backoff(
    'How long a failed node waits for its next attempt: base, doubled for each attempt, up to cap.',
  ),
  maxFailures: f.share(
    'From so many failed nodes of a hash on no further node is taken; at least 1. 1 by default.',
    { default: 1 },
  ),
  uncordonOnFailure: f.choice(['IfUnchanged', 'Never', 'Always'])(
    'Whether a failed node is uncordoned: IfUnchanged only when no pod of the attempt ever started (the default).',
    { default: 'IfUnchanged' },
  ),
})

const drainRule = f.object(
  {
    podSelector: f.labelSelector('The pods that it is about. Empty: all.', { required: true }),
    behavior: f.choice(['Evict', 'Skip', 'WaitCompleted'])(
      'Evict (the default). Skip: the pod is left alone. WaitCompleted: it may come to its own end first.',
      { default: 'Evict' },
    ),
    order: f.integer(-1000, 1000)(
      'Pods of lower order go first; the next begin when they are gone. 0 by default.',
      { default: 0 },
    ),
    timeout: f.duration(
      'For WaitCompleted: from the cordon on; afterwards the pod is evicted. Missing or 0: as long as the drain may take.',
      { as: 'timeoutMs' },
    ),
  },
  {
    message: 'timeout is for behavior WaitCompleted only',
    cel: "!has(self.timeout) || (has(self.behavior) && self.behavior == 'WaitCompleted')",
    holds: ({ behavior, timeoutMs }) => timeoutMs === undefined || behavior === 'WaitCompleted',
  },
)

const drain = f.group(
  {
    engine: f.choice(['Controller', 'Job'])(
      'Deprecated and ignored. The controller always drains nodes itself.',
    ),
    forecast: f.choice(['Enforce', 'Warn', 'Off'])(
      'What is looked at before the cordon. Enforce: a pod that could not be evicted now (a PodDisruptionBudget without room, several budgets on one pod, or a dry run of the eviction that is refused) keeps the node from being taken. Warn (the default): budgets are looked at, and what they forbid is told. Off: nothing is told.',
      { default: 'Warn' },
    ),
    timeout: f.duration(
      "How long a drain may take, from the cordon on, e.g. 30m. 0: no limit. Defaults to the Plan's drain.timeout, which is repeated as the Plan's Job would repeat it unless onTimeout is set.",
      { as: 'timeoutMs' },
    ),
    onTimeout: f.choice(['Fail', 'Release', 'Quarantine', 'Proceed'])(
      'What becomes of a node whose drain did not end in time. Fail (the default): it counts as failed. Release: it is uncordoned, gives its slot back and is tried again later, after the others. Quarantine: it gives its slot back and stays cordoned until somebody sets drover.io/retry. Proceed: it is upgraded all the same, if only pods are left whose eviction was refused.',
    ),
    maxBlockedNodes: f.share(
      'With more nodes released or quarantined no other node is taken: a number, or a share of the nodes of the Plan. 1 by default.',
      { default: 1 },
    ),
    volumeDetachTimeout: f.duration(
      'So long a drained node is watched until no VolumeAttachment names it any more; then the upgrade goes on. 0 by default: not at all.',
      { default: '0s', as: 'volumeDetachMs' },
    ),
    rules: f.list(drainRule)(
      'What the drain does with pods of a kind. The first rule that selects a pod counts.',
      { default: [] },
    ),
  },
  {
    message: 'no rule may wait longer than drain.timeout',
    holds: ({ timeoutMs = 0, rules }) =>
      timeoutMs === 0 || rules.every((rule) => (rule.timeoutMs ?? 0) <= timeoutMs),
  },
)

const age = f.checked(f.duration, (ms) => ms > 0, 'must be above 0')
const etcdSnapshot = f.group({
  maxAge: age('How old it may be. 24h by default.', { default: '24h', as: 'maxAgeMs' }),
  policy: f.choice(['Off', 'Warn', 'Require'])(
    'Warn: an event says that there is none. Require: no server is taken. Off by default.',
    {
      default: 'Off',
    },
  ),
})

const coordinate = f.group({
  kured: f.flag("kured's lock is honoured, and held while nodes are in flight. False by default.", {
    default: false,
  }),
})

const names = f.list(f.notEmpty(f.text), f.ATOMIC)
const selects = {
  planNames: names(
    'Plans by name. A policy that names a Plan goes before one that selects it, and that before the one called default.',
    {
      default: [],
    },
  ),
  planSelector: f.labelSelector('Plans by label. Missing: none. Empty: all.'),
}

/**
 * The fields that select Plans. They are read separately if the rest of a policy cannot be read.
 */
export const SELECTS = f.object(selects)()

export const SPEC = f.object({
  ...selects,
  paused: f.flag('No further node is taken; nodes under way are finished.', { default: false }),
  budget: budget('How many nodes may be unavailable at once.'),
  after: names('Names of Plans that must be complete for the same version first.', { default: [] }),
  windows: f.list(window)(
    "When nodes may be taken. Empty: always. A Plan's own window holds as well.",
    { default: [] },
  ),
  exclusions: f.list(exclusion)('When no node is taken, whatever the windows say.', {
    default: [],
  }),
  lead: lead(
    'So much of the open time must be left for a node to be taken. Auto (the default): as long as the slowest node of the Plan took. 0: none.',
    { default: 'Auto', as: 'leadMs' },
  ),
  versionPath: versionPath('The way from one version to another.'),
  verify: verify('What a node must show after its upgrade.'),
  soak: f.duration(
    "How long a proven node is watched before it counts as done. Default: the Plan's postCompleteDelay.",
    { as: 'soakMs' },
  ),
  waves: f.listByName('waves', wave)(
    'Groups of nodes that go one after the other; nodes of none come last. Settled once for a hash.',
    {
      default: [],
    },
  ),
  failure: failure('What follows from failures.'),
  drain: drain('How nodes are drained, for Plans with drain.'),
  etcdSnapshot: etcdSnapshot('Whether a recent etcd snapshot must exist before a server is taken.'),
  coordinate: coordinate('With whom nodes are not disrupted at the same time.'),
  managedElsewhere: f.choice(['Hold', 'Ignore'])(
    'Whether Kubernetes upgrades skip nodes that RKE1, Rancher or Cluster API manages (Hold) or upgrade them too (Ignore). Defaults to Hold.',
    { default: 'Hold' },
  ),
  notify: webhooks(
    'Webhooks that are told how rollouts go, as JSON with a text that Slack shows. They never hold anything up.',
    {
      default: [],
    },
  ),
  gates: gates('What has to be so outside of Drover. A gate that cannot be evaluated holds.', {
    default: [],
  }),
  hooks: hooks('Others who have a word in it, by annotations of the node.'),
})('How carefully Plans are rolled out. What is missing has the default of the controller.')

export type PolicySpec = f.TypeOf<typeof SPEC>
export type PolicySelects = f.TypeOf<typeof SELECTS>
export type WindowSpec = f.TypeOf<typeof window>
export type ExclusionSpec = f.TypeOf<typeof exclusion>
export type WaveSpec = f.TypeOf<typeof wave>
export type DrainRule = f.TypeOf<typeof drainRule>

export interface RolloutPolicy {
  readonly metadata: PolicyMetadata
  readonly spec: PolicySpec
}

export interface PolicyMetadata {
  readonly name: string
  readonly namespace: string
  readonly uid: string
  readonly resourceVersion: string
  readonly generation: number
}

/** Written by the controller for users; no decision depends on it. */
export interface PolicyStatus {
  readonly observedGeneration: number
  /** Names of the Plans that the policy governs. */
  readonly plans: readonly string[]
  readonly conditions: readonly PolicyCondition[]
}

export interface PolicyCondition {
  readonly type: string
  readonly status: string
  readonly reason: string
  readonly message: string
  readonly lastTransitionTime: string
}

/**
 * A policy in the cache. If it cannot be read, `selects` still says which Plans it is for, as far
 * as that part can be read.
 */
export type PolicyView =
  | { readonly ok: true; readonly policy: RolloutPolicy; readonly status: PolicyStatus }
  | {
      readonly ok: false
      readonly metadata: PolicyMetadata
      readonly status: PolicyStatus
      /** Names the invalid field. */
      readonly error: string
      /** Undefined when this part cannot be read either. Then the policy may be for any Plan. */
      readonly selects: PolicySelects | undefined
    }

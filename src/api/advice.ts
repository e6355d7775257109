/**
 * What to say about a hold in one short sentence, and the command that ends it or shows more.
 * `drover status`, the page of `drover view` and webhooks show it, and a test compares it with the
 * runbook.
 */
import type { BLOCKER_REASONS, Blocker, BlockerReason } from './reasons.ts'

export type Advice = {
  /** Fits into one line. Without it, the message of the hold is used. */
  readonly text?: string
  /** What to do, and the command for it. */
  readonly run?: readonly [what: string, command: string]
}

/**
 * `{drover}` calls the controller. `{object}` is what stands in the way, `{in}` its namespace and
 * `{called}` its name. `{retryAt}` is when time ends the hold.
 */
interface Template {
  readonly text: string
  readonly run: readonly [what: string, command: string]
}

type PersonsReason = {
  [R in BlockerReason]: (typeof BLOCKER_REASONS)[R]['endedBy'] extends 'person' ? R : never
}[BlockerReason]

const EDIT = 'kubectl -n {namespace} edit plan {plan}'
const RETRY = '{drover} retry {plan}'
const EXPLAIN = '{drover} explain node {node}'
const LEAVE_OUT = 'kubectl label node {node} --overwrite plan.upgrade.cattle.io/{plan}=disabled'

/** Every reason that only a person ends has an entry; the compiler checks it. */
const PERSONS: Readonly<Record<PersonsReason, Template>> = {
  PlanUnreadable: { text: 'Plan {plan} cannot be read', run: ['Correct it', EDIT] },
  PlanInvalid: { text: 'Plan {plan} is invalid', run: ['Correct it', EDIT] },
  MemoryUnreadable: {
    text: 'What Drover noted about Plan {plan} cannot be read',
    run: ['Let it start anew', 'kubectl -n {namespace} annotate plan {plan} drover.io/rollout-'],
  },
  Paused: { text: 'Plan {plan} is paused', run: ['Continue', '{drover} resume {plan}'] },
  Aborted: {
    text: 'The rollout of Plan {plan} was aborted',
    run: ['Continue', '{drover} resume {plan}'],
  },
  NamespaceHeld: {
    text: 'All Plans in {namespace} are held',
    run: ['Continue', 'kubectl annotate namespace {namespace} drover.io/hold-'],
  },
  PolicyUnreadable: {
    text: 'A RolloutPolicy for Plan {plan} cannot be read',
    run: ['Find it', 'kubectl -n {namespace} get rolloutpolicies'],
  },
  PolicyConflict: {
    text: 'Two RolloutPolicies apply to Plan {plan}',
    run: ['Find them', 'kubectl -n {namespace} get rolloutpolicies'],
  },
  PolicyGone: {
    text: 'The RolloutPolicy of Plan {plan} is gone',
    run: ['Continue without it', '{drover} resume {plan}'],
  },
  WavesTooLarge: {
    text: 'The waves of Plan {plan} have too many nodes',
    run: ['Find the policy', 'kubectl -n {namespace} get rolloutpolicies'],
  },
  ImageVersionMismatch: {
    text: 'The image of Plan {plan} has the tag of another version',
    run: ['Remove the tag', EDIT],
  },
  ConcurrencyZero: {
    text: 'Plan {plan} has no concurrency, so it takes no node',
    run: [
      'Set it',
      `kubectl -n {namespace} patch plan {plan} --type=merge -p '{"spec":{"concurrency":1}}'`,
    ],
  },
  PodRejected: {
    text: 'The API server rejects the upgrade pods of Plan {plan}',
    run: ['See what the namespace admits', 'kubectl get namespace {namespace} --show-labels'],
  },
  Refused: {
    text: 'The API server refuses what Drover needs',
    run: ['See the whole answer', 'kubectl -n {namespace} describe plan {plan}'],
  },
  AnotherController: {
    text: 'Another controller works on the same nodes',
    run: ['Find it, and stop one of the two', 'kubectl get deployments -A -o wide'],
  },
  InternalError: {
    text: 'A bug in Drover stops this',
    run: ['Report it with the log', 'kubectl -n {namespace} logs deployment/drover'],
  },
  NodeHeld: { text: '{node} is held', run: ['Release it', '{drover} release {node}'] },
  RecordUnreadable: {
    text: 'What Drover noted on {node} cannot be read',
    run: [
      'If nothing is being upgraded there, remove it',
      'kubectl annotate node {node} drover.io/node-upgrade-',
    ],
  },
  HostnameMissing: {
    text: '{node} has no label kubernetes.io/hostname',
    run: ['Set it', 'kubectl label node {node} kubernetes.io/hostname={node}'],
  },
  HostnameDuplicate: {
    text: '{node} has the hostname of another node',
    run: ['Find the other', 'kubectl get nodes -L kubernetes.io/hostname'],
  },
  CordonedByOthers: {
    text: '{node} was cordoned by someone else',
    run: ['If that is over', 'kubectl uncordon {node}'],
  },
  UntoleratedTaint: {
    text: 'Plan {plan} does not tolerate a taint of {node}',
    run: ['Add a toleration, or leave the node out', EDIT],
  },
  Downgrade: { text: 'Plan {plan} would downgrade {node}', run: ['Correct the version', EDIT] },
  SkippedMinor: {
    text: '{node} would skip a minor version',
    run: ['Choose a version in between', EDIT],
  },
  VersionSkew: {
    text: '{node} would get too far ahead of {called}',
    run: ['Upgrade the older node first, with a version in between', EDIT],
  },
  EtcdTooOld: {
    text: 'etcd has to be at 3.5.26 or newer first',
    run: ['Choose a version in between', EDIT],
  },
  UnsupportedDistribution: {
    text: '{node} belongs to an RKE1 cluster',
    run: ['Leave it out', LEAVE_OUT],
  },
  ManagedElsewhere: {
    text: '{node} is upgraded by the program that created it',
    run: ['Leave it out', LEAVE_OUT],
  },
  VersionUnknown: {
    text: 'The version of {node} or of Plan {plan} is unknown',
    run: ['See both', EXPLAIN],
  },
  AwaitingApproval: {
    text: 'A wave of Plan {plan} is done. Shall the next nodes follow?',
    run: ['Approve', '{drover} approve {plan}'],
  },
  Quarantined: {
    text: '{node} could not be drained in time',
    run: ['Remove what blocks it, then', RETRY],
  },
  TooManyBlockedNodes: {
    text: 'Too many nodes could not be drained in time',
    run: ['Remove what blocks them, then', RETRY],
  },
  GateFailed: {
    text: 'A check of the RolloutPolicy failed',
    run: ['Correct what it checks, then', RETRY],
  },
  MaxFailuresExceeded: {
    text: 'Too many nodes of Plan {plan} failed',
    run: ['Repair them, then', RETRY],
  },
  PreviousFailure: { text: 'The upgrade of {node} failed', run: ['Repair it, then', RETRY] },
  DrainImpossible: {
    text: '{node} may not be drained as Plan {plan} asks',
    run: ['Change the pods or spec.drain', EDIT],
  },
  HookOverdue: {
    text: 'Another program did not answer for {node} in time',
    run: ['See which', EXPLAIN],
  },
  JobNameConflict: {
    text: 'A Job of another node has the name that {node} needs',
    run: [
      'Find it, and delete it if it is not needed',
      'kubectl -n {namespace} get jobs -L upgrade.cattle.io/node',
    ],
  },
  RestoredState: {
    text: 'The cluster may have been restored from a snapshot',
    run: ['To install the release anyway', RETRY],
  },
}

/** For holds that may end by themselves. */
const OTHERS: Partial<Readonly<Record<BlockerReason, Partial<Template> & Pick<Template, 'text'>>>> =
  {
    Excluded: { text: 'An exclusion ends {retryAt}' },
    OutsideWindow: { text: 'The window opens {retryAt}' },
    WindowTooShort: {
      text: 'What is left of the window is too short; the next one opens {retryAt}',
    },
    WaveSoaking: { text: 'A wave of Plan {plan} is done, and is watched until {retryAt}' },
    BackingOff: { text: 'The upgrade of {node} failed; it is tried again {retryAt}' },
    DrainBlocked: { text: '{node} cannot be drained yet: {object} allows no eviction now' },
    DrainPutOff: { text: '{node} could not be drained in time; it is tried again {retryAt}' },
  }

/** DrainBlocked when the budget can never allow the eviction. */
const NEVER_DRAINED: Template = {
  text: '{node} cannot be drained: {object} allows no eviction',
  run: ['Add a pod, or change the budget', 'kubectl -n {in} edit poddisruptionbudget {called}'],
}

/** The plugin for kubectl, for the controller of the Plans in this namespace. */
export const pluginFor = (namespace: string): string =>
  `kubectl drover${namespace === 'system-upgrade' ? '' : ` -n ${namespace}`}`

interface Held extends Pick<Blocker, 'reason' | 'endedBy' | 'blockedBy'> {
  readonly retryAt?: string | undefined
}

interface Names {
  readonly namespace: string
  readonly plan: string
  /** Undefined when the whole Plan is held. */
  readonly node?: string | undefined
}

/** Without a text, the message of the hold has to do. */
export function adviceOn({ reason, endedBy, blockedBy, retryAt }: Held, names: Names): Advice {
  const [kind = '', space = '', called = ''] = blockedBy?.split('/') ?? []
  // A policy pauses all its Plans; it is not for `resume` to change it.
  if (reason === 'Paused' && kind === 'RolloutPolicy')
    return {
      text: `RolloutPolicy ${called} pauses Plan ${names.plan}`,
      run: ['Continue', `kubectl -n ${space} edit rolloutpolicy ${called}`],
    }
  // The message says why the pod is stuck terminating.
  if (reason === 'DrainBlocked' && kind === 'Pod')
    return endedBy === 'person'
      ? { run: ['Inspect the pod', `kubectl -n ${space} describe pod ${called}`] }
      : {}
  const persons =
    reason === 'DrainBlocked'
      ? NEVER_DRAINED
      : (PERSONS as Partial<Record<BlockerReason, Template>>)[reason]
  const template = endedBy === 'person' ? persons : OTHERS[reason]
  const object = called === '' ? undefined : `${kind} ${space}/${called}`
  const values: Readonly<Record<string, string | undefined>> = {
    ...names,
    drover: pluginFor(names.namespace),
    object,
    in: space,
    called,
    retryAt,
  }
  /** Undefined when a value is not known. */
  const filled = (text: string | undefined): string | undefined => {
    const missing = [...(text?.matchAll(/\{(\w+)\}/g) ?? [])].some(
      ([, name = '']) => (values[name] ?? '') === '',
    )
    return missing
      ? undefined
      : text?.replace(/\{(\w+)\}/g, (_, name: string) => values[name] ?? '')
  }
  const [text, command] = [filled(template?.text), filled(template?.run?.[1])]
  return {
    ...(text === undefined ? {} : { text }),
    ...(command === undefined || template?.run === undefined
      ? {}
      : { run: [template.run[0], command] }),
  }
}

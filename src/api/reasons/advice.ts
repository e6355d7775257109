/**
 * A one-line summary of each blocker, and the command that resolves it or shows more.
 * `drover status`, the page of `drover view` and webhooks show it, and a test compares it with the
 * runbook.
 */
import { type Flags, inNamespace, shellCommand } from '../../base/shell.ts'
import type { BLOCKER_REASONS, Blocker, BlockerReason } from './reasons.ts'
import type { Operation } from '../state/rollback-request.ts'

export type Advice = {
  /** Fits on one line. If missing, the blocker's message is shown instead. */
  readonly text?: string
  /** What to do, and the command for it. */
  readonly run?: readonly [what: string, command: string]
  /** If `run` is a rollback: the way forward. */
  readonly otherwise?: readonly [what: string, command: string]
}

/**
 * Texts and arguments have placeholders: `{object}` is the blocking object, `{objectNamespace}` and
 * `{objectName}` are its parts, and `{retryAt}` is the time at which the wait ends.
 */
interface Template {
  readonly text?: string
  readonly run?: readonly [what: string, command: CommandTemplate]
}

interface CommandTemplate {
  readonly program: keyof Prefixes
  readonly namespace?: string
  readonly operands: readonly string[]
  readonly flags: Flags
}

const drover = (operands: readonly string[], flags: Flags = {}): CommandTemplate => ({
  program: 'command',
  operands,
  flags,
})

const kubectl = (operands: readonly string[], flags: Flags = {}): CommandTemplate => ({
  program: 'kubectl',
  operands,
  flags,
})

const kubectlIn = (
  namespace: string,
  operands: readonly string[],
  flags: Flags = {},
): CommandTemplate => ({ ...kubectl(operands, flags), namespace })

type ManualReason = {
  [R in BlockerReason]: (typeof BLOCKER_REASONS)[R] extends 'person' ? R : never
}[BlockerReason]

const EDIT = kubectlIn('{namespace}', ['edit', 'plan', '{plan}'])
const LIST_POLICIES = kubectlIn('{namespace}', ['get', 'rolloutpolicies'])
const RETRY = drover(['retry', '{plan}'])
const ROLLBACK = drover(['rollback'])
const EXPLAIN = drover(['explain', 'node', '{node}'])
const EXCLUDE_NODE = kubectl(
  ['label', 'node', '{node}', 'plan.upgrade.cattle.io/{plan}=disabled'],
  { '--overwrite': true },
)

/** Every reason that needs manual action has an entry; the compiler checks this. */
const MANUAL_ACTION: Readonly<Record<ManualReason, Required<Template>>> = {
  CannotSupervise: {
    text: 'The {operation} of {node} must be supervised, but cannot be',
    run: ['Show why', EXPLAIN],
  },
  CannotRollBack: {
    text: 'Plan {plan} cannot roll {node} back',
    run: ['See what is possible', ROLLBACK],
  },
  RestartStopped: {
    text: 'The restart has stopped at a node that was not verified',
    run: ['Check the configuration, then start over', drover(['restart'])],
  },
  PlanUnreadable: { text: 'Plan {plan} cannot be parsed', run: ['Fix the Plan', EDIT] },
  PlanInvalid: { text: 'Plan {plan} is invalid', run: ['Fix the Plan', EDIT] },
  DisabledByRancher: {
    text: 'Rancher has disabled Plan {plan}',
    run: ['Add the label and restore the selector', EDIT],
  },
  NotLabeledByRancher: {
    text: 'Plan {plan} has waited too long for Rancher',
    run: [
      'Show the nodes and their label',
      kubectl(['get', 'nodes'], { '-L': 'upgrade.cattle.io/kubernetes-upgrade' }),
    ],
  },
  MemoryUnreadable: {
    text: 'The saved rollout state of Plan {plan} is corrupt',
    run: [
      'Reset the state',
      kubectlIn('{namespace}', ['annotate', 'plan', '{plan}', 'drover.io/rollout-']),
    ],
  },
  Paused: { text: 'Plan {plan} is paused', run: ['Resume', drover(['resume', '{plan}'])] },
  Aborted: {
    text: 'The rollout of Plan {plan} was aborted',
    run: ['Resume', drover(['resume', '{plan}'])],
  },
  NamespaceHeld: {
    text: 'Upgrades by all Plans in namespace {namespace} are on hold',
    run: ['Remove the hold', kubectl(['annotate', 'namespace', '{namespace}', 'drover.io/hold-'])],
  },
  PolicyUnreadable: {
    text: 'A RolloutPolicy for Plan {plan} is invalid',
    run: ['List the policies', LIST_POLICIES],
  },
  PolicyConflict: {
    text: 'More than one RolloutPolicy applies to Plan {plan}',
    run: ['List the policies', LIST_POLICIES],
  },
  PolicyGone: {
    text: 'The RolloutPolicy of Plan {plan} was removed during the rollout',
    run: ['Continue without a policy', drover(['resume', '{plan}'])],
  },
  ReleaseWithdrawn: {
    text: 'The release of Plan {plan} was withdrawn from its channel',
    run: ['Wait for the next release, or set a version', EDIT],
  },
  ReleaseBlocked: {
    text: 'The version of Plan {plan} is blocked by its RolloutPolicy',
    run: ['Wait for the next release, or set another version', EDIT],
  },
  ClusterDegraded: {
    text: 'Part of the cluster broke during the rollout of Plan {plan}',
    run: ['Repair it, or continue anyway', RETRY],
  },
  WorkloadsFailing: {
    text: 'New pods do not work on upgraded nodes',
    run: ['Repair them, or continue anyway', RETRY],
  },
  WorkloadNotReady: {
    text: '{object} has not recovered from a drain',
    run: ['Repair it, or continue without protecting it', RETRY],
  },
  WavesTooLarge: {
    text: 'The rollout waves of Plan {plan} list too many nodes to store',
    run: ['Find the policy', LIST_POLICIES],
  },
  ImageVersionMismatch: {
    text: 'The upgrade image tag does not match the version of Plan {plan}',
    run: ['Remove the tag', EDIT],
  },
  ConcurrencyZero: {
    text: 'Plan {plan} upgrades no nodes because its concurrency is 0',
    run: [
      'Set the concurrency',
      kubectlIn('{namespace}', ['patch', 'plan', '{plan}'], {
        '--type=merge': true,
        '-p': '{"spec":{"concurrency":1}}',
      }),
    ],
  },
  PodRejected: {
    text: 'The API server rejects the upgrade pods of Plan {plan}',
    run: [
      "Check the namespace's Pod Security labels",
      kubectl(['get', 'namespace', '{namespace}'], { '--show-labels': true }),
    ],
  },
  Refused: {
    text: 'The API server rejected a request from Drover',
    run: ['See the full error', kubectlIn('{namespace}', ['describe', 'plan', '{plan}'])],
  },
  AnotherController: {
    text: 'Another controller is upgrading the same nodes',
    run: [
      'Find the other controller, then stop it or Drover',
      kubectl(['get', 'deployments'], { '-A': true, '-o': 'wide' }),
    ],
  },
  InternalError: {
    text: 'Drover hit an internal error',
    run: [
      'Report a bug and attach the log',
      kubectlIn('{namespace}', ['logs'], {
        '--tail=-1': true,
        '-l': 'upgrade.cattle.io/controller',
      }),
    ],
  },
  NodeHeld: {
    text: 'Upgrades of {node} are on hold',
    run: ['Release the node', drover(['release', '{node}'])],
  },
  RecordUnreadable: {
    text: 'The saved upgrade state of {node} is corrupt',
    run: [
      'If the node is not being upgraded, reset its saved state',
      kubectl(['annotate', 'node', '{node}', 'drover.io/node-upgrade-']),
    ],
  },
  HostnameMissing: {
    text: '{node} has no kubernetes.io/hostname label',
    run: ['Add the label', kubectl(['label', 'node', '{node}', 'kubernetes.io/hostname={node}'])],
  },
  HostnameDuplicate: {
    text: '{node} has the same hostname label as another node',
    run: [
      'Find the node with the same hostname label',
      kubectl(['get', 'nodes'], { '-L': 'kubernetes.io/hostname' }),
    ],
  },
  CordonedByOthers: {
    text: '{node} was cordoned outside Drover',
    run: ['Uncordon the node if the cordon is no longer needed', kubectl(['uncordon', '{node}'])],
  },
  UntoleratedTaint: {
    text: 'Plan {plan} does not tolerate a taint on {node}',
    run: ['Add a toleration to the Plan, or exclude the node', EDIT],
  },
  Downgrade: { text: 'Plan {plan} would downgrade {node}', run: ['Correct the version', EDIT] },
  SkippedMinor: {
    text: 'Upgrading {node} would skip a Kubernetes minor version',
    run: ['Set the Plan to an intermediate version first', EDIT],
  },
  VersionSkew: {
    text: '{node} would be too many minor versions ahead of {objectName}',
    run: ['Upgrade the older node to an intermediate version first', EDIT],
  },
  OptionRejected: {
    text: 'The new version would not start with the configuration of {node}',
    run: ['Show what to remove', EXPLAIN],
  },
  CrdsAtRisk: {
    text: 'Changing the release of {node} could make Helm delete your objects',
    run: ['Show how to keep them', EXPLAIN],
  },
  ImagesMissing: {
    text: 'A node lacks images that Plan {plan} needs',
    run: [
      'Supply the images, or upgrade without the check',
      kubectlIn('{namespace}', ['annotate', 'plans', 'drover.io/images-'], { '--all': true }),
    ],
  },
  EtcdTooOld: {
    text: 'etcd must run 3.5.26 or later before it can be upgraded to 3.6',
    run: ['Set the Plan to an intermediate version first', EDIT],
  },
  UnsupportedDistribution: {
    text: '{node} runs RKE1, which Drover does not support',
    run: ['Exclude the node', EXCLUDE_NODE],
  },
  ManagedElsewhere: {
    text: 'Upgrades of {node} are managed by Rancher or Cluster API',
    run: ['Exclude the node', EXCLUDE_NODE],
  },
  VersionUnknown: {
    text: 'Cannot compare the versions of {node} and Plan {plan}',
    run: ['Show both versions', EXPLAIN],
  },
  AwaitingApproval: {
    text: 'Plan {plan} finished a wave of nodes and needs approval to continue',
    run: ['Approve', drover(['approve', '{plan}'])],
  },
  Quarantined: {
    text: '{node} could not be drained in time',
    run: ['Fix what blocks the drain, then retry', RETRY],
  },
  TooManyBlockedNodes: {
    text: 'Too many nodes could not be drained in time',
    run: ['Fix what blocks the drains, then retry', RETRY],
  },
  GateFailed: {
    text: "A check in the RolloutPolicy's spec.gates did not pass in time",
    run: ['Fix the cause, then retry', RETRY],
  },
  MaxFailuresExceeded: {
    text: 'The {operation} failed on too many nodes of Plan {plan}',
    run: ['Fix the nodes, then retry', RETRY],
  },
  PreviousFailure: {
    text: 'The {operation} of {node} failed',
    run: ['Fix the node, then retry', RETRY],
  },
  DrainImpossible: {
    text: '{node} cannot be drained with the drain options of Plan {plan}',
    run: ["Move the blocking pods, or change the Plan's spec.drain", EDIT],
  },
  HookOverdue: {
    text: 'An external hook for the {operation} of {node} did not respond in time',
    run: ['See which hook', EXPLAIN],
  },
  JobNameConflict: {
    text: 'The name of the {operation} Job for {node} is already in use',
    run: [
      'Find the Job with that name, and delete it if it is not needed',
      kubectlIn('{namespace}', ['get', 'jobs'], { '-L': 'upgrade.cattle.io/node' }),
    ],
  },
  RestoredState: {
    text: 'The cluster may have been restored from an etcd snapshot',
    run: ['Continue the upgrade anyway', RETRY],
  },
}

/** For blockers that can resolve without an operator. */
const SELF_RESOLVING: Partial<Readonly<Record<BlockerReason, Template>>> = {
  Excluded: { text: 'The RolloutPolicy forbids upgrades until {retryAt}' },
  OutsideWindow: { text: 'The maintenance window is closed until {retryAt}' },
  WindowTooShort: {
    text: 'Too little time is left in this maintenance window; waiting until {retryAt}',
  },
  WaveSoaking: { text: 'Plan {plan} finished a wave of nodes and is waiting until {retryAt}' },
  BackingOff: { text: 'The {operation} of {node} failed; waiting until {retryAt} to retry' },
  PodsFailing: {
    text: 'The Job on {node} is failing',
    run: ['Show the logs', drover(['logs', '{node}'], { '--plan': '{plan}' })],
  },
  DrainBlocked: { text: '{node} is waiting to be drained' },
  DrainPutOff: { text: '{node} could not be drained in time; waiting until {retryAt} to retry' },
}

/** DrainBlocked when the PodDisruptionBudget can never allow the eviction. */
const DRAIN_BLOCKED_PERMANENTLY: Template = {
  text: '{node} cannot be drained',
  run: [
    'Add a replica, or relax the PodDisruptionBudget',
    kubectlIn('{objectNamespace}', ['edit', 'poddisruptionbudget', '{objectName}']),
  ],
}

/** A policy pauses all of its Plans, so `resume` for one Plan does not change it. */
const PAUSED_BY_POLICY: Template = {
  text: 'Plan {plan} is paused by RolloutPolicy {objectName}',
  run: [
    'Set spec.paused to false in the RolloutPolicy',
    kubectlIn('{objectNamespace}', ['edit', 'rolloutpolicy', '{objectName}']),
  ],
}

/** The blocker's message says why the pod is stuck terminating. */
const POD_STUCK: Template = {
  run: ['Inspect the pod', kubectlIn('{objectNamespace}', ['describe', 'pod', '{objectName}'])],
}

/** How printed commands begin, so that they reach the right cluster and namespace. */
export interface Prefixes {
  /** Such as `drover --context prod -n upgrades`. */
  readonly command: string
  /** Such as `kubectl --context prod`. It has no namespace, because many commands need another. */
  readonly kubectl: string
}

/** For the controller, which does not know how its readers reach the cluster. */
export const pluginPrefixes = (namespace: string): Prefixes => ({
  command:
    namespace === 'system-upgrade' ? 'kubectl drover' : inNamespace('kubectl drover', namespace),
  kubectl: 'kubectl',
})

interface BlockerSummary extends Pick<Blocker, 'reason' | 'endedBy' | 'blockedBy'> {
  readonly retryAt?: string | undefined
}

interface Names {
  readonly namespace: string
  readonly plan: string
  /** Undefined when the whole Plan is blocked. */
  readonly node?: string | undefined
  /** `drover rollback` could undo the Plan's rollout. */
  readonly canUndo?: boolean
  /** The node has put its previous release back, or the release has broken its pod network. */
  readonly wasHarmed?: boolean
  /** Defaults to an upgrade. */
  readonly operation?: Operation
}

/** A retry would install the release that has just done harm, so the rollback comes first. */
const isBadRelease = (reason: BlockerReason, { wasHarmed }: Names): boolean =>
  reason === 'WorkloadsFailing' ||
  reason === 'RestoredState' ||
  reason === 'ClusterDegraded' ||
  (wasHarmed === true && (reason === 'PreviousFailure' || reason === 'MaxFailuresExceeded'))

export const undoAdvice = (command: string): readonly [what: string, command: string] => [
  'Undo the upgrade',
  shellCommand(command, ROLLBACK.operands),
]

function templateFor({ reason, endedBy }: BlockerSummary, kind: string): Template | undefined {
  const isManual = endedBy === 'person'
  if (reason === 'Paused' && kind === 'RolloutPolicy') return PAUSED_BY_POLICY
  if (reason === 'DrainBlocked' && kind === 'Pod') return isManual ? POD_STUCK : undefined
  if (!isManual) return SELF_RESOLVING[reason]
  return reason === 'DrainBlocked'
    ? DRAIN_BLOCKED_PERMANENTLY
    : (MANUAL_ACTION as Partial<Record<BlockerReason, Template>>)[reason]
}

type Values = Readonly<Record<string, string | undefined>>

const PLACEHOLDER = /\{(\w+)\}/g

const hasValues = (text: string, values: Values): boolean =>
  [...text.matchAll(PLACEHOLDER)].every(([, name = '']) => (values[name] ?? '') !== '')

const fillIn = (text: string, values: Values): string =>
  text.replace(PLACEHOLDER, (_, name: string) => values[name] ?? '')

/** Returns undefined if a placeholder has no value. */
function commandOf(
  template: CommandTemplate,
  values: Values,
  prefixes: Prefixes,
): string | undefined {
  if (!hasValues(JSON.stringify(template), values)) return undefined
  const { program, namespace, operands, flags } = template
  const fill = (text: string): string => fillIn(text, values)
  const filledFlags = Object.entries(flags).map(
    ([name, value]) => [name, typeof value === 'string' ? fill(value) : value] as const,
  )
  return shellCommand(
    namespace === undefined ? prefixes[program] : inNamespace(prefixes[program], fill(namespace)),
    operands.map(fill),
    Object.fromEntries(filledFlags),
  )
}

/** If the result has no text, callers show the blocker's message. */
export function adviceFor(
  blocker: BlockerSummary,
  names: Names,
  prefixes: Prefixes = pluginPrefixes(names.namespace),
): Advice {
  const [kind = '', objectNamespace = '', objectName = ''] = blocker.blockedBy?.split('/') ?? []
  const { text, run: suggestion } = templateFor(blocker, kind) ?? {}
  const values: Values = {
    namespace: names.namespace,
    plan: names.plan,
    node: names.node,
    operation: names.operation ?? 'upgrade',
    object: objectName === '' ? undefined : `${kind} ${objectNamespace}/${objectName}`,
    objectNamespace,
    objectName,
    retryAt: blocker.retryAt,
  }
  const summary =
    text !== undefined && hasValues(text, values) ? { text: fillIn(text, values) } : {}
  const command = suggestion && commandOf(suggestion[1], values, prefixes)
  if (command === undefined || suggestion === undefined) return summary
  const run = [suggestion[0], command] as const
  return names.canUndo === true && isBadRelease(blocker.reason, names)
    ? { ...summary, run: undoAdvice(prefixes.command), otherwise: run }
    : { ...summary, run }
}

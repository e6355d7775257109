/**
 * The Plan's status. This one definition yields its types, its decoder and its schema in the CRD.
 * After a change, run `node tools/write-manifests.js`.
 */
import type { Schema } from '../schema/crd-parts.ts'
import {
  type Decoded,
  decoderOf,
  flagField,
  integerField,
  listByType,
  listField,
  missingIfInvalid,
  objectField,
  requiredCount,
  requiredText,
  schemaOf,
  textField,
  textList,
  textOrEmpty,
} from './status-fields.ts'

const condition = {
  type: textOrEmpty(
    'Type of the condition: Validated, LatestResolved, Complete, Ready, Reconciling, Stalled ' +
      'or Queued. Queued is present while the node listed in status.applying is next in line ' +
      'but has not started its upgrade.',
  ),
  status: textOrEmpty('Status of the condition: True, False or Unknown.'),
  lastUpdateTime: textField('Time at which the condition was last updated.'),
  lastTransitionTime: textField("Time at which the condition's status last changed."),
  reason: textField("Machine-readable reason for the condition's status, in CamelCase."),
  message: textField('Human-readable details about the condition.'),
}

export interface PlanCondition extends Decoded<typeof condition> {
  readonly status: 'True' | 'False' | 'Unknown'
}

/** The fields of SUC's status type. */
const sucFields = {
  conditions: listByType(
    'Conditions that report whether the Plan is valid, in progress, stalled or complete.',
    condition,
    { last: ['lastUpdateTime', 'lastTransitionTime'], required: ['status', 'type'] },
  ),
  latestVersion: textField(
    'Version that is being rolled out, with "+" replaced by "-" as in image tags.',
  ),
  latestHash: textField(
    "Hash of the Plan's version, ServiceAccount and Secrets, which identifies the current " +
      'rollout. A node is up to date when its label plan.upgrade.cattle.io/<plan name> has this ' +
      'value.',
  ),
  applying: textList(
    'Hostnames of the nodes whose upgrade is in progress or has failed. These nodes count ' +
      'against spec.concurrency. While the Plan has the Queued condition, this field instead ' +
      'lists the node that will be upgraded next.',
  ),
}

const ENDED_BY =
  'What resolves the wait: "time" (it ends by itself), "cluster" (something in the cluster ' +
  'must change) or "person" (it needs manual action).'

const nodeCounts = {
  selected: requiredCount('Number of nodes that the Plan selects.'),
  done: requiredCount('Number of nodes that have completed the current rollout.'),
  inFlight: requiredCount('Number of nodes that are being upgraded.'),
  /** Read back by queued.ts. */
  failed: requiredCount('Number of nodes whose upgrade failed in the current rollout.'),
  held: requiredCount(
    'Number of nodes that are waiting for their upgrade to start, for any reason.',
  ),
}
export type NodeCounts = Decoded<typeof nodeCounts>

const nodeStatus = {
  name: requiredText('Name of the node.'),
  phase: requiredText(
    "Phase of the node's upgrade: Pending, Preflight, Draining, Upgrading, Verifying, " +
      'Soaking, Done or Failed.',
  ),
  since: textField('Time at which the node started waiting for the current reason.'),
  /** One of BLOCKER_REASONS. */
  reason: textField(
    "Machine-readable reason why the node is waiting. Drover's runbook explains each reason.",
  ),
  message: textField(
    'Human-readable explanation of what the node is waiting for, or why its upgrade failed.',
  ),
  endedBy: textField(ENDED_BY),
  blockedBy: textField("Object that blocks the node's upgrade, as kind/namespace/name."),
  failsAt: textField(
    "Time by which the node's upgrade will be marked as failed if nothing changes.",
  ),
}
export type NodeStatus = Decoded<typeof nodeStatus>

const leadingBlocker = {
  /** One of BLOCKER_REASONS. */
  reason: requiredText(
    "Machine-readable reason why the rollout is waiting. Drover's runbook explains each " +
      'reason.',
  ),
  message: requiredText('Human-readable explanation of what the rollout is waiting for.'),
  since: requiredText('Time at which the rollout started waiting for this reason.'),
  node: textField(
    'Name of the node that the rollout is waiting on. Absent if the reason applies to the ' +
      'whole Plan.',
  ),
  endedBy: requiredText(ENDED_BY),
  blockedBy: textField('Object that blocks the rollout, as kind/namespace/name.'),
  retryAt: textField('Time at which the wait is expected to end, if known.'),
}
export type LeadingBlocker = Decoded<typeof leadingBlocker>

const nodeUpgrade = {
  node: requiredText('Name of the node.'),
  from: textField('Version of the kubelet before the upgrade.'),
  version: requiredText('Target version of the node\'s upgrade, with "+" replaced by "-".'),
  claimedAt: requiredText(
    'Time at which the node was picked for upgrade, before it was cordoned and drained.',
  ),
  startedAt: textField('Time at which the upgrade started on the node, after any drain.'),
  drainSkipped: flagField(
    'True if the node was cordoned but not drained, because no other node could run its pods, ' +
      'it was patched in place, a rollback kept them off the bad release, or the node was not Ready.',
  ),
  doneAt: textField('Time at which the upgraded node returned to service.'),
}
export type NodeUpgrade = Decoded<typeof nodeUpgrade>

const upcomingRelease = {
  /** With `+`, as the release is named. */
  version: requiredText('Version of the release.'),
  firstSeen: requiredText('Time at which this cluster first saw the release in the channel.'),
  startsAt: textField(
    'Time at which the release is expected to start. Absent if it will not start as things ' +
      'are.',
  ),
  /** One of BLOCKER_REASONS, `ReleaseSoaking` or `Superseded`. */
  reason: requiredText('Machine-readable reason why the release is waiting or will not start.'),
  message: requiredText('Human-readable summary of the other fields.'),
}
export type UpcomingRelease = Decoded<typeof upcomingRelease>

const componentHealth = {
  /** As in the policy's `health.ignore`. */
  name: requiredText('Name of the component, such as Deployment/coredns or Node/agent-1.'),
  state: requiredText('State of the component: Down, Settling or AlreadyDown.'),
  reason: textField('Machine-readable reason why it is down or settling.'),
  message: requiredText('Human-readable description of what is wrong.'),
  deadline: textField(
    'Time at which it stops settling. Absent while a node in progress or an older server ' +
      'explains the fault.',
  ),
}
export type ComponentHealth = Decoded<typeof componentHealth>

const clusterHealth = {
  state: requiredText('State of the cluster: Healthy, Degraded or Unknown.'),
  since: requiredText('Time at which the cluster entered this state.'),
  message: textField('What is wrong, or what cannot be checked.'),
  qualifiesAt: textField('Time at which the version is qualified if the cluster stays healthy.'),
  components: listField(
    'Up to 10 nodes, static pods, charts, workloads and gates that are not up, the worst ' +
      'first.',
    componentHealth,
  ),
}
export type ClusterHealth = Decoded<typeof clusterHealth>

const qualifiedVersion = {
  /** With `+`, as the release is named. */
  version: requiredText('Version that was qualified.'),
  from: textField('Version that the nodes ran before, if they were upgraded.'),
  healthySince: requiredText('Time at which the successful soak began.'),
  qualifiedAt: requiredText('Time at which the version was qualified.'),
  revoked: textField(
    'Set if the version turned out to be bad after it was qualified: ClusterDegraded, ' +
      'ReleaseWithdrawn, ReleaseBlocked or RolledBack.',
  ),
}
export type QualifiedVersion = Decoded<typeof qualifiedVersion>

const missingWorkload = {
  /** As in the policy's `health.ignore`. */
  name: requiredText('Name of the workload, such as Deployment/shop/web.'),
  message: requiredText('Human-readable description of what it lacks.'),
}
export type MissingWorkload = Decoded<typeof missingWorkload>

/** Drover adds these for users and tools, so an invalid one does not make the Plan unreadable. */
const addedFields = missingIfInvalid({
  observedGeneration: integerField(
    "The Plan's metadata.generation that this status is based on. -1 until the controller has " +
      'processed the Plan.',
  ),
  nodeCounts: objectField('Number of nodes in each state of the current rollout.', nodeCounts),
  nodeStatuses: listField(
    'Status of up to 20 nodes: those that have failed or are being upgraded, followed by ' +
      'those that are waiting.',
    nodeStatus,
  ),
  leadingHold: objectField(
    'Main reason why the rollout is waiting. Absent if it is not waiting.',
    leadingBlocker,
  ),
  history: listField(
    'History of up to 40 node upgrades: those in progress, those that failed, and the most ' +
      'recent successful ones.',
    nodeUpgrade,
  ),
  upcoming: listField(
    "Up to 5 releases of the channel that wait under the RolloutPolicy's spec.release, oldest " +
      'first.',
    upcomingRelease,
  ),
  health: objectField(
    'How the cluster compares with its state before the rollout. Present during and after a ' +
      'rollout.',
    clusterHealth,
  ),
  qualified: listField(
    "The last versions with which the cluster stayed healthy for the RolloutPolicy's " +
      'spec.release.soak, oldest first.',
    qualifiedVersion,
  ),
  workloads: textField(
    'Protect if the rollouts of this Plan protect workloads. Absent under Report.',
  ),
  workloadsNotReturned: listField(
    'Up to 20 workloads of any namespace that lack more pods than before the rollout.',
    missingWorkload,
  ),
})

/** `decodePlan` gives SUC's fields an empty value if they are missing. */
export interface PlanStatus
  extends Required<Decoded<typeof sucFields>>,
    Decoded<typeof addedFields> {
  readonly conditions: readonly PlanCondition[]
  /**
   * Hostname of the node that is next in line while no node occupies a slot. Stored as part of
   * `applying`; see queued.ts.
   */
  readonly queued?: string | undefined
}

/** Status fields that SUC does not know. */
export const ADDED_STATUS_FIELDS = Object.keys(addedFields) as readonly (keyof typeof addedFields)[]

const allFields = { ...sucFields, ...addedFields }

export const sucStatusSchema = decoderOf(sucFields)
export const planStatusSchema = decoderOf(allFields)

export const statusInCRD: Schema = {
  ...schemaOf("Progress of the Plan's rollout. Written by the controller.", allFields, {
    last: ['qualified'],
  }),
  // With this default, tools that understand kstatus show a new Plan as in progress until a
  // controller has processed it.
  default: { observedGeneration: -1 },
}

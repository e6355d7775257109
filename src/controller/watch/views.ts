/**
 * Reduces API objects to the fields that a decision needs. This runs while objects are parsed, so
 * only these fields are kept in memory.
 */
import {
  ANNOTATION_ATTEMPT,
  ANNOTATION_CLAIM,
  ANNOTATION_CLUSTER_NAME,
  ANNOTATION_HOLD,
  ANNOTATION_HOOK,
  ANNOTATION_PLAN_STATE,
  ANNOTATION_RECORD,
  ANNOTATION_RETRY,
  ANNOTATION_ROLLBACK,
  COPY_CONTAINER,
  planLabel,
} from '../../api/names.ts'
import { decodePlan } from '../../api/plan/decode-plan.ts'
import { decodeQueued } from '../../api/plan/queued.ts'
import type { PlanCondition } from '../../api/plan/status.ts'
import { bundleIn } from '../../api/pods/bundle.ts'
import { parsePayloadResult } from '../../api/pods/payload-result.ts'
import { parseProbeResult, PROBE_ROLE } from '../../api/pods/probe.ts'
import { RISK_BY_OPTION } from '../../api/releases/known-risks.ts'
import { SETTING_RISKS } from '../../api/releases/known-settings.ts'
import { parsePlanState } from '../../api/state/plan-state.ts'
import { parseRecord } from '../../api/state/record.ts'
import type { JsonObject } from '../../base/json.ts'
import { lastErrorOf } from '../../base/log-excerpt.ts'
import { bounded } from '../../base/plain-text.ts'
import { nodeSettings } from '../../kube/objects/node-settings.ts'
import {
  etcdMemberName,
  etcdVoter,
  hostnameOf,
  isWindows,
  kubeletVersion,
  nodeReady,
  nodeRoles,
  provisionerOf,
  silentSince,
} from '../../kube/objects/node.ts'
import { staticPodConfig } from '../../kube/objects/node-config.ts'
import { nodeOptions, optionKey } from '../../kube/objects/node-options.ts'
import type { ContainerStatus, Job, Namespace, Node, Pod } from '../../kube/objects/types.ts'
import type { JobView, NodeView, PlanView, PodView } from '../../rollout/reconcile/cluster-state.ts'
import { isLabeledServer } from '../../rollout/reconcile/node.ts'
import { isPullError } from '../../rollout/stages/jobs/check-verdict.ts'
import { controllerImageIn, payloadImageIn } from './pod-images.ts'

const milliseconds = (time: string | undefined): number | undefined =>
  time === undefined ? undefined : Date.parse(time)

export function nodeView(raw: JsonObject): NodeView | undefined {
  const node = raw as Node
  const { metadata, spec } = node
  if (metadata?.name === undefined || metadata.uid === undefined) return undefined
  const roles = nodeRoles(node)
  return {
    name: metadata.name,
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion ?? '',
    labels: forLookups(metadata.labels ?? {}),
    hostname: hostnameOf(node),
    windows: isWindows(node),
    ...roles,
    etcdVoter: etcdVoter(node),
    // The name is stored in Plans, so a worker must not get to choose it.
    etcdMemberName: isLabeledServer(roles) ? etcdMemberName(node) : undefined,
    createdAt: milliseconds(metadata.creationTimestamp) ?? 0,
    kubeletVersion: kubeletVersion(node),
    staticPodConfig: staticPodConfig(node),
    ...riskyOptions(node),
    ...riskySettings(node),
    bootID: bounded(node.status?.nodeInfo?.bootID ?? '', MAX_NAME_LENGTH),
    ready: nodeReady(node),
    silentSince: silentSince(node),
    unschedulable: spec?.unschedulable === true,
    cordonOwner: managerOf(metadata.managedFields, 'spec', 'unschedulable'),
    taints: spec?.taints ?? [],
    provisioner: provisionerOf(node),
    deleting: metadata.deletionTimestamp !== undefined,
    hold: metadata.annotations?.[ANNOTATION_HOLD],
    retry: metadata.annotations?.[ANNOTATION_RETRY]?.slice(0, MAX_RETRY_LENGTH),
    record: parseRecord(metadata.annotations?.[ANNOTATION_RECORD], metadata.uid),
    hook: hookView(metadata.annotations),
  }
}

function riskyOptions(node: Node): Pick<NodeView, 'options'> {
  const options = nodeOptions(node).filter((option) => RISK_BY_OPTION.has(optionKey(option)))
  return options.length === 0 ? {} : { options }
}

function riskySettings(node: Node): Pick<NodeView, 'settings'> {
  const published = nodeSettings(node)
  if (published === undefined) return {}
  const met = SETTING_RISKS.filter(({ condition }) => condition.holds(published))
  return met.length === 0 ? {} : { settings: met.map(({ condition }) => condition.text) }
}

/** A kubelet can write its Node's annotations, and this one is copied to Jobs. */
const MAX_RETRY_LENGTH = 63

/** A kubelet can report anything, and these texts go into the node record and the Plan's status. */
const MAX_NAME_LENGTH = 64
const MAX_MESSAGE_LENGTH = 1_024

const waitingFor = (reason: string, message = ''): NonNullable<PodView['waiting']> => ({
  reason: bounded(reason, MAX_NAME_LENGTH),
  message: bounded(message, MAX_MESSAGE_LENGTH),
})

const MANY_PLAN_LABELS = 32

/**
 * Every Plan looks up its label on every node. With hundreds of Plans, V8's lookup caches overflow,
 * and each lookup gets several times slower. An object without a prototype is a hash table, which
 * avoids that but takes more memory.
 */
function forLookups(labels: NodeView['labels']): NodeView['labels'] {
  const prefix = planLabel('')
  const count = Object.keys(labels).filter((key) => key.startsWith(prefix)).length
  return count > MANY_PLAN_LABELS ? Object.assign(Object.create(null) as object, labels) : labels
}

/**
 * Returns the field manager that set the field at this path. Only a change of the value changes the
 * manager (tested on Kubernetes 1.36).
 */
function managerOf(entries: ManagedFields | undefined, ...path: string[]): string | undefined {
  const child = (fields: unknown, name: string): unknown =>
    (fields as Record<string, unknown> | undefined)?.[`f:${name}`]
  return entries?.find(({ fieldsV1 }) => path.reduce(child, fieldsV1) !== undefined)?.manager
}

type ManagedFields = readonly { manager?: string; fieldsV1?: unknown }[]

/**
 * Returns true when two views of a node differ in nothing that a decision uses. A heartbeat changes
 * nothing but the resource version.
 */
export function sameNode(a: NodeView, b: NodeView): boolean {
  return (
    a.uid === b.uid &&
    a.kubeletVersion === b.kubeletVersion &&
    a.bootID === b.bootID &&
    a.ready === b.ready &&
    a.silentSince === b.silentSince &&
    a.windows === b.windows &&
    a.etcdVoter === b.etcdVoter &&
    a.etcdMemberName === b.etcdMemberName &&
    a.unschedulable === b.unschedulable &&
    a.cordonOwner === b.cordonOwner &&
    a.deleting === b.deleting &&
    a.hold === b.hold &&
    a.retry === b.retry &&
    a.provisioner === b.provisioner &&
    nestedFields(a) === nestedFields(b)
  )
}

const nestedFields = ({
  labels,
  unlabeledRoles,
  formerRoles,
  taints,
  record,
  hook,
  staticPodConfig: config,
  options,
}: NodeView): string =>
  JSON.stringify([labels, unlabeledRoles, formerRoles, taints, record, hook, config, options])

export function jobView(raw: JsonObject): JobView | undefined {
  const { metadata, spec, status } = raw as Job
  if (metadata?.name === undefined || metadata.uid === undefined) return undefined
  const condition = (type: string) =>
    status?.conditions?.find((entry) => entry.type === type && entry.status === 'True')
  const result = (success: string, failure: string): JobView['ending'] => {
    const failed = condition(failure)
    if (failed !== undefined)
      return {
        complete: false,
        failed: { reason: failed.reason ?? 'Failed', message: failed.message ?? '' },
      }
    return condition(success) === undefined ? undefined : { complete: true, failed: undefined }
  }
  const ended = result('Complete', 'Failed')
  return {
    name: metadata.name,
    namespace: metadata.namespace ?? '',
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion ?? '',
    labels: metadata.labels ?? {},
    attempt: metadata.annotations?.[ANNOTATION_ATTEMPT],
    claim: metadata.annotations?.[ANNOTATION_CLAIM],
    parallelism: spec?.parallelism ?? 1,
    suspend: spec?.suspend === true,
    suspended: condition('Suspended') !== undefined,
    createdAt: milliseconds(metadata.creationTimestamp) ?? 0,
    active: status?.active ?? 0,
    failedPods: status?.failed ?? 0,
    complete: ended?.complete === true,
    failed: ended?.failed,
    ending: ended === undefined ? result('SuccessCriteriaMet', 'FailureTarget') : undefined,
    ttlSeconds: spec?.ttlSecondsAfterFinished,
    deadlineSeconds: spec?.activeDeadlineSeconds,
    deleting: metadata.deletionTimestamp !== undefined,
  }
}

export function podView(raw: JsonObject): PodView | undefined {
  const { metadata, spec, status } = raw as Pod
  if (metadata?.name === undefined || metadata.uid === undefined) return undefined
  const containers: readonly ContainerStatus[] = [
    ...(status?.initContainerStatuses ?? []),
    ...(status?.containerStatuses ?? []),
  ]
  const waitingContainer = containers.find(
    (container) =>
      container.state?.waiting?.reason !== undefined &&
      container.state.waiting.reason !== 'PodInitializing',
  )
  const waiting = waitingContainer?.state?.waiting
  const unscheduled = status?.conditions?.find(
    (entry) => entry.type === 'PodScheduled' && entry.status === 'False',
  )
  const owner = metadata.ownerReferences?.find(
    (reference) => reference.controller === true && reference.kind === 'Job',
  )
  // The container that copies the release cannot change the machine.
  const ranContainer = containers
    .filter(({ name }) => name !== COPY_CONTAINER)
    .some((container) => container.state?.running !== undefined || ranAndEnded(container))
  // The pod garbage collector reports a pod as failed, too, but says nothing about its containers.
  const ended =
    containers.length > 0 && containers.every(({ state }) => state?.terminated !== undefined)
  return {
    name: metadata.name,
    namespace: metadata.namespace ?? '',
    uid: metadata.uid,
    labels: metadata.labels ?? {},
    node: spec?.nodeName ?? '',
    jobUID: owner?.uid,
    phase: status?.phase ?? 'Pending',
    createdAt: milliseconds(metadata.creationTimestamp) ?? 0,
    deleting: metadata.deletionTimestamp !== undefined,
    ranContainer,
    endedUnstarted: ended && !ranContainer,
    pulled: containers.some((container) => (container.imageID ?? '') !== ''),
    waiting:
      waiting !== undefined
        ? waitingFor(waiting.reason ?? '', waiting.message)
        : unscheduled === undefined
          ? undefined
          : waitingFor(unscheduled.reason ?? 'Unscheduled', unscheduled.message),
    ...(isPullError({ reason: waiting?.reason ?? '' }) ? { cannotPull: true } : {}),
    ...(waitingContainer?.name === COPY_CONTAINER ? { waitsForRelease: true } : {}),
    prepares:
      (spec?.initContainers ?? []).some(({ name }) => name === 'prepare') &&
      !containers.some(({ name, state }) => name === 'prepare' && state?.terminated !== undefined),
    payloadImage: payloadImageIn(raw as Pod),
    bundle: bundleIn(spec)?.checksum,
    controller: controllerImageIn(raw as Pod),
    payloadResult: containers
      .map(({ state }) => parsePayloadResult(state?.terminated?.message ?? ''))
      .findLast((result) => result !== undefined),
    probeResult: probeResultOf(containers),
    exit: exitOf(containers),
    removal: removalOf(raw as Pod),
  }
}

/** An upgrade may shut its machine down, and a Job reports its own deadline. */
const EXPECTED_ENDS: ReadonlySet<string> = new Set([
  'Terminated',
  'NodeShutdown',
  'DeadlineExceeded',
])

function removalOf({ status: { phase, reason = '', message } = {} }: Pod): PodView['removal'] {
  if (phase !== 'Failed' || reason === '' || EXPECTED_ENDS.has(reason)) return undefined
  return waitingFor(reason, message?.trim().replace(/\.$/, ''))
}

function probeResultOf(containers: readonly ContainerStatus[]): PodView['probeResult'] {
  const message = containers.find(({ name }) => name === PROBE_ROLE)?.state?.terminated?.message
  return message === undefined ? undefined : parseProbeResult(message)
}

function exitOf(containers: readonly ContainerStatus[]): PodView['exit'] {
  const failed = containers
    .flatMap(({ state }) => state?.terminated ?? [])
    .find(({ exitCode }) => exitCode !== 0)
  if (failed === undefined) return undefined
  const { exitCode, reason = 'Error', message = '' } = failed
  return { code: exitCode, reason: bounded(reason, MAX_NAME_LENGTH), message: lastErrorOf(message) }
}

/**
 * A container that failed to start (StartError) has not changed anything on the node. One that
 * never started is reported as ended, too, when its pod is deleted: with the reason
 * ContainerStatusUnknown, and without an ID or an earlier state.
 */
function ranAndEnded({ state, restartCount, containerID, lastState }: ContainerStatus): boolean {
  if ((restartCount ?? 0) > 0) return true
  const reason = state?.terminated?.reason
  if (reason === 'ContainerStatusUnknown')
    return (containerID ?? '') !== '' || lastState?.terminated !== undefined
  return (
    state?.terminated !== undefined && reason !== 'StartError' && reason !== 'ContainerCannotRun'
  )
}

export function planView(raw: JsonObject): PlanView | undefined {
  const metadata = raw['metadata'] as
    | {
        name?: string
        namespace?: string
        uid?: string
        resourceVersion?: string
        managedFields?: ManagedFields
      }
    | undefined
  if (metadata?.name === undefined || metadata.namespace === undefined) return undefined
  const about = {
    key: `${metadata.namespace}/${metadata.name}`,
    namespace: metadata.namespace,
    name: metadata.name,
    uid: metadata.uid ?? '',
    resourceVersion: metadata.resourceVersion ?? '',
  }
  const decoded = decodePlan(raw)
  if (decoded.is === 'Failed')
    return { ...about, plan: undefined, error: decoded.error, ...readableStatus(raw) }
  const { status } = decoded.plan
  const plan = { ...decoded.plan, status: decodeQueued(status, status.nodeCounts?.failed ?? 0) }
  const managers = {
    version: managerOf(metadata.managedFields, 'spec', 'version'),
    rollback: managerOf(metadata.managedFields, 'metadata', 'annotations', ANNOTATION_ROLLBACK),
  }
  return {
    ...about,
    plan,
    state: parsePlanState(plan.metadata.annotations[ANNOTATION_PLAN_STATE]),
    managers,
  }
}

/**
 * Reads the valid parts of a Plan that cannot be decoded, so that its slots still count and its
 * conditions are not written repeatedly.
 */
function readableStatus(raw: JsonObject): {
  generation: number
  observedGeneration: number | undefined
  applying: readonly string[]
  queued?: string | undefined
  conditions: readonly PlanCondition[]
} {
  const metadata = raw['metadata'] as { generation?: unknown } | undefined
  const status = raw['status'] as
    | {
        applying?: unknown
        conditions?: unknown
        observedGeneration?: unknown
        nodeCounts?: { failed?: unknown }
      }
    | undefined
  const observed =
    typeof status?.observedGeneration === 'number' ? status.observedGeneration : undefined
  const applying = Array.isArray(status?.applying)
    ? status.applying.filter((entry): entry is string => typeof entry === 'string')
    : []
  const conditions = Array.isArray(status?.conditions) ? status.conditions.filter(isCondition) : []
  const generation = typeof metadata?.generation === 'number' ? metadata.generation : 0
  const failed = typeof status?.nodeCounts?.failed === 'number' ? status.nodeCounts.failed : 0
  return decodeQueued({ generation, observedGeneration: observed, applying, conditions }, failed)
}

function isCondition(entry: unknown): entry is PlanCondition {
  return (
    typeof entry === 'object' &&
    entry !== null &&
    typeof (entry as PlanCondition).type === 'string' &&
    typeof (entry as PlanCondition).status === 'string'
  )
}

export interface NamespaceView {
  readonly uid: string
  readonly hold: string | undefined
  readonly clusterName: string | undefined
}

export function namespaceView(raw: JsonObject): NamespaceView | undefined {
  const { metadata } = raw as Namespace
  if (metadata?.uid === undefined) return undefined
  const { [ANNOTATION_HOLD]: hold, [ANNOTATION_CLUSTER_NAME]: name } = metadata.annotations ?? {}
  return { uid: metadata.uid, hold, clusterName: name?.trim().slice(0, 253) || undefined }
}

/** Returns the hook request on a node, and the annotations that acknowledge it. */
function hookView(annotations: Readonly<Record<string, string>> | undefined): NodeView['hook'] {
  const request = annotations?.[ANNOTATION_HOOK]
  if (annotations === undefined || request === undefined) return undefined
  const acks = Object.keys(annotations).filter(
    (key) => key !== ANNOTATION_HOOK && annotations[key] === request,
  )
  return { request, acks: acks.toSorted() }
}

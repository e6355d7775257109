/** Reads the objects for a bug report. Each list begins with what matters most. */
import {
  ANNOTATION_RECORD,
  LABEL_CONTROLLER,
  LABEL_PLAN,
  LABEL_ROLE,
  plansPath,
  policiesPath,
} from '../../../api/names.ts'
import type { JsonObject } from '../../../base/json.ts'
import { firstIf, inOrder, lastIf } from '../../../base/order.ts'
import { nodeView } from '../../../controller/public/reads.ts'
import { listReduced } from '../../../kube/client/list-reduced.ts'
import type { Event, Job, Node, Pod } from '../../../kube/objects/types.ts'
import { listNodes } from '../../../inspect/cluster/read.ts'
import type { BugReportReader } from './reader.ts'

const hasLabel = ({ metadata }: Job | Pod, label: string): boolean =>
  metadata?.labels?.[label] !== undefined

const belongsToPlan = (object: Job | Pod): boolean =>
  hasLabel(object, LABEL_PLAN) || hasLabel(object, LABEL_ROLE)

/** Under Rancher, the namespace has other workloads too. */
const ifOwn = <T extends Job | Pod>(object: T): T | undefined =>
  belongsToPlan(object) || hasLabel(object, LABEL_CONTROLLER) ? object : undefined

const newestFirst = (a: Job | Pod, b: Job | Pod): number =>
  (b.metadata?.creationTimestamp ?? '').localeCompare(a.metadata?.creationTimestamp ?? '')

export async function readReportedObjects(reader: BugReportReader) {
  const { namespace } = reader
  const unread = new Set<string>()
  const list = async <Raw, T>(what: string, path: string, reduce: (raw: Raw) => T | undefined) => {
    const items = await reader.read(what, (client) => listReduced(client, path, reduce))
    if (items === undefined) unread.add(what)
    return items ?? []
  }
  const whole = (raw: JsonObject): JsonObject => raw
  const [plans, policies, nodes = [], jobs, pods, events, nodeEvents] = await Promise.all([
    list('Plans', plansPath(namespace), whole),
    list('RolloutPolicies', policiesPath(namespace), whole),
    reader.read('nodes', (client) =>
      listNodes(client, (raw) => ({ view: nodeView(raw), brief: briefNode(raw) })),
    ),
    list('Jobs', `/apis/batch/v1/namespaces/${namespace}/jobs`, ifOwn<Job>),
    list('pods', `/api/v1/namespaces/${namespace}/pods`, ifOwn<Pod>),
    list('events', `/api/v1/namespaces/${namespace}/events`, (event: Event) =>
      isOnNode(event) ? undefined : briefEvent(event),
    ),
    list('events of nodes', '/api/v1/namespaces/default/events', (event: Event) =>
      isOnNode(event) ? briefEvent(event) : undefined,
    ),
  ])
  const ranked = nodes.toSorted(
    inOrder(
      firstIf(({ view }) => view?.controlPlane === true),
      firstIf(({ brief }) => brief.annotations?.[ANNOTATION_RECORD] !== undefined),
      lastIf(({ view }) => view?.ready === 'True'),
    ),
  )
  const hasSucceeded = ({ status }: Pod): boolean => status?.phase === 'Succeeded'
  const isRunning = ({ status }: Pod): boolean => status?.phase === 'Running'
  return {
    hasReadPlans: !unread.has('Plans'),
    plans,
    policies,
    nodeViews: nodes.flatMap(({ view }) => view ?? []),
    nodes: ranked.map(({ brief }) => brief),
    jobs: jobs.toSorted(
      inOrder<Job>(
        lastIf(({ status }) => Boolean(status?.succeeded)),
        newestFirst,
      ),
    ),
    jobPods: pods.filter(belongsToPlan).toSorted(inOrder(lastIf(hasSucceeded), newestFirst)),
    controllerPods: pods.filter((pod) => !belongsToPlan(pod)).toSorted(firstIf(isRunning)),
    events: [...events, ...nodeEvents].toSorted((a, b) => b.at.localeCompare(a.at)),
  }
}

function briefNode({ metadata = {}, spec = {}, status = {} }: Node) {
  const { name, labels, annotations } = metadata
  const { kubeletVersion, osImage, kernelVersion, architecture, containerRuntimeVersion } =
    status.nodeInfo ?? {}
  return {
    name,
    labels,
    annotations,
    unschedulable: spec.unschedulable,
    taints: spec.taints,
    conditions: status.conditions,
    nodeInfo: { kubeletVersion, osImage, kernelVersion, architecture, containerRuntimeVersion },
  }
}

const isOnNode = ({ involvedObject }: Event): boolean => involvedObject.kind === 'Node'

function briefEvent(event: Event) {
  const { involvedObject, type, reason, message, count } = event
  const at = event.lastTimestamp ?? event.eventTime ?? event.metadata.creationTimestamp ?? ''
  return {
    at,
    object: `${involvedObject.kind}/${involvedObject.name}`,
    type,
    reason,
    message,
    count,
  }
}

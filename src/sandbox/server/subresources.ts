import { formatTime } from '../../base/clock.ts'
import type { Json, JsonObject } from '../../base/json.ts'
import { arrayOf, asText, at, isJsonObject, objectOf, stringOf, withPath } from './json.ts'
import { invalidValueCause } from './rules/causes.ts'
import { badRequest, conflict, invalid, noSuchPath } from './status.ts'
import type { ServerAnswer, ApiObject, Resource } from './types.ts'
import type { WriteOutcome, ServerWriteContext } from './write.ts'
import { update } from './write.ts'

const binding = { group: '', plural: 'pods/binding' }

/** POST pods/binding: the scheduler assigns a pod to a node. */
export function bind(
  context: ServerWriteContext,
  pods: Resource,
  pod: ApiObject,
  body: Json | undefined,
): WriteOutcome {
  const node = at(body, 'target', 'name')
  if (typeof node !== 'string' || node === '')
    throw badRequest('Binding is invalid: target.name: Required value')
  const bound = at(pod, 'spec', 'nodeName')
  if (pod.metadata.deletionTimestamp !== undefined)
    throw conflict(
      binding,
      pod.metadata.name,
      `pod ${pod.metadata.name} is being deleted, cannot be assigned to a host`,
    )
  if (bound !== undefined)
    throw conflict(
      binding,
      pod.metadata.name,
      `pod ${pod.metadata.name} is already assigned to node "${asText(bound)}"`,
    )
  const scheduled = {
    type: 'PodScheduled',
    status: 'True',
    lastProbeTime: null,
    lastTransitionTime: formatTime(context.now),
  }
  const others = arrayOf(at(pod, 'status', 'conditions')).filter(
    (each) => objectOf(each)['type'] !== 'PodScheduled',
  )
  const wanted = withPath(
    withPath(pod, ['spec', 'nodeName'], node),
    ['status', 'conditions'],
    [...others, scheduled],
  )
  return update(context, pods, pod, wanted, { subresource: 'binding' })
}

/** The `autoscaling/v1` Scale of a workload. */
export function scaleOf(object: ApiObject): JsonObject {
  const { name, namespace, uid, resourceVersion, creationTimestamp } = object.metadata
  const labels = objectOf(at(object, 'spec', 'selector', 'matchLabels'))
  return {
    kind: 'Scale',
    apiVersion: 'autoscaling/v1',
    metadata: { name, namespace, uid, resourceVersion, creationTimestamp },
    spec: { replicas: at(object, 'spec', 'replicas') ?? 0 },
    status: {
      replicas: at(object, 'status', 'replicas') ?? 0,
      selector: Object.entries(labels)
        .map(([key, value]) => `${key}=${asText(value)}`)
        .join(','),
    },
  }
}

/** Writes the replicas of a Scale to its workload. */
export function rescale(
  context: ServerWriteContext,
  resource: Resource,
  object: ApiObject,
  scale: JsonObject,
): WriteOutcome {
  const replicas = at(scale, 'spec', 'replicas') ?? 0
  if (typeof replicas !== 'number' || replicas < 0 || !Number.isInteger(replicas))
    throw badRequest('Scale is invalid: spec.replicas must be a number that is not negative')
  const version = at(scale, 'metadata', 'resourceVersion')
  const wanted = withPath(object, ['spec', 'replicas'], replicas)
  return update(
    context,
    resource,
    object,
    withPath(wanted, ['metadata', 'resourceVersion'], version),
    { subresource: 'scale' },
  )
}

/**
 * PUT namespaces/finalize: changes only the finalizers. Removes a deleted namespace that has none
 * left.
 */
export function finalize(
  context: ServerWriteContext,
  resource: Resource,
  old: ApiObject,
  body: Json | undefined,
): WriteOutcome {
  const finalizers = arrayOf(at(body, 'spec', 'finalizers'))
  const wanted = withPath(
    old,
    ['spec', 'finalizers'],
    finalizers.length === 0 ? undefined : finalizers,
  ) as ApiObject
  if (
    old.metadata.deletionTimestamp === undefined ||
    finalizers.length > 0 ||
    (old.metadata.finalizers?.length ?? 0) > 0
  )
    return update(context, resource, old, wanted, { subresource: 'finalize' })
  if (context.dryRun) return { before: old, after: wanted }
  return { before: old, after: context.store.remove('namespaces', wanted), released: true }
}

/** The output of containers, appended by simulated machines and read by `kubectl logs`. */
export interface PodLogs {
  append(podUID: string, container: string, line: string): void
  lines(podUID: string, container: string): readonly string[]
  /**
   * Calls `listener` for each new line, of all containers when `container` is undefined. Returns a
   * function that unsubscribes it.
   */
  follow(
    podUID: string,
    container: string | undefined,
    listener: (line: string, at: number) => void,
  ): () => void
}

/** Maximum number of lines kept per container. */
const longestLog = 1000

export function createPodLogs(now: () => number): PodLogs & {
  entries(podUID: string, container: string): readonly { at: number; line: string }[]
} {
  const logs = new Map<string, { at: number; line: string }[]>()
  const entries = (podUID: string, container: string): readonly { at: number; line: string }[] =>
    logs.get(`${podUID}/${container}`) ?? []
  const followers = new Set<{
    podUID: string
    container: string | undefined
    listener: (line: string, at: number) => void
  }>()
  return {
    follow(podUID, container, listener) {
      const follower = { podUID, container, listener }
      followers.add(follower)
      return () => void followers.delete(follower)
    },
    append(podUID, container, line) {
      const key = `${podUID}/${container}`
      const log = logs.get(key) ?? []
      const at = now()
      log.push({ at, line })
      if (log.length > longestLog) log.splice(0, log.length - longestLog)
      logs.set(key, log)
      for (const each of followers)
        if (each.podUID === podUID && (each.container ?? container) === container)
          each.listener(line, at)
    },
    lines: (podUID, container) => entries(podUID, container).map((each) => each.line),
    entries,
  }
}

/** GET pods/log, without `follow`. */
export function readLog(
  logs: ReturnType<typeof createPodLogs>,
  pod: ApiObject,
  query: Readonly<Record<string, string>>,
  now: number,
): ServerAnswer {
  checkLogOptions(pod, query)
  const container = containerOf(pod, query['container'])
  // A pod without a node has no kubelet to read the log from.
  if (at(pod, 'spec', 'nodeName') === undefined) return { status: 204, body: '' }
  const waiting = statusesOf(pod).find((each) => each['name'] === container)
  const reason = stringOf(at(waiting, 'state', 'waiting', 'reason'))
  const entries = logs.entries(pod.metadata.uid, container)
  if (entries.length === 0 && reason !== undefined)
    throw badRequest(
      `container "${container}" in pod "${pod.metadata.name}" is waiting to start: ${reason}`,
    )
  const since =
    query['sinceSeconds'] === undefined
      ? Number.NEGATIVE_INFINITY
      : now - Number(query['sinceSeconds']) * 1000
  const recent = entries.filter((each) => each.at >= since)
  const tail =
    query['tailLines'] === undefined
      ? recent
      : recent.slice(Math.max(0, recent.length - Number(query['tailLines'])))
  const stamped = query['timestamps'] === 'true'
  const text = tail
    .map((each) => `${stamped ? `${new Date(each.at).toISOString()} ` : ''}${each.line}\n`)
    .join('')
  return {
    status: 200,
    body: query['limitBytes'] === undefined ? text : text.slice(0, Number(query['limitBytes'])),
  }
}

function checkLogOptions(pod: ApiObject, query: Readonly<Record<string, string>>): void {
  const causes = (['tailLines', 'sinceSeconds', 'limitBytes'] as const).flatMap((field) => {
    const least = field === 'tailLines' ? 0 : 1
    const value = query[field]
    return value === undefined || Number(value) >= least
      ? []
      : [invalidValueCause(field, Number(value), atLeast(least))]
  })
  if (causes.length > 0)
    throw invalid(
      { group: '', plural: 'podlogoptions', kind: 'PodLogOptions' },
      pod.metadata.name,
      causes,
    )
}

const atLeast = (least: number): string =>
  `must be greater than ${least === 0 ? 'or equal to 0' : '0'}`

function statusesOf(pod: ApiObject): readonly JsonObject[] {
  return [
    ...arrayOf(at(pod, 'status', 'initContainerStatuses')),
    ...arrayOf(at(pod, 'status', 'containerStatuses')),
  ].filter(isJsonObject)
}

function containerOf(pod: ApiObject, asked: string | undefined): string {
  const names = ['initContainers', 'containers'].flatMap((list) =>
    arrayOf(at(pod, 'spec', list)).map((each) => asText(objectOf(each)['name'])),
  )
  const main = arrayOf(at(pod, 'spec', 'containers')).map((each) => asText(objectOf(each)['name']))
  if (asked !== undefined && asked !== '') {
    if (!names.includes(asked))
      throw badRequest(`container ${asked} is not valid for pod ${pod.metadata.name}`)
    return asked
  }
  const [only, second] = main
  if (only === undefined) throw noSuchPath()
  if (second !== undefined)
    throw badRequest(
      `a container name must be specified for pod ${pod.metadata.name}, choose one of: [${main.join(' ')}]`,
    )
  return only
}

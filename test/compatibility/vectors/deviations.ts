/**
 * Where Drover differs from system-upgrade-controller (SUC) on purpose. Each entry has the affected
 * cases, what Drover does instead, and why. A run counts them. In everything else Drover must do as
 * SUC does.
 */
import type { Json, JsonObject } from '../../../src/base/json.ts'
import { type Case, listAt, objectAt, textAt } from './case.ts'
import { seenByReaders } from './replay-controller.ts'

export interface Deviation {
  /** Names of the files, without `.jsonl`. */
  readonly files: readonly string[]
  readonly why: string
  /**
   * Returns the changed expectation, or undefined if the case is not affected. `actual` provides
   * values that the case does not have.
   */
  readonly instead: (
    expected: JsonObject,
    actual: JsonObject,
    vector: Case,
  ) => JsonObject | undefined
}

export const DEVIATIONS: readonly Deviation[] = [
  {
    files: ['job'],
    why: 'Drover needs no kubectl, on Windows either',
    instead: ({ error }, { job }) =>
      /KUBECTL_IMAGE_WINDOWS/.test(textAt(error)) ? { job: job ?? null } : undefined,
  },
  {
    files: ['job'],
    why: 'Drover prepares, cordons and drains by itself, before the Job',
    instead: ({ job }) => {
      const { initContainers, ...podSpec } = podOf(job)
      return initContainers === undefined ? undefined : { job: withPod(job, podSpec) }
    },
  },
  {
    files: ['job'],
    why: 'A Job is made paused, and is kept until its node is judged',
    instead: ({ job }) => {
      if (job === undefined) return undefined
      const { ttlSecondsAfterFinished: _later, ...spec } = objectAt(
        objectAt(job, 'job')['spec'],
        'spec',
      )
      return { job: { ...objectAt(job, 'job'), spec: { ...spec, parallelism: 0 } } }
    },
  },
  {
    files: ['job'],
    why: 'Keys by which GitOps tools own the Plan are not copied to its Jobs, which the tools would prune',
    instead: ({ job }) =>
      changed(
        job,
        withoutKeys(job, (key) => OWNERSHIP.test(key)),
      ),
  },
  {
    files: ['job'],
    why: "A pod is also bound by its node's name, since a kubelet can take the hostname label of another node",
    instead: ({ job }, _, { input }) => {
      if (job === undefined) return undefined
      const { name } = objectAt(objectAt(input['node'], 'node')['metadata'], 'metadata')
      const podSpec = podOf(job)
      const affinity = objectAt(podSpec['affinity'], 'affinity')
      const needs = objectAt(objectAt(affinity['nodeAffinity'], 'nodeAffinity')[REQUIRED], REQUIRED)
      const nodeSelectorTerms = listAt(needs['nodeSelectorTerms']).map((term) => ({
        ...objectAt(term, 'term'),
        matchFields: [{ key: 'metadata.name', operator: 'In', values: [name ?? ''] }],
      }))
      return {
        job: withPod(job, {
          ...podSpec,
          affinity: { ...affinity, nodeAffinity: { [REQUIRED]: { nodeSelectorTerms } } },
        }),
      }
    },
  },
  {
    files: ['job'],
    why: 'SUC deletes Jobs of nodes that are not called by their hostname; it leaves those alone that lack its label',
    instead: ({ job }, _, { input }) => {
      const { name, labels } = objectAt(objectAt(input['node'], 'node')['metadata'], 'metadata')
      const hostname = objectAt(labels ?? {}, 'labels')['kubernetes.io/hostname']
      if (job === undefined || hostname === undefined || hostname === name) return undefined
      const whole = objectAt(job, 'job')
      const metadata = objectAt(whole['metadata'], 'metadata')
      const { 'upgrade.cattle.io/controller': _hidden, ...others } = objectAt(
        metadata['labels'],
        'labels',
      )
      return { job: { ...whole, metadata: { ...metadata, labels: others } } }
    },
  },
  {
    files: ['channel'],
    why: 'Only a redirection by 302 names a version, or an address that ends in one; SUC takes the last part of any address for a version',
    instead: (expected, { error, resolved, version }, { input }) => {
      if (
        expected['resolved'] === undefined ||
        / 302 /.test(`${textAt(objectAt(input['answer'], 'answer')['statusLine'])} `)
      )
        return undefined
      const { resolved: _r, version: _v, ...rest } = expected
      const named = decodeURIComponent(textAt(expected['resolved']).replace(/[?#].*$/, ''))
      return /^v?\d/.test(named)
        ? { ...rest, resolved: named, version: named.replaceAll('+', '-') }
        : { ...rest, error: error ?? `an error, not ${JSON.stringify([resolved, version])}` }
    },
  },
  {
    files: ['channel'],
    why: 'A redirect to a login page, or to a text that cannot be a label value, names no version',
    instead: (expected, { error }) => {
      const { resolved, version: _version, ...rest } = expected
      return resolved === undefined || /^v?\d/.test(textAt(resolved))
        ? undefined
        : { ...rest, error: error ?? 'an error' }
    },
  },
  {
    files: ['select-nodes'],
    why: 'Without a hash no node is taken',
    instead: (_, __, { input }) =>
      (objectAt(objectAt(input['plan'], 'plan')['status'] ?? {}, 'status')['latestHash'] ?? '') ===
      ''
        ? { hostnames: [], nodes: [] }
        : undefined,
  },
  {
    files: ['select-nodes'],
    why: 'Of nodes that share a hostname only its owner is taken, and those that share the name of their Jobs go one after the other',
    instead: (expected, actual, { input }) => {
      const names = listAt(input['nodes']).map((node) =>
        objectAt(objectAt(node, 'node')['metadata'], 'metadata'),
      )
      const shared = [
        names
          .map(({ labels }) => textAt(objectAt(labels ?? {}, 'labels')['kubernetes.io/hostname']))
          .filter((hostname) => hostname !== ''),
        names.map(({ name }) => textAt(name).split('.')[0] ?? ''),
      ].some((all) => new Set(all).size < all.length)
      const known = new Set(listAt(expected['nodes']))
      return shared &&
        expected['nodes'] !== undefined &&
        listAt(actual['nodes']).every((name) => known.has(name))
        ? actual
        : undefined
    },
  },
  {
    files: ['select-nodes'],
    why: 'A hostname in status.applying that no node can have gives its slot back; SUC stops for it',
    instead: ({ error }, actual) =>
      textAt(error).startsWith('values[0][kubernetes.io/hostname]') ? actual : undefined,
  },
  {
    files: ['validate', 'post-complete-labels'],
    why: 'What a channel that is no good answered stands in the condition LatestResolved, and the event names the channel',
    instead: (expected, actual) => {
      const failed = eventsOf(actual).find(
        ({ reason, message }) =>
          reason === 'ResolveFailed' && textAt(message).startsWith('cannot resolve channel '),
      )
      if (failed === undefined) return undefined
      const events = eventsOf(expected).filter(({ reason }) => reason === 'Validated')
      return { ...expected, events: [...events, failed], status: actual['status'] ?? null }
    },
  },
  {
    files: ['validate', 'sync'],
    why: 'A Plan that is not valid still shows the version it asks for; SUC shows the hash of a Plan without one',
    instead: (expected, actual) => {
      const { latestHash: _hash, ...status } = objectAt(expected['status'], 'status')
      const seen = objectAt(actual['status'], 'status')
      if (conditionOf(status, 'Validated')?.['status'] !== 'False') return undefined
      const { latestVersion, latestHash } = seen
      return {
        ...expected,
        status: {
          ...status,
          conditions: [
            ...listAt(status['conditions']),
            conditionOf(seen, 'LatestResolved') ?? null,
          ],
          ...(latestVersion === undefined ? {} : { latestVersion }),
          ...(latestHash === undefined ? {} : { latestHash }),
        },
        ...(expected['events'] === undefined
          ? {}
          : {
              events: [
                ...eventsOf(expected),
                ...eventsOf(actual).filter(({ reason }) => reason === 'Resolved'),
              ],
            }),
      }
    },
  },
  {
    files: ['validate'],
    why: 'A Plan that selects no node is complete, and says why',
    instead: (expected) =>
      withCondition(expected, 'Complete', (complete) =>
        complete['status'] === 'True'
          ? { ...complete, message: 'spec.nodeSelector matches no nodes' }
          : undefined,
      ),
  },
  {
    files: ['validate'],
    why: 'The conditions Ready, Reconciling and Stalled are written by Drover, whoever wrote them before',
    instead: (expected) => {
      const status = objectAt(expected['status'], 'status')
      const kept = listAt(status['conditions']).filter(
        (condition) =>
          !['Ready', 'Reconciling', 'Stalled'].includes(
            textAt(objectAt(condition, 'condition')['type']),
          ),
      )
      return kept.length === listAt(status['conditions']).length
        ? undefined
        : { ...expected, status: { ...status, conditions: kept } }
    },
  },
  {
    files: ['post-complete-labels'],
    why: 'The event of a finished node is on the Node',
    instead: (expected) => {
      const events = eventsOf(expected).filter(
        ({ reason }) => !textAt(reason).startsWith('JobComplete'),
      )
      return events.length === eventsOf(expected).length ? undefined : { ...expected, events }
    },
  },
  {
    files: ['post-complete-labels'],
    why: 'The condition Complete says how far the rollout is',
    instead: (expected, actual) =>
      withCondition(expected, 'Complete', (complete) => {
        const message = conditionOf(objectAt(actual['status'], 'status'), 'Complete')?.['message']
        return complete['reason'] === 'SyncJob' && message !== undefined
          ? { ...complete, message }
          : undefined
      }),
  },
  {
    files: ['sync'],
    why: 'Compared is what a reader of the Plan sees at rest',
    instead: (expected) =>
      Object.keys(expected).length === 1
        ? undefined
        : { status: seenByReaders(objectAt(expected['status'], 'status')) },
  },
  {
    files: ['sync'],
    why: 'A Plan whose nodes are held says by what; SUC says only Resolved, or Complete at concurrency 0',
    instead: (expected, actual) =>
      withCondition(expected, 'Complete', (complete) => {
        const seen = conditionOf(objectAt(actual['status'], 'status'), 'Complete')
        const held =
          seen?.['reason'] === 'ConcurrencyZero' ||
          (complete['reason'] === 'Resolved' && seen?.['reason'] === 'PlanInvalid')
        return held ? { ...complete, status: 'False', reason: seen['reason'] ?? null } : undefined
      }),
  },
  {
    files: ['sync'],
    why: 'A Windows node is upgraded without a kubectl image',
    instead: (expected, actual, { input }) =>
      JSON.stringify(expected['events'] ?? input['expect']).includes('KUBECTL_IMAGE_WINDOWS')
        ? actual
        : undefined,
  },
]

/** The same list as in the code that copies labels and annotations. */
const OWNERSHIP =
  /^(?:argocd\.argoproj\.io|kustomize\.toolkit\.fluxcd\.io|helm\.toolkit\.fluxcd\.io|helm\.sh|meta\.helm\.sh|kapp\.k14s\.io)\/|^app\.kubernetes\.io\/(?:instance|managed-by)$/

const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution'

function podOf(job: Json | undefined): JsonObject {
  const template = objectAt(
    objectAt(objectAt(job ?? {}, 'job')['spec'] ?? {}, 'spec')['template'] ?? {},
    'template',
  )
  return objectAt(template['spec'] ?? {}, 'pod')
}

function withPod(job: Json | undefined, podSpec: JsonObject): JsonObject {
  const whole = objectAt(job, 'job')
  const spec = objectAt(whole['spec'], 'spec')
  return {
    ...whole,
    spec: { ...spec, template: { ...objectAt(spec['template'], 'template'), spec: podSpec } },
  }
}

const changed = (job: Json | undefined, next: JsonObject | undefined): JsonObject | undefined =>
  next === undefined || JSON.stringify(next) === JSON.stringify(job) ? undefined : { job: next }

/**
 * Filters labels and annotations of the Job and its pods. An empty group is removed from the pod
 * template, as in SUC.
 */
function withoutKeys(
  job: Json | undefined,
  unwanted: (key: string) => boolean,
): JsonObject | undefined {
  if (job === undefined) return undefined
  const whole = objectAt(job, 'job')
  const spec = objectAt(whole['spec'], 'spec')
  const template = objectAt(spec['template'], 'template')
  const pick = (metadata: Json | undefined): JsonObject =>
    Object.fromEntries(
      Object.entries(objectAt(metadata, 'metadata')).flatMap(([name, group]) => {
        if (name !== 'labels' && name !== 'annotations') return [[name, group]]
        const kept = Object.entries(objectAt(group, name)).filter(([key]) => !unwanted(key))
        return kept.length === 0 ? [] : [[name, Object.fromEntries(kept)]]
      }),
    )
  return {
    ...whole,
    metadata: pick(whole['metadata']),
    spec: { ...spec, template: { ...template, metadata: pick(template['metadata']) } },
  }
}

const eventsOf = (side: JsonObject): readonly JsonObject[] =>
  listAt(side['events']).map((event) => objectAt(event, 'event'))

function conditionOf(status: JsonObject, type: string): JsonObject | undefined {
  return listAt(status['conditions'])
    .map((condition) => objectAt(condition, 'condition'))
    .find((condition) => condition['type'] === type)
}

/**
 * Returns the expectation with one condition changed, or undefined if `change` returns undefined.
 */
function withCondition(
  expected: JsonObject,
  type: string,
  change: (condition: JsonObject) => JsonObject | undefined,
): JsonObject | undefined {
  const status = objectAt(expected['status'], 'status')
  const old = conditionOf(status, type)
  const next = old === undefined ? undefined : change(old)
  if (next === undefined) return undefined
  const conditions = listAt(status['conditions']).map((condition) =>
    objectAt(condition, 'condition')['type'] === type ? next : condition,
  )
  return { ...expected, status: { ...status, conditions } }
}

/**
 * Dry runs of evictions: whether PodDisruptionBudgets and admission would allow a node's pods to be
 * evicted, before the node is cordoned.
 */
import pLimit from 'p-limit'
import type { JsonObject } from '../../base/json.ts'
import { ApiError, isAdmissionDenied, isNamespaceTerminating } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { EvictionTries } from '../../rollout/reconcile/questions.ts'
import type { Ref } from '../../rollout/reconcile/cluster-state.ts'
import type { Reader, Sources } from './reader.ts'

/** Maximum number of concurrent dry runs for one node. */
const MAX_CONCURRENT_DRY_RUNS = 4

/**
 * Maximum number of pods to try on a node. Kubelets run 110 by default, and no more than 250 are
 * supported.
 */
const MAX_PODS = 500

/** How long the answers from a failed read are reused. */
const KEEP_MS = 60_000

const MAX_PAUSE_MS = 60_000

/** The body of an Eviction. Its UID precondition protects a new pod with the same name. */
export function evictionOf(pod: Ref, graceSeconds: number | undefined): JsonObject {
  return {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name: pod.name, namespace: pod.namespace },
    deleteOptions: {
      preconditions: { uid: pod.uid },
      ...(graceSeconds === undefined ? {} : { gracePeriodSeconds: graceSeconds }),
    },
  }
}

/** Path of the Eviction API of a pod. */
export const evictionPath = (pod: Ref): string =>
  `/api/v1/namespaces/${pod.namespace}/pods/${pod.name}/eviction`

/** The result of a dry run. `refusal` is the API server's message, if it refused the eviction. */
interface Answer {
  readonly refusal: string | undefined
}

export function evictionDryRunReader({ client, process: { clock } }: Sources): Reader<'tries'> {
  // Answers from reads that failed, by pod UID. With many pods and a lossy connection, a read that
  // started over might never succeed.
  const kept = new Map<string, Answer & { readonly at: number }>()
  return {
    brief: true,
    maxPauseMs: MAX_PAUSE_MS,
    async read({ pods, graceSeconds }) {
      const at = clock.mono()
      for (const [uid, answer] of kept) if (at - answer.at >= KEEP_MS) kept.delete(uid)
      const results = await dryRunEvictions(client, pods, graceSeconds, {
        get: (uid) => kept.get(uid),
        set: (uid, answer) => kept.set(uid, { ...answer, at }),
      })
      for (const { uid } of pods) kept.delete(uid)
      return results
    },
  }
}

/** The answers that have arrived, by pod UID. */
interface Answers {
  get(uid: string): Answer | undefined
  set(uid: string, answer: Answer): unknown
}

/**
 * Sends a dry run for each pod that is not in `answers` yet, and adds the answer. A pod that is
 * gone, or whose namespace is being deleted, does not count as refused.
 * @throws when the API server does not answer a request or does not authenticate it (401), after
 *   all requests have ended
 */
export async function dryRunEvictions(
  client: Client,
  pods: readonly Ref[],
  graceSeconds: number | undefined,
  answers: Answers = new Map(),
): Promise<EvictionTries> {
  const limit = pLimit(MAX_CONCURRENT_DRY_RUNS)
  const refused = new Map<string, string>()
  const results = await Promise.allSettled(
    pods.slice(0, MAX_PODS).map(async (pod) => {
      let answer = answers.get(pod.uid)
      if (answer === undefined) {
        answer = await limit(() => dryRunEviction(client, pod, graceSeconds))
        answers.set(pod.uid, answer)
      }
      if (answer.refusal !== undefined) refused.set(pod.uid, answer.refusal)
    }),
  )
  for (const result of results) if (result.status === 'rejected') throw result.reason
  return { asked: new Set(pods.map(({ uid }) => uid)), refused }
}

async function dryRunEviction(
  client: Client,
  pod: Ref,
  graceSeconds: number | undefined,
): Promise<Answer> {
  try {
    await client.create(evictionPath(pod), evictionOf(pod, graceSeconds), { dryRun: true })
    return { refusal: undefined }
  } catch (error) {
    if (!(error instanceof ApiError) || error.status === 401) throw error
    // A webhook may deny with any status code.
    const gone = !isAdmissionDenied(error) && (error.status === 404 || error.status === 409)
    return { refusal: gone || isNamespaceTerminating(error) ? undefined : error.message }
  }
}

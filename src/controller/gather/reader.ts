/**
 * A reader answers the questions of one kind. Each has its own file in this folder and is listed in
 * `gather.ts`.
 */
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { ApiError, isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { Metrics } from '../../observability/metrics.ts'
import type { QuestionKind, Question, Questions } from '../../rollout/reconcile/questions.ts'
import type { Caches } from '../watch/caches.ts'

export interface Sources {
  readonly process: Process
  readonly client: Client
  readonly settings: Settings
  readonly caches: Caches
  readonly metrics: Metrics
  /** Marks an answer as outdated, and requests a decision. Only a running controller has it. */
  readonly expire?: (question: Question) => void
  /** See ClusterState. */
  readonly uninstalling?: boolean | undefined
}

export interface Reader<K extends QuestionKind> {
  /** @throws when there is no answer; the message is shown to operators */
  readonly read: (question: Question<K>) => Promise<Questions[K]['answer']>
  /**
   * Maximum pause between failed reads in a row, in milliseconds. It is set for sources outside of
   * the cluster, for expensive reads, and for errors that an operator has to fix: the pause then
   * doubles from 5 seconds up to this value. Default: 5 seconds, or the answer's `maxAgeMs` when
   * that is shorter.
   */
  readonly maxPauseMs?: number
  /** The answer is forgotten as soon as a decision does not ask for it. Default: after an hour. */
  readonly brief?: true
  /** The read may wait for a server that does not respond, and must not delay others. */
  readonly slow?: true
}

/** Returns true when the API server refused the request and a retry would not help. */
export const isRefusal = (error: unknown): error is ApiError =>
  error instanceof ApiError &&
  error.status >= 400 &&
  error.status < 500 &&
  ![401, 408, 429].includes(error.status)

/** One missing permission must not hide what other reads have shown. */
export async function ifVisible<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading
  } catch (error) {
    if (isNotFound(error) || isForbidden(error)) return undefined
    throw error
  }
}

export const METADATA_LIST = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1'

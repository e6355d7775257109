import type { Json, JsonObject } from '../../base/json.ts'

export interface Metadata {
  readonly name: string
  readonly namespace?: string
  readonly uid: string
  readonly resourceVersion: string
  readonly generation?: number
  readonly creationTimestamp: string
  readonly deletionTimestamp?: string
  readonly labels?: Readonly<Record<string, string>>
  readonly annotations?: Readonly<Record<string, string>>
  readonly finalizers?: readonly string[]
  readonly [key: string]: Json | undefined
}

/** A stored object. Immutable: a write creates a new object that shares the unchanged parts. */
export type ApiObject = JsonObject & {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: Metadata
}

export type WriteVerb = 'create' | 'update' | 'patch' | 'delete' | 'deletecollection'

export interface ResourceRef {
  readonly group: string
  /** Plural. */
  readonly resource: string
  readonly subresource: string | undefined
  readonly namespace: string | undefined
  readonly name: string | undefined
  readonly uid: string | undefined
}

/**
 * A recorded write request. Rejected requests and dry runs are recorded, too. `n` counts them in
 * the order of processing.
 */
export interface Write {
  readonly n: number
  /** The server's wall clock, milliseconds. */
  readonly at: number
  readonly mono: number
  readonly user: string
  readonly verb: WriteVerb
  readonly ref: ResourceRef
  readonly status: number
  readonly before: ApiObject | undefined
  /**
   * The object after the write; for a dry run, as it would be stored. Undefined when the write was
   * rejected or removed the object.
   */
  readonly after: ApiObject | undefined
  readonly body: Json | undefined
  readonly query: Readonly<Record<string, string>> | undefined
  readonly dryRun: boolean
  /** Set when the server processed the request but the connection broke before the response. */
  answerLost?: true
}

/** A change in the store. `before` is undefined for a new object. */
export interface StoreChange {
  readonly rv: number
  readonly before: ApiObject | undefined
  /** For a deletion, the last state with the resource version of the deletion. */
  readonly after: ApiObject
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'
}

/** A column of `kubectl get`. */
export interface Column {
  readonly name: string
  readonly type: string
  readonly format?: string
  readonly description?: string
  /** Columns with a priority above 0 are shown only with `-o wide`. */
  readonly priority?: number
  readonly jsonPath?: string
}

/** One served version of a resource. */
export interface Resource {
  readonly group: string
  readonly version: string
  readonly plural: string
  readonly singular: string
  readonly kind: string
  readonly shortNames: readonly string[]
  readonly categories: readonly string[]
  readonly namespaced: boolean
  /** Names without the resource: `status`, `scale`, `eviction`, `log`, … */
  readonly subresources: readonly string[]
  /** Whether the server maintains metadata.generation. */
  readonly generation: boolean
  /** Set only for custom resources. */
  readonly custom?: {
    readonly schema: JsonObject | undefined
    readonly columns: readonly Column[]
    readonly storageVersion: string
  }
}

/** The sender of a request. */
export interface Who {
  readonly user: string
  readonly userAgent: string
}

export interface ServerAnswer {
  readonly status: number
  readonly body: Json
  readonly retryAfterSeconds?: number
}

export function groupVersion(resource: { group: string; version: string }): string {
  return resource.group === '' ? resource.version : `${resource.group}/${resource.version}`
}

/** The name of a resource in messages and in the store, such as `jobs.batch` or `nodes`. */
export function qualified(resource: { group: string; plural: string }): string {
  return resource.group === '' ? resource.plural : `${resource.plural}.${resource.group}`
}

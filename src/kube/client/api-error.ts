import { DroverError, type Retry } from '../../base/errors.ts'
import { isObject, type Json, type JsonObject } from '../../base/json.ts'
import type { Response } from '../../base/process.ts'

/**
 * Longest message that is kept from a response, in characters; webhooks and proxies may send whole
 * HTML pages.
 */
const MAX_MESSAGE = 1024

/**
 * The API server responded with an error, which is in `status`, `reason` and `details`, as in
 * `metav1.Status`.
 */
export class ApiError extends DroverError {
  /** The method and the path. */
  readonly request: string
  readonly status: number
  /**
   * `metav1.Status.reason`, e.g. `NotFound`, `Conflict`, `AlreadyExists`; empty when the body is
   * not a Status.
   */
  readonly reason: string
  /** `metav1.Status.details`: kind, name, causes. */
  readonly details: JsonObject | undefined
  /** The server's message, at most 1024 characters of it. */
  readonly serverMessage: string

  constructor(
    what: string,
    response: Pick<Response, 'status' | 'retryAfterMs'> & { readonly body?: Json | undefined },
  ) {
    const body = isObject(response.body) ? response.body : undefined
    const reason = typeof body?.['reason'] === 'string' ? body['reason'] : ''
    const details = isObject(body?.['details']) ? body['details'] : undefined
    const serverMessage = messageIn(response.body, body, reason)
    super('ApiError', `${what}: ${response.status} ${serverMessage}`, {
      retry: isUidMismatch(response.status, details) ? 'backoff' : retryOf(response.status, reason),
      retryAfterMs: response.retryAfterMs,
    })
    this.name = 'ApiError'
    this.request = what
    this.status = response.status
    this.reason = reason
    this.details = details
    this.serverMessage = serverMessage
  }
}

function messageIn(raw: Json | undefined, body: JsonObject | undefined, reason: string): string {
  const text =
    typeof body?.['message'] === 'string'
      ? body['message']
      : typeof raw === 'string'
        ? raw.trim()
        : reason
  return text.length > MAX_MESSAGE ? `${text.slice(0, MAX_MESSAGE)}…` : text
}

/**
 * A patch carried the uid of an object that is gone, and another object
 * has its name. The server treats that as an attempt to change the uid.
 */
function isUidMismatch(status: number, details: JsonObject | undefined): boolean {
  const causes = details?.['causes']
  return (
    status === 422 &&
    Array.isArray(causes) &&
    causes.some((cause) => isObject(cause) && cause['field'] === 'metadata.uid')
  )
}

/**
 * 401 is retried because tokens rotate and authenticators fail now and then. A conflict is retried
 * after reading the object again.
 */
function retryOf(status: number, reason: string): Retry {
  if (status === 429 || status === 503) return 'after'
  if (status >= 500 || status === 401 || status === 408) return 'backoff'
  return status === 409 && reason !== 'AlreadyExists' ? 'backoff' : 'never'
}

const hasStatus = (error: unknown, status: number): error is ApiError =>
  error instanceof ApiError && error.status === status

/**
 * RBAC or another authorizer denied the request; the message names the permission. Admission may
 * respond with 403, too: see `isAdmissionDenied`.
 */
export const isForbidden = (error: unknown): error is ApiError => hasStatus(error, 403)

/**
 * How k8s.io/apiserver begins the messages of admission webhooks and
 * ValidatingAdmissionPolicies. An authorizer's message continues with `User "…" cannot`.
 */
const DENIED =
  /^admission webhook "[^"]*" denied the request|^\S+( "[^"]*")? is forbidden: ValidatingAdmissionPolicy '/

/**
 * Admission rejects the object at this moment; no permission is missing. Webhooks choose the status
 * code, 400 to 599.
 */
export const isAdmissionDenied = (error: unknown): boolean =>
  error instanceof ApiError && DENIED.test(error.serverMessage)

/**
 * Messages of an eviction that is refused with status 500: the pod has several budgets, or a
 * webhook does not respond.
 */
const EVICTION_REFUSED = /more than one PodDisruptionBudget|failed calling webhook/

function hasCause({ details }: ApiError, reason: string): boolean {
  const causes = details?.['causes']
  return (
    Array.isArray(causes) && causes.some((cause) => isObject(cause) && cause['reason'] === reason)
  )
}

/**
 * Nothing can be created in a namespace that is being deleted, not even an eviction. No permission
 * is missing.
 */
export const isNamespaceTerminating = (error: unknown): boolean =>
  isForbidden(error) && hasCause(error, 'NamespaceTerminating')

/**
 * The server failed or was busy before it decided about an eviction. Budgets refuse with 429 as
 * well, and name themselves as the cause.
 */
export function isEvictionUndecided(error: ApiError): boolean {
  if (isAdmissionDenied(error)) return false
  if (error.status === 429) return !hasCause(error, 'DisruptionBudget')
  return error.status >= 500 && !EVICTION_REFUSED.test(error.serverMessage)
}

export const isNotFound = (error: unknown): error is ApiError => hasStatus(error, 404)
/** Another client changed, owns or recreated the object. Does not include AlreadyExists. */
export const isConflict = (error: unknown): error is ApiError =>
  (hasStatus(error, 409) && error.reason !== 'AlreadyExists') ||
  (hasStatus(error, 422) && isUidMismatch(error.status, error.details))
export const isAlreadyExists = (error: unknown): error is ApiError =>
  hasStatus(error, 409) && error.reason === 'AlreadyExists'
/** The resourceVersion or continue token is too old. */
export const isGone = (error: unknown): error is ApiError => hasStatus(error, 410)

/** What to do when the API server does not respond at all. */
export const NETWORK_HINT = 'Check the network and the address of the API server in the kubeconfig'

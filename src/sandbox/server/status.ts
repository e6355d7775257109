import type { JsonObject } from '../../base/json.ts'
import { asText } from './json.ts'
import type { ServerAnswer } from './types.ts'

export interface Cause {
  readonly reason: string
  readonly message: string
  readonly field?: string
}

interface Details {
  readonly name?: string | undefined
  readonly group?: string | undefined
  readonly kind?: string | undefined
  readonly uid?: string | undefined
  readonly causes?: readonly Cause[]
  readonly retryAfterSeconds?: number
}

/** An error answer, with the wording of the real server. */
export class StatusError extends Error {
  readonly answer: ServerAnswer
  constructor(answer: ServerAnswer) {
    super(
      typeof answer.body === 'string'
        ? answer.body
        : asText((answer.body as JsonObject)['message']),
    )
    this.name = 'ApiError'
    this.answer = answer
  }
}

interface Named {
  readonly group: string
  readonly plural: string
  readonly kind?: string
}

function qualified(resource: Named): string {
  return resource.group === '' ? resource.plural : `${resource.plural}.${resource.group}`
}

function refuse(code: number, reason: string, message: string, details?: Details): StatusError {
  const body = {
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Failure',
    message,
    ...(reason === '' ? {} : { reason }),
    ...(details === undefined ? {} : { details: clean(details) }),
    code,
  }
  const seconds = details?.retryAfterSeconds
  return new StatusError({
    status: code,
    body: body as JsonObject,
    ...(seconds === undefined || seconds === 0 ? {} : { retryAfterSeconds: seconds }),
  })
}

function clean(details: Details): JsonObject {
  return Object.fromEntries(
    Object.entries(details).filter(([, value]) => value !== undefined && value !== ''),
  ) as JsonObject
}

export function success(details: Details): JsonObject {
  return {
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Success',
    details: clean(details),
  }
}

export function notFoundStatus(resource: Named, name: string): StatusError {
  return refuse(404, 'NotFound', `${qualified(resource)} "${name}" not found`, {
    name,
    group: resource.group,
    kind: resource.plural,
  })
}

/** 404 for an unknown path: the only error that is not JSON. */
export function pageNotFound(): StatusError {
  return new StatusError({ status: 404, body: '404 page not found\n' })
}

/** 404 for an unknown resource in a built-in API group, or an unknown subresource. */
export function noSuchPath(): StatusError {
  return refuse(404, 'NotFound', 'the server could not find the requested resource', {})
}

export function alreadyExists(resource: Named, name: string): StatusError {
  return refuse(409, 'AlreadyExists', `${qualified(resource)} "${name}" already exists`, {
    name,
    group: resource.group,
    kind: resource.plural,
  })
}

export function conflict(
  resource: Named,
  name: string,
  why = 'the object has been modified; please apply your changes to the latest version and try again',
): StatusError {
  return refuse(
    409,
    'Conflict',
    `Operation cannot be fulfilled on ${qualified(resource)} "${name}": ${why}`,
    {
      name,
      group: resource.group,
      kind: resource.plural,
    },
  )
}

export function applyConflict(causes: readonly Cause[]): StatusError {
  const many = causes.length === 1 ? '1 conflict' : `${causes.length} conflicts`
  const first = causes[0]
  const text =
    causes.length === 1 && first !== undefined
      ? `Apply failed with ${many}: ${first.message}: ${first.field}`
      : `Apply failed with ${many}: ${causes.map((cause) => `${cause.message}:\n- ${cause.field}`).join('\n')}`
  return refuse(409, 'Conflict', text, { causes })
}

export function invalid(resource: Named, name: string, causes: readonly Cause[]): StatusError {
  const texts = causes.map((cause) => `${cause.field}: ${cause.message}`)
  const text = texts.length === 1 ? texts[0] : `[${texts.join(', ')}]`
  const kind = resource.kind ?? resource.plural
  const named = resource.group === '' ? kind : `${kind}.${resource.group}`
  return refuse(422, 'Invalid', `${named} "${name}" is invalid: ${text}`, {
    name,
    group: resource.group,
    kind,
    causes,
  })
}

/**
 * A JSON patch that cannot be applied to the stored object. The server does not give the reason.
 */
export function unprocessable(): StatusError {
  return refuse(
    422,
    'Invalid',
    'the server rejected our request due to an error in our request',
    {},
  )
}

export function badRequest(message: string): StatusError {
  return refuse(400, 'BadRequest', message)
}

export function forbidden(
  resource: Named,
  name: string,
  why: string,
  causes?: readonly Cause[],
): StatusError {
  const what = name === '' ? qualified(resource) : `${qualified(resource)} "${name}"`
  return refuse(403, 'Forbidden', `${what} is forbidden: ${why}`, {
    name,
    group: resource.group,
    kind: resource.plural,
    ...(causes === undefined ? {} : { causes }),
  })
}

/** The denial of an admission webhook: `response.status` of its AdmissionReview. */
export interface Denial {
  readonly webhook: string
  readonly message?: string
  readonly reason?: string
  /** Default 400. */
  readonly code?: number
}

/** The error for a denial, as ToStatusErr in k8s.io/apiserver creates it. */
export function denied({ webhook, message = '', reason = '', code = 400 }: Denial): StatusError {
  const why = message || reason
  const by = `admission webhook "${webhook}" denied the request`
  return refuse(
    Math.max(code, 400),
    reason,
    why === '' ? `${by} without explanation` : `${by}: ${why}`,
  )
}

export function methodNotAllowed(): StatusError {
  return refuse(
    405,
    'MethodNotAllowed',
    'the server does not allow this method on the requested resource',
    {},
  )
}

export function notAcceptable(message: string): StatusError {
  return refuse(406, 'NotAcceptable', message)
}

export function unsupportedMediaType(): StatusError {
  const accepted = 'application/json, application/yaml, application/vnd.kubernetes.protobuf'
  return refuse(
    415,
    'UnsupportedMediaType',
    `the body of the request was in an unknown format - accepted media types include: ${accepted}`,
  )
}

/** The resource does not support this type of patch. */
export function unsupportedPatch(): StatusError {
  return refuse(415, 'UnsupportedMediaType', '415: Unsupported Media Type', {})
}

/** `token` continues the list at the current revision. */
export function expired(message: string, token?: string): StatusError {
  const { answer } = refuse(410, 'Expired', message)
  if (token === undefined) return new StatusError(answer)
  return new StatusError({
    ...answer,
    body: { ...(answer.body as JsonObject), metadata: { continue: token } },
  })
}

/**
 * The requested revision does not exist yet. A real server waits for it for a while before it
 * answers this.
 */
export function tooLargeRevision(wanted: number, current: number): StatusError {
  const message = `Timeout: Too large resource version: ${wanted}, current: ${current}`
  return refuse(504, 'Timeout', message, {
    causes: [{ reason: 'ResourceVersionTooLarge', message: 'Too large resource version' }],
    retryAfterSeconds: 1,
  })
}

export function internal(message: string): StatusError {
  return refuse(500, 'InternalError', `Internal error occurred: ${message}`, {
    causes: [{ reason: '', message }],
  })
}

export function tooMany(
  message: string,
  retryAfterSeconds: number,
  causes?: readonly Cause[],
): StatusError {
  return refuse(429, 'TooManyRequests', message, {
    ...(causes === undefined ? {} : { causes }),
    retryAfterSeconds,
  })
}

/** A 500 with only a message, as the real server answers to some invalid requests. */
export function plainInternal(message: string): StatusError {
  return refuse(500, '', message)
}

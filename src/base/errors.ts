/** Whether and when the caller may retry after an error. */
export type Retry = 'backoff' | 'after' | 'never'

/**
 * Base class of all errors that Drover raises on purpose. `code` is stable and listed in
 * docs/runbook.md.
 */
export class DroverError extends Error {
  readonly code: string
  readonly retry: Retry
  /** With `retry: 'after'`: the wait in milliseconds that the server asked for. */
  readonly retryAfterMs: number | undefined
  /** What to do instead, as a sentence without a final period. Commands print it after the code. */
  readonly hint: string | undefined

  constructor(
    code: string,
    message: string,
    options: {
      retry: Retry
      retryAfterMs?: number | undefined
      cause?: unknown
      hint?: string | undefined
    },
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.name = 'DroverError'
    this.code = code
    this.retry = options.retry
    this.retryAfterMs = options.retryAfterMs
    this.hint = options.hint
  }
}

/**
 * No usable response was received: connection refused, reset or lost,
 * deadline passed, aborted. The server may have acted on the request or not.
 */
export class TransportError extends DroverError {
  constructor(
    code: 'ConnectionFailed' | 'ConnectionLost' | 'Timeout' | 'Aborted' | 'BadAnswer' | 'TooLong',
    message: string,
    cause?: unknown,
    hint?: string,
  ) {
    super(code, message, { retry: 'backoff', cause, hint })
    this.name = 'TransportError'
  }
}

/** A command cannot do what it was asked to. Exits with code 1: the command line is valid. */
export class CommandError extends DroverError {
  constructor(
    code: 'NotFound' | 'NoLeader' | 'LeaseHeld' | 'InvalidFile' | 'ClusterUnreadable' | 'Forbidden',
    message: string,
    cause?: unknown,
    hint?: string,
  ) {
    super(code, message, { retry: 'never', cause, hint })
    this.name = 'CommandError'
  }
}

/** The hint for an argument that should have been a flag's value. */
export const flagHint = (flag: string, value: string): string => `Did you mean ${flag} ${value}?`

const MAX_PLAN_NAMES = 10

/** @param plans those that exist, which help if a node's name was given instead */
export function notFound(
  kind: 'node' | 'plan',
  name: string,
  namespace: string,
  plans: readonly { readonly name: string }[] = [],
  hint?: string,
): CommandError {
  if (kind === 'node') return new CommandError('NotFound', `node ${JSON.stringify(name)} not found`)
  const names = plans.map((plan) => plan.name).toSorted()
  const more = names.length > MAX_PLAN_NAMES ? ', …' : ''
  const others =
    names.length === 0 ? '' : `, which has ${names.slice(0, MAX_PLAN_NAMES).join(', ')}${more}`
  return new CommandError(
    'NotFound',
    `Plan ${JSON.stringify(name)} not found in namespace ${namespace}${others}`,
    undefined,
    hint,
  )
}

/** The message of anything that was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

/** Node's code of a system error, such as `ECONNREFUSED`; empty if there is none. */
export function codeOf(error: unknown): string {
  return typeof error === 'object' &&
    error !== null &&
    'code' in error &&
    typeof error.code === 'string'
    ? error.code
    : ''
}

/** How every command prints an error. */
import { DroverError, messageOf, TransportError } from '../base/errors.ts'
import { ApiError, isForbidden, NETWORK_HINT } from '../kube/client/api-error.ts'
import { wrapMessage } from './terminal/wrap-message.ts'
import { harmless } from './terminal/write-lines.ts'

/** Returns `error: MESSAGE (CODE). HINT`, without the parts that the error does not have. */
export const formatError = (error: unknown, width?: number): string =>
  `${wrapMessage(harmless(lineOf(error)), width).join('\n')}\n`

function lineOf(error: unknown): string {
  const code = error instanceof DroverError ? ` (${error.code})` : ''
  if (isUnknownType(error))
    return `error: Drover is not installed in this cluster: ${error.request} found no such resource type${code}. Install it with "drover install", or choose another cluster with --context`
  const hint = hintFor(error)
  return `error: ${messageOf(error)}${code}${hint === undefined ? '' : `. ${hint}`}`
}

function hintFor(error: unknown): string | undefined {
  if (error instanceof DroverError && error.hint !== undefined) return error.hint
  if (error instanceof Error && error.cause instanceof TransportError && error.cause.hint)
    return error.cause.hint
  if (lacksPermission(error))
    return 'Ask an administrator for access: read-only commands need the drover-viewer role, and commands that make changes need permission to patch Plans and Nodes'
  if (isUnauthorized(error) || (error instanceof Error && isUnauthorized(error.cause)))
    return 'Log in again, or choose another kubeconfig with --kubeconfig'
  if (isUnreachable(error) || (error instanceof Error && isUnreachable(error.cause)))
    return `${NETWORK_HINT}. ${UPGRADE_HINT}`
  return undefined
}

const UPGRADE_HINT =
  "If a server is being upgraded, wait for its restart, or read its service's log and, if it exists, /var/lib/drover/rollback.txt"

/** For a missing object of a known type, the response has the reason NotFound. */
const isUnknownType = (error: unknown): error is ApiError =>
  error instanceof ApiError && error.status === 404 && error.reason === ''

const isUnreachable = (error: unknown): boolean =>
  error instanceof DroverError && ['ConnectionFailed', 'Timeout'].includes(error.code)

const isUnauthorized = (error: unknown): boolean =>
  error instanceof ApiError && error.status === 401

const lacksPermission = (error: unknown): boolean =>
  isForbidden(error) ||
  (error instanceof DroverError && (error.code === 'Forbidden' || isForbidden(error.cause)))

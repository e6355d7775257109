/** How every command prints an error. */
import { DroverError, messageOf } from '../base/errors.ts'
import { ApiError, isForbidden } from '../kube/client/api-error.ts'
import { UsageError } from './command-line.ts'

/** Returns `error: MESSAGE (CODE). HINT`, without the parts that the error does not have. */
export function formatError(error: unknown): string {
  const code = error instanceof DroverError ? ` (${error.code})` : ''
  const hint = hintFor(error)
  return `error: ${messageOf(error)}${code}${hint === undefined ? '' : `. ${hint}`}\n`
}

function hintFor(error: unknown): string | undefined {
  if (error instanceof UsageError) return error.hint
  // Some errors only quote the API server's response.
  if (isForbidden(error) || / 403 .* is forbidden: /.test(messageOf(error)))
    return 'Ask an administrator for the role drover-viewer, or for permission to patch Plans and Nodes'
  if (error instanceof ApiError && error.status === 404 && error.reason === '')
    return 'The cluster does not have this resource type: Drover is not installed there'
  if (error instanceof ApiError && error.status === 401)
    return 'Log in again, or choose another kubeconfig with --kubeconfig'
  if (error instanceof DroverError && ['ConnectionFailed', 'Timeout'].includes(error.code))
    return 'Check the network and the address of the API server in the kubeconfig'
  return undefined
}

/** Exits with code 1, unlike a UsageError: the command line is valid. */
export const notFound = (kind: 'node' | 'plan', name: string, namespace: string): Error =>
  new Error(
    kind === 'node'
      ? `node ${JSON.stringify(name)} not found`
      : `Plan ${JSON.stringify(name)} not found in namespace ${namespace}`,
  )

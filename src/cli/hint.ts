/** What to do about an error that any command may meet. */
import { DroverError, messageOf } from '../base/errors.ts'
import { ApiError, isForbidden } from '../kube/client/api-error.ts'

/** Begins with a separator; empty when the error says it all. */
export function hintOn(error: unknown): string {
  // Some errors only quote the API server's answer.
  if (isForbidden(error) || / 403 .* is forbidden: /.test(messageOf(error)))
    return '. Ask an administrator for the role drover-viewer, or for the right to patch Plans and Nodes'
  if (error instanceof ApiError && error.status === 404 && error.reason === '')
    return '. The cluster does not know this kind of object: Drover is not installed there'
  if (error instanceof ApiError && error.status === 401)
    return '. Log in again, or choose another kubeconfig with --kubeconfig'
  if (error instanceof DroverError && ['ConnectionFailed', 'Timeout'].includes(error.code))
    return '. Check the network and the address of the API server in the kubeconfig'
  return ''
}

import { TransportError } from './errors.ts'
import type { Outside } from './process.ts'

const noAnswer = () =>
  Promise.reject(
    new TransportError('ConnectionFailed', 'requests outside the cluster are disabled'),
  )

/**
 * For processes that may not reach anything outside the cluster: every request fails with
 * ConnectionFailed.
 */
export const noOutsideAccess: Outside = { get: noAnswer, post: noAnswer }

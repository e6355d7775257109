/**
 * The value of annotation `drover.io/attempt` on Drover's Jobs and their pods: which attempt for
 * which Plan they belong to.
 */
export interface Attempt {
  readonly planUID: string
  /** Counts from 1 for a node and a hash. */
  readonly attempt: number
  /**
   * Value of `drover.io/retry` at the time of the attempt; empty if there was none. May contain
   * slashes.
   */
  readonly retry: string
  /** The same annotation on the node. A mark that is parsed has it at the end of `retry`. */
  readonly nodeRetry?: string | undefined
  /** Value of `drover.io/claim` on the Job. */
  readonly claim?: string | undefined
}

/** The first attempt on a node, without a requested retry. */
export const firstAttempt = (planUID: string): Attempt => ({ planUID, attempt: 1, retry: '' })

export function attemptMark({ planUID, attempt, retry, nodeRetry }: Attempt): string {
  return `${planUID}/${attempt}/${retry}${nodeRetry === undefined ? '' : `+${nodeRetry}`}`
}

/** Returns undefined when there is no valid value: the Job does not belong to Drover. */
export function parseAttemptMark(text: string | undefined): Attempt | undefined {
  const match = /^([^/]*)\/([1-9]\d{0,8})\/(.*)$/s.exec(text ?? '')
  if (match === null) return undefined
  const [, planUID = '', attempt, retry = ''] = match
  return { planUID, attempt: Number(attempt), retry }
}

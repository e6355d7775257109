/**
 * The annotation drover.io/retry, on a Plan or a Node. Each stop stores the value that it has seen,
 * and only another value lifts it. A GitOps tool may remove the annotation, empty it or put it back,
 * and none of that is consent.
 */

export const isNewRetry = (value: string | undefined, seen: string | undefined): boolean =>
  value !== undefined && value !== '' && value !== seen

/** The value to store as seen. */
export const lastRetry = (value: string, seen = ''): string =>
  isNewRetry(value, seen) ? value : seen

/**
 * Recorded entries that no longer exist. Users must find each one in the changelog or among the
 * deprecations, and a test checks that.
 */
export const EXCEPTIONS: readonly string[] = [
  // Only DROVER_COMPATIBILITY=strict recorded these events. The setting is accepted, but no longer
  // selects a second implementation.
  'reason: JobComplete',
  'reason: JobCompleteWaiting',
  'reason: SelectNodesFailed',
  'reason: ValidationFailed',
  // The only input that caused this error works again.
  'error code: RemovedSetting',
]

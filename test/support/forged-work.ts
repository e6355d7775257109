import type { Work } from '../../src/api/state/record.ts'

/**
 * An upgrade that Drover never began, as a kubelet can write it into the record of its own Node. No
 * Job belongs to it.
 */
export const forgedWork = (
  plan: Pick<Work, 'plan' | 'planUID' | 'hash'>,
  version: string,
): Work => ({
  ...plan,
  from: version,
  target: version,
  attempt: 1,
  retry: '',
  generation: 1,
  kubernetes: true,
  disruptive: true,
  claimedAt: '2026-01-01T00:00:00Z',
  startedAt: '2026-01-01T00:00:00Z',
  jobUID: 'none',
})

/**
 * Tracks the heartbeats of nodes by their Leases. This controller has to *see* a heartbeat advance
 * between two reads, so clocks of different machines are never compared.
 */
import type { Heartbeat } from '../../rollout/reconcile/cluster-state.ts'

interface Seen {
  lease: string
  leaseSeconds?: number | undefined
  /** When the last read of the Lease began. */
  readAt: number
  after: number | undefined
  refused: string | undefined
}

export interface Heartbeats {
  /** Records the renew time of a Lease from a quorum read that began at this monotonic time. */
  sawLease(name: string, text: string, beganAt: number, leaseSeconds?: number): void
  /** Records that the API server refuses to return the node's Lease, until a read succeeds. */
  refused(name: string, message: string): void
  forget(name: string): void
  readonly all: ReadonlyMap<string, Heartbeat>
}

export function createHeartbeats(): Heartbeats {
  const seen = new Map<string, Seen>()
  const entryOf = (name: string): Seen => {
    let entry = seen.get(name)
    if (entry === undefined)
      seen.set(name, (entry = { lease: '', readAt: 0, after: undefined, refused: undefined }))
    return entry
  }
  return {
    all: seen,
    sawLease(name, text, beganAt, leaseSeconds) {
      if (text === '') return
      const entry = entryOf(name)
      entry.refused = undefined
      // Quorum reads never go back, so a different text is a newer one, even when the machine's
      // clock was set back. The previous read still returned the older text, so this heartbeat
      // happened after that read began.
      if (entry.lease !== '' && text !== entry.lease) entry.after = entry.readAt
      entry.lease = text
      entry.leaseSeconds = leaseSeconds
      entry.readAt = beganAt
    },
    refused(name, message) {
      entryOf(name).refused = message
    },
    forget: (name) => void seen.delete(name),
  }
}

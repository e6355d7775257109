/**
 * When a node is blocked for good, a rehearsal runs on idly while its Plan's window opens and
 * closes. Each closing hides the node's blocker, so the window would get the blame.
 */
import type { Halt, RehearsedUpgrade } from './recorder.ts'

/** Returns the halts as if each blocked Plan's window stayed open after its last upgrade. */
export function withoutIdleWindows(
  halts: readonly Halt[],
  upgrades: readonly RehearsedUpgrade[],
  startMs: number,
): readonly Halt[] {
  const changed = new Map<Halt, Halt[]>()
  for (const plan of new Set(halts.map((halt) => halt.plan))) {
    const idleSince = upgrades.reduce(
      (last, upgrade) => (upgrade.plan === plan ? Math.max(last, upgrade.endedAt ?? last) : last),
      startMs,
    )
    const own = halts.filter((halt) => halt.plan === plan)
    const closings = new Set(
      own.filter(
        ({ node, endedBy, fromMs }) =>
          node === undefined && endedBy === 'time' && fromMs > idleSince,
      ),
    )
    const times = new Set([...closings].map(({ fromMs }) => fromMs))
    const last = [...closings].find(({ untilMs }) => untilMs === undefined)?.fromMs
    const lasting = own.filter(
      ({ endedBy, untilMs }) => endedBy !== 'time' && (untilMs === undefined || untilMs === last),
    )
    if (closings.size === 0 || lasting.length === 0) continue
    for (const halt of own)
      if (closings.has(halt) || times.has(halt.untilMs ?? -1)) changed.set(halt, [])
    for (const halt of lasting) {
      const { untilMs: _closed, ...open } = halt
      // It has recurred with each opening.
      const first = own.find(({ node, reason }) => node === halt.node && reason === halt.reason)
      changed.set(halt, [{ ...open, fromMs: (first ?? halt).fromMs }])
    }
  }
  return halts.flatMap((halt) => changed.get(halt) ?? halt)
}

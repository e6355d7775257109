/** What a Plan that follows a channel may say and store. */
import { type Checker, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { membersOf } from './policy-budget.ts'
import { channelOf, isStepping, versionOf } from './release-seen.ts'
import { rollbackOf } from './rollback-seen.ts'
import { keyOf, kubeletOf, type SeenPlan } from './seen.ts'
import { rankOf, sameVersion } from './versions.ts'
import type { Witness } from './witness.ts'

/** The most releases that a Plan stores of one channel, and the most entries of other lists. */
const MOST_ENTRIES = 12

/** For the few machines of worlds with many releases, and far from what an annotation can hold. */
const MOST_BYTES = 8192

/** Judges the controllers' writes to Plans. `says` returns null when its rule does not apply. */
export function planChecker(
  promise: string,
  says: (plan: SeenPlan, write: HistoryWrite) => string | null | undefined,
): Checker {
  let checks = 0
  return {
    promise,
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write' || fact.write.ref.resource !== 'plans') return []
      const plan = fact.write.after as SeenPlan | undefined
      if (plan === undefined || !took(fact.write) || whoIs(fact.write.user) !== 'drover') return []
      const word = says(plan, fact.write)
      if (word !== null) checks += 1
      return typeof word === 'string' ? [`${keyOf(plan.metadata)} ${word}`] : []
    },
  }
}

export const shows = (plan: SeenPlan | undefined, reason: string): boolean =>
  plan?.status?.conditions?.some((one) => one.reason === reason) === true

/** A channel that flaps for a moment withdraws nothing. */
export const noFalseWithdrawal = ({ channels }: Mirror): Checker =>
  planChecker('release not withdrawn', (plan) => {
    if (!shows(plan, 'ReleaseWithdrawn')) return null
    return channels.stretches.some(({ version }) => channels.mayBeWithdrawn(version))
      ? undefined
      : 'reports a withdrawal that no channel has confirmed'
  })

/**
 * A Plan does not follow its channel back from a version that one of its nodes runs. Promise 6
 * keeps the nodes themselves from being downgraded.
 */
export const noWayBack = (mirror: Mirror): Checker =>
  planChecker('release no way back', (plan, { before, mono }) => {
    const [from, to] = [versionOf(before as SeenPlan), versionOf(plan)]
    if (channelOf(plan) === undefined || to === '' || rankOf(to) >= rankOf(from)) return null
    if (rollbackOf(plan) !== undefined) return null
    // Without its policy, a Plan shows the target in place of the step.
    if (mirror.policies.rules(plan, mono).some(isStepping)) return null
    const upgraded = membersOf(plan, mirror).find((node) => {
      const { versions } = mirror.node(node.metadata.uid)
      const since = versions.at(-1)?.mono ?? mono
      return sameVersion(kubeletOf(node), from) && since <= mirror.policies.known(mono)
    })
    return upgraded && `goes back to ${to}, although ${upgraded.metadata.name} runs ${from}`
  })

const MOST_HISTORY_BYTES = 32 * 1024

/** Reads the Plan's state only for its size. */
export const boundedState = (witness: Witness): Checker =>
  planChecker('release state bounded', (plan) => {
    const historyBytes = Buffer.byteLength(plan.metadata.annotations?.['drover.io/history'] ?? '')
    if (historyBytes > MOST_HISTORY_BYTES) return `stores a history of ${historyBytes} bytes`
    if (channelOf(plan) === undefined) return null
    const text = plan.metadata.annotations?.['drover.io/rollout'] ?? '{}'
    const { channel } = JSON.parse(text) as { readonly channel?: unknown }
    const entries = Math.max(
      longestListIn(channel),
      longestListIn([plan.status?.upcoming, plan.status?.qualified]),
    )
    if (entries === MOST_ENTRIES) witness.add('release list full')
    if (entries > MOST_ENTRIES) return `keeps a list of ${entries} releases`
    return text.length > MOST_BYTES ? `stores ${text.length} bytes` : undefined
  })

function longestListIn(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0
  return Math.max(
    Array.isArray(value) ? value.length : 0,
    ...Object.values(value).map(longestListIn),
  )
}

/** What `drover rollback` says about the nodes when its watch ends. */
import type { Plan } from '../../api/plan/plan.ts'
import type { NodeCounts } from '../../api/plan/status.ts'
import { runsExactly } from '../../api/releases/version.ts'
import { releasesLeftBy } from '../../api/state/record.ts'
import { releaseUndoneBy, type RollbackStep } from '../../api/state/rollback-request.ts'
import { upToFive } from '../../base/text.ts'
import { type NodeView, recordOf } from '../../rollout/public/state.ts'
import type { SkippedWorker, Target } from '../planning/target.ts'
import type { PendingEnding } from './ending.ts'

const AT_REST: ReadonlySet<string> = new Set(['Pending', 'Failed', 'Done'])

const UNCORDON_MS = 10_000

/** Longer than a reboot. */
const NOT_READY_MS = 600_000

const namesOf = (nodes: readonly NodeView[]): string => upToFive(nodes.map(({ name }) => name))

/** The user has seen which nodes the Plans leave out, and may have named only the agents' Plan. */
export function rollbackResult(
  nodes: readonly NodeView[],
  step: RollbackStep,
): Pick<PendingEnding, 'message' | 'hasExceptions'> {
  const { from, to } = step
  const others = nodes.filter(({ kubeletVersion }) => !runsExactly(kubeletVersion, to.text))
  const bad = others.filter(({ kubeletVersion }) => runsExactly(kubeletVersion, from.text))
  const doubtful = nodes.filter((node) =>
    Object.values(recordOf(node).past ?? {})
      .flatMap(releasesLeftBy)
      .some((release) => releaseUndoneBy(step, release)),
  )
  const installing = nodes.filter((node) =>
    releaseUndoneBy(step, recordOf(node).work?.target ?? ''),
  )
  const groups: readonly (readonly [text: string, nodes: readonly NodeView[]])[] = [
    [`These others still run ${from.text}`, bad],
    ['These run another version', others.filter((node) => !bad.includes(node))],
    ['A failed upgrade may have left its binary on', doubtful],
    ['Another Plan is still upgrading', installing],
  ]
  const exceptions = groups.flatMap(([text, found]) =>
    found.length === 0 ? [] : `${text}: ${namesOf(found)}`,
  )
  if (exceptions.length === 0) return { message: `The cluster is back at ${to.text}` }
  const message = [`The nodes of the Plans are back at ${to.text}`, ...exceptions].join('. ')
  return { message, hasExceptions: true }
}

/**
 * The Plans never complete while a node is skipped, or down since its upgrade. A node that is down
 * for another reason may return, and is awaited as in an upgrade.
 */
export function nodesBeyondRollback(
  plans: readonly Plan[],
  { rollback, skipped = [], unverified = [] }: Target,
): PendingEnding | undefined {
  const total = (count: keyof NodeCounts): number =>
    plans.reduce((sum, { status }) => sum + (status.nodeCounts?.[count] ?? 0), 0)
  const unfinished = total('selected') - total('done')
  if (rollback === undefined || unfinished === 0) return undefined
  const statuses = plans.flatMap(({ status }) => status.nodeStatuses ?? [])
  if (statuses.some(({ phase }) => !AT_REST.has(phase))) return undefined
  const open = skipped.filter(({ name }) =>
    statuses.some((node) => node.name === name && node.phase !== 'Done'),
  )
  if (open.length === unfinished) {
    const message = `${skippedText(skipped)}. The other nodes of the Plans are back at ${rollback.to.text}`
    return { outcome: 'Incomplete', message, afterMs: UNCORDON_MS }
  }
  const down = statuses
    .filter(({ name, reason }) => reason === 'NodeNotReady' && unverified.includes(name))
    .map(({ name }) => name)
  if (down.length === 0) return undefined
  const cause = manualRollbackText(down, rollback)
  const message = `The rollback is stalled. ${cause}`
  return { outcome: 'Stalled', message, cause, waitsFor: 'ManualRollback', afterMs: NOT_READY_MS }
}

export const skippedText = (skipped: readonly SkippedWorker[]): string =>
  `These nodes are skipped: ${upToFive(skipped.map(({ name, why }) => `${name} ${why}`))}`

/** A sentence without its final period, for nodes that cannot run a Job. */
export const manualRollbackText = (nodes: readonly string[], { from, to }: RollbackStep): string =>
  `The binary of ${from.text} may be on ${upToFive(nodes)}, where no Job can run. ` +
  `Log in, and follow /var/lib/drover/rollback.txt. If that file is missing or is about another upgrade, replace the ${to.distribution} binary with that of ${to.text} and restart the service, as docs/reference/manual-rollback.md shows`

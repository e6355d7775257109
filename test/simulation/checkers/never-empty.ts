import { type Checker, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { isDone, plansOf, selectedBy, type Truth } from './plans.ts'
import { stateOf } from './release-seen.ts'
import { keyOf, queuedOf, type SeenNode, type SeenPlan, selects } from './seen.ts'

const DAYS = ['su', 'mo', 'tu', 'we', 'th', 'fr', 'sa']

/**
 * Promise 10, for programs that take an empty `status.applying` to mean "finished".
 *
 * - No status that Drover writes has an empty list where SUC would list a node, unless that node is
 *   too new for a watch to have shown it.
 * - The node that is next in line is only ever listed alone, so it never adds to the slots.
 * - At the end, that node is selected and not done, or done only with an intermediate version.
 */
export function neverEmpty(mirror: Mirror, truth: Truth): Checker {
  /**
   * Each Node before a change of its labels, and until when it was so, by UID. Undefined before it
   * was created.
   */
  const earlier = new Map<
    string,
    { readonly node: SeenNode | undefined; readonly until: number }[]
  >()
  let checks = 0

  function noteLabels({ before, after, mono }: HistoryWrite): void {
    const [old, now] = [before, after] as (SeenNode | undefined)[]
    if (
      now === undefined ||
      JSON.stringify(old?.metadata.labels) === JSON.stringify(now.metadata.labels)
    )
      return
    earlier.set(now.metadata.uid, [
      ...(earlier.get(now.metadata.uid) ?? []),
      { node: old, until: mono },
    ])
  }

  /** A node that SUC would list, in every state of it that a controller may know. */
  function awaitedNode(plan: SeenPlan, user: string, mono: number): SeenNode | undefined {
    const known = mirror.policies.known(mono)
    const isInvalid =
      plan.status?.conditions?.some(
        ({ type, status }) => type === 'Validated' && status === 'False',
      ) === true
    if (isInvalid || (plan.status?.latestHash ?? '') === '' || (plan.spec.concurrency ?? 0) <= 0)
      return undefined
    if (![known, mono].every((at) => isWindowOpen(plan, truth.wall?.(user, at) ?? at)))
      return undefined
    return selectedBy(plan, mirror).find((node) => {
      const recent = (earlier.get(node.metadata.uid) ?? [])
        .filter(({ until }) => until > known)
        .map((state) => state.node)
      return [node, ...recent].every((state) => isUnfinished(state, plan))
    })
  }

  function checkList(plan: SeenPlan, user: string, mono: number): readonly string[] {
    checks += 1
    const key = keyOf(plan.metadata)
    const listed = plan.status?.applying ?? []
    if (
      plan.status?.conditions?.some(({ type }) => type === 'Queued') === true &&
      queuedOf(plan) === undefined
    )
      return [`${key} has the condition Queued, but status.applying is [${listed.join(', ')}]`]
    const node = listed.length === 0 ? awaitedNode(plan, user, mono) : undefined
    return node === undefined
      ? []
      : [`status.applying of ${key} is empty, but ${node.metadata.name} is not done`]
  }

  function checkQueued(plan: SeenPlan): readonly string[] {
    const hostname = queuedOf(plan)
    if (hostname === undefined || isUnfinished(mirror.nodeByHostname(hostname), plan)) return []
    const isSelected = selectedBy(plan, mirror).some(
      ({ metadata }) => metadata.uid === mirror.nodeByHostname(hostname)?.metadata.uid,
    )
    if (isSelected && stateOf(plan).step !== undefined) return []
    return [`${keyOf(plan.metadata)} has queued ${hostname}, which is done or not selected`]
  }

  return {
    promise: '10 applying is not empty',
    checks: () => checks,
    see(fact) {
      if (fact.kind === 'end')
        return plansOf(mirror, truth).flatMap((plan) => [
          ...checkList(plan, '', fact.mono),
          ...checkQueued(plan),
        ])
      if (fact.kind !== 'write' || !took(fact.write)) return []
      const { ref, user, mono, after } = fact.write
      if (ref.resource === 'nodes') noteLabels(fact.write)
      const isStatus =
        ref.resource === 'plans' && ref.subresource === 'status' && whoIs(user) === 'drover'
      return isStatus && after !== undefined ? checkList(after as SeenPlan, user, mono) : []
    },
  }
}

function isUnfinished(node: SeenNode | undefined, plan: SeenPlan): boolean {
  if (node === undefined || isDone(node, plan)) return false
  const labels = node.metadata.labels ?? {}
  return (
    selects(plan.spec.nodeSelector, labels) &&
    labels[`plan.upgrade.cattle.io/${plan.metadata.name}`] !== 'disabled'
  )
}

/** The windows of simulated Plans are in UTC and do not span midnight. */
function isWindowOpen({ spec: { window } }: SeenPlan, wall: number): boolean {
  if (window === undefined) return true
  const { days = [], startTime = '', endTime = '' } = window
  const date = new Date(wall)
  const time = date.toISOString().slice(11, 16)
  return days.includes(DAYS[date.getUTCDay()] ?? '') && startTime < time && time < endTime
}

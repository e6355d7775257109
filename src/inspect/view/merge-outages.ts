/**
 * A dead node shows as a failure, an outage, a blocker and a fault of the cluster. The JSON keeps
 * each of these notices, and the text announces the node once.
 */
import type { Notice, View } from './view.ts'

const isOutage = ({ situation }: Notice): boolean =>
  situation === 'ServerDown' || situation === 'NodeDown'

export function mergeOutages(view: View): View['say'] {
  let notices: readonly Notice[] = view.say
  for (const outage of view.say.filter(isOutage)) notices = mergeOutage(outage, notices, view)
  const [main = view.say[0], ...others] = notices
  return [main, ...others.flatMap((notice) => withoutKnownFaults(notice, view) ?? [])]
}

/** The failure stays, if there is one, because it says what to do. */
function mergeOutage(
  outage: Notice,
  notices: readonly Notice[],
  { kind }: View,
): readonly Notice[] {
  const isOfNode = ({ node, alsoNodes }: Notice): boolean =>
    node === outage.node && alsoNodes === undefined
  // In a rollback, the blocker says how to put the old binary back.
  const isRepetition = (notice: Notice): boolean =>
    kind !== 'Rollback' && notice.reason === 'NodeNotReady' && isOfNode(notice)
  const kept = notices.filter((notice) => !isRepetition(notice))
  const failure = kept.find((notice) => notice.failed === true && isOfNode(notice))
  if (failure === undefined) return kept
  const { run = [] } = failure
  const commands = new Set(run.map(([, command]) => command))
  const merged: Notice = {
    ...failure,
    more: [failure.more, outage.more].join(' ').trim(),
    run: [...run, ...(outage.run ?? []).filter(([, command]) => !commands.has(command))],
  }
  return kept
    .filter((notice) => notice !== outage)
    .map((notice) => (notice === failure ? merged : notice))
}

/** That the cluster is degraded is still news, but its cause is not. */
function withoutKnownFaults(notice: Notice, { say, plans }: View): Notice | undefined {
  const { topic } = notice
  if (topic !== 'Degraded' && topic !== 'Settling') return notice
  const announced = new Set(say.filter(isOutage).map(({ node }) => `Node/${node}`))
  const faults = plans
    .flatMap(({ health }) => health?.components ?? [])
    .filter(({ state }) => state === topic)
  if (faults.length === 0 || faults.some(({ name }) => !announced.has(name))) return notice
  const { more: _cause, ...verdict } = notice
  return topic === 'Degraded' ? verdict : undefined
}

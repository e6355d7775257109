/** Turns the outlooks of Plans into notices. Plans that say the same share one. */
import type { ComponentHealth } from '../../api/plan/status.ts'
import { SUPERVISED } from '../../api/policy/supervision.ts'
import { undoAdvice } from '../../api/reasons/advice.ts'
import { hasTargetDoneDamage } from '../../api/state/plan-state.ts'
import { canUndo } from '../../api/state/rollback-request.ts'
import { groupedBy } from '../../base/cached.ts'
import { shellCommand } from '../../base/shell.ts'
import { endSentence } from '../../cli/terminal/format.ts'
import { componentsSummary } from '../../rollout/public/decisions.ts'
import { workloadText } from '../../rollout/public/drains.ts'
import { hasCompleteCondition, verdictOfPlans } from '../../rollout/public/state.ts'
import { type ReadPlan, withPlus } from './node-rows.ts'
import { capitalize } from './notices.ts'
import { missingApplications, type Outlook, outlookOf, uncheckedNetwork } from './outlook.ts'
import type { Notice, Topic } from './view.ts'

interface Statement extends Pick<Notice, 'text' | 'more' | 'release' | 'since'> {
  readonly topic: Topic
  /** Statements with the same topic and key share a notice. Defaults to the text. */
  readonly key?: string
  /** Of those, the one with the latest time is shown. */
  readonly at?: string
  /** `drover start` would start this release. */
  readonly starts?: boolean
  /** `drover rollback` could undo its cause. */
  readonly canUndo?: boolean
}

interface OutlookOptions {
  readonly command?: string
  readonly allPlans: number
  readonly inPlace?: readonly ReadPlan[]
}

const ORDER: readonly Topic[] = [
  'Degraded',
  'RunsWithdrawn',
  'RunsBlocked',
  'ChannelSilent',
  'Settling',
  'NotReturned',
  'HealthUnknown',
  'NotStarting',
  'Skipped',
  'Qualified',
  'Soaking',
  'Upcoming',
  'NoRollback',
  'Rollback',
  'Protected',
]

/** These are about the whole cluster, whichever Plans report them. */
const CLUSTER_TOPICS: readonly Topic[] = ['Degraded', 'Settling', 'NotReturned', 'HealthUnknown']

/**
 * @param command how suggested commands begin; without it, none are suggested
 * @param allPlans how many Plans the namespace has. A notice names its Plans unless it is about all.
 * @param inPlace the Plans that skip their drains
 */
export function outlookNotices(
  plans: readonly ReadPlan[],
  { command, allPlans, inPlace = [] }: OutlookOptions,
): Notice[] {
  const all = plans.flatMap((view) => {
    const outlook = outlookOf(view)
    return [aboutHealth, aboutWorkloads, aboutNetwork, aboutChannel, aboutUpcoming, aboutRollback]
      .flatMap((about) => about(outlook, view))
      .filter(({ topic }) => topic !== 'Protected' || !inPlace.includes(view))
      .map((statement) => ({ ...statement, plan: view.name }))
  })
  const groups = groupedBy(
    [...all, ...aboutCrashes(plans)],
    ({ topic, key, text }) => `${topic} ${key ?? text}`,
  )
  return [...groups.values()]
    .map((group): Notice & { topic: Topic } => {
      const latest = group.reduce((a, b) => ((b.at ?? '') > (a.at ?? '') ? b : a))
      const { key: _key, at: _at, plan: _plan, starts, canUndo: _canUndo, ...notice } = latest
      const names = group.map(({ plan }) => plan)
      const isOfAll = names.length === allPlans
      const subject = `${names.length === 1 ? 'Plan' : 'Plans'} ${names.join(', ')}`
      const start = shellCommand(command ?? '', ['start', ...(isOfAll ? [] : names)])
      return {
        ...notice,
        plans: names,
        text:
          isOfAll || CLUSTER_TOPICS.includes(notice.topic)
            ? capitalize(notice.text)
            : `${subject}: ${notice.text}`,
        ...(starts === true && command !== undefined ? { run: [['Start it now', start]] } : {}),
        ...(group.some((statement) => statement.canUndo) && command !== undefined
          ? { run: [undoAdvice(command)] }
          : {}),
      }
    })
    .toSorted((a, b) => ORDER.indexOf(a.topic) - ORDER.indexOf(b.topic))
}

const details = (message = ''): Pick<Notice, 'more'> =>
  message === '' ? {} : { more: endSentence(capitalize(message)) }

/** No single Plan's status shows this damage. */
function aboutCrashes(views: readonly ReadPlan[]): (Statement & { readonly plan: string })[] {
  const { damage } = verdictOfPlans(views.map(({ plan }) => plan))
  const crashes = damage.find(({ to }) => to === 'Applications')
  if (crashes === undefined) return []
  return crashes.plans.map((plan) => {
    const release = withPlus(plan.status.latestVersion)
    return {
      topic: 'Degraded',
      plan: plan.metadata.name,
      release,
      text: `applications crash with ${release}`,
      ...details(crashes.message),
      canUndo: canUndo(plan),
    }
  })
}

function aboutHealth(
  { health, lastQualified }: Outlook,
  { plan, state: planState }: ReadPlan,
): Statement[] {
  const { status } = plan
  // The Plan may have taken a newer release that it has not started.
  const watch = planState.is === 'Ok' ? planState.value?.health : undefined
  const release = withPlus(watch?.target ?? status.latestVersion)
  const found: Statement[] = []
  const { state, since = '', message = '', qualifiesAt } = health ?? {}
  if (state === 'Degraded') {
    // The watch may be healthy already, because it is written before the status.
    const predatesRelease = watch !== undefined && !hasTargetDoneDamage(watch)
    const text = `the cluster is ${predatesRelease ? 'still degraded' : `degraded with ${release}`}`
    found.push({
      topic: 'Degraded',
      key: message,
      release,
      since,
      text,
      ...details(message),
      canUndo: canUndo(plan),
    })
  }
  const settling = health?.components?.filter((component) => component.state === 'Settling') ?? []
  found.push(...aboutSettling(settling))
  if (state === 'Unknown' || (state === 'Healthy' && message !== '' && settling.length === 0)) {
    const text = `the cluster's health ${state === 'Unknown' ? 'cannot be' : 'is only partly'} checked`
    found.push({ topic: 'HealthUnknown', key: message, since, text, ...details(message) })
  }
  const ready = status.conditions.find(({ type }) => type === 'Ready')
  if (ready?.reason === 'ReleaseBlocked' && hasCompleteCondition(status.conditions)) {
    const more = 'Nodes already run it, but it will not be qualified.'
    found.push({ topic: 'RunsBlocked', release, text: ready.message ?? release, more })
  }
  if (qualifiesAt !== undefined) {
    const text = `${release} is soaking until ${qualifiesAt}${settling.length > 0 ? ' or later' : ''}`
    const more =
      settling.length > 0
        ? 'It is not qualified before the cluster has settled.'
        : 'It is qualified then if the cluster stays healthy.'
    found.push({ topic: 'Soaking', key: release, at: qualifiesAt, release, text, more })
  }
  if (lastQualified !== undefined) {
    const { version, qualifiedAt: at } = lastQualified
    const text = `${version} was qualified at ${at}`
    found.push({ topic: 'Qualified', key: version, at, release: version, text })
  }
  return found
}

/** Pods that wait for a node in progress are part of every upgrade. */
function aboutSettling(components: readonly ComponentHealth[]): Statement[] {
  const shown = components.filter(({ reason }) => reason !== 'NodeInProgress')
  if (shown.length === 0) return []
  const [deadline] = shown
    .flatMap((component) => (component.reason === 'Unavailable' && component.deadline) || [])
    .toSorted()
  const consequence = deadline && `if that lasts until ${deadline}, the cluster is degraded`
  return [{ topic: 'Settling', key: '', text: componentsSummary(shown), ...details(consequence) }]
}

function aboutWorkloads(outlook: Outlook, { plan: { spec, status } }: ReadPlan): Statement[] {
  const found: Statement[] = []
  const missing = missingApplications(outlook)
  if (missing.length > 0) {
    const text = 'some workloads lack more pods than before'
    found.push({ topic: 'NotReturned', text, ...details(componentsSummary(missing)) })
  }
  for (const { workload, pod } of outlook.detachedPods ?? []) {
    const text = `pod ${pod} of ${workloadText(workload)} is still detached`
    const more = 'It keeps running until a new pod is Ready. To stop it sooner, delete it.'
    found.push({ topic: 'NotReturned', text, more })
  }
  const willDrain = spec.drain !== undefined && !hasCompleteCondition(status.conditions)
  if (outlook.workloads === 'Protect' && willDrain)
    found.push({ topic: 'Protected', text: 'drains wait for the workloads that they move' })
  return found
}

/** Each cause once, however many nodes and Plans have it. The Plan's condition names the nodes. */
function aboutNetwork(_outlook: Outlook, { plan, state }: ReadPlan): Statement[] {
  const reported = uncheckedNetwork(plan.status)
  if (reported === undefined) return []
  const probe = state.is === 'Ok' ? state.value?.probe : undefined
  if (probe === undefined) return [{ topic: 'HealthUnknown', text: reported }]
  const { unchecked = [], afterCharts } = probe
  const causes = new Set(unchecked.map(({ message }) => message))
  if (afterCharts?.state === 'Done' && afterCharts.unchecked !== undefined)
    causes.add(afterCharts.unchecked)
  return [...causes].map((cause) => ({
    topic: 'HealthUnknown',
    text: `the pod network was not checked in full: ${cause}`,
  }))
}

function aboutChannel(
  { withdrawn = [], silentSince }: Outlook,
  { plan: { status } }: ReadPlan,
): Statement[] {
  const found = withdrawn.flatMap(({ version: release, withdrawnAt, current }): Statement[] => {
    const common = { key: release, release, text: `the channel has withdrawn ${release}` }
    if (current !== true)
      return [{ ...common, topic: 'Skipped', more: 'It will not be installed.' }]
    // The blocker has its own notice.
    if (status.leadingHold?.reason === 'ReleaseWithdrawn') return []
    const more = 'Nodes that run it are not downgraded. The next release will replace it.'
    return [{ ...common, topic: 'RunsWithdrawn', since: withdrawnAt, more }]
  })
  if (silentSince === undefined) return found
  // The condition stays True while the Plan has a version.
  const { message } = status.conditions.find(({ type }) => type === 'LatestResolved') ?? {}
  const text = `the channel has not returned a release since ${silentSince}`
  const silence = { key: message ?? '', at: silentSince, since: silentSince, text }
  return [...found, { ...silence, topic: 'ChannelSilent', ...details(message) }]
}

function aboutUpcoming({ upcoming = [] }: Outlook, { plan: { status } }: ReadPlan): Statement[] {
  const newest = upcoming.findLast(({ reason }) => reason !== 'ReleaseBlocked')
  return upcoming.flatMap((entry): Statement[] => {
    const { version: release, startsAt, reason, message: text } = entry
    // Plans that read the same answer may have stored times that are seconds apart.
    const key = `${release} ${reason} ${startsAt?.slice(0, 'YYYY-MM-DDThh:mm'.length)}`
    if (startsAt !== undefined)
      return [{ topic: 'Upcoming', key, release, text, starts: entry === newest }]
    // The blocker has its own notice.
    if (release === withPlus(status.latestVersion) && reason === status.leadingHold?.reason)
      return []
    return reason === 'ReleaseBlocked' || reason === 'Superseded'
      ? [{ topic: 'Skipped', key, release, text }]
      : [{ topic: 'NotStarting', release, text }]
  })
}

/** After a rollout this matters only if a node was an exception, or a channel brings the next. */
function aboutRollback({ rollback }: Outlook, { plan: { spec, status } }: ReadPlan): Statement[] {
  if (rollback === undefined) return []
  const { automatic, message: text, fix } = rollback
  const hasRemark = status.conditions.some(({ type, message }) => type === SUPERVISED && message)
  const isOver = hasCompleteCondition(status.conditions) && Boolean(spec.version)
  if (isOver && !hasRemark) return []
  return [{ topic: automatic ? 'Rollback' : 'NoRollback', text, ...details(fix) }]
}

/** What `drover start` changes: it sets or removes the annotation drover.io/start on Plans. */
import { ANNOTATION_START, plansPath } from '../../api/names.ts'
import { formatStartRequest, isSameVersion, type StartRequest } from '../../api/policy/release.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import { getOrSet } from '../../base/cached.ts'
import { CommandError, notFound } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import { shellCommand } from '../../base/shell.ts'
import type { Client } from '../../kube/client/client.ts'
import { openRequest, startedVersion } from '../../rollout/public/decisions.ts'
import type { Reconcile, Rollout } from '../../rollout/public/state.ts'
import {
  type ActionChange,
  type Input,
  notApplicable,
  unchanged,
} from '../../operate/actions/action.ts'
import {
  type ActionProposal,
  type ChangeResult,
  plannedChange,
} from '../../operate/actions/apply-changes.ts'
import { holdsOf, readHoldSources } from '../../operate/actions/holds.ts'
import { reconcileOf } from '../../inspect/view/pending-nodes.ts'
import { comesAfter, delaysOf, type WaitingRelease, waitingReleasesOf } from './waiting-releases.ts'

export interface StartOptions extends Pick<Input, 'command' | 'now'> {
  /** Empty for all Plans. */
  readonly names: readonly string[]
  readonly version?: string | undefined
  readonly inWindow?: boolean
  readonly cancel?: boolean
}

/** @throws DroverError `Usage` when no release can be started, or it is unclear which */
export async function planStart(
  client: Client,
  settings: Settings,
  options: StartOptions,
): Promise<ActionProposal> {
  const inventory = await readHoldSources(client, settings.namespace)
  const reconcile = reconcileOf({ settings, ...inventory, now: options.now })
  const rollouts = chosenPlans(options.names, reconcile)
  if (options.cancel === true) return cancel(rollouts, reconcile)

  const version = chooseVersion(rollouts, options, reconcile)
  const request = { version, inWindow: options.inWindow === true }
  const waiting = [...reconcile.rollouts.values()]
    .flatMap((rollout) => waitingReleasesOf(rollout, reconcile))
    .filter((release) => isSameVersion(release.version, version))
  const started = waiting.filter((release) => rollouts.includes(release.rollout) && !release.barred)
  const left = waiting.filter((release) => !started.includes(release) && !isRequested(release))
  requireEarlierPlans(started, left, options, reconcile)

  const { holds, notes: unchecked } = holdsOf(inventory)
  const changed = options.names.length === 0 ? started.map(({ rollout }) => rollout) : rollouts
  return {
    changes: changed.map((rollout) => {
      const release = started.find((candidate) => candidate.rollout === rollout)
      return changeOf(
        rollout,
        release === undefined
          ? unchanged(`Plan ${rollout.ref.name} is not waiting to start ${version}.`)
          : start(release, request, options),
      )
    }),
    notes: [
      ...left.map((release) => describeLeft(release, options)),
      ...holds
        .filter(({ kind }) => kind === 'Namespace')
        .map(({ name }) => `Nothing will start while namespace ${name} is on hold.`),
      ...started.flatMap(({ rollout }) => delaysOf(rollout, request, reconcile)),
      ...unchecked,
      'Exclusions, pauses, holds, approvals, gates and safety checks still apply.',
    ],
    afterward: `Undo with: ${[options.command, 'start --cancel', ...options.names].join(' ')}`,
  }
}

function chosenPlans(names: readonly string[], { rollouts, cluster }: Reconcile): Rollout[] {
  const { namespace } = cluster.settings
  if (names.length === 0 && rollouts.size === 0)
    throw new CommandError('NotFound', `no Plans found in namespace ${namespace}`)
  if (names.length === 0) return [...rollouts.values()]
  return [...new Set(names)].map((name) => {
    const rollout = rollouts.get(`${namespace}/${name}`)
    if (rollout !== undefined) return rollout
    const own = cluster.plans.filter((view) => view.namespace === namespace)
    throw own.some((view) => view.name === name)
      ? notApplicable(`Plan ${name} cannot be read or is being deleted`)
      : notFound('plan', name, namespace, own)
  })
}

const changeOf = ({ ref, plan }: Rollout, change: ActionChange): ChangeResult =>
  plannedChange({
    ...change,
    kind: 'Plan',
    name: ref.name,
    path: `${plansPath(ref.namespace)}/${ref.name}`,
    uid: plan.metadata.uid,
  })

function chooseVersion(
  rollouts: readonly Rollout[],
  { version, command }: StartOptions,
  reconcile: Reconcile,
): string {
  const all = rollouts.map((rollout) => waitingReleasesOf(rollout, reconcile))
  const isWanted = (release: WaitingRelease) =>
    version === undefined || isSameVersion(release.version, version)
  const newest = all.flatMap(
    (list) => list.findLast((release) => isWanted(release) && !release.barred) ?? [],
  )
  // A Plan for other software that waits for its window is not what the operator means.
  const listed = newest.filter((release) => release.listed)
  const choices = listed.length > 0 ? listed : newest
  const [first] = choices
  if (
    first !== undefined &&
    choices.every((choice) => isSameVersion(choice.version, first.version))
  )
    return first.version
  if (first !== undefined) {
    const each = choices.map((choice) => `${choice.rollout.ref.name} for ${choice.version}`)
    throw notApplicable(
      `the Plans are waiting for different versions: ${each.join(', ')}`,
      `Choose one, such as: ${shellCommand(command, ['start'], { '--version': first.version })}`,
    )
  }
  const barred = all.flat().findLast(isWanted)
  if (barred !== undefined)
    throw notApplicable(
      `cannot start ${barred.version}: ${barred.barred}`,
      describeChannels(rollouts),
    )
  const others = new Set(all.flat().flatMap((release) => (release.barred ? [] : [release.version])))
  throw notApplicable(
    `${version === undefined ? 'no release is' : `version ${version} is not`} waiting to start`,
    [
      ...(others.size === 0 ? [] : [`Waiting: ${[...others].join(', ')}`]),
      ...rollouts.flatMap(({ ref, plan: { status } }) =>
        others.size === 0 && status.leadingHold?.endedBy === 'person'
          ? [`Plan ${ref.name} is blocked by ${status.leadingHold.reason}`]
          : [],
      ),
      describeChannels(rollouts),
    ].join('. '),
  )
}

/** Explains why a release that was just published may not be known yet. */
function describeChannels(rollouts: readonly Rollout[]): string {
  const followers = rollouts.filter(({ plan }) => !plan.spec.version)
  if (followers.length === 0) return 'To upgrade to another version, change spec.version'
  const byAnswer = new Map<string, string[]>()
  for (const { ref, state } of followers)
    getOrSet(byAnswer, describeAnswer(state), (): string[] => []).push(ref.name)
  const answers = [...byAnswer].map(([text, names]) => `The channel of ${names.join(', ')} ${text}`)
  return `${answers.join('. ')}. Channels are polled every 15 minutes by default`
}

function describeAnswer({ channel, silentSince }: Rollout['state']): string {
  const answer = channel?.answer ?? channel?.version
  if (answer === undefined) return 'has not returned a release yet'
  if (channel?.candidate !== undefined)
    return `has just returned ${toReleaseForm(channel.candidate)}, which is being confirmed`
  const failing = silentSince === undefined ? '' : ', and is failing now'
  return `last returned ${toReleaseForm(answer)}${failing}`
}

const isRequested = ({ rollout: { plan, state }, version }: WaitingRelease): boolean =>
  isSameVersion(openRequest(plan, state)?.version ?? '', version)

/** Agents cannot start before their servers, and servers that were not named must not restart. */
function requireEarlierPlans(
  started: readonly WaitingRelease[],
  left: readonly WaitingRelease[],
  options: StartOptions,
  reconcile: Reconcile,
): void {
  for (const release of started) {
    const earlier = left.find((other) => comesAfter(release, other, reconcile))
    if (earlier === undefined) continue
    const [name, first] = [release, earlier].map(({ rollout }) => rollout.ref.name)
    const problem = `Plan ${name} cannot start ${release.version} before Plan ${first}`
    throw earlier.barred === undefined
      ? notApplicable(
          `${problem}, which is also waiting`,
          `To start both, run: ${commandFor([first ?? '', ...options.names], earlier, options)}`,
        )
      : notApplicable(problem, `That Plan cannot start it, because ${earlier.barred}`)
  }
}

const commandFor = (
  names: readonly string[],
  { version }: WaitingRelease,
  { command, inWindow }: StartOptions,
): string =>
  shellCommand(command, ['start', ...names], { '--version': version, '--in-window': inWindow })

function describeLeft(release: WaitingRelease, options: StartOptions): string {
  const { rollout, version, barred, startsAt } = release
  const { name } = rollout.ref
  if (barred !== undefined) return `Plan ${name} cannot start ${version}, because ${barred}.`
  return (
    `Plan ${name} keeps its schedule${startsAt ? `, and starts ${version} at ${startsAt}` : ''}. ` +
    (rollout.rules.stepThroughMinors
      ? 'Until then, the servers advance by one minor version at most. '
      : '') +
    `To start it too, run: ${commandFor([name], release, options)}`
  )
}

function start(
  { rollout, listed, startsAt }: WaitingRelease,
  request: StartRequest,
  { now }: StartOptions,
): ActionChange {
  const { plan, state, ref } = rollout
  const { version, inWindow } = request
  const when = inWindow ? 'in a maintenance window' : 'now, regardless of maintenance windows'
  const before = openRequest(plan, state)
  if (before?.inWindow === inWindow && isSameVersion(before.version, version))
    return unchanged(`Plan ${ref.name} has already been asked to start ${version} ${when}.`)
  const value = formatStartRequest(request)
  // The controller would take the same value for the earlier request.
  const isUsed = value === state.served || value === state.start?.value
  const scheduled = listed && startsAt !== undefined ? ` It was scheduled for ${startsAt}.` : ''
  const replaces = before === undefined ? '' : ` This replaces the request for ${before.version}.`
  return {
    effect: `Plan ${ref.name} will start ${version} ${when}.${scheduled}${replaces}`,
    result: `Start of ${version} requested for Plan ${ref.name}.`,
    annotations: { [ANNOTATION_START]: isUsed ? `${value}@${Math.floor(now / 1000)}` : value },
  }
}

function cancel(rollouts: readonly Rollout[], reconcile: Reconcile): ActionProposal {
  const requested = [...reconcile.rollouts.values()].flatMap((rollout) => {
    const request = openRequest(rollout.plan, rollout.state)
    return request === undefined ? [] : [{ rollout, version: request.version }]
  })
  const changes = rollouts.map((rollout) => {
    const { name } = rollout.ref
    const { version } = requested.find((request) => request.rollout === rollout) ?? {}
    if (version === undefined)
      return changeOf(rollout, unchanged(`Plan ${name} has no start request to cancel.`))
    const consequence = isSameVersion(startedVersion(rollout.plan, reconcile) ?? '', version)
      ? 'Its rollout has already begun, and continues in the maintenance windows. To stop it, ' +
        'pause or abort the Plan.'
      : 'The release waits again.'
    const subject = `The request for Plan ${name} to start ${version}`
    return changeOf(rollout, {
      effect: `${subject} will be canceled. ${consequence}`,
      result: `${subject} is canceled. ${consequence}`,
      annotations: { [ANNOTATION_START]: null },
    })
  })
  const notes = requested
    .filter(({ rollout }) => !rollouts.includes(rollout))
    .map(
      ({ rollout, version }) => `Plan ${rollout.ref.name} keeps its request to start ${version}.`,
    )
  return { changes, notes }
}

/** Turns the flags of `drover upgrade` into a target, and the path to it. */
import type { Session } from '../../cli/connect.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import { proposeUpgrade } from '../../operate/planning/propose.ts'
import { releaseImagesFor } from '../../operate/planning/release-images.ts'
import { type ReleaseSource, releaseSourceOf } from '../../operate/planning/release-source.ts'
import { findRoute, type RouteRequest, type UpgradeRoute } from '../../operate/planning/route.ts'
import { chosenRelease, exactStep } from '../../operate/planning/steps.ts'
import {
  distributionOf,
  resolveTarget,
  type Target,
  targetBehind,
} from '../../operate/planning/target.ts'
import { resolveStep, resolveWanted } from '../../operate/planning/wanted.ts'
import type { UpgradeFlag } from './definition.ts'
import type { UpgradeRequest } from './flags.ts'

interface TargetRequest extends UpgradeRequest {
  readonly wanted: NonNullable<UpgradeRequest['wanted']>
  /** The contents of the image lists. */
  readonly listed: readonly string[] | undefined
}

export interface ChosenTarget {
  readonly target: Target
  readonly route: UpgradeRoute
  /** How the operator agrees to the route's steps. Those within one minor version need nothing. */
  readonly consent: 'ByFlag' | 'AtThePrompt' | 'None'
}

/** @throws DroverError `CannotUpgrade` */
export async function findUpgradeTarget(
  session: Session<UpgradeFlag>,
  request: TargetRequest,
  inventory: Inventory,
  signal: AbortSignal,
): Promise<ChosenTarget> {
  const { process, settings } = session
  const { wanted, listed, inPlace } = request
  const source = releaseSourceOf(inventory, settings, request.image)
  const named = await namedTarget(session, wanted, source, signal)
  // The first Plan is the servers', which the others cannot pass.
  const [first] = proposeUpgrade(inventory, named, request, settings).changes
  const behind = first?.rules.release.minorsBehind ?? 0
  const release = await targetBehind(named, behind, inventory.nodes, process.outside, signal)
  const images = listed && releaseImagesFor(listed, release.version, inventory.servers)
  const target = { ...release, images }

  // An image list belongs to one revision.
  const isChosen = (wanted.is === 'Newest' || wanted.is === 'Patch') && images === undefined
  const { route, consent } = await findAllowedRoute(
    session,
    {
      proposal: proposeUpgrade(inventory, target, request, settings),
      source,
      revision: isChosen ? chosenRelease(target.version).revision : 'Exact',
      via: request.via.map((step) => exactStep(resolveStep(step, source))),
    },
    signal,
  )
  // Added only now, so that a rollout which gets the flag later keeps its steps.
  if (route.is !== 'Path') return { target: { ...target, inPlace }, route, consent }
  const choices = [...route.choices, ...(target.choices ?? [])]
  return { target: { ...target, path: route.path, choices, inPlace }, route, consent }
}

async function findAllowedRoute(
  { process, flags, output }: Session<UpgradeFlag>,
  request: Omit<RouteRequest, 'allowsSeveralMinors'>,
  signal: AbortSignal,
): Promise<Omit<ChosenTarget, 'target'>> {
  const find = (allowsSeveralMinors: boolean): Promise<UpgradeRoute> =>
    findRoute({ ...request, allowsSeveralMinors }, process, signal)
  if (flags['step-through-minors'] || request.via.length > 0)
    return { route: await find(true), consent: 'ByFlag' }
  const route = await find(false)
  // A script may apply the Plans that are printed.
  const isUnconfirmed = flags['yes'] === true || (flags['dry-run'] === true && output !== 'text')
  if (route.is !== 'Refused' || isUnconfirmed) return { route, consent: 'None' }
  return { route: await find(true), consent: 'AtThePrompt' }
}

async function namedTarget(
  { process }: Session<UpgradeFlag>,
  wanted: TargetRequest['wanted'],
  source: ReleaseSource,
  signal: AbortSignal,
): Promise<Target> {
  const distribution = distributionOf(source.nodes)
  if (wanted.is === 'Channel')
    return resolveTarget(wanted.channel, distribution, process.outside, signal)
  const choice = await resolveWanted(wanted, source, process, signal)
  const target = await resolveTarget(choice.version, distribution, process.outside, signal)
  return { ...target, choices: [choice] }
}

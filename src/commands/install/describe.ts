/** The text that `drover install` shows before it asks. */
import { groupedBy } from '../../base/cached.ts'
import { plural } from '../../base/text.ts'
import { covers } from '../../controller/public/installation.ts'
import type { ConfigMap } from '../../kube/objects/types.ts'
import { capitalize } from '../../inspect/view/notices.ts'
import { buildOf, buildText } from './build.ts'
import { isBundlePart } from './bundles.ts'
import { aboutSuc } from './describe-suc.ts'
import { kindAndName } from './manifest.ts'
import { isSettings } from './objects.ts'
import type { InstallProposal, InstallRequest, ObjectChange } from './propose.ts'
import { defaultSourceText } from './registry.ts'
import { controllerImageOf, sourceOf, templateOf } from './runtime.ts'
import type { Survey } from './survey.ts'

/** One line for each action and kind. */
export function objectChangesText({ changes }: InstallProposal, { namespace }: Survey): string[] {
  const groups = groupedBy(
    changes,
    ({ action, object }) => `${action} ${isBundlePart(object) ? 'bundle' : object.kind}`,
  )
  const qualified = ({ object: { metadata } }: ObjectChange): string =>
    (metadata.namespace ?? namespace) === namespace
      ? metadata.name
      : `${metadata.namespace}/${metadata.name}`
  return [...groups.values()].flatMap((group) => {
    const [first] = group
    if (first === undefined) return []
    const what = isBundlePart(first.object)
      ? `${plural(group.length, 'ConfigMap')} with Drover's code`
      : `${first.object.kind} ${group.map(qualified).join(', ')}`
    return `  ${capitalize(first.action)} ${what}`
  })
}

/** What the user may not expect, as sentences. */
export function installConsequences(
  installation: InstallProposal,
  survey: Survey,
  request: InstallRequest,
): string[] {
  const { ownedElsewhere, namesakes, keptFields } = installation
  const isChosen = (request.source ?? sourceOf(templateOf(survey.deployment))) !== undefined
  return [
    ...aboutRuntime(installation, survey, request),
    ...(isChosen ? [] : defaultSourceText(survey.registry)),
    ...(survey.deployment === undefined
      ? aboutFirstInstallation(installation, survey)
      : ['Your settings are kept, and a rollout in progress continues.']),
    ...aboutNamespace(installation, survey),
    ...aboutSuc(survey, installation),
    ...namesakes.map(
      (object) => `${kindAndName(object)} is left alone, because Drover did not create it.`,
    ),
    ...ownedElsewhere.map(
      ({ object, owner }) =>
        `${kindAndName(object)} is managed by ${owner.tool} and is left alone. Change it ${owner.where}.`,
    ),
    ...(keptFields.length === 0
      ? []
      : [
          `These fields keep the values that you or another program have set: ${keptFields.join(', ')}. To reset them, add --force-conflicts.`,
        ]),
  ]
}

function aboutRuntime(
  { runtime }: InstallProposal,
  survey: Survey,
  request: InstallRequest,
): string[] {
  const pod = templateOf(survey.deployment)
  const [image, build] = [controllerImageOf(pod), buildOf(pod)]
  if (runtime.bundle === undefined)
    return request.source === undefined
      ? [`The controller keeps its image, ${runtime.image}. To update that, add --image.`]
      : [`The controller runs the image ${runtime.image}.`]
  const name = runtime.image.replace(/@.*/, ' (pinned by digest)')
  const runs = `The controller runs on the image ${name}. Image scanners do not see Drover's code.`
  if (build !== undefined && sourceOf(pod)?.is === 'Bundle')
    return [`This replaces Drover ${buildText(build)}.`, runs]
  return image === undefined
    ? [runs]
    : [`This replaces the image ${image}. To keep using your own image, add --image.`, runs]
}

/** An existing namespace may be in use by others. */
function aboutNamespace({ changes }: InstallProposal, survey: Survey): string[] {
  const namespace = changes.find(({ object }) => object.kind === 'Namespace')?.object
  const live = namespace && survey.live(namespace)
  if (live === undefined || covers(live.metadata.labels ?? {}, namespace?.metadata.labels ?? {}))
    return []
  return [
    `Namespace ${survey.namespace} will admit privileged pods, so whoever can create pods in it is root on every node.`,
  ]
}

function aboutFirstInstallation(
  { changes, ownedElsewhere, carryOver }: InstallProposal,
  survey: Survey,
): string[] {
  const objects = [
    ...changes.map(({ object }) => object),
    ...ownedElsewhere.flatMap(({ object }) => survey.live(object) ?? []),
  ]
  const settings = objects.find(isSettings) as ConfigMap | undefined
  const copied = carryOver.is === 'None' ? [] : carryOver.settings.env
  const valueOf = (name: string): string | undefined =>
    copied.find((variable) => variable.name === name)?.value ?? settings?.data?.[name]
  const supervise = valueOf('DROVER_SUPERVISE') ?? 'Off'
  const workloads = valueOf('DROVER_WORKLOADS') ?? 'Report'
  return [
    'It carries out the Plans in this namespace, as root on the nodes.',
    supervise === 'Off'
      ? 'Automatic rollback is off. To turn it on, set DROVER_SUPERVISE=Auto.'
      : 'A node whose new release does not start is rolled back automatically. That has limits for a server with a new minor version.',
    workloads.toLowerCase() === 'protect'
      ? 'Drains keep applications up where possible, and a rollout stops if they fail.'
      : 'Workloads are not protected. To change that, set DROVER_WORKLOADS=Protect.',
  ]
}

/** Reasons not to install. Each function throws `CannotInstall`. */
import { UNPACK_CONTAINER } from '../../api/pods/bundle.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import { shellCommand } from '../../base/shell.ts'
import type { Client } from '../../kube/client/client.ts'
import { parseImage } from '../../kube/objects/image.ts'
import { type Build, buildOf, buildText, isOlderBuild, releaseBuild } from './build.ts'
import { isRanchersController } from './controllers.ts'
import { fieldsOfOthers } from './field-owners.ts'
import { settingOfSuc } from './from-suc.ts'
import {
  cannotInstall,
  groupPath,
  type InstallObject,
  isNamed,
  kindAndName,
  unlessMissing,
} from './manifest.ts'
import { objectsOfPart } from './objects.ts'
import { isForeignObject } from './origin.ts'
import type { InstallProposal } from './propose.ts'
import { controllerImageOf, templateOf } from './runtime.ts'
import type { Part, Shipped } from './shipped.ts'
import { sucBeside, type Survey } from './survey.ts'

export function requireNoOtherOwner({ controllers, namespace }: Survey): void {
  for (const controller of controllers) {
    const { program, name, owner, replicas, namespace: its } = controller
    if (isRanchersController(controller))
      throw cannotInstall(
        `Rancher runs its own upgrade controller in this cluster, in namespace ${its}`,
        "To use Drover, override the image of Rancher's chart; see docs/suc-and-rancher.md",
      )
    if (program === 'Drover' && owner !== undefined)
      throw cannotInstall(
        `Drover in namespace ${its} is managed by ${owner.tool}, which would undo a change`,
        `Update it ${owner.where}`,
      )
    // The names of the ClusterRoleBindings allow only one installation.
    if (program === 'Drover' && its !== namespace)
      throw cannotInstall(
        `Drover is already installed in namespace ${its}`,
        `To update it, add -n ${its}`,
      )
    if (owner !== undefined && its === namespace && replicas > 0)
      throw cannotInstall(
        `Deployment ${name} runs system-upgrade-controller and is managed by ${owner.tool}, which would start it again`,
        `Set its replicas to 0 ${owner.where}, and run this command again`,
      )
  }
}

/** Drover would not take over the Plans of such a SUC. */
export function requireSamePlans(survey: Survey): void {
  for (const suc of sucBeside(survey)) {
    const { name, replicas } = suc
    const watched = settingOfSuc(suc, 'namespace', survey)
    if (replicas > 0 && watched !== undefined && watched !== survey.namespace)
      throw cannotInstall(
        `Deployment ${name} runs the Plans of another namespace, ${watched}`,
        'Scale it to 0, and install Drover in that namespace',
      )
  }
}

/** Whoever is bound to another role of the same name would gain Drover's permissions. */
export function requireFreeRoleNames({ changes }: InstallProposal, survey: Survey): void {
  // A kustomization may have replaced the labels of an installation.
  if (survey.deployment !== undefined) return
  const taken = changes.find(
    ({ object }) => object.kind.includes('Role') && isForeignObject(object, survey),
  )
  if (taken !== undefined)
    throw cannotInstall(
      `${kindAndName(taken.object)} exists, and Drover did not create it`,
      'Give it another name. To overwrite it, add --force-conflicts',
    )
}

/** A part's binding would grant whatever another role of the same name allows. */
export function requireOwnRolesBound({ changes, namesakes }: InstallProposal): void {
  const isBound = ({ metadata }: InstallObject): boolean =>
    changes.some(
      ({ action, object }) => action === 'create' && isNamed(object, 'RoleBinding', metadata.name),
    )
  const role = namesakes.find((object) => object.kind === 'Role' && isBound(object))
  if (role !== undefined)
    throw cannotInstall(
      `${kindAndName(role)} exists, and Drover did not create it`,
      'Give it another name, or leave the optional part out',
    )
}

export function requireNoDowngrade(build: Build, { deployment }: Survey): void {
  const pod = templateOf(deployment)
  const installed = buildOf(pod) ?? releaseBuild(parseImage(controllerImageOf(pod) ?? '')?.tag)
  if (installed !== undefined && isOlderBuild(build, installed))
    throw cannotInstall(
      `the cluster has Drover ${buildText(installed)}, which is newer than this command, ${buildText(build)}`,
      'Use a newer command. To go back, read "Go back to an earlier Drover" in docs/install.md and add --allow-downgrade',
    )
}

/** Server-side apply removes only the fields that nobody else has set. */
export function requireRemovableBundle(
  { runtime }: InstallProposal,
  { deployment }: Survey,
  { command, kubectl }: Prefixes,
): void {
  if (runtime.bundle !== undefined || deployment === undefined) return
  if (JSON.stringify(fieldsOfOthers(deployment)).includes(UNPACK_CONTAINER))
    throw cannotInstall(
      'the bundle was applied by another program, so this command cannot replace it with an image',
      `Run: ${shellCommand(command, ['install'], { '--export': true, '--image': runtime.image })} | ${kubectl} apply -f -`,
    )
}

export async function requireServedKinds(
  client: Client,
  shipped: Shipped,
  parts: readonly Part[],
): Promise<void> {
  for (const part of parts)
    for (const object of objectsOfPart(shipped, 'default', part)) {
      const group = await unlessMissing(
        client.get<{ readonly resources?: readonly { readonly kind: string }[] }>(
          groupPath(object),
        ),
      )
      if (group?.resources?.some(({ kind }) => kind === object.kind) !== true)
        throw cannotInstall(
          `the part ${part} needs ${object.kind} in ${object.apiVersion}, which this cluster does not serve`,
          'Leave the part out. admission needs Kubernetes 1.30, and monitoring the Prometheus Operator',
        )
    }
}

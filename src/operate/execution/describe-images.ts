/** What the confirmation of `drover upgrade` says about registries and the release's images. */
import { ANNOTATION_IMAGES, ANNOTATION_PLAN_STATE } from '../../api/names.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { parseVersion } from '../../api/releases/version.ts'
import { imageListId, parseImageList } from '../../api/state/image-list.ts'
import { parsePlanState } from '../../api/state/plan-state.ts'
import { plural, upToFive } from '../../base/text.ts'
import { imageBasename } from '../../kube/objects/image.ts'
import { clusterRegistryOf } from '../planning/cluster-registry.ts'
import type { Inventory } from '../planning/inventory.ts'
import type { PlanChange, UpgradeProposal } from '../planning/propose.ts'

export function registryText({ changes }: UpgradeProposal, { servers }: Inventory): string[] {
  const image = changes.find(({ action }) => action === 'create')?.plan.spec.upgrade.image
  const registry = clusterRegistryOf(servers)
  if (image === undefined || registry.is === 'Public') return []
  const uses = `The new Plans pull ${image}`
  const other = 'To choose another image, add --image.'
  if (registry.is === 'Unclear') return [`${uses}. Check that, because ${registry.why}. ${other}`]
  return image.startsWith(`${registry.name}/`)
    ? [`${uses}, from the cluster's own registry. ${other}`]
    : [`${uses}, although the cluster's own registry is ${registry.name}.`]
}

export function imageCheckText(
  { changes, target }: UpgradeProposal,
  { nodes }: Inventory,
): string[] {
  const { images, version } = target
  if (images === undefined) {
    const [stored] = changes.flatMap(
      ({ plan }) => plan.metadata.annotations[ANNOTATION_IMAGES] ?? [],
    )
    const earlier = stored === undefined ? undefined : parseImageList(stored).version
    if (earlier === undefined || isSameVersion(earlier, version.text)) return []
    return [
      `The Plans' image list is for ${earlier}, so the images of ${version.text} are not checked. To check them, add --images.`,
    ]
  }
  const count = plural(images.needed.length, 'image')
  const id = imageListId({ version: version.text, images: images.needed })
  if (changes.some((change) => passedListId(change) === id))
    return [
      `The check for the release's ${count} has already run. Only nodes that were left out then, or have joined since, are still checked.`,
    ]
  const skipped = [...new Set(images.skipped.map(imageBasename))]
  const takesSteps =
    (target.path?.steps.length ?? 0) > 0 ||
    nodes.some(
      ({ kubeletVersion }) => version.minor - (parseVersion(kubeletVersion) ?? version).minor > 1,
    )
  return [
    `Before the first node gets ${version.text}, a privileged pod on every Ready node looks for the release's ${count}, and pulls those that it lacks.`,
    ...(skipped.length === 0
      ? []
      : [`These images belong to disabled add-ons, and are not checked: ${upToFive(skipped)}.`]),
    ...(takesSteps ? ['The images of the releases in between are not checked.'] : []),
  ]
}

function passedListId({ plan }: PlanChange): string | undefined {
  const state = parsePlanState(plan.metadata.annotations[ANNOTATION_PLAN_STATE])
  return state.is === 'Ok' ? state.value?.images?.id : undefined
}

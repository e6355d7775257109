/** Deletes what `drover install` creates, except the namespace and the CRDs, which hold the Plans. */
import { ANNOTATION_PLAN_STATE, ANNOTATION_RECORD, plansPath } from '../../api/names.ts'
import { DroverError } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { bundlesOfJobs, deleteBundlesExcept, listBundleParts } from '../install/bundles.ts'
import { readControllersIn } from '../install/controllers.ts'
import {
  deleteObject,
  type InstallObject,
  installObjectPath,
  isNamed,
  kindAndName,
  OWN_LABELS,
  unlessMissing,
} from '../install/manifest.ts'
import { isSettings, objectsOf } from '../install/objects.ts'
import { isForeignObject, objectOrigin } from '../install/origin.ts'
import { PARTS, type Shipped } from '../install/shipped.ts'
import { sucBeside, type Survey } from '../install/survey.ts'
import { ownerOf } from '../../operate/planning/owner.ts'

export interface Removal {
  /** In the order in which they are deleted. */
  readonly objects: readonly InstallObject[]
  /** These lose Drover's label first, because their age is known only while Drover is there. */
  readonly mislabeled: readonly InstallObject[]
  /** What stays although Drover uses it, and why. */
  readonly kept: readonly string[]
}

/** @throws DroverError `NotUninstalled` if Drover is not this command's to delete */
export function proposeRemoval(shipped: Shipped, survey: Survey, settings: Settings): Removal {
  const { namespace, name } = settings
  requireDeletable(survey)
  const hasSuc = sucBeside(survey).length > 0
  function whyKept(object: InstallObject): string | undefined {
    const owner = ownerOf(survey.live(object)?.metadata ?? {})
    if (owner !== undefined) return `it is managed by ${owner.tool}`
    if (isForeignObject(object, survey)) return 'Drover did not create it'
    const isShared = isSettings(object) || isNamed(object, 'ServiceAccount', 'system-upgrade')
    return hasSuc && isShared ? 'system-upgrade-controller needs it' : undefined
  }
  const present = objectsOf(shipped, namespace, PARTS)
    .filter(({ kind }) => kind !== 'Namespace' && kind !== 'CustomResourceDefinition')
    .filter((object) => survey.live(object) !== undefined)
    .toReversed()
  // Last, when no replica is allowed to create it again.
  const lease = {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name, namespace },
  }
  return {
    objects: [...present.filter((object) => !whyKept(object)), ...(hasSuc ? [] : [lease])],
    mislabeled: present.filter((object) => objectOrigin(object, survey) === 'Mislabeled'),
    kept: present.flatMap((object) => {
      const why = whyKept(object)
      return why === undefined ? [] : `${kindAndName(object)}, because ${why}`
    }),
  }
}

/**
 * True if SUC runs, and no Plan or Node has state of Drover's. There is then nothing to clean up,
 * and taking the Lease would disturb SUC.
 */
export async function hasOnlyStoodBy(client: Client, namespace: string): Promise<boolean> {
  const controllers = await readControllersIn(client, namespace)
  if (!controllers.some(({ program, replicas }) => program === 'SUC' && replicas > 0)) return false
  async function isOnAny(path: string, annotation: string): Promise<boolean> {
    const valueIn = ({ metadata }: InstallObject): string | undefined =>
      metadata.annotations?.[annotation]
    const values = (await unlessMissing(listReduced(client, path, valueIn))) ?? []
    return values.length > 0
  }
  if (await isOnAny(plansPath(namespace), ANNOTATION_PLAN_STATE)) return false
  return !(await isOnAny('/api/v1/nodes', ANNOTATION_RECORD))
}

function requireDeletable({ controllers, namespace }: Survey): void {
  const refusal = (message: string, hint: string): DroverError =>
    new DroverError('NotUninstalled', `${message}, so nothing was changed`, {
      retry: 'never',
      hint,
    })
  for (const { program, owner, namespace: its } of controllers) {
    if (program !== 'Drover') continue
    // Its ClusterRoles have the same names.
    if (its !== namespace) throw refusal(`Drover is installed in namespace ${its}`, `Add -n ${its}`)
    if (owner !== undefined)
      throw refusal(
        `Drover is managed by ${owner.tool}`,
        `Run this command without --delete, and then remove Drover with ${owner.tool}`,
      )
  }
}

/** Returns the names of the deleted objects, and what stays. */
export async function removeInstallation(
  client: Client,
  namespace: string,
  { objects, mislabeled, kept }: Removal,
): Promise<{ readonly deleted: readonly string[]; readonly kept: readonly string[] }> {
  const labels = Object.fromEntries(Object.keys(OWN_LABELS).map((key) => [key, null]))
  for (const object of mislabeled)
    await client.mergePatch(installObjectPath(object), { metadata: { labels } })
  for (const object of objects) await deleteObject(client, object)
  const parts = await listBundleParts(client, namespace)
  const used = await bundlesOfJobs(client, namespace)
  const configMaps = await deleteBundlesExcept(client, parts, used)
  const inUse = "Drover's code, because a Job still runs it; repeat this command when it has ended"
  return {
    deleted: [...objects.map(kindAndName), ...configMaps.map((name) => `ConfigMap ${name}`)],
    kept: used.length === 0 ? kept : [...kept, inUse],
  }
}

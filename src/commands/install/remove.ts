/** Deletes what `drover install` creates, except the namespace and the CRDs, which hold the Plans. */
import { DroverError } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import { covers } from '../../controller/setup/install-crds.ts'
import type { Client } from '../../kube/client/client.ts'
import { ownerOf } from '../upgrade/owner.ts'
import { bundlesOfJobs, deleteBundlesExcept } from './bundles.ts'
import { deleteObject, isNamed, type InstallObject, kindAndName, OWN_LABELS } from './manifest.ts'
import { isSettings, objectsOf } from './objects.ts'
import { PARTS, type Shipped } from './shipped.ts'
import { sucBeside, type Survey } from './survey.ts'

export interface Removal {
  /** In the order in which they are deleted. */
  readonly objects: readonly InstallObject[]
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
    const isShared = isSettings(object) || isNamed(object, 'ServiceAccount', 'system-upgrade')
    return hasSuc && isShared ? 'system-upgrade-controller needs it' : undefined
  }
  const present = objectsOf(shipped, namespace, PARTS)
    .filter(({ kind }) => kind !== 'Namespace' && kind !== 'CustomResourceDefinition')
    .filter((object) => covers(survey.live(object)?.metadata.labels, OWN_LABELS))
    .toReversed()
  // Last, when no replica is allowed to create it again.
  const lease = {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name, namespace },
  }
  return {
    objects: [...present.filter((object) => !whyKept(object)), ...(hasSuc ? [] : [lease])],
    kept: present.flatMap((object) => {
      const why = whyKept(object)
      return why === undefined ? [] : `${kindAndName(object)}, because ${why}`
    }),
  }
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
  { objects, kept }: Removal,
): Promise<{ readonly deleted: readonly string[]; readonly kept: readonly string[] }> {
  for (const object of objects) await deleteObject(client, object)
  const used = await bundlesOfJobs(client, namespace)
  const configMaps = await deleteBundlesExcept(client, namespace, used)
  const inUse = "Drover's code, because a Job still runs it; repeat this command when it has ended"
  return {
    deleted: [...objects.map(kindAndName), ...configMaps.map((name) => `ConfigMap ${name}`)],
    kept: used.length === 0 ? kept : [...kept, inUse],
  }
}

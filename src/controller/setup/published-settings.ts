/**
 * The leader writes its default for `supervise` on its Lease, so that commands can tell what a Plan
 * would do before the Plan exists.
 */
import { SUPERVISE_MODES } from '../../api/supervision.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Settings } from '../../base/settings.ts'
import { isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { leasePath } from '../../kube/client/lease.ts'
import { annotationsOf, holderOf } from '../../kube/client/lease-fields.ts'

/** `MODE HOLDER`. SUC and older releases leave it in place, so it counts only for that holder. */
const ANNOTATION = 'drover.io/supervise'

export const leaseAnnotations = (
  { supervise }: Settings,
  holder: string,
): Readonly<Record<string, string>> | undefined =>
  supervise === 'Off' ? undefined : { [ANNOTATION]: `${supervise} ${holder}` }

/**
 * Returns a command's settings with those of the leader. They are unchanged when there is no leader
 * or its Lease must not be read.
 */
export async function withLeaderSettings(client: Client, settings: Settings): Promise<Settings> {
  const lease = await client
    .get<JsonObject>(leasePath(settings.namespace, settings.name))
    .catch((error: unknown) => {
      if (isNotFound(error) || isForbidden(error)) return undefined
      throw error
    })
  const holder = holderOf((lease?.['spec'] ?? {}) as JsonObject)
  const published = annotationsOf(lease)[ANNOTATION]
  const supervise = SUPERVISE_MODES.find((mode) => published === `${mode} ${holder}`)
  // Commands create no Jobs. If the leader cannot find its image, the Plans' status says so.
  const superviseImage = settings.superviseImage ?? "Drover's image"
  return { ...settings, supervise: supervise ?? settings.supervise, superviseImage }
}

/**
 * The leader writes its default for `supervise` on its Lease, so that commands can tell what a Plan
 * would do before the Plan exists.
 */
import { SUPERVISE_MODES } from '../../api/supervision.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Settings } from '../../base/settings.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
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
 * Returns the leader's default; undefined when it has published none, which means Off.
 * @throws when the Lease exists but cannot be read
 */
export async function readLeaderMode(
  client: Client,
  { namespace, name }: Settings,
): Promise<Settings['supervise'] | undefined> {
  const lease = await client.get<JsonObject>(leasePath(namespace, name)).catch((error: unknown) => {
    if (isNotFound(error)) return undefined
    throw error
  })
  const holder = holderOf((lease?.['spec'] ?? {}) as JsonObject)
  return SUPERVISE_MODES.find((mode) => annotationsOf(lease)[ANNOTATION] === `${mode} ${holder}`)
}

/**
 * A command's settings for deciding as the leader would. Commands create no Jobs, so any image will
 * do.
 */
export const withLeaderMode = (
  settings: Settings,
  mode: Settings['supervise'] | undefined,
): Settings => ({
  ...settings,
  supervise: mode ?? settings.supervise,
  superviseImage: settings.superviseImage ?? 'drover',
})

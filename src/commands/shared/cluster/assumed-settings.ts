/** The settings of the controller that would carry out an upgrade, even if there is none yet. */
import { PLAN_PATH_PREFIX } from '../../../api/names.ts'
import { INSTALL_DEFAULTS, type Settings } from '../../../base/settings.ts'
import { readLeaderDefaults, withLeaderDefaults } from '../../../controller/public/installation.ts'
import type { Client } from '../../../kube/client/client.ts'
import { attempt, failureOf } from './attempt.ts'
import { isInstalled } from './installed.ts'

export interface AssumedSettings {
  /** The leader's, or before an installation those that `drover install` sets. */
  readonly settings: Settings
  /** `Suc`: the cluster has its Lease or its CRD, but no Drover. */
  readonly controller: 'Drover' | 'Suc' | 'None'
  /** Why the leader's settings are unknown. */
  readonly unread?: string | undefined
}

export async function readAssumedSettings(client: Client, own: Settings): Promise<AssumedSettings> {
  const [leader, hasDrover] = await Promise.all([
    attempt("the controller's Lease", readLeaderDefaults(client, own)),
    isInstalled(client, own.namespace),
  ])
  const published = leader.ok ? leader.value : undefined
  // SUC has a Lease of the same name, and Drover's CRDs can be there without a controller.
  if (hasDrover && published?.hasLease !== false) {
    const settings = withLeaderDefaults(own, published)
    return { settings, controller: 'Drover', unread: failureOf(leader) }
  }
  const settings = withLeaderDefaults({ ...own, ...INSTALL_DEFAULTS }, published)
  if (hasDrover) return { settings, controller: 'None' }
  const hasSuc = published?.hasLease || (await attempt('Plans', client.get(PLAN_PATH_PREFIX))).ok
  return { settings, controller: hasSuc ? 'Suc' : 'None' }
}

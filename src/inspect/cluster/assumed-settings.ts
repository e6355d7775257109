/** The settings of the controller that would carry out an upgrade, even if there is none yet. */
import { PLAN_PATH_PREFIX } from '../../api/names.ts'
import { INSTALL_DEFAULTS, type Settings } from '../../base/settings.ts'
import { readLeaderDefaults, withLeaderDefaults } from '../../controller/public/installation.ts'
import type { Client } from '../../kube/client/client.ts'
import { attempt, failureOf, valuesOf } from './attempt.ts'
import { isInstalled } from './installed.ts'
import { listPlans } from './read.ts'

export interface AssumedSettings {
  /** The leader's, or without any controller those that `drover install` sets. */
  readonly settings: Settings
  /** `Suc`: no Drover runs, but there is SUC's Lease, its CRD or a Plan, so SUC may do the upgrade. */
  readonly controller: 'Drover' | 'Suc' | 'None'
  /** Why the leader's settings are unknown. */
  readonly unread?: string | undefined
}

export async function readAssumedSettings(client: Client, own: Settings): Promise<AssumedSettings> {
  const [leader, hasDrover] = await Promise.all([
    attempt("the controller's Lease", readLeaderDefaults(client, own)),
    isInstalled(client, own.namespace),
  ])
  const published = leader.is === 'Ok' ? leader.value : undefined
  // SUC has a Lease of the same name, and Drover's CRDs can be there without a controller.
  if (hasDrover && published?.hasLease !== false) {
    const settings = withLeaderDefaults(own, published)
    return { settings, controller: 'Drover', unread: failureOf(leader) }
  }
  const mayBeSuc = hasDrover
    ? valuesOf(await attempt('Plans', listPlans(client, own.namespace))).length > 0
    : published?.hasLease || (await attempt('Plans', client.get(PLAN_PATH_PREFIX))).is === 'Ok'
  if (mayBeSuc) return { settings: withLeaderDefaults(own, published), controller: 'Suc' }
  const settings = withLeaderDefaults({ ...own, ...INSTALL_DEFAULTS }, published)
  return { settings, controller: 'None' }
}

/** For an upgrade that only Drover would carry out, even where SUC runs today. */
export async function readSettingsOnceInstalled(client: Client, own: Settings): Promise<Settings> {
  const { settings, controller } = await readAssumedSettings(client, own)
  return controller === 'Suc' ? { ...settings, ...INSTALL_DEFAULTS } : settings
}

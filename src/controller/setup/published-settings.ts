/**
 * The leader writes its defaults for `supervise` and `workloads` on its Lease, so that commands can
 * tell what a Plan would do before the Plan exists.
 */
import { SUPERVISE_MODES } from '../../api/policy/supervision.ts'
import { WORKLOAD_MODES } from '../../api/policy/workloads.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Settings } from '../../base/settings.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { leasePath } from '../../kube/client/lease.ts'
import { annotationsOf, holderOf } from '../../kube/client/lease-fields.ts'

/** Each is `MODE HOLDER`. SUC and older releases leave it in place, so it counts only for that holder. */
const ANNOTATION_SUPERVISE = 'drover.io/supervise'
const ANNOTATION_WORKLOADS = 'drover.io/workloads'
/** `true HOLDER`. An older controller would ignore a Plan's image list. */
const ANNOTATION_CHECKS_IMAGES = 'drover.io/checks-images'
/** `true HOLDER`. An older controller would ignore a Plan's steps. */
const ANNOTATION_FOLLOWS_PATHS = 'drover.io/follows-paths'
/** `true HOLDER`. An older controller would report a restart as complete, without any node. */
const ANNOTATION_RESTARTS = 'drover.io/restarts'
/** `true HOLDER`. An older controller would drain despite `--in-place`. */
const ANNOTATION_PATCHES_IN_PLACE = 'drover.io/patches-in-place'

/** Undefined where the leader has published nothing, which means Off and Report. */
interface LeaderDefaults {
  readonly hasLease: boolean
  readonly supervise: Settings['supervise'] | undefined
  readonly workloads: Settings['workloads'] | undefined
  readonly checksImages: boolean
  readonly followsPaths: boolean
  readonly restarts: boolean
  readonly patchesInPlace: boolean
}

export function leaseAnnotations(
  { supervise, workloads }: Settings,
  holder: string,
): Readonly<Record<string, string>> {
  const abilities = {
    [ANNOTATION_CHECKS_IMAGES]: `true ${holder}`,
    [ANNOTATION_FOLLOWS_PATHS]: `true ${holder}`,
    [ANNOTATION_RESTARTS]: `true ${holder}`,
    [ANNOTATION_PATCHES_IN_PLACE]: `true ${holder}`,
  }
  if (supervise === 'Off' && workloads === 'Report') return abilities
  return {
    ...abilities,
    [ANNOTATION_SUPERVISE]: `${supervise} ${holder}`,
    [ANNOTATION_WORKLOADS]: `${workloads} ${holder}`,
  }
}

/** For a holder that is not a controller. */
export const NO_LEASE_ANNOTATIONS: Readonly<Record<string, undefined>> = {
  [ANNOTATION_SUPERVISE]: undefined,
  [ANNOTATION_WORKLOADS]: undefined,
  [ANNOTATION_CHECKS_IMAGES]: undefined,
  [ANNOTATION_FOLLOWS_PATHS]: undefined,
  [ANNOTATION_RESTARTS]: undefined,
  [ANNOTATION_PATCHES_IN_PLACE]: undefined,
}

/** @throws when the Lease exists but cannot be read */
export async function readLeaderDefaults(
  client: Client,
  { namespace, name }: Settings,
): Promise<LeaderDefaults> {
  const lease = await client.get<JsonObject>(leasePath(namespace, name)).catch((error: unknown) => {
    if (isNotFound(error)) return undefined
    throw error
  })
  const holder = holderOf((lease?.['spec'] ?? {}) as JsonObject)
  const published = <Mode extends string>(annotation: string, modes: readonly Mode[]) =>
    modes.find((mode) => annotationsOf(lease)[annotation] === `${mode} ${holder}`)
  return {
    hasLease: lease !== undefined,
    supervise: published(ANNOTATION_SUPERVISE, SUPERVISE_MODES),
    workloads: published(ANNOTATION_WORKLOADS, WORKLOAD_MODES),
    checksImages: published(ANNOTATION_CHECKS_IMAGES, ['true']) !== undefined,
    followsPaths: published(ANNOTATION_FOLLOWS_PATHS, ['true']) !== undefined,
    restarts: published(ANNOTATION_RESTARTS, ['true']) !== undefined,
    patchesInPlace: published(ANNOTATION_PATCHES_IN_PLACE, ['true']) !== undefined,
  }
}

/**
 * A command's settings for deciding as the leader would. Commands create no Jobs, so any image will
 * do.
 */
export const withLeaderDefaults = (
  settings: Settings,
  defaults: LeaderDefaults | undefined,
): Settings => ({
  ...settings,
  supervise: defaults?.supervise ?? settings.supervise,
  workloads: defaults?.workloads ?? settings.workloads,
  superviseImage: settings.superviseImage ?? 'drover',
})

/**
 * K3s releases all its minor versions every month, so a higher version can lack changes that the
 * installed one has. Its upgrade script refuses a release from an earlier month
 * (`compare_build_dates` in k3s-upgrade's scripts/upgrade.sh).
 */
import { minorsBetween, type Version } from '../../api/releases/version.ts'
import type { Service } from '../find/find-service.ts'
import type { PackagedRelease } from '../find/release.ts'
import type { Host } from '../machine/host.ts'
import type { Run } from '../options.ts'
import { Refusal } from '../refusal.ts'
import { checkOwners } from './file-permissions.ts'

/** The new binary unpacks itself first. */
const KUBECTL_MS = 120_000
const KUBECTL_VERSION = ['version', '--client=true', '--output=yaml']

/** @throws Refusal `Downgrade`, `WritableByOthers` */
export async function checkBuildDate(
  host: Host,
  { options, say }: Pick<Run, 'options' | 'say'>,
  service: Service,
  release: PackagedRelease,
  { from, to }: { readonly from: Version; readonly to: Version },
): Promise<void> {
  // Within a minor version, the version numbers give the order.
  if (release.distribution !== 'k3s' || options.allowDowngrade || minorsBetween(from, to) <= 0)
    return
  const running = `/proc/${service.main.pid}/exe`
  checkOwners(host.machine, running)
  const fromMonth = await buildMonthOf(host, 'machine', running)
  const toMonth = await buildMonthOf(host, 'image', release.path)
  if (fromMonth === undefined || toMonth === undefined) {
    const unknown = fromMonth === undefined ? from : to
    return say(`warning: cannot read the build date of ${unknown.text}, so it is not checked`)
  }
  if (toMonth >= fromMonth) return
  throw new Refusal(
    'Downgrade',
    `${to.text} was built in ${toMonth}, before the installed ${from.text} (${fromMonth}); choose a later patch release`,
  )
}

/** Returns the year and month, such as `2026-05`. */
async function buildMonthOf(
  host: Host,
  where: 'machine' | 'image',
  path: string,
): Promise<string | undefined> {
  // The unpacked program acts as kubectl only under that name.
  const { stdout } = await host.runBinary(where, path, 'kubectl', KUBECTL_VERSION, KUBECTL_MS)
  const month = /buildDate: "?(\d{4}-\d\d)-/.exec(stdout)?.[1]
  // Kubernetes reports this when the build has set no date.
  return month === '1970-01' ? undefined : month
}

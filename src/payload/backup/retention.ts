/** Decides which of the payload's own snapshots and backups are removed. */
import type { OneWayReason } from '../../api/releases/reversibility.ts'
import type { Host } from '../machine/host.ts'
import { oneWayReasons } from '../rollback/one-way.ts'
import type { SavedBackup } from './backup-list.ts'

/** For how many of the last one-way steps a backup is kept. */
const ONE_WAY_STEPS: Readonly<Record<OneWayReason['kind'], number>> = {
  KubernetesMinor: 3,
  EtcdMinor: 1,
  BundledCrd: 1,
}

/**
 * A path must not remove the backup of the release that it began with, however many steps it has.
 * With weekly maintenance windows, it takes weeks.
 */
const RECENT_MS = 30 * 24 * 3_600_000

/** Retries have the same value. */
const upgradeOf = ({ from, to, before }: SavedBackup): string => `${from} ${to} ${before}`

/** The last `count` different values. */
const lastOf = (values: readonly string[], count: number): readonly string[] =>
  [...new Set(values.toReversed())].slice(0, count)

/** @param backups oldest first */
export function expiredBackups(
  host: Host,
  backups: readonly SavedBackup[],
  keep: number,
): readonly SavedBackup[] {
  // The backups of a retry may contain data that the new release wrote.
  const firstAttempts = lastOf(backups.map(upgradeOf), keep).map((upgrade) =>
    backups.find((backup) => upgradeOf(backup) === upgrade),
  )
  const kept = new Set([
    ...backups.slice(-keep),
    ...firstAttempts,
    ...beforeOneWaySteps(backups),
    ...beforeRecentOneWaySteps(host, backups),
  ])
  return backups.filter((backup) => !kept.has(backup))
}

/** Each reason has its own count, so that changes of CRDs do not displace a minor version. */
const beforeOneWaySteps = (backups: readonly SavedBackup[]): readonly SavedBackup[] =>
  Object.entries(ONE_WAY_STEPS).flatMap(([reason, count]) =>
    lastBeforeSteps(
      backups.filter((backup) => oneWayReasons(backup).some(({ kind }) => kind === reason)),
      count,
    ),
  )

/** The last backup for each release that was tried as one of the last `count` steps. */
function lastBeforeSteps(oneWay: readonly SavedBackup[], count: number): readonly SavedBackup[] {
  const left = lastOf(
    oneWay.map(({ from }) => from),
    count,
  )
  return lastOfEachUpgrade(oneWay).filter(({ from }) => left.includes(from))
}

function beforeRecentOneWaySteps(
  { machine, clock }: Host,
  backups: readonly SavedBackup[],
): readonly SavedBackup[] {
  const since = clock.wall() - RECENT_MS
  return lastOfEachUpgrade(backups)
    .filter((backup) => oneWayReasons(backup).length > 0)
    .filter(({ path }) => (machine.stat(path)?.modifiedAt ?? 0) > since)
}

const lastOfEachUpgrade = (backups: readonly SavedBackup[]): readonly SavedBackup[] => [
  ...new Map(backups.map((backup) => [upgradeOf(backup), backup])).values(),
]

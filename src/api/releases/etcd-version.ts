/** Answers questions about the etcd rows of the known risks. */
import { crosses, ETCD_3_6, hasReached, KNOWN_RISKS } from './known-risks.ts'
import type { KnownRisk, OldEtcd } from './risk.ts'
import { compareVersions, minorName, releaseWith, type Version } from './version.ts'

export type EtcdRisk = KnownRisk<OldEtcd>

const ETCD_RISKS = KNOWN_RISKS.filter((risk): risk is EtcdRisk => risk.condition.is === 'OldEtcd')

/** Returns whether the version contains etcd 3.6 or later. */
export const includesEtcd36 = (version: Version): boolean => hasReached(ETCD_3_6, version)

/** For each minor version from the member's on, the first release with the etcd that is needed. */
export function preparingReleases({ condition }: EtcdRisk, member: Version): Version[] {
  return condition.preparing
    .filter(({ minor }) => minor >= member.minor)
    .map((release) => releaseWith(member, release))
}

/** The version has the etcd that is needed, and not yet the new one. */
export const prepares = (risk: EtcdRisk, version: Version): boolean =>
  !hasReached(risk, version) &&
  preparingReleases(risk, version).some((first) => compareVersions(version, first) >= 0)

/** As far as the rows tell two revisions of one patch apart. */
export const hasSameEtcd = (a: Version, b: Version): boolean =>
  ETCD_RISKS.every((risk) => prepares(risk, a) === prepares(risk, b))

/** The first etcd version that the member would skip in an upgrade. */
export const skippedEtcd = (member: Version, to: Version): EtcdRisk | undefined =>
  ETCD_RISKS.find((risk) => crosses(risk, member, to) && !prepares(risk, member))

/** The remedy, with the releases that are above the member's. It has no final period. */
export function etcdRemedy(risk: EtcdRisk, member: Version): string {
  const [minor, patch = 0] = risk.from
  const choices = preparingReleases(risk, member).map((first) =>
    first.minor === minor
      ? `a release from ${first.text} through v1.${minor}.${patch - 1}`
      : `${first.text} or a later ${minorName(first)} release`,
  )
  return `${risk.remedy} ${choices.join(', or to ')}`
}

export const etcdProblem = (risk: EtcdRisk, to: Version, name: string, member: Version): string =>
  `${to.text} ${risk.problem}, which requires etcd ${risk.condition.needs} or later on all members, ` +
  `but ${name} runs ${member.text}`

/** The exceptions in a check's result, in short. `drover check` and the confirmations show them. */
import { OFF_UNTIL_INSTALLED } from '../../api/messages/rollback.ts'
import { CGROUP_V1 } from '../../api/releases/known-risks.ts'
import {
  type BundledCrdReason,
  type OneWayReason,
  reasonsAgainst,
} from '../../api/releases/reversibility.ts'
import { releasesNamedIn, shortenReleases } from '../../api/releases/short-version.ts'
import { groupedBy } from '../../base/cached.ts'
import type { Concern } from './draw-concerns.ts'
import type { CheckName, CheckProblem, CheckResult, Severity } from './result.ts'
import { NO_TARGET } from './versions.ts'

const KINDS: Readonly<Record<Severity, Concern['kind']>> = {
  info: 'Note',
  warning: 'Risk',
  error: 'Error',
}

/** With more, the fixes differ only in the object that they name. */
const MAX_FIXES_PER_CODE = 5

const shortMessage = ({ message, fix }: CheckProblem, versions: readonly string[]): string =>
  shortenReleases(message, [...versions, ...releasesNamedIn(fix)])

interface FindingOptions {
  readonly severities?: readonly Severity[]
  /** Further findings with the same fix are only counted. */
  readonly examples?: number
  /** The other releases on the screen. */
  readonly versions?: readonly string[]
}

/** One for each fix, in the order of the severities. */
export function findingConcerns(
  problems: readonly CheckProblem[],
  { severities = ['warning', 'error'], examples = 3, versions = [] }: FindingOptions = {},
): Concern[] {
  return severities
    .flatMap((wanted) => groupsOf(problems.filter(({ severity }) => severity === wanted)))
    .flatMap((group) => concernOfGroup(group, examples, versions) ?? [])
}

function groupsOf(problems: readonly CheckProblem[]): (readonly CheckProblem[])[] {
  return [...groupedBy(problems, ({ code }) => code)].flatMap(([code, all]) => {
    const byFix = [...groupedBy(all, ({ fix }) => fix).values()]
    return code === 'KnownRisk' || byFix.length <= MAX_FIXES_PER_CODE ? byFix : [all]
  })
}

function concernOfGroup(
  group: readonly CheckProblem[],
  examples: number,
  versions: readonly string[],
): Concern | undefined {
  const [first] = group
  if (first === undefined) return undefined
  const shown = group.filter(({ fix }) => fix === first.fix).slice(0, examples)
  const more = group.length - shown.length
  const [text = '', ...details] = shown.map((problem) => {
    const message = shortMessage(problem, versions)
    const isLast = problem === shown.at(-1)
    return isLast && more > 0 ? `${message} (and ${more} more)` : message
  })
  return {
    kind: KINDS[first.severity],
    text,
    details,
    isMessage: true,
    fix: first.severity === 'info' ? undefined : first.fix,
    commands: group.flatMap(({ commands = [] }) => commands),
  }
}

const SUBJECTS: Readonly<Record<CheckName, string>> = {
  version: 'version path',
  skew: 'version skew',
  etcd: 'etcd',
  snapshot: 'backups',
  rollback: 'automatic rollback',
  nodes: 'nodes',
  cgroups: 'cgroups',
  risks: 'known risks',
  drain: 'drains',
  protection: 'workload protection',
  charts: 'bundled charts',
  crds: 'bundled CRDs',
  helm: 'Helm releases',
  workloads: 'workloads',
  apis: 'removed APIs',
  plans: 'Plans',
  policies: 'RolloutPolicies',
  support: 'end of life',
  certs: 'certificates',
}

const CGROUPS: Concern = {
  kind: 'Unchecked',
  text: `Nodes need cgroup v2 by default: ${CGROUP_V1.remedy}`,
}

export function uncheckedConcerns(
  { notChecked }: CheckResult,
  detail: 'WithCauses' | 'NamesOnly' = 'WithCauses',
): Concern[] {
  const others = notChecked.filter(({ check }) => check !== 'cgroups')
  const byCause = groupedBy(others, ({ message }) => {
    if (detail === 'NamesOnly') return ''
    return message.startsWith(NO_TARGET) ? ' (these need --to)' : ` (${message})`
  })
  const concerns = [...byCause].map(([cause, notes]): Concern => {
    const names = notes.map(({ check }) => SUBJECTS[check]).join(', ')
    return { kind: 'Unchecked', text: `Not checked: ${names}${cause}.` }
  })
  return others.length < notChecked.length ? [...concerns, CGROUPS] : concerns
}

const goesBack = ({ wayBack, target }: CheckResult): boolean => wayBack?.version === target

/** Only a restore undoes the upgrade. */
export function isOneWayUpgrade(result: CheckResult): boolean {
  if (result.wayBack === undefined || goesBack(result)) return false
  return reasonsAgainst(result.wayBack).some(({ kind }) => kind !== 'BundledCrd')
}

/** What limits the way back, by Drover or by the operator. Empty if nothing does. */
export const rollbackConcerns = (result: CheckResult, servers: number): Concern[] => [
  ...withoutAutomaticRollback(result),
  ...wayBackConcerns(result, servers),
]

const withoutAutomaticRollback = ({ rollback, findings }: CheckResult): Concern[] =>
  rollback
    .filter(({ automatic, fix }) => !automatic && fix !== OFF_UNTIL_INSTALLED.fix)
    .filter(({ message }) => !findings.some((finding) => finding.message === message))
    .map(({ message, fix }) => ({ kind: 'Risk', text: message, isMessage: true, fix }))

function needsRestore(reasons: readonly OneWayReason[]): Concern {
  const isMinor = reasons.some(({ kind }) => kind === 'KubernetesMinor')
  const etcd = reasons.find((reason) => reason.kind === 'EtcdMinor')
  // Nobody expects this of a patch.
  const why =
    isMinor || etcd === undefined
      ? ''
      : `, because this patch takes etcd from ${etcd.from} to ${etcd.to}`
  return {
    kind: 'Risk',
    text: `ONE-WAY${why}. Going back needs a datastore restore, which loses later changes.`,
    details: ['A server that fails may need a restore too.'],
  }
}

function wayBackConcerns(result: CheckResult, servers: number): Concern[] {
  const { wayBack } = result
  if (wayBack === undefined || wayBack.kind === 'Reversible') return []
  if (goesBack(result)) return wayBack.messages.map((text) => ({ kind: 'Risk', text }))
  const crds = wayBack.reasons.filter((reason) => reason.kind === 'BundledCrd')
  const reinstalled = crds.filter(({ effect }) => effect === 'Reinstalls')
  const oneWay = isOneWayUpgrade(result) ? needsRestore(wayBack.reasons) : oneWayForCrds(crds)
  return servers > 1 && reinstalled.length > 0 ? [oneWay, oldServerRestart(reinstalled)] : [oneWay]
}

const chartNames = (crds: readonly BundledCrdReason[]): string =>
  crds.map(({ chart }) => chart).join(', ')

const oneWayForCrds = (crds: readonly BundledCrdReason[]): Concern => ({
  kind: 'Risk',
  text: `The upgrade is one-way for the CRDs of ${chartNames(crds)}. If they have objects, a rollback must keep the newer CRDs.`,
})

const oldServerRestart = (crds: readonly BundledCrdReason[]): Concern => ({
  kind: 'Risk',
  text: `Do not restart an old server meanwhile: Helm would delete all objects of the CRDs in ${chartNames(crds)}. See docs/reference/bundled-crds.md.`,
})

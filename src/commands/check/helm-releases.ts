/** Finds Helm releases whose chart does not support the target version. */
import type { Version } from '../../api/releases/version.ts'
import type { Clock } from '../../base/clock.ts'
import { plural } from '../../base/text.ts'
import { RANCHER_NAMESPACE } from '../../cli/find-namespace.ts'
import { isBundledChart } from '../../controller/public/reads.ts'
import type { Client, ListOptions } from '../../kube/client/client.ts'
import type { Secret } from '../../kube/objects/types.ts'
import { upToThree } from '../../rollout/public/state.ts'
import { attempt } from '../../inspect/cluster/attempt.ts'
import { allowsVersion } from './helm-constraint.ts'
import { chartConstraintsIn } from './helm-secret.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'
import { NO_TARGET } from './versions.ts'

/** A Secret can have 1.5 MiB, so large ones are listed in smaller pages. */
const DEPLOYED: ListOptions = {
  query: { labelSelector: 'owner=helm,status=deployed' },
  pageSize: 20,
  maxBytes: 2 * 1024 * 1024,
}

/** Any tenant can add Secrets, so a list ends at these limits. */
const MAX_RELEASES = 5_000
const MAX_SECONDS = 30
/** A release has about 30. V8 keeps the name of each parsed field until its next full collection. */
const MAX_FIELDS = 250_000

const ALL_SECRETS = '/api/v1/secrets'
const RANCHER_SECRETS = `/api/v1/namespaces/${RANCHER_NAMESPACE}/secrets`

interface Release {
  /** `namespace/name` */
  readonly name: string
  readonly verdict:
    | { readonly is: 'Supported' | 'Unreadable' }
    | { readonly is: 'Excluded'; readonly by: string }
}

interface Listing {
  readonly releases: readonly Release[]
  /** Why there may be more releases. */
  readonly incomplete: string | undefined
}

export async function checkHelmReleases(
  client: Client,
  to: Version | undefined,
  clock: Clock,
): Promise<CheckOutcome> {
  if (to === undefined) return { notChecked: NO_TARGET }
  const all = await listReleases(client, ALL_SECRETS, to, clock)
  if (all.incomplete === undefined) return outcomeOf(all, to)
  // The Secrets of other namespaces must not hide Rancher's own chart.
  const ranchers = await listReleases(client, RANCHER_SECRETS, to, clock)
  const listed = new Set(all.releases.map(({ name }) => name))
  const missed = ranchers.releases.filter(({ name }) => !listed.has(name))
  return outcomeOf({ ...all, releases: [...missed, ...all.releases] }, to)
}

/** Keeps what it has read before a limit or an error. */
async function listReleases(
  client: Client,
  path: string,
  to: Version,
  clock: Clock,
): Promise<Listing> {
  const deadline = clock.mono() + MAX_SECONDS * 1000
  let releases: Release[] = []
  let fields = 0
  const stoppedAt = (limit: string): string =>
    `stopped reading Helm releases at the limit of ${limit}, after ${releases.at(-1)?.name ?? 'none'}`
  const readPages = async (): Promise<string | undefined> => {
    for await (const { items, first, last } of client.pages<Secret>(path, DEPLOYED)) {
      if (first) releases = []
      for (const secret of items) {
        if (releases.length === MAX_RELEASES) return stoppedAt(`${MAX_RELEASES} releases`)
        const release = releaseIn(secret, to)
        if (release !== undefined) releases.push(release)
        fields += countFields(secret)
        if (fields > MAX_FIELDS) return stoppedAt(`${MAX_FIELDS} fields`)
      }
      if (!last && clock.mono() >= deadline) return stoppedAt(`${MAX_SECONDS} seconds`)
    }
    return undefined
  }
  const read = await attempt('the Secrets of Helm releases', readPages())
  return { releases, incomplete: read.is === 'Ok' ? read.value : read.why }
}

/** Not recursive, because `managedFields` can be nested to any depth. */
function countFields(secret: Secret): number {
  const pending: object[] = [secret]
  let count = 0
  for (const object of pending)
    for (const value of Object.values(object) as unknown[]) {
      count += 1
      if (typeof value === 'object' && value !== null) pending.push(value)
    }
  return count
}

function outcomeOf({ releases, incomplete }: Listing, to: Version): CheckOutcome {
  const gaps = incomplete === undefined ? [] : [incomplete]
  const unreadable = releases.flatMap(({ name, verdict }) =>
    verdict.is === 'Unreadable' ? name : [],
  )
  if (unreadable.length > 0)
    gaps.push(
      `cannot read the supported versions of ${plural(unreadable.length, 'Helm release')}: ${upToThree(unreadable)}`,
    )
  return {
    problems: releases.flatMap(({ name, verdict }) =>
      verdict.is === 'Excluded' ? exclusion(name, verdict.by, to) : [],
    ),
    passed: `${plural(releases.length, 'Helm release')}, none of which excludes ${to.text}`,
    notChecked: gaps.join('; ') || undefined,
  }
}

const exclusion = (name: string, constraint: string, to: Version): CheckProblem => ({
  code: 'ChartExcludesVersion',
  severity: 'warning',
  object: `HelmRelease/${name}`,
  message: `the chart of Helm release ${name} requires Kubernetes ${constraint}`,
  fix: `First upgrade the release to a chart that supports ${to.text}. Helm refuses to install or upgrade this one afterward.`,
})

/** Undefined for a chart that the upgrade replaces. */
function releaseIn({ metadata, data }: Secret, to: Version): Release | undefined {
  const { namespace, labels: { name = '' } = {} } = metadata ?? {}
  if (namespace === 'kube-system' && isBundledChart(name)) return undefined
  const constraints = chartConstraintsIn(data?.['release'] ?? '')
  return { name: `${namespace}/${name}`, verdict: verdictOn(constraints, to) }
}

function verdictOn(constraints: readonly string[] | undefined, to: Version): Release['verdict'] {
  const by = constraints?.find((constraint) => allowsVersion(constraint, to) === false)
  if (by !== undefined) return { is: 'Excluded', by: by.replaceAll(/\s+/g, ' ').trim() }
  const isSupported = constraints?.every((constraint) => allowsVersion(constraint, to) === true)
  return { is: isSupported === true ? 'Supported' : 'Unreadable' }
}

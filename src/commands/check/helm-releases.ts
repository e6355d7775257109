/**
 * Finds Helm releases whose chart does not support the target version. A release's Secret holds its
 * values and manifests, so nothing but the chart's version constraint leaves this file.
 * Source: helm, pkg/storage/driver.
 */
import { gunzipSync } from 'node:zlib'
import type { Secret } from 'kubernetes-types/core/v1.d.ts'
import type { Version } from '../../api/version.ts'
import { plural } from '../../base/text.ts'
import { isBundledChart } from '../../controller/gather/bundled.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { upToThree } from '../../rollout/reconcile/events.ts'
import { attempt } from '../cluster/attempt.ts'
import { allowsVersion } from './helm-constraint.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'
import { NO_TARGET } from './versions.ts'

/** Each can have 1 MiB. */
const RELEASES_PER_PAGE = 20
const MAX_RELEASE_BYTES = 32 * 1024 * 1024

/** Rancher's own charts state their range here. */
const RANCHER_CONSTRAINT = 'catalog.cattle.io/kube-version'

interface Release {
  /** `namespace/name` */
  readonly name: string
  readonly verdict:
    | { readonly is: 'Supported' | 'Unreadable' }
    | { readonly is: 'Excluded'; readonly by: string }
}

export async function checkHelmReleases(
  client: Client,
  to: Version | undefined,
): Promise<CheckOutcome> {
  if (to === undefined) return { notChecked: NO_TARGET }
  const read = await attempt(
    'the Secrets of Helm releases',
    listReduced(client, '/api/v1/secrets', (secret: Secret) => releaseIn(secret, to), {
      query: { labelSelector: 'owner=helm,status=deployed' },
      pageSize: RELEASES_PER_PAGE,
    }),
  )
  if (!read.ok) return { notChecked: read.why }
  const unreadable = read.value.flatMap(({ name, verdict }) =>
    verdict.is === 'Unreadable' ? name : [],
  )
  return {
    problems: read.value.flatMap(({ name, verdict }): CheckProblem[] =>
      verdict.is === 'Excluded'
        ? [
            {
              code: 'ChartExcludesVersion',
              severity: 'warning',
              object: `HelmRelease/${name}`,
              message: `the chart of Helm release ${name} requires Kubernetes ${verdict.by}`,
              fix: `First upgrade the release to a chart that supports ${to.text}. Helm refuses to install or upgrade this one afterward.`,
            },
          ]
        : [],
    ),
    passed: `${plural(read.value.length, 'Helm release')}, none of which excludes ${to.text}`,
    notChecked:
      unreadable.length === 0
        ? undefined
        : `cannot read the supported versions of these Helm releases: ${upToThree(unreadable)}`,
  }
}

/** Undefined for a chart that the upgrade replaces. */
function releaseIn({ metadata, data }: Secret, to: Version): Release | undefined {
  const { namespace, labels: { name = '' } = {} } = metadata ?? {}
  if (namespace === 'kube-system' && isBundledChart(name)) return undefined
  return { name: `${namespace}/${name}`, verdict: verdictOn(constraintsIn(data?.['release']), to) }
}

function verdictOn(constraints: readonly string[] | undefined, to: Version): Release['verdict'] {
  const by = constraints?.find((constraint) => allowsVersion(constraint, to) === false)
  if (by !== undefined) return { is: 'Excluded', by: by.replaceAll(/\s+/g, ' ').trim() }
  const isSupported = constraints?.every((constraint) => allowsVersion(constraint, to) === true)
  return { is: isSupported === true ? 'Supported' : 'Unreadable' }
}

function constraintsIn(stored = ''): string[] | undefined {
  try {
    const bytes = Buffer.from(Buffer.from(stored, 'base64').toString('latin1'), 'base64')
    const isCompressed = bytes[0] === 0x1f && bytes[1] === 0x8b
    const json = isCompressed ? gunzipSync(bytes, { maxOutputLength: MAX_RELEASE_BYTES }) : bytes
    const { chart } = JSON.parse(json.toString()) as {
      readonly chart: {
        readonly metadata: {
          readonly kubeVersion?: unknown
          readonly annotations?: Readonly<Record<string, unknown>>
        }
      }
    }
    const { kubeVersion, annotations } = chart.metadata
    return [kubeVersion, annotations?.[RANCHER_CONSTRAINT]].filter(
      (value): value is string => typeof value === 'string' && value !== '',
    )
  } catch {
    // The error could quote the content.
    return undefined
  }
}

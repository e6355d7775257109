/** Reads responses of Prometheus' HTTP API (`/api/v1/query`) for a gate. */
import type { PrometheusCheck } from '../../api/policy/gates-and-hooks.ts'
import type { OutsideResponse } from '../../base/process.ts'
import type { GateSeen } from '../../rollout/reconcile/questions.ts'
import { compares, describeComparison } from './gate-objects.ts'

/** Response bodies are truncated at this length (`OutsideResponse`). */
const MAX_BODY_BYTES = 64 * 1024

const MAX_TEXT = 200

export type QueryAnswer =
  | { readonly is: 'Ok'; readonly seen: GateSeen }
  | { readonly is: 'Failed'; readonly error: string }

export const queryURL = ({ url, query }: PrometheusCheck): string =>
  `${url}/api/v1/query?${new URLSearchParams({ query }).toString()}`

export function readAnswer(
  check: PrometheusCheck,
  { status, statusLine, body }: OutsideResponse,
): QueryAnswer {
  const fail = (error: string): QueryAnswer => ({ is: 'Failed', error })
  if (Buffer.byteLength(body) >= MAX_BODY_BYTES)
    return fail(
      'the response from Prometheus is too large (64 KiB or more); change the query to ' +
        'return fewer series',
    )
  const answer = parse(body)
  // Prometheus reports errors of a query as JSON, with status 400, 422 or 503.
  if (answer?.status === 'error')
    return fail(
      `Prometheus returned an error: ${truncate(`${answer.errorType ?? ''}: ${answer.error ?? ''}`)}`,
    )
  if (status !== 200) return fail(`Prometheus returned ${truncate(statusLine)}`)
  if (answer?.status !== 'success')
    return fail('Prometheus returned an invalid response; check the URL')
  // VictoriaMetrics sets this field when a storage node is unavailable. Prometheus and Thanos
  // report missing data as a warning.
  if (answer.isPartial === true)
    return fail('Prometheus returned a partial result (isPartial), so data may be missing')
  const warning = (Array.isArray(answer.warnings) ? answer.warnings.map(String) : []).find(
    (text) => !isHint(text),
  )
  if (warning !== undefined) return fail(`Prometheus returned a warning: ${truncate(warning)}`)
  const { resultType, result } = answer.data ?? {}
  const samples =
    resultType === 'scalar'
      ? [{ labels: {}, value: result }]
      : resultType === 'vector'
        ? vectorIn(result)
        : undefined
  if (samples === undefined)
    return fail(
      `Prometheus returned result type ${truncate(String(resultType))}, expected an instant ` +
        'vector or a scalar',
    )
  return evaluateSamples(check, samples) ?? fail('Prometheus returned samples that are not numbers')
}

/**
 * Servers that have no `infos` field put hints about the query into `warnings`. A hint does not
 * mean that data is missing.
 */
const isHint = (warning: string): boolean => warning.startsWith('PromQL info:')

interface Sample {
  readonly labels: Readonly<Record<string, unknown>>
  readonly value: unknown
}

function evaluateSamples(
  { expect, emptyIs }: PrometheusCheck,
  samples: readonly Sample[],
): QueryAnswer | undefined {
  const verdict = (met: boolean, message = ''): QueryAnswer => ({
    is: 'Ok',
    seen: { is: 'verdict', met, message },
  })
  if (samples.length === 0)
    return emptyIs === 'Pass'
      ? verdict(true)
      : {
          is: 'Failed',
          error:
            'the query returned no data; to accept an empty result, set prometheus.emptyIs ' +
            'to Pass in the RolloutPolicy',
        }
  let mismatch: string | undefined
  for (const { labels, value } of samples) {
    const number = numberIn(value)
    if (number === undefined) return undefined
    if (!compares(expect.operator, number, expect.value))
      mismatch ??= `the query returned ${number}${labelText(labels)}, expected ${describeComparison(expect.operator, expect.value)}`
  }
  return mismatch === undefined ? verdict(true) : verdict(false, mismatch)
}

interface Answer {
  readonly status?: unknown
  readonly errorType?: string
  readonly error?: string
  readonly warnings?: unknown
  readonly isPartial?: unknown
  readonly data?: { readonly resultType?: unknown; readonly result?: unknown }
}

function parse(body: string): Answer | undefined {
  try {
    const value: unknown = JSON.parse(body)
    return typeof value === 'object' && value !== null ? (value as Answer) : undefined
  } catch {
    return undefined
  }
}

/** `[{metric: {…}, value: [time, "1"]}]`. A sample with only a histogram has no number. */
function vectorIn(result: unknown): readonly Sample[] | undefined {
  if (!Array.isArray(result)) return undefined
  return (result as readonly { readonly metric?: unknown; readonly value?: unknown }[]).map(
    (entry) => ({
      labels:
        typeof entry?.metric === 'object' && entry.metric !== null
          ? (entry.metric as Record<string, unknown>)
          : {},
      value: entry?.value,
    }),
  )
}

/** `[time, "1.5"]`, where the text may also be NaN, +Inf or -Inf. */
function numberIn(value: unknown): number | undefined {
  const text: unknown =
    Array.isArray(value) && value.length === 2 ? (value as readonly unknown[])[1] : undefined
  if (typeof text !== 'string') return undefined
  if (text === 'NaN') return Number.NaN
  if (text === '+Inf') return Number.POSITIVE_INFINITY
  if (text === '-Inf') return Number.NEGATIVE_INFINITY
  const number = Number(text)
  return text.trim() === '' || Number.isNaN(number) ? undefined : number
}

function labelText(labels: Readonly<Record<string, unknown>>): string {
  const text = Object.entries(labels)
    .map(([name, value]) => `${name}="${String(value)}"`)
    .join(', ')
  return text === '' ? '' : ` for {${truncate(text)}}`
}

const truncate = (text: string): string =>
  text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}…` : text

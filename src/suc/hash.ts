/**
 * Computes SUC's latestHash, which identifies what a Plan would do. A node that is done has it as
 * the value of the Plan's label.
 */
import { createHash } from 'node:crypto'
import { ANNOTATION_DIGEST } from '../api/names.ts'
import type { Plan } from '../api/plan/plan.ts'
import type { Json, JsonObject } from '../base/json.ts'
import type { Secret } from '../kube/objects/types.ts'
import { compareUtf8 } from '../kube/objects/utf8-order.ts'

/**
 * Returns the texts that the digest annotation of a Plan adds to its hash: the printed value of
 * each field that it names, in its order. Paths are split on `,` without trimming, and their parts
 * on `.`. Of a list the first element counts; a missing value is the empty text (wrangler's
 * data.Object.String).
 */
export function digestParts(encoded: JsonObject, paths: string): string[] {
  if (paths === '') return []
  return paths.split(',').map((path) => printValue(valueAt(encoded, path.split('.'))))
}

function valueAt(root: Json, path: readonly string[]): Json | undefined {
  let value: Json | undefined = root
  for (const key of path) {
    if (
      typeof value !== 'object' ||
      value === null ||
      Array.isArray(value) ||
      !Object.hasOwn(value, key)
    )
      return undefined
    value = (value as JsonObject)[key]
  }
  return value
}

function printValue(value: Json | undefined): string {
  const single: Json | undefined = Array.isArray(value) ? value[0] : value
  return single === undefined || single === null ? '' : goTrim(goPrint(single))
}

/** Prints decoded JSON like Go's `fmt.Sprint`: `map[a:1 b:[x y]]`, with keys in byte order. */
export function goPrint(value: Json | undefined): string {
  if (value === undefined || value === null) return '<nil>'
  if (typeof value === 'string') return value
  if (typeof value !== 'object') return String(value)
  if (Array.isArray(value)) return `[${value.map(goPrint).join(' ')}]`
  const members = Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .sort(([a], [b]) => compareUtf8(a, b))
  return `map[${members.map(([key, member]) => `${key}:${goPrint(member)}`).join(' ')}]`
}

/**
 * Trims Unicode's White_Space like Go's `strings.TrimSpace`. JavaScript's `trim` differs: it
 * removes U+FEFF and keeps U+0085.
 */
export function goTrim(text: string): string {
  return text.replace(/^\p{White_Space}+|\p{White_Space}+$/gu, '')
}

export interface HashInput {
  readonly plan: Plan
  /** As in `status.latestVersion`, with `+` replaced by `-`. */
  readonly latestVersion: string
  /**
   * The Secrets that the Plan names, by name, from the Plan's namespace. Those with `ignoreUpdates`
   * are not used.
   */
  readonly secrets: ReadonlyMap<string, Secret>
}

export type HashResult =
  | {
      readonly is: 'Ok'
      readonly hash: string
      readonly digestParts: readonly string[]
      readonly secretHashes: readonly string[]
    }
  | { readonly is: 'Failed'; readonly error: string }

/**
 * SHA-224 of version, service account, digest values and Secret hashes, joined without separators.
 * While the version cannot be resolved (LatestResolved has reason `Error`, whatever its status),
 * the old hash is kept. The error names the first missing Secret, in the API server's words.
 */
export function latestHash({ plan, latestVersion, secrets }: HashInput): HashResult {
  if (plan.status.conditions.find(({ type }) => type === 'LatestResolved')?.reason === 'Error') {
    return { is: 'Ok', hash: plan.status.latestHash, digestParts: [], secretHashes: [] }
  }
  const parts = partsOf(plan, latestVersion)
  // Without the digest the hash would change, and finished nodes would be upgraded again.
  if (parts === undefined)
    return {
      is: 'Failed',
      error:
        "cannot compute the Plan's hash: " +
        `the fields listed in annotation ${ANNOTATION_DIGEST} are not available`,
    }
  const secretHashes: string[] = []
  for (const { name, ignoreUpdates } of plan.spec.secrets ?? []) {
    if (ignoreUpdates) continue
    const secret = secrets.get(name)
    if (secret === undefined) return { is: 'Failed', error: `secrets "${name}" not found` }
    secretHashes.push(secretHash(secret))
  }
  const hash = createHash('sha224')
  for (const text of [latestVersion, plan.spec.serviceAccountName ?? '', ...parts, ...secretHashes])
    hash.update(text, 'utf8')
  return { is: 'Ok', hash: hash.digest('hex'), digestParts: parts, secretHashes }
}

/** Returns undefined for a Plan that has the annotation but was not decoded by decodePlan. */
function partsOf(plan: Plan, latestVersion: string): string[] | undefined {
  const paths = plan.metadata.annotations[ANNOTATION_DIGEST] ?? ''
  if (paths === '') return []
  if (plan.encoded === undefined) return undefined
  // SUC prints the Plan with the version that it has just resolved.
  const status = {
    ...(plan.encoded['status'] as object | undefined),
    ...(latestVersion === '' ? {} : { latestVersion }),
  }
  return digestParts({ ...plan.encoded, status }, paths)
}

const VOWELS_OUT: Readonly<Record<string, string>> = { 0: 'g', 1: 'h', 3: 'k', a: 'm', e: 't' }

/**
 * kubectl's hash of a Secret (k8s.io/kubectl/pkg/util/hash): ten characters for data, immutability,
 * name and type. Labels, annotations and `stringData` do not count.
 */
export function secretHash(secret: Secret): string {
  const immutable =
    secret.immutable === undefined || secret.immutable === null
      ? ''
      : `"immutable":${secret.immutable},`
  const name = goJsonString(secret.metadata?.name ?? '')
  const json = `{"data":${dataJson(secret.data)},${immutable}"kind":"Secret","name":${name},"type":${goJsonString(secret.type ?? '')}}`
  const hex = createHash('sha256').update(json, 'utf8').digest('hex').slice(0, 10)
  return hex.replace(/[013ae]/g, (digit) => VOWELS_OUT[digit] ?? digit)
}

/**
 * A missing map is null, an empty one `{}`. Keys are in byte order. Values are decoded and encoded
 * again, as in Go.
 */
function dataJson(data: Readonly<Record<string, string>> | undefined): string {
  if (data === undefined || data === null) return 'null'
  const entries = Object.entries(data).sort(([a], [b]) => compareUtf8(a, b))
  return `{${entries.map(([key, value]) => `${goJsonString(key)}:${bytesJson(value)}`).join(',')}}`
}

function bytesJson(base64: string | null): string {
  return base64 === null ? 'null' : `"${Buffer.from(base64, 'base64').toString('base64')}"`
}

/**
 * Go's encoder escapes characters that have a meaning in HTML or end a line in scripts, and writes
 * a lone surrogate as U+FFFD.
 */
function goJsonString(text: string): string {
  return JSON.stringify(text.replace(/\p{Surrogate}/gu, '\ufffd')).replace(
    /[<>&\u2028\u2029]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

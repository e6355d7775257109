/** Finds the values that must not appear in a bug report, even if a Job has printed them. */
import type { Json } from '../../../base/json.ts'
import { isSensitiveName } from '../../../base/mask-text.ts'
import type { Secret } from '../../../kube/objects/types.ts'
import { stringsAt } from './mask-fields.ts'
import type { BugReportReader } from './reader.ts'

const SECRET_NAME = /(?:\bsecrets?\.name|[sS]ecret(?:Key)?Ref\.name|\bsecretName)$/

/** Masking a shorter value would make all text unreadable. */
const MIN_LENGTH = 4

/** A short word, a number with a unit, a version or a path. Logs are full of these. */
const COMMONPLACE =
  /^(?:.{0,5}|[A-Za-z][a-z]{0,9}|\d{1,6}[a-z]{0,2}|v\d+\.\d+[\w.+-]*|(?:\/[a-z\d._-]+)+\/?)$/

/** The value, and the parts of it that a program may print on their own. */
export function secretPartsOf(value: string, isSensitive: boolean): string[] {
  const lines = value.split('\n').map((line) => line.trim())
  const assigned = [...value.matchAll(/([\w-]{1,40})["']? ?[:=] ?["']?([^\s"',]+)/g)].flatMap(
    ([, name = '', part = '']) => (isSensitiveName(name) ? part : []),
  )
  const words = value
    .split(/[\s"'=:;,@/?&]+/)
    .filter((word) => word.length >= 16 || (word.length >= 8 && /\d/.test(word)))
  const certain = isSensitive ? [value.trim(), ...assigned] : assigned
  return [
    ...certain.filter(({ length }) => length >= MIN_LENGTH),
    ...[...lines, ...words].filter((part) => !COMMONPLACE.test(part)),
  ]
}

export interface SecretValues {
  readonly values: readonly string[]
  /** The names of the Secrets that could not be read. */
  readonly unknown: readonly string[]
}

/** Reads only the Secrets that the objects refer to. */
export async function readSecretValues(
  reader: BugReportReader,
  objects: Json,
): Promise<SecretValues> {
  const names = stringsAt(SECRET_NAME, objects)
  const path = `/api/v1/namespaces/${reader.namespace}/secrets`
  const secrets = await Promise.all(
    names.map((name) =>
      reader.read(`Secret ${name}, to mask its values`, (client) =>
        client.get<Secret>(`${path}/${encodeURIComponent(name)}`),
      ),
    ),
  )
  return {
    values: secrets
      .flatMap((secret) => Object.values(secret?.data ?? {}))
      .flatMap((encoded) => secretPartsOf(Buffer.from(encoded, 'base64').toString(), true)),
    unknown: names.filter((_, index) => secrets[index] === undefined),
  }
}

/**
 * Parses the values of settings. SUC parses its environment with Go's strconv and time packages, so
 * the same syntax is accepted here. An invalid value causes a warning and falls back to the
 * default, as in SUC.
 */
import { durationToMs, parseDurationWithDays } from '../../kube/objects/duration.ts'
import { parseIntOrPercent } from '../../kube/objects/int-or-percent.ts'

/** Parses the text of a setting. Returns the value, or a description of what is accepted. */
export interface SettingKind<T> {
  /** For the documentation. */
  readonly name: string
  read(
    text: string,
  ): { readonly is: 'Ok'; readonly value: T } | { readonly is: 'Failed'; readonly expected: string }
}

export const anyText: SettingKind<string> = { name: 'text', read: (value) => ({ is: 'Ok', value }) }

export const optionalText: SettingKind<string | undefined> = {
  name: 'text',
  read: (value) => ({ is: 'Ok', value: value === '' ? undefined : value }),
}

/** Accepts the same values as Go's strconv.ParseBool. */
export const bool: SettingKind<boolean> = {
  name: 'true or false',
  read(value) {
    if (['1', 't', 'T', 'true', 'True', 'TRUE'].includes(value)) return { is: 'Ok', value: true }
    if (['0', 'f', 'F', 'false', 'False', 'FALSE'].includes(value))
      return { is: 'Ok', value: false }
    return { is: 'Failed', expected: 'true or false' }
  },
}

/** One of a few words, in any case. */
export function oneOf<T extends string>(words: readonly T[]): SettingKind<T> {
  const expected = `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`
  return {
    name: expected,
    read(value) {
      const word = words.find((candidate) => candidate.toLowerCase() === value.trim().toLowerCase())
      return word === undefined ? { is: 'Failed', expected } : { is: 'Ok', value: word }
    },
  }
}

/** Accepts the same values as Go's strconv.ParseInt in base 10, within bounds. */
export function integerWithin(min: number, max: number): SettingKind<number> {
  const expected = `an integer from ${min} to ${max}`
  return {
    name: 'number',
    read(value) {
      const number = /^[+-]?\d+$/.test(value) ? Number(value) : Number.NaN
      // Turns -0, which prints differently, into 0.
      return number >= min && number <= max
        ? { is: 'Ok', value: number === 0 ? 0 : number }
        : { is: 'Failed', expected }
    },
  }
}

/**
 * Accepts the same values as Go's time.ParseDuration (`1h30m`, `90s`, `1.5m`, `0`), and by default
 * days. Returns milliseconds, rounded up.
 * @param above the duration must be longer than this many milliseconds; -1 allows 0
 */
export function duration(above: number, parse = parseDurationWithDays): SettingKind<number> {
  const expected =
    above < 0
      ? 'a duration such as 1h30m or 90s'
      : `a duration longer than ${above / 1000}s, such as 1h30m or 90s`
  return {
    name: 'duration',
    read(value) {
      const parsed = parse(value)
      const ms = parsed.is === 'Ok' ? durationToMs(parsed.ns) : Number.NaN
      return parsed.is === 'Ok' && ms > above && !value.startsWith('-')
        ? { is: 'Ok', value: ms }
        : { is: 'Failed', expected }
    },
  }
}

/** A count of nodes or a percentage of them, kept as text; empty = none. */
export const intOrPercent: SettingKind<string | undefined> = {
  name: 'number or percentage',
  read(value) {
    if (value === '') return { is: 'Ok', value: undefined }
    const parsed = parseIntOrPercent(value)
    return parsed.is === 'Ok'
      ? { is: 'Ok', value: value.trim() }
      : { is: 'Failed', expected: 'an integer or a percentage from 0% to 100%' }
  },
}

/** Names of namespaces, separated by commas; empty = none given. */
export const namespaces: SettingKind<readonly string[] | undefined> = {
  name: 'namespaces',
  read(value) {
    if (value === '') return { is: 'Ok', value: undefined }
    const names = value.split(',').map((name) => name.trim())
    return names.every((name) => /^[a-z0-9][-a-z0-9]*$/.test(name))
      ? { is: 'Ok', value: names }
      : { is: 'Failed', expected: 'a comma-separated list of namespaces' }
  },
}

/** A reference to an object: `namespace/name`. */
export const namespacedName: SettingKind<{ readonly namespace: string; readonly name: string }> = {
  name: 'namespace/name',
  read(value) {
    const [, namespace, name] = /^([a-z0-9][-a-z0-9]*)\/([a-z0-9][-.a-z0-9]*)$/.exec(value) ?? []
    return namespace === undefined || name === undefined
      ? { is: 'Failed', expected: 'in the form NAMESPACE/NAME' }
      : { is: 'Ok', value: { namespace, name } }
  },
}

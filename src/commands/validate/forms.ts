/** Says how to write a value that was typed in another form than its field takes. */
import { planCRD } from '../../api/plan/crd.ts'
import { policyCRD } from '../../api/policy/crd-policy.ts'
import { DURATION, GO_DURATION } from '../../api/policy/policy-fields.ts'
import type { Schema } from '../../api/schema/crd-parts.ts'
import { type FieldPath, useValue } from '../../api/schema/fault.ts'
import {
  durationFix,
  durationMsOf,
  suggestChoice,
  suggestPercent,
  suggestVersionChange,
} from '../../api/schema/suggest.ts'
import {
  suggestCron,
  suggestDays,
  suggestInstant,
  suggestZone,
} from '../../api/schema/suggest-schedule.ts'
import { isObject, type Json, stringifyJson } from '../../base/json.ts'
import { windowFix } from '../../suc/validate.ts'
import {
  type FileProblem,
  type Manifest,
  nameText,
  printable,
  quotedPathText,
} from '../../user-files/manifest.ts'

/** Names the form to use in a problem that the reader found, if it can be guessed. */
export function withForm(problem: FileProblem): FileProblem {
  if (problem.field === undefined) return problem
  const { manifest, path } = problem.field
  const subject = `${manifest.type} ${nameText(manifest.name)}: ${quotedPathText(path)}`
  if (isBareLabel(manifest, path))
    return { ...problem, message: `${subject}: unknown field. Put labels under matchLabels` }
  const fix = formFor(manifest, path)
  if (fix === undefined) return problem
  const value = printable(stringifyJson(valueAt(manifest.object, path) ?? null))
  // A URL may contain a token.
  const shown = path.at(-1) === 'url' || value.length > 100 ? '' : ` ${value}`
  return { ...problem, message: `${subject}: invalid value${shown}. ${fix}` }
}

const isSelector = (schema: Schema | undefined): boolean =>
  schema?.properties?.['matchLabels'] !== undefined

/** A selector that is written like the `nodeSelector` of a pod. */
const isBareLabel = (manifest: Manifest, path: FieldPath): boolean =>
  isSelector(schemaAt(manifest, path.slice(0, -1))) &&
  !/^(?:match|key$|operator$|values$)/i.test(String(path.at(-1)))

export function valueAt(root: Json | undefined, path: FieldPath): Json | undefined {
  let value = root
  for (const key of path)
    value =
      isObject(value) || Array.isArray(value) ? (value as Record<string, Json>)[key] : undefined
  return value
}

export function schemaAt({ type }: Manifest, path: FieldPath): Schema | undefined {
  if (type !== 'Plan' && type !== 'RolloutPolicy') return undefined
  const crd = type === 'Plan' ? planCRD : policyCRD
  let schema: Schema | undefined = crd.spec.versions[0].schema.openAPIV3Schema
  for (const key of path)
    schema = typeof key === 'number' ? schema?.items : schema?.properties?.[key]
  return schema
}

/** Returns the fix for the invalid value of a field, if its meaning can be guessed. */
export function formFor(manifest: Manifest, path: FieldPath): string | undefined {
  const [value, schema] = [valueAt(manifest.object, path), schemaAt(manifest, path)]
  if (value === undefined || value === null || schema === undefined) return undefined
  const field = path.filter((key) => typeof key === 'string').join('.')
  if (field === 'spec.window.days') return daysFix(value, path.length > 3)
  if (typeof value === 'object') return undefined
  const scalar = typeof value === 'number' ? value : String(value)
  return fixByField(field, scalar) ?? fixBySchema(schema, scalar) ?? fixByType(schema, value)
}

function daysFix(value: Json, isItem: boolean): string | undefined {
  const days = typeof value === 'object' ? undefined : suggestDays(String(value))
  if (!isItem || days === undefined) return useValue(days)
  return days.length === 1 ? useValue(days[0]) : `List each day: ${days.join(', ')}`
}

const TIME_EXAMPLE = 'Use a time of day such as "22:00"'

/** For fields whose schema only asks for a string. */
function fixByField(field: string, value: string | number): string | undefined {
  switch (field) {
    case 'spec.window.startTime':
      return windowFix('startTime', value) ?? TIME_EXAMPLE
    case 'spec.window.endTime':
      return windowFix('endTime', value) ?? TIME_EXAMPLE
    case 'spec.window.timeZone':
    case 'spec.windows.timeZone':
      return useValue(suggestZone(String(value))) ?? 'Use an IANA name such as Europe/Berlin'
    case 'spec.postCompleteDelay':
    case 'spec.drain.timeout':
      return durationFix(value)
    case 'spec.windows.start':
      return useValue(suggestCron(String(value)))
    case 'spec.exclusions.from':
    case 'spec.exclusions.to':
      return instantFix(String(value), field.endsWith('to'))
    case 'spec.versionPath.allow':
      return useValue(suggestVersionChange(String(value)))
    case 'spec.notify.url':
    case 'spec.gates.prometheus.url':
      return String(value).includes('://') ? undefined : 'Start the URL with https:// or http://'
    default:
      return undefined
  }
}

function instantFix(text: string, isEnd: boolean): string | undefined {
  const instant = suggestInstant(text)
  if (instant === undefined) return undefined
  const last = instant.replace('T00:00:00', 'T23:59:59')
  const include = isEnd && !text.includes(':') ? `, or "${last}" to include that day` : ''
  const isAssumed = instant.endsWith('Z') && !/(?:Z|UTC)\s*$/i.test(text)
  const zone = isAssumed ? '. For local time, replace Z with an offset such as +01:00' : ''
  return `${useValue(instant)}${include}${zone}`
}

function fixBySchema({ pattern = '', ...schema }: Schema, value: string | number) {
  const text = String(value)
  if (schema.enum !== undefined) {
    const choice = suggestChoice(text, schema.enum)
    return choice === 'Off' && text === 'false' ? 'Use "Off", with the quotes' : useValue(choice)
  }
  if (pattern === DURATION || pattern === GO_DURATION) return durationFix(value)
  if (pattern.endsWith(DURATION))
    return useValue(suggestChoice(text, ['Auto'])) ?? durationFix(value)
  if (pattern.endsWith('%?$'))
    return useValue(
      suggestPercent(value) ?? (typeof value === 'string' ? numberIn(text) : undefined),
    )
  return undefined
}

function numberIn(text: string): number | undefined {
  return /^\s*\d{1,9}\s*$/.test(text) ? Number(text) : undefined
}

function fixByType(schema: Schema, value: string | number | bigint | boolean): string | undefined {
  const text = String(value).trim()
  switch (schema.type) {
    case 'integer':
    case 'number':
      return typeof value === 'string' ? numberFix(schema, text) : undefined
    case 'array':
      return listFix(schema.items, text)
    case 'object':
      if (isSelector(schema)) return selectorFix(text)
      return typeof value === 'boolean' ? objectFix(schema, value) : undefined
    default:
      return undefined
  }
}

function numberFix({ type, description = '' }: Schema, text: string): string | undefined {
  // Kubernetes reads a bare 0644 as octal, so removing the quotes keeps its meaning.
  const pattern = type === 'integer' ? /^-?\d{1,18}$/ : /^-?\d{1,18}(?:\.\d{1,18})?$/
  if (pattern.test(text)) return `Use ${text}, without quotes`
  const ms = description.includes('seconds') ? durationMsOf(text) : undefined
  return ms === undefined ? undefined : `Use ${Math.ceil(ms / 1000)}, a number of seconds`
}

function listFix(items: Schema | undefined, text: string): string | undefined {
  const choices = items?.enum
  const list = choices && text.split(/\s*,\s*/).map((item) => suggestChoice(item, choices))
  if (list !== undefined && !list.includes(undefined)) return useValue(list)
  const isNames =
    choices === undefined && items?.type === 'string' && /^[\w.-]+(?:, *[\w.-]+)*$/.test(text)
  return isNames ? useValue(text.split(/, */)) : undefined
}

/** `role=worker`, as for `kubectl -l` */
function selectorFix(text: string): string | undefined {
  const [, key, value] = /^([\w./-]{1,317}) ?==? ?([\w.-]{0,63})$/.exec(text) ?? []
  return key === undefined ? undefined : useValue({ matchLabels: { [key]: value } })
}

/** `drain: true` */
function objectFix({ required, minProperties }: Schema, isOn: boolean): string | undefined {
  if (!isOn) return 'Remove the field'
  return required === undefined && minProperties === undefined ? 'Use {}' : undefined
}

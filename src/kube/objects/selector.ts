/**
 * Label selectors: matching, formatting, and the error messages of
 * k8s.io/apimachinery's labels package (0.36), which appear in conditions and events.
 */
import { goQuote } from './go-quote.ts'
import { validateLabelKey, validateLabelValue } from './label-validation.ts'
import type { LabelSelector } from './types.ts'
import { compareUtf8 } from './utf8-order.ts'

export type Labels = Readonly<Record<string, string>> | undefined

export type Operator = '=' | '==' | '!=' | 'in' | 'notin' | 'exists' | '!' | 'gt' | 'lt'

export interface Requirement {
  readonly key: string
  readonly operator: Operator
  readonly values: readonly string[]
}

export interface Selector {
  /** True if the selector matches no object, whatever its labels. */
  readonly nothing: boolean
  /** All of them must match. Sorted by key. */
  readonly requirements: readonly Requirement[]
}

export type SelectorResult =
  | { readonly is: 'Ok'; readonly selector: Selector }
  | { readonly is: 'Failed'; readonly error: string }
export type RequirementResult =
  | { readonly is: 'Ok'; readonly requirement: Requirement }
  | { readonly is: 'Failed'; readonly error: string }

export const NOTHING: Selector = { nothing: true, requirements: [] }
export const EVERYTHING: Selector = { nothing: false, requirements: [] }

const EXPRESSION_OPERATORS: Readonly<Record<string, Operator>> = {
  In: 'in',
  NotIn: 'notin',
  Exists: 'exists',
  DoesNotExist: '!',
}

/**
 * Compiles a selector from the API. A missing selector matches nothing, an empty one everything.
 * The error has Kubernetes' own text.
 */
export function compileLabelSelector(selector: LabelSelector | null | undefined): SelectorResult {
  if (selector === undefined || selector === null) return { is: 'Ok', selector: NOTHING }
  const requirements: Requirement[] = []
  // Go iterates over the map in random order. Sorting makes sure that the same error is reported
  // each time.
  const labels = Object.entries(selector.matchLabels ?? {}).sort(([a], [b]) => compareUtf8(a, b))
  for (const [key, value] of labels) {
    const result = makeRequirement(key, '=', [value])
    if (result.is === 'Failed') return result
    requirements.push(result.requirement)
  }
  for (const { key, operator, values } of selector.matchExpressions ?? []) {
    const known = Object.hasOwn(EXPRESSION_OPERATORS, operator)
      ? EXPRESSION_OPERATORS[operator]
      : undefined
    if (known === undefined)
      return { is: 'Failed', error: `${goQuote(operator)} is not a valid label selector operator` }
    const result = makeRequirement(key, known, values ?? [])
    if (result.is === 'Failed') return result
    requirements.push(result.requirement)
  }
  return { is: 'Ok', selector: { nothing: false, requirements: sortByKey(requirements) } }
}

/**
 * Validates a requirement. Several errors are listed in brackets, as Kubernetes aggregates them.
 */
export function makeRequirement(
  key: string,
  operator: Operator,
  values: readonly string[],
): RequirementResult {
  const errors: string[] = []
  const keyErrors = validateLabelKey(key)
  if (keyErrors.length > 0)
    errors.push(`key: Invalid value: ${goQuote(key)}: ${keyErrors.join('; ')}`)
  const count = valueCountError(operator, values)
  if (count !== undefined)
    errors.push(
      `values: Invalid value: ${values.length === 0 ? 'null' : JSON.stringify(values)}: ${count}`,
    )
  for (const [i, value] of values.entries()) {
    if ((operator === 'gt' || operator === 'lt') && parseInt64(value) === undefined) {
      errors.push(
        `values[${i}]: Invalid value: ${goQuote(value)}: for 'Gt', 'Lt' operators, the value must be an integer`,
      )
    }
  }
  for (const [i, value] of values.entries()) {
    const valueErrors = validateLabelValue(value)
    if (valueErrors.length > 0)
      errors.push(
        `values[${i}][${key}]: Invalid value: ${goQuote(value)}: ${valueErrors.join('; ')}`,
      )
  }
  const distinct = [...new Set(errors)]
  if (distinct.length === 0) return { is: 'Ok', requirement: { key, operator, values } }
  return {
    is: 'Failed',
    error: distinct.length === 1 ? (distinct[0] ?? '') : `[${distinct.join(', ')}]`,
  }
}

/** Returns the selector with additional requirements. NOTHING stays unchanged. */
export function addRequirements(selector: Selector, ...more: readonly Requirement[]): Selector {
  if (selector.nothing) return selector
  return { nothing: false, requirements: sortByKey([...selector.requirements, ...more]) }
}

export function matchesSelector(selector: Selector, labels: Labels): boolean {
  return (
    !selector.nothing &&
    selector.requirements.every((requirement) => matchesRequirement(requirement, labels))
  )
}

/**
 * Formats the selector for kubectl and `?labelSelector=`, with sorted keys and values. Both
 * EVERYTHING and NOTHING give ''.
 */
export function formatSelector(selector: Selector): string {
  return selector.requirements.map(formatRequirement).join(',')
}

function matchesRequirement({ key, operator, values }: Requirement, labels: Labels): boolean {
  const value = labels !== undefined && Object.hasOwn(labels, key) ? labels[key] : undefined
  switch (operator) {
    case 'in':
    case '=':
    case '==':
      return value !== undefined && values.includes(value)
    case 'notin':
    case '!=':
      return value === undefined || !values.includes(value)
    case 'exists':
      return value !== undefined
    case '!':
      return value === undefined
    case 'gt':
    case 'lt': {
      const [label, bound] = [parseInt64(value), parseInt64(values[0])]
      if (label === undefined || bound === undefined) return false
      return operator === 'gt' ? label > bound : label < bound
    }
  }
}

function formatRequirement({ key, operator, values }: Requirement): string {
  const sorted = [...values].sort(compareUtf8).join(',')
  switch (operator) {
    case 'exists':
      return key
    case '!':
      return `!${key}`
    case 'in':
    case 'notin':
      return `${key} ${operator} (${sorted})`
    case 'gt':
      return `${key}>${sorted}`
    case 'lt':
      return `${key}<${sorted}`
    case '=':
    case '==':
    case '!=':
      return `${key}${operator}${sorted}`
  }
}

function valueCountError(operator: Operator, values: readonly string[]): string | undefined {
  switch (operator) {
    case 'in':
    case 'notin':
      return values.length === 0
        ? "for 'in', 'notin' operators, values set can't be empty"
        : undefined
    case '=':
    case '==':
    case '!=':
      return values.length === 1 ? undefined : 'exact-match compatibility requires one single value'
    case 'exists':
    case '!':
      return values.length === 0
        ? undefined
        : 'values set must be empty for exists and does not exist'
    case 'gt':
    case 'lt':
      return values.length === 1
        ? undefined
        : "for 'Gt', 'Lt' operators, exactly one value is required"
  }
}

function sortByKey(requirements: readonly Requirement[]): readonly Requirement[] {
  return [...requirements].sort((a, b) => compareUtf8(a.key, b.key))
}

const INT64_MAX = 2n ** 63n - 1n

function parseInt64(text: string | undefined): bigint | undefined {
  if (text === undefined || text.length > 32 || !/^[+-]?[0-9]+$/.test(text)) return undefined
  const value = BigInt(text.startsWith('+') ? text.slice(1) : text)
  return value > INT64_MAX || value < -INT64_MAX - 1n ? undefined : value
}

/** Checks whether objects meet the expectations of a gate, and describes the first difference. */
import type { Expectation, ObjectCheck } from '../../api/policy/gates-and-hooks.ts'
import type { Json, JsonObject } from '../../base/json.ts'
import { valuesAt } from '../../kube/objects/json-path.ts'
import { amountOf } from '../../kube/objects/quantity.ts'
import type { GateSeen } from '../../rollout/reconcile/questions.ts'

/** Maximum length of a value in a message. */
const MAX_SHOWN = 80

/** All objects must meet the expectations, and there must be at least one. */
export function evaluateObjects(check: ObjectCheck, objects: readonly JsonObject[]): GateSeen {
  if (objects.length === 0)
    return {
      is: 'verdict',
      met: false,
      message: `no object of kind ${check.of} matches the label selector`,
    }
  for (const object of objects) {
    for (const expectation of check.expect) {
      const mismatch =
        expectation.is === 'condition'
          ? conditionMismatch(expectation, object)
          : pathMismatch(expectation, object)
      if (mismatch !== undefined)
        return { is: 'verdict', met: false, message: `${nameOf(check, object)}: ${mismatch}` }
    }
  }
  return { is: 'verdict', met: true, message: '' }
}

function nameOf({ of }: ObjectCheck, object: JsonObject): string {
  const { name, namespace } = (object['metadata'] ?? {}) as { name?: string; namespace?: string }
  return `${of} ${namespace === undefined ? '' : `${namespace}/`}${name ?? ''}`
}

function conditionMismatch(
  wanted: Extract<Expectation, { is: 'condition' }>,
  object: JsonObject,
): string | undefined {
  const status = (object['status'] ?? {}) as { conditions?: unknown; observedGeneration?: unknown }
  const conditions = Array.isArray(status.conditions)
    ? (status.conditions as readonly Record<string, unknown>[])
    : []
  const found = conditions.find((condition) => condition?.['type'] === wanted.type)
  if (found === undefined) return `condition ${wanted.type} is missing`
  if (found['status'] !== wanted.status)
    return `condition ${wanted.type} is ${formatValue(found['status'] as Json)}, expected ${wanted.status}`
  // A condition that was written for an older spec does not count.
  const { generation } = (object['metadata'] ?? {}) as { generation?: unknown }
  const observed = found['observedGeneration'] ?? status.observedGeneration
  if (typeof generation === 'number' && typeof observed === 'number' && observed < generation)
    return (
      `condition ${wanted.type} is out of date: it was set for generation ${observed}, but the ` +
      `object is at generation ${generation}`
    )
  return undefined
}

function pathMismatch(
  { path, operator, values }: Extract<Expectation, { is: 'path' }>,
  object: JsonObject,
): string | undefined {
  const found = valuesAt(object, path)
  if (operator === 'absent')
    return found.length === 0 ? undefined : `field ${path.text} is set, but must be absent`
  if (found.length === 0) return `${path.text} is missing`
  if (operator === 'exists') return undefined
  for (const value of found) {
    const text = comparable(value)
    if (text === undefined)
      return (
        `field ${path.text} is a list or an object, but only a string, number or boolean can ` +
        'be compared'
      )
    const mismatch = comparisonMismatch(path.text, formatValue(value), operator, text, values)
    if (mismatch !== undefined) return mismatch
  }
  return undefined
}

function comparisonMismatch(
  field: string,
  shown: string,
  operator: string,
  text: string,
  values: readonly string[],
): string | undefined {
  const [wanted = ''] = values
  switch (operator) {
    case 'eq':
      return text === wanted ? undefined : `${field} is ${shown}, expected ${wanted}`
    case 'ne':
      return text !== wanted ? undefined : `field ${field} must not be ${shown}`
    case 'in':
      return values.includes(text)
        ? undefined
        : `${field} is ${shown}, expected one of ${values.join(', ')}`
    case 'notIn':
      return values.includes(text)
        ? `${field} is ${shown}, expected none of ${values.join(', ')}`
        : undefined
    default: {
      const [a, b] = [amountOf(text), amountOf(wanted)]
      if (a === undefined || b === undefined)
        return `cannot compare field ${field} (${shown}) with ${wanted}: both must be numbers`
      return compares(operator, a, b)
        ? undefined
        : `${field} is ${shown}, expected ${describeComparison(operator, wanted)}`
    }
  }
}

const COMPARISONS: Readonly<Record<string, string>> = {
  eq: 'exactly',
  ne: 'anything but',
  gt: 'more than',
  ge: 'at least',
  lt: 'less than',
  le: 'at most',
}

/** For example `at least 3`. */
export const describeComparison = (operator: string, value: string | number): string =>
  `${COMPARISONS[operator] ?? operator} ${value}`

/** Every comparison with NaN is false, also `ne`. */
export function compares(operator: string, a: number, b: number): boolean {
  if (Number.isNaN(a) || Number.isNaN(b)) return false
  switch (operator) {
    case 'eq':
      return a === b
    case 'ne':
      return a !== b
    case 'gt':
      return a > b
    case 'ge':
      return a >= b
    case 'lt':
      return a < b
    case 'le':
      return a <= b
    default:
      return false
  }
}

/** Returns the text that is compared; undefined for lists and objects. */
function comparable(value: Json): string | undefined {
  return typeof value === 'object' ? undefined : String(value)
}

function formatValue(value: Json | undefined): string {
  const text =
    value === undefined
      ? 'missing'
      : typeof value === 'string'
        ? value
        : (comparable(value) ?? JSON.stringify(value))
  return text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN)}…` : text
}

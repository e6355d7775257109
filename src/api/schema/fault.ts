/** A problem in one field of a Plan or RolloutPolicy. */
import { pathText } from '../../base/validation-error.ts'
import { compileLabelSelector } from '../../kube/objects/selector.ts'
import type { LabelSelector } from '../../kube/objects/types.ts'
import { suggestChoice } from './suggest.ts'

/** The keys and indexes that lead from an object to a field. */
export type FieldPath = readonly (string | number)[]

export interface Fault {
  readonly path: FieldPath
  readonly message: string
  /** What to do instead, as a sentence without a final period. */
  readonly fix?: string | undefined
}

/** Returns a fault whose message starts with the field. */
export const faultAt = (path: FieldPath, problem: string, fix?: string): Fault => ({
  path,
  message: `${pathText(path)}: ${problem}`,
  fix,
})

export const faultText = ({ message, fix }: Omit<Fault, 'path'>): string =>
  fix === undefined ? message : `${message}. ${fix}`

/** Returns the fix that names the value to write, in a form that is valid in YAML and JSON. */
export const useValue = (value: unknown): string | undefined =>
  value === undefined ? undefined : `Use ${JSON.stringify(value)}`

const OPERATORS = ['In', 'NotIn', 'Exists', 'DoesNotExist']

export function selectorFaults(
  path: FieldPath,
  selector: LabelSelector | undefined,
): readonly Fault[] {
  const compiled = compileLabelSelector(selector)
  if (compiled.is === 'Ok') return []
  const terms = selector?.matchExpressions ?? []
  const index = terms.findIndex(
    (term) => compileLabelSelector({ matchExpressions: [term] }).is === 'Failed',
  )
  const { operator } = terms[index] ?? {}
  const fault = faultAt(path, compiled.error)
  if (
    operator === undefined ||
    compileLabelSelector({ ...selector, matchExpressions: [] }).is === 'Failed'
  )
    return [fault]
  const term = [...path, 'matchExpressions', index]
  if (OPERATORS.includes(operator)) return [{ ...fault, path: term }]
  const fix = useValue(suggestChoice(operator, OPERATORS)) ?? `Use one of ${OPERATORS.join(', ')}`
  return [{ ...fault, path: [...term, 'operator'], fix }]
}

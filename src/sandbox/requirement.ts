/**
 * What a label or field selector requires of one value, with the operators of
 * `NodeSelectorRequirement`.
 */
export interface ValueRequirement {
  readonly operator: string
  readonly values?: readonly string[]
}

/**
 * Returns true when the value meets the requirement. `value` is undefined when the key is missing.
 * An unknown operator is never met.
 */
export function meets(
  { operator, values = [] }: ValueRequirement,
  value: string | undefined,
): boolean {
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value)
    case 'NotIn':
      return value === undefined || !values.includes(value)
    case 'Exists':
      return value !== undefined
    case 'DoesNotExist':
      return value === undefined
    case 'Gt':
      return value !== undefined && Number(value) > Number(values[0])
    case 'Lt':
      return value !== undefined && Number(value) < Number(values[0])
    default:
      return false
  }
}

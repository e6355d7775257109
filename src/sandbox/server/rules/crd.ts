import type { JsonObject } from '../../../base/json.ts'
import { arrayOf, asText, isJsonObject, objectOf } from '../json.ts'
import { CelError, compile } from '../cel.ts'
import type { Cause } from '../status.ts'
import { immutable, required, invalidValueCause } from './causes.ts'

/**
 * Validates a CustomResourceDefinition. Covers only mistakes that are likely in a hand-written one.
 */
export function validateCrd(object: JsonObject, old: JsonObject | undefined): readonly Cause[] {
  const causes: Cause[] = []
  const spec = objectOf(object['spec'])
  const names = objectOf(spec['names'])
  const name = objectOf(object['metadata'])['name']
  for (const field of ['plural', 'kind'] as const)
    if (typeof names[field] !== 'string' || names[field] === '')
      causes.push(required(`spec.names.${field}`))
  if (typeof spec['group'] !== 'string' || spec['group'] === '') causes.push(required('spec.group'))
  if (causes.length === 0 && name !== `${asText(names['plural'])}.${asText(spec['group'])}`)
    causes.push(
      invalidValueCause('metadata.name', name, 'must be spec.names.plural+"."+spec.group'),
    )
  if (spec['scope'] !== 'Namespaced' && spec['scope'] !== 'Cluster')
    causes.push({
      reason: 'FieldValueNotSupported',
      message: `Unsupported value: "${asText(spec['scope'])}": supported values: "Cluster", "Namespaced"`,
      field: 'spec.scope',
    })
  if (old !== undefined)
    for (const field of ['scope', 'group'] as const)
      if (spec[field] !== objectOf(old['spec'])[field])
        causes.push(immutable(`spec.${field}`, spec[field]))
  const versions = arrayOf(spec['versions']).map(objectOf)
  if (versions.filter((version) => version['storage'] === true).length !== 1)
    causes.push(
      invalidValueCause(
        'spec.versions',
        spec['versions'],
        'must have exactly one version marked as storage version',
      ),
      invalidValueCause('status.storedVersions', null, 'must have at least one stored version'),
    )
  versions.forEach((version, index) => {
    const field = `spec.versions[${index}].schema.openAPIV3Schema`
    const schema = objectOf(version['schema'])['openAPIV3Schema']
    if (!isJsonObject(schema)) causes.push(required(field, 'schemas are required'))
    // With a single version, the real server reports the path of the former field
    // `spec.validation`.
    else
      causes.push(
        ...validateStructure(
          schema,
          versions.length === 1 ? 'spec.validation.openAPIV3Schema' : field,
          true,
        ),
      )
  })
  return causes
}

/**
 * In a structural schema, every field has a type, unless it is an int-or-string or preserves
 * unknown fields.
 */
function validateStructure(schema: JsonObject, field: string, root: boolean): readonly Cause[] {
  const causes: Cause[] = []
  const free =
    schema['x-kubernetes-int-or-string'] === true ||
    schema['x-kubernetes-preserve-unknown-fields'] === true
  if (root && schema['type'] !== 'object')
    causes.push(invalidValueCause(`${field}.type`, schema['type'], 'must be object at the root'))
  if (schema['properties'] !== undefined && schema['additionalProperties'] !== undefined)
    causes.push({
      reason: 'FieldValueForbidden',
      message: 'Forbidden: additionalProperties and properties are mutual exclusive',
      field: `${field}.additionalProperties`,
    })
  for (const [key, child] of Object.entries(objectOf(schema['properties'])))
    causes.push(...validateStructure(objectOf(child), `${field}.properties[${key}]`, false))
  if (schema['type'] === 'array' && !isJsonObject(schema['items']))
    causes.push(required(`${field}.items`, 'must be specified'))
  if (isJsonObject(schema['items']))
    causes.push(...validateStructure(schema['items'], `${field}.items`, false))
  if (isJsonObject(schema['additionalProperties']))
    causes.push(
      ...validateStructure(schema['additionalProperties'], `${field}.additionalProperties`, false),
    )
  if (typeof schema['type'] !== 'string' && !free)
    causes.push(required(`${field}.type`, 'must not be empty for specified object fields'))
  arrayOf(schema['x-kubernetes-validations']).forEach((each, index) => {
    try {
      compile(asText(objectOf(each)['rule']))
    } catch (error) {
      if (!(error instanceof CelError)) throw error
      causes.push(
        invalidValueCause(
          `${field}.x-kubernetes-validations[${index}].rule`,
          each,
          `compilation failed: ${error.message}`,
        ),
      )
    }
  })
  return causes
}

/** The fields of the CRDs and the values of the Helm chart. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import type { Surface } from './surface.ts'

export interface Schema {
  readonly type?: string | readonly string[]
  readonly 'x-kubernetes-int-or-string'?: boolean
  readonly enum?: readonly unknown[]
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly additionalProperties?: Schema | boolean
  readonly items?: Schema
}

interface Crd {
  readonly apiVersion: string
  readonly metadata: { readonly name: string }
  readonly kind: string
  readonly spec: {
    readonly group: string
    readonly scope: string
    readonly names: {
      readonly kind: string
      readonly plural: string
      readonly shortNames?: readonly string[]
    }
    readonly versions: readonly {
      readonly name: string
      readonly served: boolean
      readonly schema: { readonly openAPIV3Schema: Schema }
    }[]
  }
}

export const readCrds = (release: string): Crd[] =>
  readdirSync(join(release, 'crds'))
    .filter((name) => name.endsWith('.yaml'))
    .map((name) => parse(readFileSync(join(release, 'crds', name), 'utf8')) as Crd)
    .filter(({ kind }) => kind === 'CustomResourceDefinition')

export function recordSchemas(
  release: string,
  earlier: Surface,
): Pick<Surface, 'crd' | 'helm value'> {
  const chart = join(release, 'charts/drover/values.schema.json')
  const values = existsSync(chart) ? (JSON.parse(readFileSync(chart, 'utf8')) as Schema) : undefined
  return {
    crd: readCrds(release).flatMap((crd) => crdEntries(crd, earlier.crd)),
    'helm value':
      values === undefined ? [] : schemaEntries(values, 'values', earlier['helm value']),
  }
}

function crdEntries(
  { spec: { group, scope, names, versions } }: Crd,
  earlier: readonly string[],
): string[] {
  return [
    ...[names.plural, ...(names.shortNames ?? [])].map(
      (name) => `${names.kind} is served as ${name}.${group} (${scope})`,
    ),
    ...versions
      .filter(({ served }) => served)
      .flatMap(({ name, schema }) =>
        schemaEntries(schema.openAPIV3Schema, `${names.kind}/${name}`, earlier),
      ),
  ]
}

/**
 * @param earlier entries of earlier releases, which a schema that requires fewer fields still
 *   satisfies
 */
export function schemaEntries(schema: Schema, path: string, earlier: readonly string[]): string[] {
  const { properties, additionalProperties, items } = schema
  const types =
    schema['x-kubernetes-int-or-string'] === true
      ? ['integer', 'string']
      : [schema.type ?? 'any'].flat()
  return [
    ...types.map((type) => `${path} (${type})`),
    ...(schema.enum ?? []).map((value) => `${path} accepts ${String(value)}`),
    ...(properties === undefined ? [] : requirements(schema.required ?? [], path, earlier)),
    ...Object.entries(properties ?? {}).flatMap(([name, child]) =>
      schemaEntries(child, `${path}.${name}`, earlier),
    ),
    ...(typeof additionalProperties === 'object'
      ? schemaEntries(additionalProperties, `${path}.*`, earlier)
      : []),
    ...(items === undefined ? [] : schemaEntries(items, `${path}[]`, earlier)),
  ]
}

/**
 * One entry for each object, so that a new required field breaks it just as an old field that
 * becomes required does.
 */
function requirements(
  required: readonly string[],
  path: string,
  earlier: readonly string[],
): string[] {
  const prefix = `${path} requires no fields`
  const own = required.length === 0 ? prefix : `${prefix} except ${required.toSorted().join(' ')}`
  const satisfied = earlier.filter((entry) => {
    if (!entry.startsWith(prefix)) return false
    const allowed = entry.slice(`${prefix} except `.length).split(' ')
    return required.every((name) => allowed.includes(name))
  })
  return [own, ...satisfied]
}

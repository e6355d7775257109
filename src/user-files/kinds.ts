/** The kinds that Drover reads from files, and how to tell a typo from an unrelated object. */
import { planCRD } from '../api/plan/crd.ts'
import { policyCRD } from '../api/policy/crd-policy.ts'
import {
  integer,
  list,
  object,
  type Schema,
  text,
  textMap,
  trueOrFalse,
} from '../api/schema/crd-parts.ts'
import { isObject, type JsonObject } from '../base/json.ts'
import { nearestName } from '../cli/nearest-name.ts'
import type { Manifest } from './manifest.ts'

export interface ManifestKind {
  readonly kind: Exclude<Manifest['type'], 'other'>
  readonly apiVersion: string
  readonly schema: Schema
}

const texts = (names: string): Record<string, Schema> =>
  Object.fromEntries(names.split(' ').map((name) => [name, text()]))

/** ObjectMeta of k8s.io/apimachinery, which the schema of a CRD leaves out. */
const METADATA = object('', {
  ...texts('name generateName namespace selfLink uid resourceVersion'),
  ...texts('creationTimestamp deletionTimestamp'),
  generation: integer(),
  deletionGracePeriodSeconds: integer(),
  labels: textMap(''),
  annotations: textMap(''),
  finalizers: list('', text()),
  ownerReferences: list(
    '',
    object(
      '',
      {
        ...texts('apiVersion kind name uid'),
        controller: trueOrFalse(),
        blockOwnerDeletion: trueOrFalse(),
      },
      { required: ['apiVersion', 'kind', 'name', 'uid'] },
    ),
  ),
  managedFields: list(
    '',
    object('', {
      ...texts('manager operation apiVersion time fieldsType subresource'),
      fieldsV1: { type: 'object' },
    }),
  ),
})

function kindOf({ spec }: typeof planCRD | typeof policyCRD): ManifestKind {
  const [{ name, schema }] = spec.versions
  const root = schema.openAPIV3Schema
  return {
    kind: spec.names.kind,
    apiVersion: `${spec.group}/${name}`,
    schema: { ...root, properties: { ...root.properties, metadata: METADATA } },
  }
}

const KINDS: readonly ManifestKind[] = [
  kindOf(planCRD),
  kindOf(policyCRD),
  {
    kind: 'Secret',
    apiVersion: 'v1',
    schema: object('', {
      ...texts('apiVersion kind type'),
      metadata: METADATA,
      immutable: trueOrFalse(),
      data: textMap(''),
      stringData: textMap(''),
    }),
  },
]

export const isKnownKind = (name: string): boolean => KINDS.some(({ kind }) => kind === name)

const groupOf = (apiVersion: string): string => apiVersion.replace(/\/?(?:\bv\d\w*)?$/i, '')

/**
 * Returns the kind that an object is or was meant to be. Other projects also have a kind named
 * Plan, so in a group of its own, an object counts only if its spec looks like Drover's.
 */
export function intendedKind(
  apiVersion: string,
  kind: string,
  value: JsonObject,
): ManifestKind | undefined {
  const group = groupOf(apiVersion.slice(0, 300))
  const byGroup = KINDS.find(
    (known) => known.kind !== 'Secret' && nearestName(group, [groupOf(known.apiVersion)]),
  )
  const byKind = KINDS.find((known) => nearestName(kind, [known.kind]))
  // Other projects have similar groups, such as grove.io.
  if (byKind === undefined)
    return byGroup && (groupOf(byGroup.apiVersion) === group || hasSpecOf(byGroup, value))
      ? byGroup
      : undefined
  const isForeign = group.includes('.') && byGroup === undefined && !hasSpecOf(byKind, value)
  return isForeign ? undefined : byKind
}

function hasSpecOf({ schema }: ManifestKind, { spec }: JsonObject): boolean {
  const fields = isObject(spec) ? Object.keys(spec) : []
  const known = schema.properties?.['spec']?.properties ?? {}
  return fields.filter((field) => Object.hasOwn(known, field)).length > fields.length / 2
}

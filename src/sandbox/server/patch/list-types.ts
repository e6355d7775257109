import type { Json, JsonObject } from '../../../base/json.ts'
import { arrayOf, isJsonObject, objectOf } from '../json.ts'
import type { Resource } from '../types.ts'

/** How a list merges: as one value, as a set of scalars, or item by item, matched by these keys. */
export type ListType =
  | { readonly is: 'atomic' }
  | { readonly is: 'set' }
  | { readonly is: 'map'; readonly keys: readonly string[] }

/** How the value at a path of an object merges. `child` and `item` lead to the values in it. */
export interface Place {
  child(key: string): Place
  readonly item: Place
  readonly list: ListType
  /** Whether a map or struct is owned and replaced as a whole. */
  readonly atomic: boolean
  /**
   * Whether the value can be owned separately from its contents: true for maps and lists, false for
   * structs.
   */
  readonly member: boolean
}

const atomicList: ListType = { is: 'atomic' }
const setList: ListType = { is: 'set' }
const byKeys = (...keys: readonly string[]): ListType => ({ is: 'map', keys })

/**
 * Lists of the built-in types, by field name. In the real schema, each of them has the same type
 * wherever it occurs.
 */
const builtInLists: Readonly<Record<string, ListType>> = {
  containers: byKeys('name'),
  initContainers: byKeys('name'),
  ephemeralContainers: byKeys('name'),
  volumes: byKeys('name'),
  env: byKeys('name'),
  volumeMounts: byKeys('mountPath'),
  volumeDevices: byKeys('devicePath'),
  conditions: byKeys('type'),
  addresses: byKeys('type'),
  ownerReferences: byKeys('uid'),
  imagePullSecrets: byKeys('name'),
  secrets: byKeys('name'),
  hostAliases: byKeys('ip'),
  topologySpreadConstraints: byKeys('topologyKey', 'whenUnsatisfiable'),
  podIPs: byKeys('ip'),
  volumesAttached: byKeys('name'),
  resourceClaims: byKeys('name'),
  finalizers: setList,
  podCIDRs: setList,
}

const builtInMaps = new Set([
  'labels',
  'annotations',
  'matchLabels',
  'nodeSelector',
  'data',
  'binaryData',
  'stringData',
  'limits',
  'requests',
  'capacity',
  'allocatable',
  'disruptedPods',
])

const atomicStructs = new Set([
  'nodeSelectorTerms',
  'selector',
  'resourceFieldRef',
  'fieldRef',
  'secretKeyRef',
  'configMapKeyRef',
  'scaleTargetRef',
])

export function placeOf(resource: Resource): Place {
  if (resource.custom === undefined) return builtInPlace(resource.kind, '', '')
  return customPlace(resource.custom.schema, true)
}

function builtInPlace(kind: string, parent: string, field: string): Place {
  const below = new Map<string, Place>()
  const child = (key: string): Place => {
    let place = below.get(key)
    if (place === undefined) below.set(key, (place = builtInPlace(kind, field, key)))
    return place
  }
  return {
    child,
    get item() {
      return child('')
    },
    list:
      field === 'ports'
        ? parent === '' || kind !== 'Service'
          ? portsOf(kind)
          : byKeys('port', 'protocol')
        : (builtInLists[field] ?? atomicList),
    member:
      builtInMaps.has(field) ||
      (builtInLists[field] !== undefined && field !== 'containers') ||
      field === 'ports',
    // Check the parent, too, because a label can have the same name.
    atomic:
      atomicStructs.has(field) &&
      (parent === 'spec' || parent === 'valueFrom') &&
      kind !== 'Service' &&
      kind !== 'ReplicationController',
  }
}

function portsOf(kind: string): ListType {
  return kind === 'Service' ? byKeys('port', 'protocol') : byKeys('containerPort', 'protocol')
}

const metadataPlace = builtInPlace('', '', 'metadata')

function customPlace(schema: Json | undefined, root: boolean): Place {
  const node: JsonObject = objectOf(schema)
  return {
    child(key) {
      if (root && key === 'metadata') return metadataPlace
      const properties = objectOf(node['properties'])
      if (properties[key] !== undefined) return customPlace(properties[key], false)
      return customPlace(
        isJsonObject(node['additionalProperties']) ? node['additionalProperties'] : undefined,
        false,
      )
    },
    get item() {
      return customPlace(node['items'], false)
    },
    list: listTypeOf(node),
    member:
      node['type'] === 'array' ||
      isJsonObject(node['additionalProperties']) ||
      node['x-kubernetes-preserve-unknown-fields'] === true ||
      schema === undefined,
    atomic: node['x-kubernetes-map-type'] === 'atomic',
  }
}

function listTypeOf(node: JsonObject): ListType {
  const type = node['x-kubernetes-list-type']
  if (type === 'set') return setList
  if (type === 'map') return byKeys(...arrayOf(node['x-kubernetes-list-map-keys']).map(String))
  return atomicList
}

const keyDefaults: Readonly<Record<string, Json>> = { protocol: 'TCP' }

/**
 * The keys of a list item with their values, as JSON in the format of `fieldsV1`; undefined when
 * one is missing.
 */
export function keyOfItem(item: Json, keys: readonly string[]): string | undefined {
  if (!isJsonObject(item)) return undefined
  const values: Record<string, Json> = {}
  for (const key of [...keys].sort()) {
    const value = item[key] ?? keyDefaults[key]
    if (value === undefined) return undefined
    values[key] = value
  }
  return JSON.stringify(values)
}

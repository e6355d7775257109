/**
 * Keeps an update from undoing what users have changed. The API server records who has set each
 * field, in the format that "Server-Side Apply" in the Kubernetes documentation describes.
 */
import { isObject, type JsonObject } from '../../base/json.ts'
import { covers } from '../../controller/public/installation.ts'
import type { InstallObject } from './manifest.ts'

export const INSTALL_FIELD_MANAGER = 'drover-install'

/** One tree for each other program that has written to the object. */
export const fieldsOfOthers = ({ metadata }: InstallObject): readonly JsonObject[] =>
  (metadata.managedFields ?? []).flatMap(({ manager, fieldsV1 }) =>
    manager !== INSTALL_FIELD_MANAGER && isObject(fieldsV1) ? [fieldsV1] : [],
  )

export interface Reduced {
  readonly object: InstallObject
  /** The paths of the omitted fields whose value in the cluster differs. */
  readonly differing: readonly string[]
}

export function withoutFieldsOfOthers(wanted: InstallObject, live: InstallObject): Reduced {
  const object = JSON.parse(JSON.stringify(wanted)) as InstallObject
  const differing = fieldsOfOthers(live).flatMap((fields) => omit(object, live, fields, ''))
  return { object, differing }
}

/** Deletes the fields from `wanted`, except the keys that identify it in a list. */
function omit(
  wanted: unknown,
  live: unknown,
  fields: JsonObject,
  path: string,
  identity: JsonObject = {},
): string[] {
  return Object.entries(fields).flatMap(([entry, below]) => {
    const [type, name] = [entry.slice(0, 2), entry.slice(2)]
    if (!isObject(below)) return []
    if (type === 'k:') {
      const keys = JSON.parse(name) as JsonObject
      const label = `${path}[${String(Object.values(keys)[0] as string | number)}]`
      return omit(itemIn(wanted, keys), itemIn(live, keys), below, label, keys)
    }
    if (type !== 'f:' || !isObject(wanted) || !(name in wanted) || name in identity) return []
    const [own, theirs] = [wanted[name], isObject(live) ? live[name] : undefined]
    if (Object.keys(below).length > 0) return omit(own, theirs, below, `${path}.${name}`)
    Reflect.deleteProperty(wanted, name)
    return covers(theirs, own) ? [] : [`${path}.${name}`]
  })
}

/** A manifest may leave out a key that has a default, such as the protocol of a port. */
const itemIn = (list: unknown, keys: JsonObject): unknown =>
  Array.isArray(list)
    ? list.find(
        (item) =>
          isObject(item) &&
          Object.entries(keys).every(([key, value]) => (item[key] ?? value) === value),
      )
    : undefined

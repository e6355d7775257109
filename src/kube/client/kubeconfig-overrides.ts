/**
 * When two kubeconfigs have a cluster or user of the same name, kubectl uses the first. That may be
 * an override, as for a tunnel, or a collision between the files of different clusters.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Entries } from './kubeconfig-file.ts'

export interface FileEntries extends Entries {
  readonly file: string
}

type Kind = 'cluster' | 'user'

/** An earlier file has another entry of the same name, and contexts of its own. */
export interface Clash {
  readonly is: 'Override' | 'Collision'
  readonly kind: Kind
  readonly name: string
  readonly firstFile: string
  readonly ownFile: string
  /** The contexts of the first file that use its entry. */
  readonly usedBy: readonly string[]
}

/** What RKE2 and K3s call every entry. */
const STOCK_NAME = 'default'

/** The cluster decides before the user, because credentials belong to an address. */
export function clashOf(
  context: string,
  own: FileEntries,
  earlier: readonly FileEntries[],
): Clash | undefined {
  const names = own.contexts.get(context) ?? {}
  const ownCluster = own.clusters.get(names.cluster ?? '')
  for (const kind of ['cluster', 'user'] as const) {
    const name = names[kind] ?? ''
    const entryIn = (source: Entries): unknown => source[`${kind}s`].get(name)
    const first = earlier.find((source) => entryIn(source) !== undefined)
    if (first === undefined || entryIn(own) === undefined) continue
    if (isDeepStrictEqual(entryIn(first), entryIn(own))) continue
    // A file without contexts is there only to override.
    if (first.contexts.size === 0) continue
    const users = [...first.contexts].filter(([, entry]) => entry[kind] === name)
    const clusters = users.map(([, { cluster = '' }]) => first.clusters.get(cluster))
    // A token or a credential plugin may be valid in many clusters.
    const isForOneCluster = kind === 'cluster' || hasCertificate(entryIn(first))
    const isForAnother =
      isForOneCluster &&
      clusters.length > 0 &&
      clusters.every((one) => areUnrelated(one, ownCluster))
    const is = name === STOCK_NAME || isForAnother ? 'Collision' : 'Override'
    return {
      is,
      kind,
      name,
      firstFile: first.file,
      ownFile: own.file,
      usedBy: users.map(([user]) => user),
    }
  }
  return undefined
}

const fieldOf = (entry: unknown, field: string): unknown =>
  (Object(entry) as Record<string, unknown>)[field]

const hasCertificate = (user: unknown): boolean => Boolean(fieldOf(user, 'client-certificate-data'))

/** A tunnel changes only the address, and a rotation only the certificate authority. */
const areUnrelated = (a: unknown, b: unknown): boolean =>
  ['server', 'certificate-authority-data'].every((field) => {
    const values = [fieldOf(a, field), fieldOf(b, field)]
    return values.every(Boolean) && values[0] !== values[1]
  })

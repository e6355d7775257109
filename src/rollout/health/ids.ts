/**
 * The IDs of components: `Node/agent-1`, `Pod/kube-proxy-agent-1`, `Gate/alerts`,
 * `Deployment/coredns` in kube-system, and `DaemonSet/calico-system/calico-node` elsewhere.
 */
import { createHash } from 'node:crypto'
import { COMPONENTS } from '../../kube/objects/node-config.ts'
import type { ObjectName } from '../reconcile/add-ons.ts'

/** Stands for the charts of a release until their Jobs have had time to appear. */
export const NEW_CHARTS = 'Charts'

/** The Plan's state has a bounded size. */
const MAX_ID_LENGTH = 80

/** A longer limit, so that the ID of each static pod has room for a hostname of 63 characters. */
const MAX_NODE_ID_LENGTH = 'Pod/cloud-controller-manager-'.length + 63

export const shortened = (id: string): string =>
  id.slice(0, nodeNameOf(id) === undefined ? MAX_ID_LENGTH : MAX_NODE_ID_LENGTH)

/** Stands for a name in a long stored list. */
export const shortDigest = (name: string): string =>
  createHash('sha256').update(name).digest('base64url').slice(0, 6)

export const idOf = ({ kind, namespace, name }: ObjectName): string =>
  shortened(namespace === undefined ? `${kind}/${name}` : `${kind}/${namespace}/${name}`)

export function parseID(id: string): Readonly<Record<'kind' | 'namespace' | 'name', string>> {
  const [kind = '', ...path] = id.split('/')
  const [name = '', namespace = 'kube-system'] = path.toReversed()
  return { kind, namespace, name }
}

export const isGate = (id: string): boolean => id.startsWith('Gate/')

export const isChart = (id: string): boolean => id === NEW_CHARTS || id.startsWith('Job/')

const ON_NODE = new RegExp(`^(?:Node/|Pod/(?:${COMPONENTS.join('|')})-)(.*)`)

/** Undefined unless the component is a node or a static pod. */
export const nodeNameOf = (id: string): string | undefined => ON_NODE.exec(id)?.[1]

export const isAddOn = (id: string): boolean => !isGate(id) && nodeNameOf(id) === undefined

/** A pattern without a namespace applies to all, and one for a node also to its static pods. */
export function isIgnored(id: string, patterns: readonly string[]): boolean {
  const { kind, namespace, name } = parseID(id)
  const node = nodeNameOf(id)
  const forms = [
    `${kind}/${name}`,
    node === undefined ? `${kind}/${namespace}/${name}` : `Node/${node}`,
  ]
  return patterns.some(
    (pattern) =>
      shortened(pattern) === id ||
      forms.some((form) => partsOf(form) === partsOf(pattern) && matches(form, pattern)),
  )
}

const partsOf = (name: string): number => name.split('/').length

/** `*` stands for any text. A regular expression could take exponential time. */
function matches(text: string, pattern: string): boolean {
  const [first = '', ...middle] = pattern.split('*')
  const last = middle.pop()
  if (last === undefined) return text === pattern
  if (!text.startsWith(first)) return false
  let rest = text.slice(first.length)
  for (const part of middle) {
    const index = rest.indexOf(part)
    if (index === -1) return false
    rest = rest.slice(index + part.length)
  }
  return rest.endsWith(last)
}

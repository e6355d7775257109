/**
 * Decides which node a hostname belongs to. `status.applying` names nodes by their label
 * kubernetes.io/hostname, and a kubelet may give its Node any value of it, also that of another
 * node.
 */
import { isLabeledServer } from './node.ts'
import type { NodeView } from './cluster-state.ts'

/**
 * Returns the nodes, each with a hostname of its own. A hostname belongs to the node with that
 * name, else to a server, else to the oldest node that carries it. Other nodes lose it: they get
 * `hostnameOwner`, and are known by their own names.
 */
export function settleHostnames(nodes: readonly NodeView[]): readonly NodeView[] {
  const owners = new Map(nodes.map((node) => [node.name, node]))
  let disputed = false
  for (const node of nodes) {
    const { hostname = '', name } = node
    if (hostname === '' || hostname === name) continue
    const other = owners.get(hostname)
    if (other !== undefined) disputed = true
    if (other === undefined || (other.name !== hostname && hasBetterClaimToHostname(node, other)))
      owners.set(hostname, node)
  }
  // Avoids copying thousands of nodes in every reconcile.
  if (!disputed) return nodes
  return nodes.map((node) => {
    const owner = owners.get(node.hostname ?? '')
    return owner === undefined || owner === node
      ? node
      : { ...node, hostname: undefined, hostnameOwner: owner.name }
  })
}

/**
 * Kubelets cannot give themselves the role label of a server, nor change when their Node was
 * created.
 */
function hasBetterClaimToHostname(a: NodeView, b: NodeView): boolean {
  if (isLabeledServer(a) !== isLabeledServer(b)) return isLabeledServer(a)
  return a.createdAt === b.createdAt ? a.name < b.name : a.createdAt < b.createdAt
}

/** Finds the static pods of RKE2 that are down, on all nodes. */
import { parseVersion } from '../../api/releases/version.ts'
import { cachedByObject } from '../../base/cached.ts'
import type { NodeView, StaticPodView } from '../reconcile/cluster-state.ts'
import { componentsOf, podDown } from '../reconcile/control-plane.ts'
import { isLinuxMachine, isTrustedApiServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { isDisabled, LATE_COMPONENTS, type LateComponent } from '../reconcile/static-pods.ts'

export interface DownPod {
  readonly node: NodeView
  readonly name: string
  readonly message: string
}

/** All static pods that are not Ready, or that a node lacks although others of its kind run them. */
export function staticPodsDown(reconcile: Reconcile): readonly DownPod[] {
  const { cluster, servers } = reconcile
  const found: DownPod[] = []
  const check = (node: NodeView, name: string, pod: StaticPodView | undefined): void => {
    const message = podDown(name, pod)
    if (message !== undefined) found.push({ node, name, message })
  }
  for (const node of servers)
    for (const [name, pod] of componentsOf(node, reconcile)) check(node, name, pod)
  for (const component of componentsInUse(cluster.staticPods)) {
    const nodes = component === 'kube-proxy' ? cluster.nodes : servers.filter(isTrustedApiServer)
    for (const node of nodes) {
      const pod = reconcile.staticPod(node.name, component)
      if (pod === undefined ? shouldRun(component, node, reconcile) : !pod.ready)
        check(node, `${component}-${node.name}`, pod)
    }
  }
  return found
}

const componentsInUse = cachedByObject((pods: readonly StaticPodView[]) =>
  LATE_COMPONENTS.filter((component) => pods.some((pod) => pod.component === component)),
)

const shouldRun = (component: LateComponent, node: NodeView, reconcile: Reconcile): boolean =>
  isLinuxMachine(node) &&
  parseVersion(node.kubeletVersion)?.distribution === 'rke2' &&
  !isDisabled(component, node, reconcile)

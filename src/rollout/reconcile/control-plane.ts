/**
 * The control plane of an RKE2 server: etcd and the API server, which run as static pods. After an
 * upgrade the kubelet reports the new version first. Then it stops them, pulls their images if they
 * are missing, and starts them anew; meanwhile the Node reads Ready. K3s runs everything in one
 * process, which reports the new version when etcd and the API server are back.
 */
import type { Work } from '../../api/record.ts'
import { compareVersionTexts, parseVersion } from '../../api/version.ts'
import { parseImage } from '../../kube/objects/image.ts'
import { isLabeledServer, runsRole } from './node.ts'
import type { Reconcile } from './reconcile.ts'
import type { Component, NodeView, StaticPodView } from './cluster-state.ts'

const COMPONENTS: readonly Component[] = ['etcd', 'kube-apiserver']

/** Why a part of the server's control plane is away; undefined when all parts are Ready. */
export function partAway(
  node: NodeView,
  reconcile: Pick<Reconcile, 'staticPod'>,
): string | undefined {
  for (const [name, pod] of partsOf(node, reconcile)) {
    if (pod === undefined) return `pod ${name} is missing`
    if (!pod.ready) return `pod ${name} is not Ready${waitingText(pod)}`
  }
  return undefined
}

/**
 * Like `partAway`, for a server that has been upgraded: its new kubelet has taken over each part,
 * and the API server has the kubelet's release. `before`: the server at the start of its upgrade,
 * if that is known.
 */
export function partNotBack(
  node: NodeView,
  before: Work['server'],
  reconcile: Reconcile,
): string | undefined {
  for (const [name, pod] of partsOf(node, reconcile)) {
    if (pod === undefined) continue
    const revision = before?.[pod.component]
    const release = releaseOf(pod)
    if (revision !== undefined) {
      if (revision === pod.revision && isRestarted(node, before))
        return `pod ${name} is still that of the old kubelet`
    } else if (
      pod.component === 'kube-apiserver' &&
      release !== undefined &&
      !hasKubeletRelease(pod, node)
    )
      return `pod ${name} still runs ${release}`
  }
  return partAway(node, reconcile)
}

/** What tells the server's new static pods from the old ones. */
export function serverBefore(node: NodeView, reconcile: Reconcile): NonNullable<Work['server']> {
  const revisions = partsOf(node, reconcile).flatMap(([, pod]) => {
    // The new API server is known by its release, unless its image is pinned to another one.
    if (pod === undefined || (pod.component === 'kube-apiserver' && hasKubeletRelease(pod, node)))
      return []
    return [[pod.component, pod.revision]]
  })
  return { bootID: node.bootID, version: node.kubeletVersion, ...Object.fromEntries(revisions) }
}

/** The kubelet that runs now is another one than at the start of the upgrade. */
const isRestarted = (node: NodeView, before: Work['server']): boolean =>
  before?.version !== node.kubeletVersion || before.bootID !== node.bootID

function partsOf(
  node: NodeView,
  reconcile: Pick<Reconcile, 'staticPod'>,
): readonly (readonly [name: string, pod: StaticPodView | undefined])[] {
  if (parseVersion(node.kubeletVersion)?.distribution !== 'rke2') return []
  const parts = COMPONENTS.filter((component) =>
    runsRole(node, component === 'etcd' ? 'etcd' : 'controlPlane'),
  ).map(
    (component) =>
      [`${component}-${node.name}`, reconcile.staticPod(node.name, component)] as const,
  )
  // A worker that once was a server may still report a role. Its pods would never come.
  return isLabeledServer(node) ? parts : parts.filter(([, pod]) => pod !== undefined)
}

/** Images of RKE2 are tagged such as `v1.33.4-rke2r1-build20250819`. */
const releaseOf = ({ image }: StaticPodView): string | undefined =>
  /^v\d+\.\d+\.\d+-rke2r\d+/.exec(parseImage(image)?.tag ?? '')?.[0]

const hasKubeletRelease = (pod: StaticPodView, { kubeletVersion }: NodeView): boolean =>
  compareVersionTexts(releaseOf(pod) ?? '', kubeletVersion) === 0

const waitingText = ({ waiting }: StaticPodView): string =>
  waiting === undefined
    ? ''
    : `: ${waiting.reason}${waiting.message === '' ? '' : `, ${waiting.message}`}`

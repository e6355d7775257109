/**
 * The control plane of an RKE2 server: etcd and the API server, which run as static pods. After an
 * upgrade the kubelet reports the new version first. Then it stops them, pulls their images if they
 * are missing, and starts them again; meanwhile the Node stays Ready. K3s runs everything in one
 * process, which reports the new version when etcd and the API server are back.
 */
import { compareVersionTexts, parseVersion } from '../../api/releases/version.ts'
import type { Work } from '../../api/state/record.ts'
import { parseImage } from '../../kube/objects/image.ts'
import type { NodeView, StaticPodView } from './cluster-state.ts'
import { isLabeledServer, runsRole } from './node.ts'
import type { Reconcile } from './reconcile.ts'

const CORE_COMPONENTS = ['etcd', 'kube-apiserver'] as const

/** Why a component of the server's control plane is down; undefined when all are Ready. */
export function componentDown(
  node: NodeView,
  reconcile: Pick<Reconcile, 'staticPod'>,
): string | undefined {
  return componentsOf(node, reconcile)
    .map(([name, pod]) => podDown(name, pod))
    .find((message) => message !== undefined)
}

/** Names the pod and its state, unless it is Ready. */
export function podDown(name: string, pod: StaticPodView | undefined): string | undefined {
  if (pod === undefined) return `pod ${name} is missing`
  if (pod.ready) return undefined
  const exit = pod.lastFailure === undefined ? '' : ` (last exit code ${pod.lastFailure.exitCode})`
  return `pod ${name} is not Ready${exit}${waitingText(pod)}`
}

/**
 * Like `componentDown`, for a server that has been upgraded: the new kubelet must have taken over
 * each component, and the API server must run the kubelet's release.
 *
 * @param before the server at the start of its upgrade, if known
 * @param verifiedOnMachine the components that the payload has seen run as their manifests describe
 */
export function componentNotRecovered(
  node: NodeView,
  before: Work['server'],
  reconcile: Reconcile,
  verifiedOnMachine: readonly string[] = [],
): string | undefined {
  for (const [name, pod] of componentsOf(node, reconcile)) {
    if (pod === undefined) continue
    const revision = before?.[pod.component]
    if (revision !== undefined) {
      const looksOld = revision === pod.revision && isRestarted(node, before)
      if (looksOld && !verifiedOnMachine.includes(pod.component) && !isKept(pod, node, reconcile))
        return `pod ${name} has not been restarted by the new kubelet yet`
    } else if (pod.component === 'kube-apiserver') {
      const outdated = outdatedImage(pod, node)
      if (outdated !== undefined) return outdated
    }
  }
  return componentDown(node, reconcile)
}

/** Twice the kubelet's default `syncFrequency`, at which it replaces an outdated mirror pod. */
const KEPT_AFTER_MS = 120_000

/**
 * A kubelet that sees a mirror pod before its own first status keeps that pod's start time
 * (`updateStatusInternal` in pkg/kubelet/status). If the release has not changed the manifest either,
 * nothing ever shows that the new kubelet runs the pod.
 */
const isKept = ({ name }: StaticPodView, node: NodeView, { timers }: Reconcile): boolean =>
  timers.keepAndCheckElapsed(
    'podUnchanged',
    `${name} ${node.kubeletVersion} ${node.bootID}`,
    KEPT_AFTER_MS,
  )

/** Records what is needed to distinguish the server's new static pods from the old ones. */
export function serverBeforeUpgrade(
  node: NodeView,
  reconcile: Reconcile,
): NonNullable<Work['server']> {
  const revisions = componentsOf(node, reconcile).flatMap(([, pod]) => {
    // The new API server is recognized by its release, unless its image is pinned.
    if (
      pod === undefined ||
      (pod.component === 'kube-apiserver' && hasKubeletRelease(pod, node) && !isPinned(pod, node))
    )
      return []
    return [[pod.component, pod.revision]]
  })
  return { bootID: node.bootID, version: node.kubeletVersion, ...Object.fromEntries(revisions) }
}

/** Returns true when the kubelet has restarted since the upgrade began. */
const isRestarted = (node: NodeView, before: Work['server']): boolean =>
  before?.version !== node.kubeletVersion || before.bootID !== node.bootID

export function componentsOf(
  node: NodeView,
  reconcile: Pick<Reconcile, 'staticPod'>,
): readonly (readonly [name: string, pod: StaticPodView | undefined])[] {
  if (parseVersion(node.kubeletVersion)?.distribution !== 'rke2') return []
  const parts = CORE_COMPONENTS.filter((component) =>
    runsRole(node, component === 'etcd' ? 'etcd' : 'controlPlane'),
  ).map(
    (component) =>
      [`${component}-${node.name}`, reconcile.staticPod(node.name, component)] as const,
  )
  // A former server may still report a role, but its static pods will never appear.
  return isLabeledServer(node) ? parts : parts.filter(([, pod]) => pod !== undefined)
}

/** RKE2's images have tags such as `v1.33.4-rke2r1-build20250819`. */
const releaseOfImage = ({ image }: StaticPodView): string | undefined =>
  /^v\d+\.\d+\.\d+-rke2r\d+/.exec(parseImage(image)?.tag ?? '')?.[0]

const isPinned = ({ component }: StaticPodView, { staticPodConfig }: NodeView): boolean =>
  staticPodConfig?.pinned.includes(component) === true

/**
 * The revision counts only for the API server. For the others, two releases of one Kubernetes
 * version may share an image.
 */
export function hasKubeletRelease(pod: StaticPodView, { kubeletVersion }: NodeView): boolean {
  const release = releaseOfImage(pod) ?? ''
  return pod.component === 'kube-apiserver'
    ? compareVersionTexts(release, kubeletVersion) === 0
    : release.split('-')[0] === kubeletVersion.split(/[+-]/)[0]
}

/** For a pod whose image follows the kubelet: names its release, if RKE2 has yet to replace it. */
export function outdatedImage(pod: StaticPodView, node: NodeView): string | undefined {
  const release = releaseOfImage(pod)
  if (release === undefined || isPinned(pod, node) || hasKubeletRelease(pod, node)) return undefined
  return `pod ${pod.name} still runs ${release}`
}

const waitingText = ({ waiting }: StaticPodView): string =>
  waiting === undefined
    ? ''
    : `: ${waiting.reason}${waiting.message === '' ? '' : `, ${waiting.message}`}`

/**
 * Verifies the static pods of an RKE2 node after its upgrade, other than etcd and the API server
 * (`control-plane.ts`). RKE2 writes most of their manifests only once the new API server is ready
 * (rke2, pkg/executor/staticpod/staticpod.go). Until then the old pods are Ready, and the new
 * kubelet gives them a new start time, so only a changed manifest identifies a new pod.
 */
import { parseVersion } from '../../api/releases/version.ts'
import type { StaticPodsBefore, Work } from '../../api/state/record.ts'
import type { NodeView, StaticPodView } from './cluster-state.ts'
import { hasKubeletRelease, outdatedImage, podDown } from './control-plane.ts'
import { isLabeledServer, recordOf } from './node.ts'
import type { Reconcile } from './reconcile.ts'

/**
 * How long RKE2 may take to replace each pod once the Node, etcd and the API server are Ready. Real
 * servers take up to 85 s. The manifest of kube-proxy is written when the service starts, and the
 * kubelet reads manifests at least every 20 s.
 */
const REPLACED_WITHIN_MS = {
  'kube-controller-manager': 90_000,
  'kube-scheduler': 90_000,
  'cloud-controller-manager': 90_000,
  'kube-proxy': 30_000,
} as const

export type LateComponent = keyof typeof REPLACED_WITHIN_MS

export const LATE_COMPONENTS = Object.keys(REPLACED_WITHIN_MS) as readonly LateComponent[]

/**
 * A container that failed sooner than this may be in a crash loop, until it has run this long.
 * kube-proxy has no readiness probe, so it is Ready at each start (rke2, pkg/podtemplate/spec.go).
 */
const STEADY_MS = 30_000

type PodBefore = StaticPodsBefore['pods'][string]

const UNKNOWN_POD: PodBefore = { manifest: '', startedAt: '', followsKubelet: true }

export interface StaticPodProblem {
  /** `Down` fails the upgrade if it lasts. `MayBeReplaced` ends by itself. */
  readonly state: 'Down' | 'MayBeReplaced'
  readonly message: string
}

/**
 * Records the pods that work now, and those that did before an earlier attempt: a retry must not
 * excuse what that attempt broke.
 */
export function staticPodsBeforeUpgrade(
  node: NodeView,
  work: Work,
  reconcile: Reconcile,
): StaticPodsBefore | undefined {
  if (parseVersion(node.kubeletVersion)?.distribution !== 'rke2') return undefined
  const earlier = work.staticPods ?? recordOf(node).past?.[work.plan]?.staticPods
  const pods: Record<string, PodBefore> = {}
  for (const component of LATE_COMPONENTS) {
    const pod = reconcile.staticPod(node.name, component)
    const known = earlier?.pods[component]
    if (pod !== undefined && isWorking(pod, reconcile))
      pods[component] = {
        manifest: pod.manifest,
        startedAt: pod.startedAt,
        followsKubelet: hasKubeletRelease(pod, node) || known?.followsKubelet === true,
      }
    else if (known !== undefined) pods[component] = known
  }
  return { version: node.kubeletVersion, bootID: node.bootID, pods }
}

/** Only after a crash is the node's clock compared with the controller's. */
const isWorking = (pod: StaticPodView, { now }: Reconcile): boolean =>
  (pod.ready || pod.wasReady === true) &&
  (!hasCrashed(pod) || now.wall - Date.parse(pod.startedAt) >= STEADY_MS)

const hasCrashed = ({ lastFailure }: StaticPodView): boolean =>
  lastFailure !== undefined && lastFailure.ranMs < STEADY_MS

/**
 * Why the pods are not verified yet. Call it only while the Node, etcd and the API server are
 * Ready, because its timers measure that time.
 *
 * @param before undefined if SUC or an older release started the upgrade; then the pods that exist
 *   now are verified
 * @param verifiedOnMachine the components that the payload has seen run as their manifests describe
 */
export function staticPodProblem(
  node: NodeView,
  before: StaticPodsBefore | undefined,
  reconcile: Reconcile,
  verifiedOnMachine: readonly string[] = [],
): StaticPodProblem | undefined {
  const problems = expectedComponents(node, before, reconcile).flatMap(
    (component) => problemOf(component, node, before, reconcile, verifiedOnMachine) ?? [],
  )
  return problems.find(({ state }) => state === 'Down') ?? problems[0]
}

/** For a node that has been verified: why one of the recorded pods is not Ready now. */
export function staticPodDown(
  node: NodeView,
  before: StaticPodsBefore | undefined,
  reconcile: Reconcile,
): string | undefined {
  if (before === undefined) return undefined
  return expectedComponents(node, before, reconcile)
    .map((component) =>
      podDown(`${component}-${node.name}`, reconcile.staticPod(node.name, component)),
    )
    .find((message) => message !== undefined)
}

function expectedComponents(
  node: NodeView,
  before: StaticPodsBefore | undefined,
  reconcile: Reconcile,
): readonly LateComponent[] {
  if (parseVersion(node.kubeletVersion)?.distribution !== 'rke2') return []
  return LATE_COMPONENTS.filter((component) => {
    const exists = reconcile.staticPod(node.name, component) !== undefined
    if (before === undefined) return exists
    // A disabled cloud controller still runs for ServiceLB (k3s, pkg/daemons/control/server.go).
    return component in before.pods && (exists || !isDisabled(component, node, reconcile))
  })
}

/** A node asks any one of the servers whether to run kube-proxy (k3s, pkg/agent/config). */
export function isDisabled(
  component: LateComponent,
  node: NodeView,
  reconcile: Reconcile,
): boolean {
  const servers = component === 'kube-proxy' ? reconcile.servers.filter(isLabeledServer) : []
  return [node, ...servers].some(({ staticPodConfig }) =>
    staticPodConfig?.disabled.includes(component),
  )
}

function problemOf(
  component: LateComponent,
  node: NodeView,
  before: StaticPodsBefore | undefined,
  reconcile: Reconcile,
  verifiedOnMachine: readonly string[],
): StaticPodProblem | undefined {
  const name = `${component}-${node.name}`
  const pod = reconcile.staticPod(node.name, component)
  const old = before?.pods[component] ?? UNKNOWN_POD
  const hasBooted = before !== undefined && before.bootID !== node.bootID
  const isVerified =
    !hasBooted &&
    verifiedOnMachine.includes(component) &&
    isManifestRecognizable(component, node, before)
  // The kubelet may publish a mirror pod half a minute late. A fault that it shows may be newer
  // than the payload's verdict, and so still counts.
  if (isVerified && pod === undefined) return undefined
  const down =
    podDown(name, pod) ??
    (pod && (notReplaced(pod, old, node, hasBooted) ?? notSteady(pod, old, reconcile)))
  if (down !== undefined) return { state: 'Down', message: down }
  if (isVerified) return undefined
  // The image is pinned, or may be the same in both releases. Nothing announces a new manifest.
  const waitMs = REPLACED_WITHIN_MS[component]
  if (
    before !== undefined &&
    before.version !== node.kubeletVersion &&
    pod?.manifest === old.manifest &&
    !reconcile.timers.keepAndCheckElapsed('staticPodUnchanged', name, waitMs)
  )
    return {
      state: 'MayBeReplaced',
      message: `RKE2 may still replace pod ${name}; waiting up to ${waitMs / 1000} s`,
    }
  return undefined
}

/**
 * The payload cannot have taken the old manifest for the new one, because the image changes. Only
 * some releases of RKE2 remove kube-proxy's manifest when they start.
 */
function isManifestRecognizable(
  component: LateComponent,
  node: NodeView,
  before: StaticPodsBefore | undefined,
): boolean {
  if (before?.pods[component]?.followsKubelet !== true) return false
  const { pinned = [] } = node.staticPodConfig ?? {}
  return pinned.length === 0 && before.version.split('+')[0] !== node.kubeletVersion.split('+')[0]
}

function notReplaced(
  pod: StaticPodView,
  old: PodBefore,
  node: NodeView,
  hasBooted: boolean,
): string | undefined {
  const outdated = old.followsKubelet ? outdatedImage(pod, node) : undefined
  if (outdated !== undefined) return outdated
  if (hasBooted && pod.startedAt === old.startedAt)
    return `pod ${pod.name} has not started since the reboot`
  return undefined
}

function notSteady(pod: StaticPodView, old: PodBefore, reconcile: Reconcile): string | undefined {
  if (!hasCrashed(pod) || pod.startedAt === old.startedAt) return undefined
  if (
    reconcile.timers.keepAndCheckElapsed(
      'staticPodRunning',
      `${pod.name} ${pod.startedAt}`,
      STEADY_MS,
    )
  )
    return undefined
  return (
    `pod ${pod.name} exited with code ${pod.lastFailure?.exitCode}, ` +
    `and has not run for ${STEADY_MS / 1000} s since`
  )
}

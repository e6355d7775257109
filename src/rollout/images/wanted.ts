/** Finds the image list that applies to a Plan, and the nodes that need its images. */
import { ANNOTATION_IMAGES } from '../../api/names.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { imageListId, parseImageList, type PassedImageCheck } from '../../api/state/image-list.ts'
import { cachedByObject } from '../../base/cached.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'

export interface ImageCheck {
  readonly is: 'Valid'
  readonly id: string
  readonly version: string
  readonly images: readonly string[]
}

export interface InvalidList {
  readonly is: 'Invalid'
  readonly version: string | undefined
  readonly error: string
}

export interface CheckedNode {
  readonly node: NodeView
  /** The Plan that upgrades the node. */
  readonly rollout: Rollout
}

const listIn = cachedByObject(
  (annotations: Readonly<Record<string, string>>): ImageCheck | InvalidList => {
    const list = parseImageList(annotations[ANNOTATION_IMAGES] ?? '')
    return list.is === 'Invalid' ? list : { ...list, id: imageListId(list) }
  },
)

/** A rollback is often urgent, and the payload checks what a node needs to go back. */
export function imageCheckOf(rollout: Rollout): ImageCheck | InvalidList | undefined {
  const { annotations } = rollout.plan.metadata
  if (annotations[ANNOTATION_IMAGES] === undefined) return undefined
  if (!rollout.kubernetesUpgrade || rollout.operation.repairs) return undefined
  const list = listIn(annotations)
  return isSameVersion(list.version ?? rollout.version, rollout.version) ? list : undefined
}

/** Whichever Plan was ready first has stored the result. */
export const passedCheck = (
  { id }: ImageCheck,
  { rollouts }: Reconcile,
): PassedImageCheck | undefined =>
  [...rollouts.values()].map(({ state }) => state.images).find((passed) => passed?.id === id)

/** The node was not checked with the others, so it is checked before its own upgrade. */
export const isPostponed = (
  node: NodeView,
  { newestNodeAt = 0, postponed = [] }: PassedImageCheck,
): boolean =>
  node.createdAt > newestNodeAt || postponed === 'TooMany' || postponed.includes(node.name)

/**
 * The nodes of all Plans that upgrade Kubernetes, whatever their version: the first upgraded server
 * updates the add-ons everywhere.
 */
export const nodesToCheck = (reconcile: Reconcile): readonly CheckedNode[] =>
  reconcile.once('nodes to check for images', () => {
    const nodes = new Map<string, CheckedNode>()
    for (const rollout of reconcile.rollouts.values()) {
      if (!rollout.kubernetesUpgrade) continue
      for (const node of rollout.selected.values())
        if (!nodes.has(node.name)) nodes.set(node.name, { node, rollout })
    }
    return [...nodes.values()]
  })

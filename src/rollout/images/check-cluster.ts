/** Checks all nodes for the images of a release. */
import { LABEL_IMAGE_LIST } from '../../api/names.ts'
import type { PassedImageCheck } from '../../api/state/image-list.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isNodeOnHold } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { knownObstacle } from '../supervision/obstacles.ts'
import { attemptsOn, imagePods } from './attempts.ts'
import { checkImagesOn, type CheckRun } from './check-node.ts'
import { type CheckedNode, nodesToCheck } from './wanted.ts'

/** With so many, the image is probably missing everywhere, and further nodes add nothing. */
const MAX_FAILED = 20

/** Their names are stored in the Plan. */
const MAX_POSTPONED = 100

export type ClusterImages =
  | { readonly is: 'Pending'; readonly checked: number; readonly total: number }
  | { readonly is: 'Missing'; readonly message: string; readonly nodes: readonly string[] }
  | {
      readonly is: 'Present'
      readonly passed: PassedImageCheck
      readonly checked: number
      readonly postponed: readonly string[]
    }

export const canRunPayload = ({ rollout, node }: CheckedNode, reconcile: Reconcile): boolean =>
  knownObstacle(rollout, node, reconcile)?.reason !== 'Architecture'

const isReachable = (node: NodeView): boolean =>
  node.ready === 'True' && !node.deleting && !isNodeOnHold(node)

export function checkImagesInCluster(run: CheckRun, reconcile: Reconcile): ClusterImages {
  const { check } = run
  const all = nodesToCheck(reconcile)
  const isStarted = ({ node }: CheckedNode): boolean =>
    attemptsOn(node, check, reconcile).length > 0
  const reachable = all.filter((one) => isReachable(one.node) && canRunPayload(one, reconcile))
  const begunAt = imagePods(reconcile)
    .filter(({ labels }) => labels[LABEL_IMAGE_LIST] === check.id)
    .reduce((first, { createdAt }) => Math.min(first, createdAt), Number.POSITIVE_INFINITY)
  const present = new Set<string>()
  const missing = new Map<string, string>()
  let pending = 0
  for (const subject of [
    ...reachable.filter(isStarted),
    ...reachable.filter((one) => !isStarted(one)),
  ]) {
    const { name, createdAt } = subject.node
    if (missing.size >= MAX_FAILED && !isStarted(subject)) break
    const found = checkImagesOn(subject, run, reconcile)
    if (found.is === 'Present') present.add(name)
    else if (found.is === 'Missing') missing.set(name, found.message)
    // An autoscaler may add nodes faster than they are checked.
    else if (createdAt <= begunAt) pending++
  }
  const [message] = missing.values()
  if (message !== undefined) return { is: 'Missing', message, nodes: [...missing.keys()] }
  if (pending > 0) return { is: 'Pending', checked: present.size, total: reachable.length }
  const postponed = all.map(({ node }) => node.name).filter((name) => !present.has(name))
  const passed: PassedImageCheck = {
    id: check.id,
    newestNodeAt: all.reduce((newest, { node }) => Math.max(newest, node.createdAt), 0),
    postponed: postponed.length > MAX_POSTPONED ? 'TooMany' : postponed,
  }
  return { is: 'Present', passed, checked: present.size, postponed }
}

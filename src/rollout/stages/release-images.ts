/**
 * Before the first claim of a Plan with an image list, every node must have the release's images.
 * A node that could not be checked then is checked before its own claim.
 */
import { ANNOTATION_IMAGES } from '../../api/names.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { upToFive } from '../../base/text.ts'
import { canRunPayload, checkImagesInCluster, type ClusterImages } from '../images/check-cluster.ts'
import { checkImagesOn, type CheckRun } from '../images/check-node.ts'
import { imageCheckOf, isPostponed, passedCheck } from '../images/wanted.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { nodeCount, planEvent } from '../reconcile/events.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'

const OVERRIDE = `to upgrade without the check, remove annotation ${ANNOTATION_IMAGES} from the Plans`

const missing = (message: string): Blocker =>
  blocker('ImagesMissing', `${message}; Drover checks again within 5 minutes; ${OVERRIDE}`)

/** Returns what blocks the node. An empty list means that the blocker is reported on the Plan. */
export function releaseImageBlockers(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): readonly Blocker[] | undefined {
  const check = imageCheckOf(rollout)
  if (check === undefined) return undefined
  const blockPlan = (find: () => Blocker): readonly Blocker[] => {
    reconcile.once(`images ${rollout.key}`, () => {
      reconcile.blockPlan(rollout.key, find())
      return true
    })
    return []
  }
  if (check.is === 'Invalid') {
    const problem = `annotation ${ANNOTATION_IMAGES} is invalid: ${check.error}`
    return blockPlan(() => blocker('ImagesMissing', `${problem}; correct or remove it`))
  }
  const run = { check, waiting: rollout }
  const passed = passedCheck(check, reconcile)
  if (passed === undefined) return blockPlan(() => checkCluster(run, reconcile))
  if (!isPostponed(node, passed) || !canRunPayload({ node, rollout }, reconcile)) return undefined
  const found = checkImagesOn({ node, rollout }, run, reconcile)
  if (found.is === 'Present') return undefined
  if (found.is === 'Missing') return [missing(found.message)]
  return [blocker('CheckingImages', `checking the images of ${check.version} on node ${node.name}`)]
}

/** Also blocks when all nodes have passed, until that is stored. */
function checkCluster(run: CheckRun, reconcile: Reconcile): Blocker {
  const found = checkImagesInCluster(run, reconcile)
  if (found.is === 'Missing') {
    const others = found.nodes.slice(1)
    const also = others.length === 0 ? '' : `; the check also fails on ${upToFive(others)}`
    return missing(`${found.message}${also}`)
  }
  if (found.is === 'Present') recordPass(found, run, reconcile)
  const total = found.is === 'Pending' ? found.total : found.checked
  return blocker(
    'CheckingImages',
    `checking the images of ${run.check.version} on ${nodeCount(total)}`,
  )
}

function recordPass(
  { passed, checked, postponed }: Extract<ClusterImages, { is: 'Present' }>,
  { check, waiting: { key, ref } }: CheckRun,
  reconcile: Reconcile,
): void {
  reconcile.notes(key).images = passed
  if (!reconcile.timers.keepAndCheckNew('warned', `images ${check.id} ${key}`)) return
  const message = `Found the images of ${check.version} on ${nodeCount(checked)}`
  const gaps = `Not checked, because they are not Ready, on hold, new or of another architecture: ${upToFive(postponed)}`
  reconcile.step(`images ${key}`, [
    postponed.length === 0
      ? planEvent(ref, 'Normal', 'ImagesChecked', message)
      : planEvent(ref, 'Warning', 'ImagesNotChecked', `${message}. ${gaps}`),
  ])
}

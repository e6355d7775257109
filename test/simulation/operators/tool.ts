/** A pipeline that applies the Plans from Git, and removes annotations that are not there. */
import { PLANS } from '../../support/names.ts'
import type { OperatedCluster } from './cluster.ts'
import { noteEffect } from './meetings.ts'
import { type Mark, markOn, OPERATED_PLANS, plansMarked, writtenPlan } from './plans.ts'

/** An old retry that was never taken out of the manifests. */
const RETRY_IN_GIT = 'last-month'

/** Each commit changes the Plans' generation. A stale one also names the cluster's first release. */
export async function reapplyPlans(cluster: OperatedCluster): Promise<void> {
  const { dice, sandbox, published } = cluster
  const isStale = !cluster.followsChannel && dice.chance(0.06)
  const jobActiveDeadlineSecs = dice.int(900, 1800)
  for (const name of OPERATED_PLANS) {
    const plan = writtenPlan(sandbox, name)
    if (plan === undefined) continue
    const version = isStale ? published[0] : plan.spec.version
    cluster.note(`the tool applies ${name} with ${version ?? 'its channel'}`)
    noteEffect(cluster, 'reapplied Plans')
    await cluster.patch(`${PLANS}/${name}`, {
      metadata: { annotations: { 'drover.io/retry': markOn(plan, 'retry') ?? RETRY_IN_GIT } },
      spec: { ...plan.spec, version, jobActiveDeadlineSecs },
    })
  }
}

export async function removeAnnotations(cluster: OperatedCluster): Promise<void> {
  const marks: Mark[] = cluster.dice.chance(0.6) ? ['retry'] : ['retry', 'abort', 'paused']
  for (const mark of marks)
    for (const name of plansMarked(cluster.sandbox, mark)) {
      cluster.note(`the tool removes drover.io/${mark} from ${name}`)
      noteEffect(cluster, 'removed annotations')
      await cluster.patch(`${PLANS}/${name}`, {
        metadata: { annotations: { [`drover.io/${mark}`]: null } },
      })
    }
}

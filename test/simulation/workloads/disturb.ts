/** What operators, the owners of applications and faults do during a drain. */
import { uninstall } from '../../../src/controller/uninstall.ts'
import { CONTROLLER, DEPLOYMENT, settingsFor } from '../../support/controller/harness.ts'
import type { Application } from './applications.ts'
import { addController, applicationPath, type DrainedCluster } from './cluster.ts'
import type { Disturbance } from './scenario.ts'

/** Includes the expiry of a crashed controller's Lease. */
const CLEANUP_MS = 180_000
const UNINSTALL_MS = 900_000

export const planPath = (name: string) =>
  `/apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans/${name}`

export async function disturbDrain(
  cluster: DrainedCluster,
  { kind, replicas, pauseMs }: Disturbance,
  application: Application,
): Promise<void> {
  const { sandbox, dice } = cluster
  const path = applicationPath(application)
  switch (kind) {
    case 'scale':
      return cluster.patch(path, { spec: { replicas: replicas ?? dice.int(0, 4) } })
    case 'deploy': {
      const template = { metadata: { annotations: { revision: String(sandbox.history.length) } } }
      return cluster.patch(path, { spec: { template, revisionHistoryLimit: dice.pick([0, 10]) } })
    }
    case 'delete application':
      return void (await sandbox.finish(cluster.remove(path)))
    case 'crash':
      cluster.controllers.at(-1)?.crash()
      cluster.leaderlessUntil = sandbox.clock.mono() + CLEANUP_MS
      return addController(cluster)
    case 'outage':
      sandbox.faults.outage(15_000)
      cluster.leaderlessUntil = Math.max(cluster.leaderlessUntil, sandbox.clock.mono() + 30_000)
      return void (await cluster.wait(16_000))
    case 'pause':
      await annotatePlans(cluster, 'drover.io/paused', 'true')
      cluster.isPaused = true
      await cluster.wait(pauseMs ?? dice.int(1000, 60_000))
      cluster.isPaused = false
      return annotatePlans(cluster, 'drover.io/paused', null)
    case 'abort':
      await abortDrains(cluster)
      return annotatePlans(cluster, 'drover.io/abort', null)
    case 'delete Plans':
      for (const plan of cluster.plans.splice(0))
        await sandbox.finish(cluster.remove(planPath(plan)))
      return awaitCleanup(cluster, 'after the Plans were deleted')
    case 'uninstall':
      return runUninstall(cluster, UNINSTALL_MS)
    case 'uninstall now':
      return runUninstall(cluster, 0)
  }
}

export async function abortDrains(cluster: DrainedCluster): Promise<void> {
  for (const plan of cluster.plans) {
    const annotations = { 'drover.io/abort': cluster.plan(plan)?.status?.latestHash?.slice(0, 8) }
    await cluster.patch(planPath(plan), { metadata: { annotations } })
  }
  await awaitCleanup(cluster, 'after an abort')
}

async function annotatePlans(
  cluster: DrainedCluster,
  key: string,
  value: string | null,
): Promise<void> {
  for (const plan of cluster.plans)
    await cluster.patch(planPath(plan), { metadata: { annotations: { [key]: value } } })
}

async function awaitCleanup({ wait, invariants }: DrainedCluster, when: string): Promise<void> {
  // A controller whose watch lags may still detach a pod.
  await wait(10_000)
  await wait(CLEANUP_MS, () => invariants.returnablePods().length === 0)
  invariants.checkNothingDetached(when)
}

async function runUninstall(cluster: DrainedCluster, timeoutMs: number): Promise<void> {
  const { sandbox, env, invariants } = cluster
  // The command reports a failed request, and an operator then repeats it.
  sandbox.faults.rates = {}
  await cluster.apply(DEPLOYMENT)
  const process = sandbox.process('drover-uninstall', CONTROLLER)
  const options = { timeoutMs, keepFailures: false, say: () => undefined }
  await sandbox.finish(
    uninstall(process, settingsFor(env), options, new AbortController().signal),
    2 * UNINSTALL_MS,
  )
  cluster.plans.length = 0
  invariants.checkNothingDetached('after the uninstall')
}

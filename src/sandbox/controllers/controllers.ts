import type { Log } from '../../base/log.ts'
import type { ComponentClient } from '../client.ts'
import { startAccounts } from './accounts.ts'
import { startBundledChart } from './bundled-chart.ts'
import { startNamespaces, startPodGarbageCollector } from './cleanup.ts'
import { startDisruption } from './disruption.ts'
import { startJobController, startTtlController } from './job-controller.ts'
import { startGarbageCollector } from './garbage-collector.ts'
import {
  type HeartbeatSource,
  type NodeLifecycleOptions,
  startNodeLifecycle,
} from './node-lifecycle.ts'
import { startScheduler } from './scheduler.ts'
import { startDaemonSets, startDeployments, startReplicaSets } from './workloads.ts'
import { createControllerContext, type ControllerContext } from './context.ts'

/**
 * Starts the scheduler and the controllers. Resolves when their caches are filled. They stop when
 * the client's signal aborts.
 */
export async function startControllers(
  client: ComponentClient,
  scheduler: ComponentClient,
  log: Log,
  heartbeats: HeartbeatSource,
  options: NodeLifecycleOptions = {},
): Promise<ControllerContext> {
  const context = createControllerContext(client, log)
  startAccounts(context)
  startScheduler(context, scheduler)
  startJobController(context)
  startTtlController(context)
  startDeployments(context)
  startReplicaSets(context)
  startDaemonSets(context)
  startDisruption(context)
  startNodeLifecycle(context, heartbeats, options)
  startPodGarbageCollector(context)
  startGarbageCollector(context)
  startNamespaces(context)
  startBundledChart(context)
  await context.start()
  return context
}

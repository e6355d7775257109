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
import { startDaemonSets } from './daemon-sets.ts'
import { startDeployments } from './deployments.ts'
import { startReplicaSets } from './replica-sets.ts'
import { startStatefulSets } from './stateful-sets.ts'
import {
  createControllerContext,
  type ControllerContext,
  type FirstWriteSource,
} from './context.ts'

/**
 * Starts the scheduler and the controllers. Resolves when their caches are filled. They stop when
 * the client's signal aborts.
 */
export async function startControllers(
  client: ComponentClient,
  scheduler: ComponentClient,
  log: Log,
  sources: { readonly heartbeats: HeartbeatSource; readonly onFirstWrite: FirstWriteSource },
  options: NodeLifecycleOptions = {},
): Promise<ControllerContext> {
  const context = createControllerContext(client, log, sources.onFirstWrite)
  startAccounts(context)
  startScheduler(context, scheduler)
  startJobController(context)
  startTtlController(context)
  startDeployments(context)
  startReplicaSets(context)
  startDaemonSets(context)
  startStatefulSets(context)
  startDisruption(context)
  startNodeLifecycle(context, sources.heartbeats, options)
  startPodGarbageCollector(context)
  startGarbageCollector(context)
  startNamespaces(context)
  startBundledChart(context)
  await context.start()
  return context
}

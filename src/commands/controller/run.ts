/** `drover controller`, or `drover` without a command: runs the controller against a cluster. */
import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { systemClock } from '../../base/clock.ts'
import { pinoLog } from '../../base/pino-log.ts'
import type { Process } from '../../base/process.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { newHealth, runController } from '../../controller/public/run.ts'
import { parseSettings } from '../../controller/public/settings.ts'
import { connect } from '../../kube/client/config.ts'
import { inClusterAccess } from '../../kube/client/in-cluster.ts'
import { createOutside } from '../../kube/client/outside.ts'
import { prometheusMetrics } from '../../observability/prometheus.ts'
import { serveObservability } from '../../observability/server.ts'
import type { ControllerFlag } from './definition.ts'

/** Runs until the signal aborts. Exit code 0 after a clean stop. */
export async function run(
  { positionals: argv }: CommandLine<ControllerFlag>,
  signal: AbortSignal,
): Promise<number> {
  const { env } = process
  const { settings, warnings } = parseSettings(
    env,
    argv,
    inClusterAccess(env, systemClock)?.namespace,
  )
  const log = pinoLog({ debug: settings.debug })
  for (const warning of warnings) log.warn('ignoring a setting', { warning })
  const clock = systemClock
  const metrics = prometheusMetrics()
  const { transport, server } = await connect({
    clock,
    log,
    env,
    kubeConfig: settings.kubeConfig,
    masterURL: settings.masterURL,
    preferServiceAccount: true,
    terminal: process,
    observe: ({ verb, template, code }) => metrics.requested(verb, template, code),
  })
  const controller: Process = {
    // Host name and UUID, as client-go names election candidates, because one host may run several.
    name: `${hostname()}_${randomUUID()}`,
    clock,
    random: Math.random,
    transport,
    outside: createOutside({ clock, log, env }),
    log,
  }
  const health = newHealth(controller)
  const { metricsAddress } = settings
  const { registry } = metrics
  const exposition = { contentType: registry.contentType, metrics: () => registry.metrics() }
  const observability =
    metricsAddress === '' ? undefined : await serveObservability(metricsAddress, health, exposition)
  log.info('starting controller', {
    server,
    namespace: settings.namespace,
    name: settings.name,
    metrics: metricsAddress,
  })
  try {
    await runController(controller, settings, signal, { metrics, health })
  } finally {
    await observability?.close()
    transport.close()
  }
  log.info('controller stopped')
  return 0
}

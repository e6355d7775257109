/**
 * Worlds with an even seed are supervised. That takes no dice, so nothing else in them changes.
 *
 * DROVER_TEST_SUPERVISE=Off plays them with the stock scripts.
 */
import type { ImageProgram } from '../../src/sandbox/machines/model.ts'
import { payloadProgram } from '../../src/commands/sandbox/payload.ts'
import { pause } from '../../src/sandbox/timers.ts'
import { NAMESPACE, type Scenario } from './scenario.ts'

export const SUPERVISED_ENV = { DROVER_SUPERVISE: 'Auto', DROVER_SUPERVISE_IMAGE: 'drover:1' }

/** As installed: the image is that of the controller's pod, so copies are compared, not hashed. */
export const OWN_IMAGE_ENV = {
  DROVER_SUPERVISE: 'Auto',
  SYSTEM_UPGRADE_CONTROLLER_NODE_NAME: 'server-1',
}

/** Only shows the image, because the controllers run outside the cluster. Drains skip its pod. */
export function controllerDeployment(nodeName: string) {
  const labels = { 'upgrade.cattle.io/controller': 'system-upgrade-controller' }
  const spec = { nodeName, containers: [{ name: 'controller', image: 'drover:1' }] }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'drover', namespace: NAMESPACE },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  }
}

/** The payload has replaced the binary by then. */
const SWAPPED_MS = 3000
const KILLED = 137
const TERMINATED = 143

/** DROVER_TEST_SUPERVISE=Off plays the same worlds with the stock scripts. */
export const isSupervisedSeed = (seed: number): boolean =>
  seed % 2 === 0 && process.env['DROVER_TEST_SUPERVISE'] !== 'Off'

export const withSupervisionOfSeed = (world: Scenario): Scenario =>
  isSupervisedSeed(world.seed) ? { ...world, env: { ...world.env, ...SUPERVISED_ENV } } : world

/** The payload, whose upgrade suffers the same faults as the stock script. */
export const troubledPayload: ImageProgram = async (pod, machine, io) => {
  const { trouble } = machine
  if (!io.args.includes('upgrade')) return payloadProgram(pod, machine, io)
  if (trouble.hangs) {
    while (await pause(io.clock, 60_000, io.killed));
    return TERMINATED
  }
  if (trouble.programFailures > 0) {
    trouble.programFailures -= 1
    return KILLED
  }
  if (trouble.dieAfterReplace > 0) {
    trouble.dieAfterReplace -= 1
    return leaveToStandby(pod, machine, io)
  }
  return payloadProgram(pod, machine, io)
}

/** The container is killed, and the upgrade continues outside it. */
const leaveToStandby: ImageProgram = async (pod, machine, io) => {
  const container = new AbortController()
  const unread = () => {}
  void payloadProgram(pod, machine, {
    ...io,
    sigkill: container.signal,
    log: unread,
    leaveMessage: unread,
  })
  await pause(io.clock, SWAPPED_MS, io.killed)
  container.abort()
  return KILLED
}

/** `drover demo`: upgrades a simulated cluster, shows the progress, and checks the result. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemClock } from '../../base/clock.ts'
import { silentLog } from '../../base/log.ts'
import { type CommandLine, UsageError } from '../../cli/command-line.ts'
import { withSimulatedChannels } from '../../cli/simulated-channels.ts'
import { print } from '../../cli/terminal/terminal.ts'
import { createOutside } from '../../kube/client/outside.ts'
import { createSandbox } from '../../sandbox/cluster.ts'
import { openToUser } from '../../sandbox/interactive.ts'
import { listen } from '../../sandbox/listen.ts'
import { readPayloadOptions } from '../sandbox/payload.ts'
import { exportKubeconfig, logTo } from '../sandbox/run.ts'
import { openFleetScreen } from '../../inspect/fleet/screen.ts'
import { openScreen } from '../../inspect/view/screen.ts'
import type { DemoFlag } from './definition.ts'
import { FLEET_INTRODUCTION, fleetDemo } from './fleet.ts'
import { instructions, PRACTICE_CLUSTER, preparePractice } from './practice.ts'
import { AGENTS, FROM, HEARTBEAT_MS, NAMESPACE, SEED, SERVERS, TIME_LAPSE_MS } from './scenario.ts'
import { passed, verdictLines } from './summary.ts'
import { timeLapseClock } from './time-lapse.ts'
import { buildCluster, type DemoOptions, demoUpgrade } from './upgrade.ts'

const printLines = (lines: readonly string[]): void => print(process.stdout, lines)

export { readPayloadOptions }

/** Returns 0 if all checks pass, 1 if not. `check` adds checks to the summary. */
export async function run(
  { flags }: CommandLine<DemoFlag>,
  signal: AbortSignal,
  check?: DemoOptions['check'],
): Promise<number> {
  if (flags['fleet'] && flags['keep'])
    throw new UsageError('flag --keep cannot be used with --fleet')
  const folder = mkdtempSync(join(tmpdir(), 'drover-demo-'))
  // Also after a second Ctrl-C, and when the terminal is closed.
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  process.once('SIGHUP', () => process.exit(129))
  try {
    if (flags['fleet']) return await rings(signal)
    return await demo(join(folder, 'kubeconfig'), flags['keep'] ?? false, signal, check)
  } catch (error) {
    if (!signal.aborted) throw error
    printLines(['Interrupted.'])
    return 1
  }
}

async function demo(
  kubeconfigPath: string,
  keep: boolean,
  signal: AbortSignal,
  check: DemoOptions['check'],
): Promise<number> {
  const sandbox = createSandbox({
    clock: 'real',
    realClock: timeLapseClock(systemClock, TIME_LAPSE_MS),
    heartbeatMs: HEARTBEAT_MS,
    seed: SEED,
    ...(keep ? PRACTICE_CLUSTER : {}),
  })
  const network = createOutside({ clock: sandbox.clock, log: silentLog, env: {} })
  const outside = withSimulatedChannels(network, sandbox.as('admin'))
  const practice = preparePractice({ sandbox, outside, readPayloadOptions, logTo, signal })
  const listener = await listen(sandbox.server, { kubeconfigPath })
  try {
    printLines(introduction(kubeconfigPath))
    await buildCluster(sandbox)
    const code = await demoUpgrade({
      sandbox,
      show: openScreen(process.stdout, process.env),
      print: printLines,
      outside,
      readPayloadOptions,
      check,
      signal,
    })
    if (keep) {
      openToUser(sandbox, (line) => printLines([line]))
      printLines(instructions(exportKubeconfig(kubeconfigPath)))
      await practice()
    }
    return code
  } finally {
    await listener.close()
    await sandbox.stop()
  }
}

async function rings(signal: AbortSignal): Promise<number> {
  printLines(FLEET_INTRODUCTION)
  const show = openFleetScreen()
  const verdicts = await fleetDemo(async (view, notes) => {
    show(view, notes)
    // Slow enough to read.
    await systemClock.sleep(process.stdout.isTTY ? 200 : 0, signal)
  }, signal)
  printLines(['', ...verdictLines(verdicts)])
  return passed(verdicts) ? 0 : 1
}

function introduction(kubeconfigPath: string): string[] {
  return [
    `A simulated cluster of ${SERVERS} servers and ${AGENTS} agents runs RKE2 ${FROM}.`,
    'It gets a bad release, and then a good one. Drover runs with the defaults of',
    '"drover install", but waits are shortened, and the clock runs twice as fast.',
    '',
    'Follow along from a second terminal:',
    `  ${exportKubeconfig(kubeconfigPath)}`,
    '  kubectl get nodes -w',
    `  kubectl -n ${NAMESPACE} get plans -w`,
    '  drover view    # serves a status page',
    '',
  ]
}

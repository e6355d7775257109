/** `drover demo`: upgrades a cluster in memory, shows the progress, and checks the result. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DroverError, messageOf } from '../base/errors.ts'
import { silentLog } from '../base/log.ts'
import {
  AGENTS,
  FROM,
  HEARTBEAT_MS,
  NAMESPACE,
  SEED,
  SERVERS,
  SHORTENED,
  TARGET,
} from '../demo/scenario.ts'
import { buildCluster, type Upgrade, upgrade } from '../demo/upgrade.ts'
import { createOutside } from '../kube/client/outside.ts'
import { createSandbox } from '../sandbox/cluster.ts'
import { listen } from '../sandbox/listen.ts'
import { openScreen } from '../view/screen.ts'
import { startChannelServer } from './channel-server.ts'

const USAGE = 'usage: drover demo'
const ABOUT =
  'Upgrades a cluster in memory and shows the progress. Needs no cluster, and takes less than a minute.'

const print = (lines: readonly string[]): void =>
  void process.stdout.write(lines.map((line) => `${line}\n`).join(''))

/** Returns 0 if all checks pass, 1 if not. `check` adds checks to the summary. */
export async function run(
  argv: readonly string[],
  signal: AbortSignal,
  check?: Upgrade['check'],
): Promise<number> {
  if (argv.includes('--help')) {
    print([USAGE, '', ABOUT])
    return 0
  }
  if (argv.length > 0)
    throw new DroverError('Usage', `the demo takes no arguments; ${USAGE}`, { retry: 'never' })
  const folder = mkdtempSync(join(tmpdir(), 'drover-demo-'))
  try {
    return await demo(join(folder, 'kubeconfig'), signal, check)
  } catch (error) {
    print([signal.aborted ? 'Interrupted.' : `The demo failed: ${messageOf(error)}`])
    return 1
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

async function demo(
  kubeconfigPath: string,
  signal: AbortSignal,
  check: Upgrade['check'],
): Promise<number> {
  const sandbox = createSandbox({ clock: 'real', heartbeatMs: HEARTBEAT_MS, seed: SEED })
  const channels = await startChannelServer({ channels: { stable: TARGET } })
  const door = await listen(sandbox.server, { kubeconfigPath })
  try {
    print(introduction(kubeconfigPath))
    await buildCluster(sandbox)
    const outside = createOutside({ clock: sandbox.clock, log: silentLog, env: {} })
    return await upgrade({
      sandbox,
      show: openScreen(process.stdout, process.env),
      print,
      outside,
      channel: `${channels.url}/stable`,
      check,
      signal,
    })
  } finally {
    await door.close()
    await channels.close()
    await sandbox.stop()
  }
}

function introduction(kubeconfigPath: string): string[] {
  return [
    `A cluster in memory, ${SERVERS} servers and ${AGENTS} agents, goes from RKE2 ${FROM} to ${TARGET}.`,
    'The servers go first, one at a time. Then the agents, two at a time, drained.',
    ...SHORTENED.map((text) => `Shortened: ${text}.`),
    'Follow along from a second terminal:',
    `  export KUBECONFIG=${kubeconfigPath}`,
    '  kubectl get nodes -w',
    `  kubectl -n ${NAMESPACE} get plans -w`,
    '  drover view    # the same as a page; in a checkout: npm run build && node dist/main.js view',
    '',
  ]
}

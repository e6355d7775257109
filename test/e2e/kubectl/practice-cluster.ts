/** The cluster of `drover demo --keep`, with a terminal for the built command. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { readPayloadOptions } from '../../../src/commands/demo/run.ts'
import { exportKubeconfig, logTo } from '../../../src/commands/sandbox/run.ts'
import { withSimulatedChannels } from '../../../src/cli/simulated-channels.ts'
import { PRACTICE_CLUSTER, preparePractice } from '../../../src/commands/demo/practice.ts'
import { HEARTBEAT_MS, SEED } from '../../../src/commands/demo/scenario.ts'
import { buildCluster, demoUpgrade } from '../../../src/commands/demo/upgrade.ts'
import { createSandbox, type Sandbox } from '../../../src/sandbox/cluster.ts'
import { createFaults } from '../../../src/sandbox/faults.ts'
import { openToUser } from '../../../src/sandbox/interactive.ts'
import { listen } from '../../../src/sandbox/listen.ts'
import { installCommand } from './programs.ts'

export interface Typing {
  /** When to press Ctrl-C. */
  readonly isEnough?: (output: string) => boolean
  /** The command waits for the cluster, so time passes once it has been confirmed. */
  readonly waits?: boolean
  /** Default 0. */
  readonly exitCode?: number
}

export interface PracticeCluster {
  readonly sandbox: Sandbox
  readonly pass: (ms: number) => Promise<unknown>
  /** Runs a line on a terminal, answers yes, and returns the output. Throws if the line fails. */
  readonly shell: (line: string, typing?: Typing) => Promise<string>
  /** The releases that the machines run. */
  readonly versions: () => string[]
}

const POLL_MS = 20
const STEP_MS = 1000
const QUESTION = /\[y\/n\]/i

/** Options of Node.js that set a command's clock. */
function startingAt(wallMs: number): string {
  const script = `Date.now = () => Math.round(${wallMs} + performance.now())`
  return `--import=data:text/javascript,${encodeURIComponent(script)}`
}

/**
 * The cluster runs on virtual time, which passes only where the test says so. Each command starts at
 * that time, so today's date does not matter.
 */
export async function withPracticeCluster(
  work: (cluster: PracticeCluster) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'drover practice '))
  const sandbox = createSandbox({
    heartbeatMs: HEARTBEAT_MS,
    seed: SEED,
    startWallMs: Date.UTC(2026, 11, 31),
    faults: createFaults({ random: seededRandom(SEED), latencyMs: [0, 0] }),
    ...PRACTICE_CLUSTER,
  })
  const kubeconfigPath = join(folder, 'kubeconfig')
  const listener = await listen(sandbox.server, { kubeconfigPath })
  // The sandbox is no proxy, so a request for a public channel fails on any machine.
  const env = { PATH: installCommand(folder), HOME: folder, HTTPS_PROXY: listener.url }
  const pass = (ms: number) => sandbox.run(() => false, ms)
  const versions = () => [...new Set([...sandbox.machines.values()].map(({ running }) => running))]

  async function shell(
    line: string,
    { isEnough, waits, exitCode = 0 }: Typing = {},
  ): Promise<string> {
    const args = ['-qec', `${exportKubeconfig(kubeconfigPath)}; ${line}`, '/dev/null']
    const child = spawn('script', args, {
      env: { ...env, NODE_OPTIONS: startingAt(sandbox.clock.wall()) },
      cwd: folder,
      timeout: 300_000,
      killSignal: 'SIGKILL',
    })
    let out = ''
    let interrupted = false
    child.stdout.on('data', (text) => {
      out += text
      if (QUESTION.test(String(text))) child.stdin.write('y\n')
    })
    while ((child.exitCode ?? child.signalCode) === null || child.stdout.readable) {
      if (!interrupted && isEnough?.(out) === true) {
        interrupted = true
        child.stdin.write('\u0003')
      }
      if (waits && (QUESTION.test(out) || line.includes('--yes'))) await pass(STEP_MS)
      await sleep(POLL_MS)
    }
    if (child.exitCode !== exitCode && !interrupted)
      throw new Error(`${line} failed:\n${out.slice(-4000)}`)
    return out
  }

  const stop = new AbortController()
  try {
    const outside = withSimulatedChannels(noOutsideAccess, sandbox.as('admin'))
    const options = { sandbox, outside, readPayloadOptions, signal: stop.signal }
    const practice = preparePractice({ ...options, logTo })
    await buildCluster(sandbox)
    await sandbox.finish(demoUpgrade({ ...options, show() {}, print() {} }))
    openToUser(sandbox, () => {})
    const practicing = practice()
    await pass(10_000)
    await work({ sandbox, pass, shell, versions })
    stop.abort()
    await sandbox.finish(practicing)
  } finally {
    stop.abort()
    await listener.close()
    await sandbox.stop()
    rmSync(folder, { recursive: true })
  }
}

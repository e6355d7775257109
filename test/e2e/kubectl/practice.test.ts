/** Runs the instructions of `drover demo --keep` in a shell, as they are printed. */
import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { Outside } from '../../../src/base/process.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { answerChannel } from '../../../src/commands/fleet/protocol.ts'
import { exportKubeconfig } from '../../../src/cli/sandbox.ts'
import {
  instructions,
  NEXT_VERSION,
  PRACTICE_CLUSTER,
  practice,
} from '../../../src/commands/demo/practice.ts'
import { HEARTBEAT_MS, SEED, TARGET } from '../../../src/commands/demo/scenario.ts'
import { buildCluster, demoUpgrade } from '../../../src/commands/demo/upgrade.ts'
import { createSandbox } from '../../../src/sandbox/cluster.ts'
import { createFaults } from '../../../src/sandbox/faults.ts'
import { openToUser } from '../../../src/sandbox/interactive.ts'
import { listen } from '../../../src/sandbox/listen.ts'
import { installCommand, root, start, until } from './programs.ts'

const outside: Outside = {
  ...noOutsideAccess,
  get: async (url) => {
    const answer = answerChannel({ stable: TARGET }, 'GET', new URL(url).pathname)
    return { ...answer, statusLine: `HTTP/1.1 ${answer.status}` }
  },
}

const commandsIn = (lines: readonly string[]): string[] =>
  lines.filter((line) => line.startsWith('  ')).map((line) => line.trim())

/**
 * The cluster runs on virtual time, which passes only where the test says so. It starts in the
 * future, so that the controller's Lease never looks expired to the commands.
 */
test('every exercise has the effect that it promises', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'drover practice '))
  const env = { PATH: installCommand(folder), HOME: folder }
  const sandbox = createSandbox({
    heartbeatMs: HEARTBEAT_MS,
    seed: SEED,
    startWallMs: Date.now() + 600_000,
    faults: createFaults({ random: seededRandom(SEED), latencyMs: [0, 0] }),
    ...PRACTICE_CLUSTER,
  })
  const kubeconfigPath = join(folder, 'kubeconfig')
  const listener = await listen(sandbox.server, { kubeconfigPath })
  const stop = new AbortController()
  try {
    const options = { sandbox, outside, signal: stop.signal }
    await buildCluster(sandbox)
    const channel = 'http://channels/v1-release/channels/stable'
    await sandbox.finish(demoUpgrade({ ...options, channel, show() {}, print() {} }))
    openToUser(sandbox, () => {})
    const practicing = practice(options)
    const pass = (ms: number) => sandbox.run(() => false, ms)
    await pass(10_000)

    const [exportLine, ...printed] = commandsIn(instructions(exportKubeconfig(kubeconfigPath)))
    /** Runs a line on a terminal, answers yes, and presses Ctrl-C as soon as `isEnough`. */
    const shell = async (line: string, isEnough = () => false): Promise<string> => {
      const child = spawn('script', ['-qec', `${exportLine}; ${line}`, '/dev/null'], {
        env,
        timeout: 60_000,
        killSignal: 'SIGKILL',
      })
      let out = ''
      let interrupted = false
      child.stdout.on('data', (text) => {
        out += text
        if (/\[y\/n\]/i.test(String(text))) child.stdin.write('y\n')
      })
      while ((child.exitCode ?? child.signalCode) === null || child.stdout.readable) {
        if (!interrupted && (interrupted = isEnough())) child.stdin.write('\u0003')
        await new Promise((resolve) => setTimeout(resolve, 20))
      }
      if (child.exitCode !== 0 && !interrupted) throw new Error(`${line} failed:\n${out}`)
      return out
    }
    const next = (command: string, isEnough?: () => boolean) => {
      const line = printed.shift() ?? ''
      expect(line).toContain(command)
      return shell(line, isEnough)
    }
    const outdated = () =>
      [...sandbox.machines.values()].flatMap((one) =>
        one.running === NEXT_VERSION ? [] : one.name,
      )
    const status = () => shell('drover status -o json')

    await next('drover check')
    await next('drover upgrade', () =>
      sandbox.server.peekAll('plans').every((plan) => JSON.stringify(plan).includes(NEXT_VERSION)),
    )
    for (const command of ['pause', 'hold', 'replicas=1', '=upgrade-fails', '=down'])
      await next(command)
    await pass(30_000)
    // There is time to type all that.
    expect(outdated()).toContainEqual(expect.stringMatching(/^server/))
    await pass(150_000)
    expect(outdated()).toEqual([1, 2, 3, 4, 5].map((n) => `agent-${n}`))
    expect(await shell('kubectl get node agent-3')).toContain('NotReady')

    await next('resume')
    await pass(120_000)
    expect(outdated()).toEqual(expect.arrayContaining(['agent-1', 'agent-2', 'agent-3']))
    await next('release')
    await pass(120_000)
    expect(await status()).toContain('PodDisruptionBudget/default/ledger')
    await next('replicas=2')
    await next('agent-3')
    await pass(180_000)
    expect(await status()).toContain('JobFailed')
    expect(await next('drover logs')).toContain('could not download runtime')
    await next('agent-2')
    await next('retry')
    await pass(180_000)
    expect(outdated()).toEqual([])
    await next('drover rollback', () =>
      sandbox.server.peekAll('plans').every((plan) => JSON.stringify(plan).includes('/rollback')),
    )
    await pass(420_000)
    expect([...new Set([...sandbox.machines.values()].map(({ running }) => running))]).toEqual([
      TARGET,
    ])
    expect(printed).toEqual([])

    await shell('kubectl annotate node server-1 sandbox.drover.io/fault=restart-fails')
    await shell('drover upgrade --to v1.33.7+rke2r1 --yes --no-wait')
    await pass(180_000)
    expect(await status()).toContain('NodeLost')
    stop.abort()
    await sandbox.finish(practicing)
  } finally {
    stop.abort()
    await listener.close()
    await sandbox.stop()
    rmSync(folder, { recursive: true })
  }
}, 240_000)

test('docs/quick-start.md has the same commands', () => {
  const page = readFileSync(join(root, 'docs/quick-start.md'), 'utf8')
  const commands = commandsIn(instructions('export KUBECONFIG'))
  expect(commands.filter((line) => !page.includes(line.replace(/ +#.*/, '')))).toEqual([])
})

test.each(['SIGINT', 'SIGHUP'] as const)(
  'the kubeconfig is private, and is removed after %s',
  async (signal) => {
    const demo = start(['demo', '--keep'])
    await until('the introduction', () => demo.output().includes('drover view'), demo)
    const path = /KUBECONFIG=(.*)/.exec(demo.output())![1]!
    expect(statSync(path).mode & 0o777).toBe(0o600)
    const ended = new Promise((resolve) => demo.child.once('exit', resolve))
    demo.child.kill(signal)
    await ended
    expect(existsSync(dirname(path))).toBe(false)
  },
  60_000,
)

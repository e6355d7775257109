/** Runs the instructions of `drover demo --keep` in a shell, as they are printed. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'
import { instructions } from '../../../src/commands/demo/practice.ts'
import { DEMO_MINOR, NEXT_VERSION, TARGET } from '../../../src/commands/demo/scenario.ts'
import { type Typing, withPracticeCluster } from './practice-cluster.ts'
import { root, start, until } from './programs.ts'

const commandsIn = (lines: readonly string[]): string[] =>
  lines.filter((line) => line.startsWith('  ')).map((line) => line.trim())

test(
  'every exercise has the effect that it promises',
  () =>
    withPracticeCluster(async ({ sandbox, pass, shell, versions }) => {
      const printed = commandsIn(instructions('export KUBECONFIG')).slice(0, -1)
      const untilPlansHave = (text: string): Typing => ({
        isEnough: () =>
          sandbox.server.peekAll('plans').every((plan) => JSON.stringify(plan).includes(text)),
      })
      const next = (command: string, typing?: Typing) => {
        const line = printed.shift() ?? ''
        expect(line).toContain(command)
        return shell(line, typing)
      }
      const outdated = () =>
        [...sandbox.machines.values()].flatMap((one) =>
          one.running === NEXT_VERSION ? [] : one.name,
        )
      const status = () => shell('drover status -o json')

      await next('drover check')
      await next('drover install', { waits: true })
      await next('drover upgrade', untilPlansHave(NEXT_VERSION))
      for (const command of ['pause', 'hold', 'patch pdb', '=upgrade-fails', '=down'])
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
      expect(await status()).toContain('PodDisruptionBudget/default/shop')
      await next('patch pdb')
      await next('agent-3')
      await pass(180_000)
      expect(await status()).toContain('JobFailed')
      expect(await next('drover logs')).toContain('not enough disk space')
      await next('agent-2')
      await next('retry')
      await pass(180_000)
      expect(outdated()).toEqual([])
      await next('drover rollback', untilPlansHave('/rollback'))
      await pass(420_000)
      expect(versions()).toEqual([TARGET])
      expect(await next('drover history')).toMatch(/Rollback.*Complete/)
      expect(printed).toEqual([])

      await shell('kubectl annotate node server-1 sandbox.drover.io/fault=restart-fails')
      await shell(`drover upgrade --to ${DEMO_MINOR}.5+rke2r1 --yes --no-wait`)
      await pass(180_000)
      expect(await status()).toContain('NodeLost')
    }),
  600_000,
)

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

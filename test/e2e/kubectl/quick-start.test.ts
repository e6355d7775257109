/** Runs the commands of the quick start and the README in `drover demo --keep`, as they are written. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { NEXT_VERSION, TARGET } from '../../../src/commands/demo/scenario.ts'
import { type PracticeCluster, withPracticeCluster } from './practice-cluster.ts'
import { root } from './programs.ts'

/** The commands that run until Ctrl-C, and what they show first. */
const ENDLESS: Readonly<Record<string, RegExp>> = {
  'drover status --watch': /8 of 8 nodes/,
  'drover view': /http:\/\/(?:127\.0\.0\.1|localhost)/,
}

/** Those in code blocks and tables of the part of a page, except the one that starts the demo. */
function commandsOf(path: string, part: RegExp): string[] {
  const text = part.exec(readFileSync(join(root, path), 'utf8'))?.[0] ?? ''
  return text
    .split('\n')
    .flatMap((line) => (line.startsWith('|') ? line.split('`') : line))
    .filter((line) => line.startsWith('drover ') && !line.startsWith('drover demo'))
}

/** Returns the output of each command. */
async function runAll(
  { shell, pass }: PracticeCluster,
  commands: readonly string[],
): Promise<Map<string, string>> {
  const outputs = new Map<string, string>()
  for (const command of commands) {
    const isEnough = (text: string): boolean => ENDLESS[command]?.test(text) === true
    // Without a version, it lists them and ends as a usage error.
    const exitCode = command === 'drover upgrade' ? 2 : 0
    const output = await shell(command, { isEnough, waits: true, exitCode })
    expect(output).not.toMatch(/cannot roll back|not supervised|did not respond|EndOfLife/)
    outputs.set(command, output)
    await pass(5000)
  }
  return outputs
}

test(
  'the steps of the quick start install Drover and upgrade the cluster',
  () =>
    withPracticeCluster(async (cluster) => {
      const outputs = await runAll(cluster, commandsOf('docs/quick-start.md', /^.*\n## What next/s))

      expect(outputs.get('drover install')).toContain('Its leader is pod drover-')
      expect(cluster.versions()).toEqual([NEXT_VERSION])
      const update = await cluster.shell('drover install --image example.com/drover:1', {
        waits: true,
      })
      expect(update).toContain('Its leader is pod drover-')
    }),
  600_000,
)

test(
  "the README's commands upgrade, restart and roll back the cluster",
  () =>
    withPracticeCluster(async (cluster) => {
      const outputs = await runAll(cluster, commandsOf('README.md', /\n## Commands\n.*?\n## /s))

      const starts = cluster.sandbox.machines
        .get('agent-1')
        ?.timeline.flatMap(({ what, detail }) => (what === 'serviceUp' ? detail : []))
      expect(starts?.slice(1)).toEqual([TARGET, NEXT_VERSION, NEXT_VERSION, TARGET])
      expect(cluster.versions()).toEqual([TARGET])
      expect(outputs.get('drover history')).toMatch(/Failed.*Upgrade.*Restart.*Rollback/s)
    }),
  600_000,
)

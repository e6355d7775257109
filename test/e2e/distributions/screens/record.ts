/** Runs a command on a terminal, and compares its screen with the machines every second. */
import { existsSync, statSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import type { Node } from '../../../../src/kube/objects/types.ts'
import { ROWS, rowsAfter } from '../../../support/cli/screens.ts'
import { isReady, type RealCluster } from '../cluster.ts'
import { journalOf } from '../expectations.ts'
import type { RealMachine } from '../machine.ts'
import type { RealRelease } from '../releases.ts'
import { note } from '../until.ts'
import { claimsOf, type NodeFacts } from './claims.ts'

export interface Recording {
  readonly lastScreen: string
  /** For each claim that was shown, the longest time for which it was false. */
  readonly falseForMs: ReadonlyMap<string, number>
}

const withoutRevision = (version = ''): string => version.replace(/\+.*/, '')

const binaryOf = ({ path, binary }: RealMachine): number => statSync(path(binary)).ino

const isFinished = (machine: RealMachine): boolean =>
  existsSync(machine.path('/var/lib/drover/journal.json')) &&
  ['done', 'failed'].includes(journalOf(machine).phase)

/** The returned function rejects while the API does not answer. */
function observeMachines(cluster: RealCluster): () => Promise<NodeFacts[]> {
  const before = new Map(cluster.machines.map((machine) => [machine, binaryOf(machine)]))
  const replaced = new Set<RealMachine>()
  return async () => {
    for (const [machine, binary] of before) if (binaryOf(machine) !== binary) replaced.add(machine)
    const nodes = await cluster.list<Node>('nodes', '--request-timeout=2s')
    return nodes.map(({ metadata, spec, status }) => {
      const machine = cluster.machine(metadata?.name ?? '')
      return {
        name: machine.name,
        version: withoutRevision(status?.nodeInfo?.kubeletVersion),
        isReady: isReady(status),
        isCordoned: spec?.unschedulable === true,
        isReplaced: replaced.has(machine),
        hasFinished: replaced.has(machine) && isFinished(machine),
      }
    })
  }
}

/** Logs each screen whose words or facts are new. */
function openLog(): (rows: readonly string[], nodes: readonly NodeFacts[]) => void {
  let last = ''
  return (rows, nodes) => {
    const text = [...nodes.map((node) => JSON.stringify(node)), ...rows].join('\n')
    const words = text.replaceAll(/(v\d[\d.]+)|[^a-z]/gi, '$1')
    if (words !== last) note(`the machines and the screen:\n${text}`)
    last = words
  }
}

export async function record(
  cluster: RealCluster,
  args: readonly string[],
  expected: { readonly target: RealRelease; readonly exitCode: number },
): Promise<Recording> {
  const target = withoutRevision(expected.target.version)
  const observe = observeMachines(cluster)
  const log = openLog()
  const falseForMs = new Map<string, number>()
  let falseSince = new Map<string, number>()
  let output = ''
  const screen = (): string[] => rowsAfter(output).slice(-ROWS)

  async function compare(): Promise<void> {
    const nodes = await observe().catch(() => [])
    const rows = screen()
    const now = performance.now()
    log(rows, nodes)
    const claims = nodes.length === 0 ? [] : rows.flatMap((row) => claimsOf(row, { nodes, target }))
    const untrue = claims.filter(({ isTrue }) => !isTrue)
    falseSince = new Map(untrue.map(({ text }) => [text, falseSince.get(text) ?? now]))
    for (const { text } of claims) {
      const ms = Math.round(now - (falseSince.get(text) ?? now))
      falseForMs.set(text, Math.max(falseForMs.get(text) ?? 0, ms))
    }
  }

  const command = cluster.droverOnTerminal(args, (text) => (output += text))
  const ended = command.finalOutput().then(() => true)
  while (!(await Promise.race([ended, setTimeout(1000, false)]))) await compare()
  await compare()
  // The last screen stays.
  for (const text of falseSince.keys()) falseForMs.set(text, Number.POSITIVE_INFINITY)
  note(`milliseconds for which each claim was false: ${JSON.stringify([...falseForMs])}`)
  await command.exitsWith(expected.exitCode)
  return { lastScreen: screen().join('\n'), falseForMs }
}

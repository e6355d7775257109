/**
 * The tables and limits of `--bench-speed`.
 *
 * A node's added seconds are its time without the restart. The restart ends when the unit is
 * active, the node is Ready and its static pods have started.
 */
import type { Figure } from '../../../../bench/figure.ts'
import type { Consumer, MachineUsage } from './usage.ts'

const LIMITS = { rollout: 1.5, agent: 1.2, cpu: 3, reads: 2 }

export interface NodeCost extends MachineUsage {
  readonly name: string
  readonly binaryBytes: number
  /** Wall-clock times. A node's turn begins with the previous uncordon. */
  readonly at: Readonly<
    Record<'turn' | 'cordoned' | 'swapped' | 'down' | 'up' | 'uncordoned', number>
  >
}

/** In the order of the uncordons. */
export type SpeedRun = readonly NodeCost[]

type Moment = keyof NodeCost['at']
type Column = (node: NodeCost) => number

const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0)
const between =
  (from: Moment, to: Moment): Column =>
  ({ at }) =>
    (at[to] - at[from]) / 1000
const consumersOn = ({ pods, standby }: NodeCost): readonly Consumer[] => [...pods, standby]

const total = between('turn', 'uncordoned')
const restart = between('down', 'up')
const cpu: Column = (node) => sum(consumersOn(node).map(({ cpuSeconds }) => cpuSeconds))
const reads: Column = (node) =>
  sum(consumersOn(node).map(({ cordonedBytes }) => cordonedBytes)) / node.binaryBytes

const COLUMNS: Readonly<Record<string, Column>> = {
  'to cordon': between('turn', 'cordoned'),
  'to swap': between('cordoned', 'swapped'),
  'to restart': between('swapped', 'down'),
  restart,
  // Negative if the node is uncordoned before it is up.
  'to uncordon': between('up', 'uncordoned'),
  total,
  added: (node) => total(node) - restart(node),
  pods: ({ pods }) => pods.length,
  CPU: cpu,
  'CPU missed': ({ missedSeconds }) => missedSeconds,
  'read/binary': reads,
}

export function costTable(run: SpeedRun): string {
  const row = (name: string, cells: readonly string[]): string =>
    name.padEnd(9) + cells.map((cell) => cell.padStart(12)).join('')
  const sums = (nodes: SpeedRun): readonly string[] =>
    Object.values(COLUMNS).map((column) => sum(nodes.map(column)).toFixed(1))
  return [
    row('', Object.keys(COLUMNS)),
    ...run.map((node) => row(node.name, sums([node]))),
    row('all', sums(run)),
  ].join('\n')
}

export const describeConsumer = ({ name, cpuSeconds, cordonedBytes }: Consumer): string =>
  `${name}: ${cpuSeconds.toFixed(2)} CPU s, ${(cordonedBytes / 2 ** 20).toFixed(0)} MiB read while cordoned`

/** Zero means that nothing was measured, which must not pass. */
const ratio = (name: string, measured: number, limit: number): Figure => ({
  name,
  measured: measured > 0 ? measured : Number.NaN,
  unit: ' times',
  limit,
})

export const readFigures = (drover: SpeedRun): readonly Figure[] =>
  drover.map((node) =>
    ratio(`read on cordoned ${node.name}, against the binary`, reads(node), LIMITS.reads),
  )

export function figuresAgainstSuc(drover: SpeedRun, suc: SpeedRun): readonly Figure[] {
  const against = (column: Column, from: number, to?: number): number =>
    sum(drover.slice(from, to).map(column)) / sum(suc.slice(from, to).map(column))
  return [
    ratio('the rollout, against SUC', against(total, 0), LIMITS.rollout),
    // The first agent also waits for the servers' Plan to end.
    ratio('the last agent, against SUC', against(total, -1), LIMITS.agent),
    // By position, because the controllers may order the agents differently.
    ...drover.map(({ name }, index) =>
      ratio(`CPU on ${name}, against SUC`, against(cpu, index, index + 1), LIMITS.cpu),
    ),
  ]
}

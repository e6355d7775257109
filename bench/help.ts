/** Measures how long `drover --help` takes, from the start of the process to its exit. */
import { execFileSync } from 'node:child_process'
import { type Figure, median } from './figure.ts'
import type { Shipped } from './shipped.ts'

const RUNS = 21

export async function* measureHelp({ bundle }: Shipped): AsyncGenerator<Figure> {
  const help: number[] = []
  const bare: number[] = []
  for (let run = 0; run < RUNS; run++) {
    help.push(wallMs([bundle, '--help'], 'usage: drover'))
    bare.push(wallMs(['--print', '"started"'], 'started'))
  }
  yield { name: `a bare Node, median of ${RUNS}`, measured: median(bare), unit: ' ms' }
  yield {
    name: `drover --help, median of ${RUNS}`,
    measured: median(help),
    unit: ' ms',
    timing: 'Time',
  }
}

function wallMs(args: readonly string[], expected: string): number {
  const began = performance.now()
  const output = execFileSync(process.execPath, args, {
    env: {},
    encoding: 'utf8',
    timeout: 60_000,
  })
  const took = performance.now() - began
  if (!output.includes(expected)) throw new Error(`expected "${expected}" in: ${output}`)
  return took
}

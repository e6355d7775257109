/**
 * `npm run bench`: measures what Drover costs and compares it with limits; exit code 1 when one is
 * exceeded. Counts come from virtual time; memory and CPU time from the bundled controller as a
 * separate process (Linux only). `npm run bench -- --part NAME` runs a single part; `--part` can be
 * repeated.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { measureCheck } from './check.ts'
import { measureDecide } from './decide.ts'
import { exceeded, type Figure, line } from './figure.ts'
import { measureFleet } from './fleet.ts'
import { measureHelp } from './help.ts'
import { measureMemory, type MemoryBench } from './memory.ts'
import { measureRehearsal } from './rehearse.ts'
import { measureRequests } from './requests.ts'
import { measureScale } from './scale.ts'
import { type Shipped, shipped } from './shipped.ts'
import { measureStart, type StartBench } from './start.ts'

const THOUSAND: MemoryBench = {
  nodes: 1_000,
  restMs: 60_000,
  limits: { restMB: 90, restCpu: 1, rolloutMB: 110 },
  rollout: true,
}
const FIVE_THOUSAND: MemoryBench = {
  nodes: 5_000,
  restMs: 15_000,
  limits: { restMB: 150 },
  rollout: false,
}
const START: StartBench = { nodes: 1_000, starts: 5, maxStarts: 15, limitMs: 500 }
const BIG_START: StartBench = { nodes: 5_000, starts: 1 }

const PARTS: Readonly<Record<string, () => AsyncIterable<Figure> | Iterable<Figure>>> = {
  decide: measureDecide,
  rehearse: measureRehearsal,
  check: () => withBundle(measureCheck),
  fleet: () => withBundle(measureFleet),
  requests: measureRequests,
  scale: () => withBundle(measureScale),
  help: () => withBundle(measureHelp),
  'start-1000': () => withBundle((bundle) => measureStart(bundle, START)),
  'start-5000': () => withBundle((bundle) => measureStart(bundle, BIG_START)),
  'nodes-1000': () => withBundle((bundle) => measureMemory(bundle, THOUSAND)),
  'nodes-5000': () => withBundle((bundle) => measureMemory(bundle, FIVE_THOUSAND)),
}

async function* withBundle(
  measure: (bundle: Shipped) => AsyncGenerator<Figure>,
): AsyncGenerator<Figure> {
  if (!existsSync('/proc/self/status'))
    throw new Error('memory and CPU time are read from /proc, which only Linux has')
  const folder = mkdtempSync(join(tmpdir(), 'drover-bundle-'))
  try {
    yield* measure(shipped(process.cwd(), folder))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Runs a part in this process. Returns true if no limit is exceeded. */
async function runPart(name: string): Promise<boolean> {
  const part = PARTS[name]
  if (part === undefined)
    throw new Error(`there is no part ${name}; there are ${Object.keys(PARTS).join(', ')}`)
  let kept = true
  for await (const figure of part()) {
    console.log(line(figure))
    kept &&= !exceeded(figure)
  }
  return kept
}

/**
 * Runs a part in a process of its own, so that no part spends CPU time on collecting the garbage of
 * another.
 */
async function startPart(name: string): Promise<boolean> {
  const child = spawn(process.execPath, [process.argv[1] ?? '', '--part', name], {
    stdio: 'inherit',
  })
  const [code] = (await once(child, 'exit')) as [number | null]
  return code === 0
}

/**
 * The parts that limit CPU time run alone, because a busy machine needs
 * more of it. The longest part mostly waits, so others run next to it.
 */
async function runAll(): Promise<boolean> {
  const alone = [
    await startPart('decide'),
    await startPart('rehearse'),
    await startPart('check'),
    await startPart('fleet'),
    await startPart('scale'),
    await startPart('start-1000'),
    await startPart('help'),
  ]
  const others = async (): Promise<readonly boolean[]> => [
    await startPart('requests'),
    await startPart('start-5000'),
    await startPart('nodes-5000'),
  ]
  const [long, beside] = await Promise.all([startPart('nodes-1000'), others()])
  return [...alone, long, ...beside].every(Boolean)
}

const { values } = parseArgs({ options: { part: { type: 'string', multiple: true } } })
let kept = true
if (values.part === undefined) kept = await runAll()
else for (const name of values.part) kept = (await runPart(name)) && kept
process.exit(kept ? 0 : 1)

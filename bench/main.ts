/**
 * `npm run bench`: measures what Drover costs. Counts and memory have fixed limits, and times are
 * compared with the last release's in the same run. The exit code is 1 if a limit is exceeded.
 * `--part NAME` runs a single part, and can be repeated.
 */
import { fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import { messageOf } from '../src/base/errors.ts'
import { buildRelease, lastRelease } from '../test/compatibility/build-release.ts'
import { withRatios, withRepeatedRatios } from './compare.ts'
import { exceeded, type Figure, line } from './figure.ts'
import { type Part, PARTS } from './parts.ts'

/**
 * Makes the benchmark print its figures without a comparison. Later releases run this one that way.
 * It is not a flag, because earlier releases would refuse that.
 */
const MEASURE_ONLY = 'DROVER_BENCH_MEASURE_ONLY'

const CHILD = { env: { ...process.env, [MEASURE_ONLY]: '1' }, timeout: 20 * 60_000 }

async function measureHere({ measure }: Part): Promise<void> {
  for await (const figure of measure()) {
    console.log(line(figure))
    process.send?.(figure)
  }
}

/** In a process of its own, so that no part spends CPU time on the garbage of another. */
async function measureCheckout({ name }: Part): Promise<Figure[]> {
  const child = fork(process.argv[1] ?? '', ['--part', name], {
    ...CHILD,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    // JSON would turn NaN into null.
    serialization: 'advanced',
  })
  const figures: Figure[] = []
  child.on('message', (figure) => figures.push(figure as Figure))
  const [code, signal] = (await once(child, 'close')) as [number | null, string | null]
  if (code !== 0) throw new Error(`the measurement ended with ${signal ?? `exit code ${code}`}`)
  return figures
}

/** Returns the output of the release's own benchmark. Its exit code is about its own limits. */
function measureRelease({ name }: Part, folder: string): Promise<string> {
  const child = spawn(process.execPath, ['tools/task.js', 'bench', '--part', name], {
    ...CHILD,
    cwd: folder,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  return text(child.stdout)
}

async function measureBoth(part: Part): Promise<Figure[]> {
  if (part.release === 'NotRun') return measureCheckout(part)
  const release = await lastRelease()
  const printed = measureRelease(part, await buildRelease(release))
  if (part.release === 'Before') await printed
  try {
    return withRatios(await measureCheckout(part), release, await printed)
  } finally {
    // After a failure too, because the release would disturb the next part.
    await printed
  }
}

/** Prints the figures of a part. Returns true if no limit is exceeded. */
async function runPart(part: Part): Promise<boolean> {
  try {
    const figures = await withRepeatedRatios(() => measureBoth(part))
    for (const figure of figures) console.log(line(figure))
    return !figures.some(exceeded)
  } catch (error) {
    console.log(`FAILED ${part.name}: ${messageOf(error)}`)
    return false
  }
}

function partNamed(wanted: string): Part {
  const part = PARTS.find(({ name }) => name === wanted)
  if (part !== undefined) return part
  const names = PARTS.map(({ name }) => name).join(', ')
  console.error(`There is no part "${wanted}". The parts are: ${names}`)
  return process.exit(2)
}

const { values } = parseArgs({ options: { part: { type: 'string', multiple: true } } })
let passed = true
for (const part of values.part?.map(partNamed) ?? PARTS) {
  if (process.env[MEASURE_ONLY] === '1') await measureHere(part)
  else passed = (await runPart(part)) && passed
}
process.exit(passed ? 0 : 1)

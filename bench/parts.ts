/**
 * The parts of the benchmark. Counts come from virtual time; memory and CPU time mostly from the
 * bundle as a separate process (Linux only).
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { measureCheck } from './check.ts'
import { measureDecide } from './decide.ts'
import type { Figure } from './figure.ts'
import { measureFleet } from './fleet.ts'
import { measureHelmSecrets } from './helm-secrets.ts'
import { measureHelp } from './help.ts'
import { measureMemory, type MemoryBench } from './memory.ts'
import { measureRehearsal } from './rehearse.ts'
import { measureRequests } from './requests.ts'
import { measureScale } from './scale.ts'
import { type Shipped, shipped } from './shipped.ts'
import { measureStart, type StartBench } from './start.ts'
import { measureDrainMemory, measureDrainRequests, type WorkloadBench } from './workloads.ts'

const THOUSAND: MemoryBench = {
  nodes: 1_000,
  restMs: 60_000,
  limits: { restMB: 90, rolloutMB: 110 },
  rollout: true,
}
const FIVE_THOUSAND: MemoryBench = {
  nodes: 5_000,
  restMs: 15_000,
  limits: { restMB: 150 },
  rollout: false,
}
const START: StartBench = { nodes: 1_000, starts: 5 }
const BIG_START: StartBench = { nodes: 5_000, starts: 1 }
const FULL: WorkloadBench = { nodes: 1_000, pods: 30_000, drained: 50 }

export interface Part {
  readonly name: string
  readonly measure: () => AsyncIterable<Figure> | Iterable<Figure>
  /**
   * When the last release runs the same part. `Beside` exposes both to the same disturbances, and
   * `Before` is for a part that needs two cores.
   */
  readonly release: 'Beside' | 'Before' | 'NotRun'
}

export const PARTS: readonly Part[] = [
  { name: 'decide', measure: measureDecide, release: 'Beside' },
  { name: 'rehearse', measure: measureRehearsal, release: 'Beside' },
  { name: 'check', measure: () => withBundle(measureCheck), release: 'Beside' },
  { name: 'helm-secrets', measure: () => withBundle(measureHelmSecrets), release: 'NotRun' },
  { name: 'fleet', measure: () => withBundle(measureFleet), release: 'Before' },
  { name: 'requests', measure: measureRequests, release: 'NotRun' },
  { name: 'scale', measure: () => withBundle(measureScale), release: 'Beside' },
  { name: 'help', measure: () => withBundle(measureHelp), release: 'Beside' },
  {
    name: 'start-1000',
    measure: () => withBundle((bundle) => measureStart(bundle, START)),
    release: 'Beside',
  },
  {
    name: 'start-5000',
    measure: () => withBundle((bundle) => measureStart(bundle, BIG_START)),
    release: 'NotRun',
  },
  {
    name: 'nodes-1000',
    measure: () => withBundle((bundle) => measureMemory(bundle, THOUSAND)),
    release: 'Beside',
  },
  {
    name: 'nodes-5000',
    measure: () => withBundle((bundle) => measureMemory(bundle, FIVE_THOUSAND)),
    release: 'NotRun',
  },
  { name: 'drain-requests', measure: measureDrainRequests, release: 'NotRun' },
  {
    name: 'drain-memory',
    measure: () => withBundle((bundle) => measureDrainMemory(bundle, FULL)),
    release: 'NotRun',
  },
]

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

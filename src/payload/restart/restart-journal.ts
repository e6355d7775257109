/**
 * The last restart of this machine. It has a file of its own, because a rollback still needs the
 * journal of the last upgrade.
 */
import * as z from 'zod'
import { baselineSchema, readStateFile, STATE_FOLDER, writeAtomically } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'

const RESTART_JOURNAL = `${STATE_FOLDER}/restart.json`

const progress = z.discriminatedUnion('state', [
  z.object({ state: z.literal('Requested') }),
  z.object({ state: z.literal('Verified') }),
  z.object({
    state: z.literal('Failed'),
    reason: z.enum(['NotProven', 'ManualIntervention']),
    message: z.string(),
    log: z.string(),
  }),
])

const schema = z.object({
  v: z.literal(1),
  progress,
  planHash: z.string(),
  attempt: z.object({ key: z.string(), count: z.number() }),
  distribution: z.enum(['rke2', 'k3s']),
  unit: z.string().optional(),
  binary: z.string(),
  dataDir: z.string(),
  version: z.string(),
  sha256: z.string(),
  /** Identity of the process that the restart ends. */
  before: z.string(),
  baseline: baselineSchema,
  /** The static pods that had no manifest before. */
  disabledPods: z.array(z.string()),
  /** How long the new process must stay healthy. */
  stableMs: z.number(),
  /** The files that had changed since the old process started. */
  changed: z.array(z.string()),
  /** The checksum of the configuration that the restart applies. */
  configuration: z.string(),
  restartAt: z.string(),
})

export type RestartJournal = Readonly<z.infer<typeof schema>>
export type RestartVerdict = Exclude<RestartJournal['progress'], { state: 'Requested' }>

export const readRestartJournal = (machine: MachineFiles): RestartJournal | undefined =>
  readStateFile(machine, RESTART_JOURNAL, schema)

export function writeRestartJournal(machine: MachineFiles, journal: RestartJournal): void {
  machine.makeDirectory(STATE_FOLDER)
  writeAtomically(machine, RESTART_JOURNAL, `${JSON.stringify(journal, null, 2)}\n`)
}

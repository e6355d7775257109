/**
 * rpm writes the unit and its environment file again, after the service has started. This record
 * keeps the next upgrade from reporting those as changed when their content is the same.
 */
import * as z from 'zod'
import { requireStoredJson } from '../../api/state/stored-json.ts'
import { STATE_FOLDER, writeAtomically } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'

const RECORD = `${STATE_FOLDER}/rewritten-files.json`

/** By path. Both times are milliseconds since the epoch. */
const schema = z.record(z.string(), z.object({ rewrittenAt: z.number(), changedAt: z.number() }))

type Rewrites = z.infer<typeof schema>

function readRewrites(machine: MachineFiles): Rewrites {
  try {
    return requireStoredJson(machine.text(RECORD) ?? '{}', schema)
  } catch {
    // Then the files count as changed, which only causes a check and a warning.
    return {}
  }
}

function inodeChangeOf(machine: MachineFiles, path: string): number {
  const stat = machine.stat(path)
  return stat?.changedAt ?? stat?.modifiedAt ?? 0
}

/** Milliseconds since the epoch; 0 when the path does not exist. */
export function lastChangeOf(machine: MachineFiles, path: string): number {
  const at = inodeChangeOf(machine, path)
  const rewrite = readRewrites(machine)[machine.real(path)]
  return rewrite?.rewrittenAt === at ? rewrite.changedAt : at
}

/** Runs `rewrite`, and records which of the files have the same content afterward. */
export async function recordingRewrites(
  machine: MachineFiles,
  paths: readonly string[],
  rewrite: () => Promise<void>,
): Promise<void> {
  const sumOf = async (path: string): Promise<string | undefined> =>
    machine.stat(path)?.kind === 'file' ? await machine.sha256(path) : undefined
  const before = []
  for (const path of paths)
    before.push({ path, sum: await sumOf(path), changedAt: lastChangeOf(machine, path) })
  await rewrite()
  const rewrites: Rewrites = {}
  for (const { path, sum, changedAt } of before) {
    if (sum !== undefined && sum === (await sumOf(path)))
      rewrites[machine.real(path)] = { rewrittenAt: inodeChangeOf(machine, path), changedAt }
  }
  writeAtomically(machine, RECORD, `${JSON.stringify(rewrites)}\n`)
}

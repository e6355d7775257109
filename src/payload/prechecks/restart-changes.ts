/**
 * Remembers which changed files the upgrade's restart has applied. After it, the old process and
 * its start time are gone, and the standby or another pod may have to report the failure.
 */
import * as z from 'zod'
import { requireStoredJson } from '../../api/state/stored-json.ts'
import { messageOf } from '../../base/errors.ts'
import type { Service } from '../find/find-service.ts'
import { type Journal, STATE_FOLDER } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'
import type { Run } from '../options.ts'
import { lastChangeOf } from '../packages/rewritten-files.ts'
import { changedFiles, listFiles } from './changed-files.ts'

const FILE = `${STATE_FOLDER}/changed-files.json`
/** `startedAt` is that of the upgrade's journal. */
const schema = z.object({ startedAt: z.string(), files: z.array(z.string()) })

/** Call this while the old process runs. A full disk does not stop the upgrade. */
export function recordChangedFiles(
  machine: MachineFiles,
  { say }: Run,
  service: Service,
  { startedAt }: Journal,
): void {
  // The payload itself may just have added HOME.
  const isOwnChange = (path: string): boolean =>
    service.environment['HOME'] === undefined &&
    service.unit?.environmentFiles.includes(path) === true &&
    lastChangeOf(machine, path) >= Date.parse(startedAt)
  const files = changedFiles(machine, service).filter((path) => !isOwnChange(path))
  if (files.length === 0) return
  say(`the restart also applies changes to ${listFiles(files)}`)
  try {
    machine.write(FILE, JSON.stringify({ startedAt, files }))
  } catch (error) {
    say(`cannot write ${FILE}: ${messageOf(error)}`)
  }
}

/** Adds those files to the description of a failed start. */
export function withChangedFiles(machine: MachineFiles, journal: Journal, why: string): string {
  try {
    const { startedAt, files } = requireStoredJson(machine.text(FILE) ?? '', schema)
    if (startedAt !== journal.startedAt) return why
    return `${why}; the restart also applied changes to ${listFiles(files)}`
  } catch {
    return why // Nothing had changed, or the record is incomplete.
  }
}

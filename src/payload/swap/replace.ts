/**
 * Replaces the binary atomically: after a crash at any moment the path has the complete old program
 * or the complete new one. The new file is written next to the old one, synced and renamed, then
 * the folder is synced. The old file is kept under another name.
 */
import { posix } from 'node:path'
import * as z from 'zod'
import { requireStoredJson } from '../../api/state/stored-json.ts'
import { codeOf, messageOf } from '../../base/errors.ts'
import type { PackagedRelease } from '../find/release.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import { writeAtomically } from '../journal/journal.ts'
import { Refusal } from '../refusal.ts'

export const previousOf = (binary: string): string => `${binary}.drover-previous`
const recordPath = (binary: string): string => `${previousOf(binary)}.json`
export const temporaryPath = (binary: string, what: string): string =>
  `${posix.dirname(binary)}/.${posix.basename(binary)}.drover-${what}`
export const stagedBinaryOf = (binary: string): string => temporaryPath(binary, 'staged')

const release = z.object({ version: z.string(), sha256: z.string() })
const schema = z.object({
  v: z.literal(1),
  previous: release,
  installed: release,
  at: z.string(),
  planHash: z.string(),
})

/**
 * Stored next to the old binary, for operators and for a retry that finds the new binary in place.
 */
export type PreviousRecord = Readonly<z.infer<typeof schema>>

export function readPrevious(machine: MachineFiles, binary: string): PreviousRecord | undefined {
  try {
    return requireStoredJson(machine.text(recordPath(binary)) ?? '', schema)
  } catch {
    return undefined
  }
}

/**
 * @throws Refusal `BadPayload`, `NoSpace`, `ReadOnly`, `Failed`; the old binary is still in place
 *   then, and no partial binary is left
 */
export async function replaceBinary(
  host: Host,
  binary: string,
  source: string,
  record: PreviousRecord,
): Promise<void> {
  const { machine } = host
  const [next, kept] = [temporaryPath(binary, 'next'), temporaryPath(binary, 'kept')]
  try {
    machine.remove(next)
    // Checked under its new name, which no preparation writes to.
    if (machine.stat(stagedBinaryOf(binary)) !== undefined)
      machine.rename(stagedBinaryOf(binary), next)
    await ensureCopy(machine, { path: source, sha256: record.installed.sha256 }, next)
    await machine.keepAttributes(binary, next)
    machine.sync(next)
    machine.remove(kept)
    machine.hardLink(binary, kept)
    machine.rename(kept, previousOf(binary))
    // rename does nothing when both names are links to the same file.
    machine.remove(kept)
    writeAtomically(machine, recordPath(binary), `${JSON.stringify(record)}\n`)
    machine.rename(next, binary)
  } catch (error) {
    for (const path of [next, kept]) discard(machine, path)
    throw asRefusal(error, binary)
  }
  machine.sync(posix.dirname(binary))
}

type Source = Pick<PackagedRelease, 'path' | 'sha256'>

/**
 * Copies the new binary beside the old one, for `replaceBinary`. Nobody can run it there.
 * @throws Refusal `BadPayload`, `NoSpace`, `ReadOnly`, `Failed`
 */
export async function stageBinary(
  { machine }: Host,
  binary: string,
  source: Source,
): Promise<void> {
  const staged = stagedBinaryOf(binary)
  try {
    await ensureCopy(machine, source, staged)
    machine.sync(staged)
  } catch (error) {
    // Another payload has taken the file, or is writing it.
    if (['ENOENT', 'EEXIST'].includes(codeOf(error))) return
    discard(machine, staged)
    throw asRefusal(error, binary)
  }
}

/** An interrupted swap has left the copy under its next name. Call this with the lock. */
export function restageBinary(machine: MachineFiles, binary: string): void {
  const next = temporaryPath(binary, 'next')
  if (!isRegularFile(machine, next)) return
  // The swap may have made it executable.
  machine.setMode(next, 0o600)
  machine.rename(next, stagedBinaryOf(binary))
}

/** The space that the new binary still needs. A staged file is either used or removed first. */
export const unstagedBytes = (machine: MachineFiles, binary: string, size: number): number =>
  Math.max(0, size - (machine.stat(stagedBinaryOf(binary))?.size ?? 0))

const isRegularFile = (machine: MachineFiles, path: string): boolean =>
  machine.link(path) === undefined && machine.stat(path)?.kind === 'file'

async function ensureCopy(machine: MachineFiles, source: Source, path: string): Promise<void> {
  if (isRegularFile(machine, path) && (await machine.sha256(path)) === source.sha256) return
  machine.remove(path)
  const written = await machine.copyIn(source.path, path)
  if (written !== source.sha256)
    throw new Refusal(
      'BadPayload',
      `${source.path} changed while it was being copied: its checksum is now ${written}`,
    )
}

/** Puts the old binary back under its name. Can be repeated. */
export function restorePrevious({ machine }: Host, binary: string): void {
  const previous = previousOf(binary)
  if (machine.stat(previous) === undefined) return
  const back = temporaryPath(binary, 'back')
  machine.remove(back)
  machine.hardLink(previous, back)
  machine.rename(back, binary)
  machine.remove(back)
  machine.sync(posix.dirname(binary))
}

/** Ignores errors, so that a failed cleanup does not hide the original error. */
export function discard(machine: MachineFiles, path: string): void {
  try {
    machine.remove(path)
  } catch {
    // The next attempt removes it.
  }
}

export function asRefusal(error: unknown, path: string): unknown {
  if (error instanceof Refusal) return error
  const code = codeOf(error)
  const text = messageOf(error)
  if (code === 'ENOSPC' || code === 'EDQUOT')
    return new Refusal('NoSpace', `not enough disk space to write ${path}; nothing was changed`)
  if (['EROFS', 'EPERM', 'EACCES'].includes(code))
    return new Refusal('ReadOnly', `cannot replace ${path} (${text}); nothing was changed`)
  return new Refusal('Failed', `cannot replace ${path}: ${text}`)
}

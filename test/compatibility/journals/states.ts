/**
 * The states that a killed payload left. In a file, each line is a state, and has only the files
 * that differ from the line before.
 */
import { isDeepStrictEqual } from 'node:util'
import { readLines, writeLines } from '../recordings.ts'

export interface SavedFile {
  readonly path: string
  readonly data: string
  readonly attributes: string
}

export interface KilledPayload {
  /** A key of `UPGRADES` or `RESTARTS`. */
  readonly upgrade: string
  /** The first step that left this state, or `end`. */
  readonly step: string
  readonly wallMs: number
  /** Whether the process that ran before the upgrade is gone. */
  readonly restarted: boolean
  readonly files: readonly SavedFile[]
}

interface Line extends Omit<KilledPayload, 'files'> {
  readonly written: readonly SavedFile[]
  readonly removed: readonly string[]
}

export function writeStates(file: string, states: readonly KilledPayload[]): void {
  const lines = states.map(({ files, ...rest }, index): Line => {
    const before = states[index - 1]?.files ?? []
    return {
      ...rest,
      written: files.filter((saved) => !before.some((old) => isDeepStrictEqual(old, saved))),
      removed: before
        .map(({ path }) => path)
        .filter((path) => !files.some((saved) => saved.path === path)),
    }
  })
  writeLines(file, lines)
}

export function readStates(file: string): KilledPayload[] {
  const files = new Map<string, SavedFile>()
  return readLines<Line>(file).map(({ written, removed, ...rest }) => {
    for (const path of removed) files.delete(path)
    for (const saved of written) files.set(saved.path, saved)
    return { ...rest, files: [...files.values()] }
  })
}

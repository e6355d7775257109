/** Reads the files of processes, control groups and pods, which may end at any moment. */
import { readdirSync, readFileSync } from 'node:fs'

const GONE = new Set(['ENOENT', 'ENODEV', 'ESRCH'])

export function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (GONE.has((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}

export const textOf = (file: string): string => unlessGone(() => readFileSync(file, 'utf8')) ?? ''

export const namesIn = (folder: string): readonly string[] =>
  unlessGone(() => readdirSync(folder)) ?? []

export function foldersIn(folder: string): readonly string[] {
  const entries = unlessGone(() => readdirSync(folder, { withFileTypes: true })) ?? []
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => `${folder}/${name}`)
}

/** A sample that fails is reported, and the next one makes up for it. */
export function sampleEvery(ms: number, signal: AbortSignal, sample: () => void): void {
  const timer = setInterval(() => {
    try {
      sample()
    } catch (error) {
      console.error(`A sample failed: ${String(error)}`)
    }
  }, ms)
  signal.addEventListener('abort', () => clearInterval(timer))
}

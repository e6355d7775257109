/** The limit for a file that is read as text. A part of a file may mean something else. */
import { Refusal } from '../refusal.ts'
import type { ReadFiles } from './host.ts'

export const MAX_TEXT_BYTES = 1024 * 1024

export const isOversized = (files: ReadFiles, path: string): boolean =>
  (files.stat(path)?.size ?? 0) > MAX_TEXT_BYTES

export const oversizedRefusal = (path: string): Refusal =>
  new Refusal(
    'InvalidConfiguration',
    `${path} is larger than 1 MiB, which is the most that Drover reads; shorten or split the file, and retry`,
  )

/**
 * Undefined when the file does not exist.
 * @throws Refusal `InvalidConfiguration`
 */
export function wholeFile(files: Pick<ReadFiles, 'head'>, path: string): Uint8Array | undefined {
  const bytes = files.head(path, MAX_TEXT_BYTES + 1)
  if (bytes !== undefined && bytes.length > MAX_TEXT_BYTES) throw oversizedRefusal(path)
  return bytes
}

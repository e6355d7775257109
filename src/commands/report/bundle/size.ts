/** Bounds the size of a bug report. Text is cut only after it has been masked. */
import { bounded, escapeControlCharacters } from '../../../base/plain-text.ts'

const MAX_SECTION_BYTES = 1024 * 1024
const MAX_LOG_BYTES = 256 * 1024
const MAX_LINE_LENGTH = 4096

/** As an entry of a section in the file, with its indentation. */
const sizeOf = (item: unknown): number =>
  Buffer.byteLength(escapeControlCharacters(JSON.stringify([[item]], undefined, 2), 'json'))

/** Prefers the first items. One that is too large does not displace the others. */
export function fitSection<T>(name: string, items: readonly T[], missing: string[]): T[] {
  const kept: T[] = []
  let room = MAX_SECTION_BYTES
  for (const item of items) {
    const size = sizeOf(item)
    if (size > room) continue
    room -= size
    kept.push(item)
  }
  if (kept.length < items.length)
    missing.push(
      `left out ${items.length - kept.length} of ${items.length} entries of ${name}, to limit the size`,
    )
  return kept
}

export function lastLinesThatFit(log: string): string[] {
  const kept: string[] = []
  let room = MAX_LOG_BYTES
  for (const whole of log.trimEnd().split('\n').toReversed()) {
    const line = bounded(whole, MAX_LINE_LENGTH)
    room -= sizeOf(line)
    if (room < 0) break
    kept.push(line)
  }
  return kept.toReversed()
}

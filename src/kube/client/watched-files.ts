import { statSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'

/**
 * Returns a function that calls `read` whenever the modification time of one of the files has
 * changed. It returns the same object until the content changes. While a file is missing or `read`
 * throws, it returns the last value, or at first `initial`.
 */
export function watchedFiles<T>(files: readonly string[], initial: T, read: () => T): () => T {
  let value = initial
  let readAt: string | undefined
  return () => {
    try {
      const modifiedAt = files.map((file) => statSync(file).mtimeMs).join()
      if (modifiedAt === readAt) return value
      const current = read()
      readAt = modifiedAt
      if (!isDeepStrictEqual(current, value)) value = current
    } catch {
      // The files may be in the middle of a rotation. The next call tries again.
    }
    return value
  }
}

import { renameSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { codeOf } from '../../src/base/errors.ts'

/**
 * The folder for programs that the tests build or install once. It is outside the checkout, so that
 * other clones find them.
 */
export const cacheFolder = (): string =>
  join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'drover')

/** Gives a folder its name in the cache, unless another process has built the same one meanwhile. */
export function finishFolder(unfinished: string, folder: string): void {
  try {
    renameSync(unfinished, folder)
  } catch (error) {
    if (codeOf(error) !== 'ENOTEMPTY') throw error
  }
}

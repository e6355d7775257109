import { homedir } from 'node:os'
import { join } from 'node:path'

/**
 * The folder for programs that the tests build or install once. It is outside the checkout, so that
 * other clones find them.
 */
export const cacheFolder = (): string =>
  join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'drover')

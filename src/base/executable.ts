/** What differs in the standalone executable, which needs no files beside it. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { getAsset, isSea } from 'node:sea'
import { fileURLToPath } from 'node:url'

/** The command line that starts this program again, without its arguments. */
export const ownCommand = (): readonly string[] =>
  isSea() ? [process.execPath] : [process.execPath, process.argv[1] ?? '']

/** Reads a file that the build puts next to the bundle, or into the executable. */
export const readShippedBytes = (name: string, moduleUrl: string): Buffer =>
  isSea() ? Buffer.from(getAsset(name)) : readFileSync(new URL(name, moduleUrl))

export const readShippedFile = (name: string, moduleUrl: string): string =>
  readShippedBytes(name, moduleUrl).toString()

/**
 * Where docs/ can be: in the package or checkout, or for the executable, in its unpacked archive
 * or below a prefix such as /usr/local.
 */
export const manualFolders = (): readonly string[] =>
  isSea()
    ? ['..', '../..'].map((up) => join(process.execPath, up, 'share/doc/drover'))
    : [fileURLToPath(new URL('..', import.meta.url))]

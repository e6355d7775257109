/** Saves text that is too long for a terminal. */
import { rm, writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { messageOf } from '../../base/errors.ts'

export type SavedFile =
  | { readonly is: 'Saved'; readonly path: string }
  | { readonly is: 'Failed'; readonly message: string }

const MAX_COPIES = 100

/** Never replaces a file or follows a link: a name that is in use gets a number. */
export async function saveNewFile(
  stem: string,
  extension: string,
  text: string,
): Promise<SavedFile> {
  for (let copy = 1; copy <= MAX_COPIES; copy++) {
    const name = copy === 1 ? `${stem}${extension}` : `${stem}-${copy}${extension}`
    try {
      await writeFile(name, text, { mode: 0o600, flag: 'wx' })
      return { is: 'Saved', path: resolve(name) }
    } catch (error) {
      const { code, syscall } = error as NodeJS.ErrnoException
      if (code === 'EEXIST') continue
      // A full disk leaves a part of the text, which could be taken for all of it.
      if (syscall === 'write') await rm(name).catch(() => undefined)
      return { is: 'Failed', message: messageOf(error) }
    }
  }
  return { is: 'Failed', message: `${MAX_COPIES} files named ${stem}*${extension} exist` }
}

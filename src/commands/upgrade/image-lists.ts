/** Reads the files of `--images`. */
import { createReadStream } from 'node:fs'
import { codeOf, CommandError, messageOf } from '../../base/errors.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import { UsageError } from '../../cli/command-line.ts'
import { MAX_LIST_BYTES, parseImageListFile } from '../../user-files/image-list-file.ts'

const CAUSES: Readonly<Record<string, string>> = {
  ENOENT: 'no such file',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
}

/**
 * Returns the images of all files; undefined without any.
 * @throws CommandError `InvalidFile`
 */
export async function readImageLists(
  paths: readonly string[],
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  if (paths.length === 0) return undefined
  if (paths.includes('')) throw new UsageError('flag --images needs a path, but is empty')
  const images = new Set<string>()
  for (const path of paths) {
    const list = parseImageListFile(await readStart(path, signal))
    if (list.is === 'Failed')
      throw invalidFile(list.line === undefined ? path : `${path}:${list.line}`, list.error)
    for (const image of list.images) images.add(image)
  }
  return [...images]
}

const invalidFile = (place: string, problem: string): Error =>
  new CommandError('InvalidFile', `${stripControlCharacters(place)}: ${problem}`)

/** Stops after the limit, because the image archive is easily passed in place of its list. */
async function readStart(path: string, signal: AbortSignal): Promise<Uint8Array> {
  const chunks: Buffer[] = []
  try {
    for await (const chunk of createReadStream(path, { end: MAX_LIST_BYTES, signal }))
      chunks.push(chunk as Buffer)
  } catch (error) {
    signal.throwIfAborted()
    throw invalidFile(
      path,
      `cannot read the file: ${CAUSES[codeOf(error) ?? ''] ?? messageOf(error)}`,
    )
  }
  return Buffer.concat(chunks)
}

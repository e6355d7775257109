/** Reads a release's list of images, such as k3s-images.txt. */
import { isPinnedImage } from '../api/state/image-list.ts'
import { decodeText } from '../base/decode-text.ts'
import { bounded } from '../base/plain-text.ts'

export const MAX_LIST_BYTES = 1024 * 1024

export type ImageListFile =
  | { readonly is: 'Ok'; readonly images: readonly string[] }
  | { readonly is: 'Failed'; readonly line?: number; readonly error: string }

const EXPECTED = 'pass the text file with one image on each line, such as k3s-images.txt'

/** Accepts any line ending, blank lines, comments, and spaces around a name. */
export function parseImageListFile(bytes: Uint8Array): ImageListFile {
  if (bytes.length > MAX_LIST_BYTES)
    return { is: 'Failed', error: `the file is larger than 1 MiB; ${EXPECTED}` }
  const text = decodeText(bytes)
  if (text.includes('\0')) return { is: 'Failed', error: `the file is not text; ${EXPECTED}` }
  const images: string[] = []
  for (const [index, line] of text.split(/\r\n|\r|\n/).entries()) {
    // `trim` also removes the byte order marks of files that were joined.
    const image = line.replace(/(?:^|\s)#.*/, '').trim()
    if (image === '') continue
    if (!isPinnedImage(image)) {
      const error = `${JSON.stringify(bounded(image, 100))} is not an image with a tag; ${EXPECTED}`
      return { is: 'Failed', line: index + 1, error }
    }
    images.push(image)
  }
  return images.length > 0
    ? { is: 'Ok', images }
    : { is: 'Failed', error: 'the file lists no image' }
}

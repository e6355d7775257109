/** Reads a few small files from a tar archive of any size. */
import { Readable, type Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import * as zlib from 'node:zlib'

const MAX_TEXT_BYTES = 4 * 1024 * 1024
const BLOCK = 512
/** Offsets in the header of an entry. */
const NAME = [0, 100] as const
const SIZE = [124, 136] as const

/** Node.js has it from version 22.15 on. */
const { createZstdDecompress } = zlib as { readonly createZstdDecompress?: () => Transform }

/**
 * Returns the text of the named files, one after the other. It reads to the end, and rejects if the
 * archive is damaged or was copied only in part.
 */
type TarReader = (archive: AsyncIterable<Uint8Array>, names: readonly string[]) => Promise<string>

/** Undefined for a compression that this Node.js does not know. */
export function tarReaderFor(fileName: string): TarReader | undefined {
  if (fileName.endsWith('.tar')) return readFiles
  if (fileName.endsWith('gz')) return through(zlib.createGunzip)
  if (fileName.endsWith('zst') && createZstdDecompress) return through(createZstdDecompress)
  return undefined
}

const through =
  (decompress: () => Transform): TarReader =>
  (archive, names) =>
    pipeline(Readable.from(archive), decompress(), (tar) => readFiles(tar, names))

interface Entry {
  readonly kind: 'Wanted' | 'Other' | 'End'
  bytesLeft: number
}

async function readFiles(
  tar: AsyncIterable<Uint8Array>,
  names: readonly string[],
): Promise<string> {
  let text = ''
  let unread = Buffer.alloc(0)
  let entry: Entry = { kind: 'Other', bytesLeft: 0 }
  for await (const chunk of tar) {
    unread = Buffer.concat([unread, chunk])
    while (unread.length >= BLOCK) {
      const block = unread.subarray(0, BLOCK)
      unread = unread.subarray(BLOCK)
      if (entry.bytesLeft <= 0) entry = entryOf(block, names)
      else {
        if (entry.kind === 'Wanted') text += block.toString('latin1', 0, entry.bytesLeft)
        entry.bytesLeft -= BLOCK
      }
    }
    if (text.length > MAX_TEXT_BYTES) throw new Error(`${names.join(' and ')} exceed 4 MiB`)
  }
  if (entry.kind !== 'End') throw new Error('it is incomplete')
  return text
}

function entryOf(header: Buffer, names: readonly string[]): Entry {
  if (header.every((byte) => byte === 0)) return { kind: 'End', bytesLeft: 0 }
  const [name = ''] = header.toString('latin1', ...NAME).split('\0')
  const bytesLeft = Number.parseInt(header.toString('latin1', ...SIZE), 8)
  if (Number.isNaN(bytesLeft)) throw new Error('it is not a tar archive')
  return { kind: names.includes(name.replace(/^\.\//, '')) ? 'Wanted' : 'Other', bytesLeft }
}

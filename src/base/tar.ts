/** Reads a few small files from a tar archive of any size, and writes such archives. */
import { Readable, type Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import * as zlib from 'node:zlib'

const MAX_TEXT_BYTES = 4 * 1024 * 1024
const BLOCK = 512
const REGULAR_FILE = '0'

/** Offsets in the header of an entry. */
type Field = readonly [start: number, end: number]
const NAME: Field = [0, 100]
const MODE: Field = [100, 108]
const USER: Field = [108, 116]
const GROUP: Field = [116, 124]
const SIZE: Field = [124, 136]
const MODIFIED: Field = [136, 148]
const CHECKSUM: Field = [148, 156]
const TYPE: Field = [156, 157]
const MAGIC: Field = [257, 263]
const VERSION: Field = [263, 265]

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

export interface TarFile {
  readonly name: string
  readonly size: number
  readonly content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>
}

/** Yields a ustar archive of read-only files. */
export async function* tarChunks(files: readonly TarFile[]): AsyncGenerator<Uint8Array> {
  for (const file of files) {
    yield headerOf(file)
    let written = 0
    for await (const chunk of file.content) {
      written += chunk.length
      yield chunk
    }
    if (written !== file.size)
      throw new Error(`${file.name} has ${written} bytes instead of ${file.size}`)
    yield Buffer.alloc((BLOCK - (written % BLOCK)) % BLOCK)
  }
  yield Buffer.alloc(2 * BLOCK)
}

function headerOf({ name, size }: TarFile): Buffer {
  const header = Buffer.alloc(BLOCK)
  const setText = ([start, end]: Field, text: string): void => {
    if (Buffer.byteLength(text) > end - start)
      throw new Error(`the name or size of ${name} does not fit in a tar header`)
    header.write(text, start)
  }
  const setNumber = ([start, end]: Field, value: number): void =>
    setText([start, end], `${value.toString(8)}\0`.padStart(end - start, '0'))
  setText(NAME, name)
  setNumber(MODE, 0o444)
  setNumber(SIZE, size)
  for (const field of [USER, GROUP, MODIFIED]) setNumber(field, 0)
  setText(TYPE, REGULAR_FILE)
  setText(MAGIC, 'ustar')
  setText(VERSION, '00')
  // The checksum counts its own field as spaces.
  header.fill(' ', ...CHECKSUM)
  const checksum = header.reduce((sum, byte) => sum + byte, 0)
  setNumber(CHECKSUM, checksum)
  return header
}

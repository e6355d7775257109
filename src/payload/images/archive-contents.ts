/** Lists the images in an archive of `docker save` or in the OCI layout. */
import { Readable, type Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import * as zlib from 'node:zlib'
import type { Host } from '../machine/host.ts'

const INDEXES = ['manifest.json', 'index.json']
const MAX_INDEX_BYTES = 4 * 1024 * 1024
const BLOCK = 512
/** Offsets in the header of a tar entry. */
const NAME = [0, 100] as const
const SIZE = [124, 136] as const

/** Node.js has it from version 22.15 on. */
const { createZstdDecompress } = zlib as { readonly createZstdDecompress?: () => Transform }

/**
 * Returns all strings in the archive's index, which include the names of its images. Rejects if the
 * archive is damaged or cannot be read by the monotonic time `deadline`.
 */
export async function namesInArchive(
  host: Host,
  path: string,
  deadline: number,
): Promise<readonly string[]> {
  const index = await indexOf(host, path, deadline)
  return [...index.matchAll(/"((?:[^"\\]|\\.)*)"/g)].map(([, text = '']) => text)
}

/** Few machines have the program `zstd`, so their `tar` is only the last resort. */
async function indexOf(host: Host, path: string, deadline: number): Promise<string> {
  const { machine, clock } = host
  const read = (tar: AsyncIterable<Uint8Array>) => readIndex(tar, () => clock.mono() >= deadline)
  const through = (decompress: Transform) =>
    pipeline(Readable.from(machine.chunks(path)), decompress, read)
  if (/\.tar$/i.test(path)) return await read(machine.chunks(path))
  if (/gz$/i.test(path)) return await through(zlib.createGunzip())
  if (/zst$/i.test(path) && createZstdDecompress) return await through(createZstdDecompress())
  const { code, stdout, stderr } = await host.runOnMachine(
    ['tar', '-xOf', path, 'manifest.json'],
    Math.max(0, deadline - clock.mono()),
  )
  if (code !== 0) throw new Error(stderr.trim().split('\n')[0] || "the machine's tar has failed")
  return stdout
}

/** Reads to the end, so that an archive that was copied only in part does not count. */
async function readIndex(tar: AsyncIterable<Uint8Array>, isLate: () => boolean): Promise<string> {
  let index = ''
  let unread = Buffer.alloc(0)
  let entry: Entry = { kind: 'Other', bytesLeft: 0 }
  for await (const chunk of tar) {
    if (isLate()) throw new Error('reading it took too long')
    unread = Buffer.concat([unread, chunk])
    while (unread.length >= BLOCK) {
      const block = unread.subarray(0, BLOCK)
      unread = unread.subarray(BLOCK)
      if (entry.bytesLeft <= 0) entry = entryOf(block)
      else {
        if (entry.kind === 'Index') index += block.toString('latin1')
        entry.bytesLeft -= BLOCK
      }
    }
    if (index.length > MAX_INDEX_BYTES) throw new Error('its index is larger than 4 MiB')
  }
  if (entry.kind !== 'End') throw new Error('it is incomplete')
  return index
}

interface Entry {
  readonly kind: 'Index' | 'Other' | 'End'
  bytesLeft: number
}

function entryOf(header: Buffer): Entry {
  if (header.every((byte) => byte === 0)) return { kind: 'End', bytesLeft: 0 }
  const [name = ''] = header.toString('latin1', ...NAME).split('\0')
  const bytesLeft = Number.parseInt(header.toString('latin1', ...SIZE), 8)
  if (Number.isNaN(bytesLeft)) throw new Error('it is not a tar archive')
  return { kind: INDEXES.includes(name.replace(/^\.\//, '')) ? 'Index' : 'Other', bytesLeft }
}

/** Reads a program once, for its checksum and the names in it. */
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'

const CHUNK = 1024 * 1024
const MAX_NAME = 200
/** The linker ends these values with a null byte. */
const IMAGE = new RegExp(String.raw`rancher/[\w-]+:[\w.-]+\0`, 'g')
/** Begins with the fixed part, which is many times faster. */
const ARCHIVE = /\.tar\.(?<=([0-9a-f]{64})\.tar\.)(?:zst|xz|gz)/g

export interface ScannedContent {
  readonly sha256: string
  /** One name of an image or an archive in each line. */
  readonly names: string
}

/** @param onChunk must not keep the chunk */
export async function scanProgram(
  path: string,
  onChunk?: (chunk: Uint8Array) => void,
): Promise<ScannedContent> {
  const hash = createHash('sha256')
  const names = new Set<string>()
  const buffer = Buffer.alloc(MAX_NAME + CHUNK)
  const file = await fs.promises.open(path)
  try {
    for (;;) {
      const { bytesRead } = await file.read(buffer, MAX_NAME, CHUNK)
      if (bytesRead === 0) return { sha256: hash.digest('hex'), names: [...names].join('\n') }
      const end = MAX_NAME + bytesRead
      const chunk = buffer.subarray(MAX_NAME, end)
      hash.update(chunk)
      onChunk?.(chunk)
      const text = buffer.toString('latin1', 0, end)
      for (const [name] of text.matchAll(IMAGE)) names.add(name)
      for (const [ending, checksum] of text.matchAll(ARCHIVE)) names.add(`${checksum}${ending}`)
      // A name may continue in the next chunk.
      buffer.copyWithin(0, bytesRead, end)
    }
  } finally {
    await file.close()
  }
}

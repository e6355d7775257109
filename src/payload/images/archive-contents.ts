/** Lists the images in an archive of `docker save` or in the OCI layout. */
import { tarReaderFor } from '../../base/tar.ts'
import type { Host } from '../machine/host.ts'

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
  const read = tarReaderFor(path)
  if (read !== undefined)
    return await read(chunksUntil(host, path, deadline), ['manifest.json', 'index.json'])
  const { code, stdout, stderr } = await host.runOnMachine(
    ['tar', ...(path.endsWith('.lz4') ? ['-I', 'lz4'] : []), '-xOf', path, 'manifest.json'],
    Math.max(0, deadline - host.clock.mono()),
  )
  if (code !== 0) throw new Error(stderr.trim().split('\n')[0] || "the machine's tar has failed")
  return stdout
}

async function* chunksUntil(
  { machine, clock }: Host,
  path: string,
  deadline: number,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of machine.chunks(path)) {
    if (clock.mono() >= deadline) throw new Error('reading it took too long')
    yield chunk
  }
}

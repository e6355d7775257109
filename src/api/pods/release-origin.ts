/**
 * Beside its copy of a release's binary, the init container describes the original with one line
 * from `stat`. So the payload recognises a binary that it has read in an earlier pod.
 */
import * as z from 'zod'

export const ORIGIN_SUFFIX = '.origin'

/** Size, modification time, change time, inode, and the change time with its fraction. */
export const ORIGIN_FORMAT = '%s %Y %Z %i %z'

export interface ReleaseOrigin {
  readonly size: number
  /** Seconds since the epoch. */
  readonly modifiedAt: number
  readonly changedAt: number
}

export function parseOrigin(text = ''): ReleaseOrigin | undefined {
  const [, size, modifiedAt, changedAt] = /^(\d+) (-?\d+) (-?\d+) \d+ /.exec(text) ?? []
  if (size === undefined) return undefined
  return { size: Number(size), modifiedAt: Number(modifiedAt), changedAt: Number(changedAt) }
}

const checksum = z.string().regex(/^[0-9a-f]{64}$/)

/**
 * A binary whose copy a preparation has compared with the original: the checksums of the line from
 * `stat`, and of the binary. Both go into a shell script, so they must be hexadecimal.
 */
export const comparedBinarySchema = z.object({ origin: checksum, sha256: checksum })

export type ComparedBinary = Readonly<z.infer<typeof comparedBinarySchema>>

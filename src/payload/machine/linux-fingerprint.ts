/**
 * A fingerprint stands for a file's content without reading it. It is undefined when the file
 * does not exist.
 */
import * as fs from 'node:fs'
import { posix } from 'node:path'
import { parseOrigin, ORIGIN_SUFFIX } from '../../api/pods/release-origin.ts'
import type { Host } from './host.ts'

/** The kernel's clock for files advances at least every 10 ms. */
const TICK_MS = 20
const COARSE_TICK_MS = 2000

const exactStat = (path: string): fs.BigIntStats | undefined => {
  try {
    return fs.statSync(path, { bigint: true })
  } catch {
    return undefined
  }
}

export const fingerprintOfStat = ({ dev, ino, size, mtimeNs, ctimeNs }: fs.BigIntStats): string =>
  [dev, ino, size, mtimeNs, ctimeNs].join(' ')

/** Some file systems store whole seconds. */
export const hasCoarseTimes = ({ ctimeNs }: fs.BigIntStats): boolean =>
  ctimeNs % 1_000_000_000n === 0n

/** A second change within the same tick would leave the change time as it is. */
export function hasSettledTimes({ clock }: Host, path: string): boolean {
  const stat = exactStat(path)
  if (stat === undefined) return false
  return clock.wall() - Number(stat.ctimeMs) > (hasCoarseTimes(stat) ? COARSE_TICK_MS : TICK_MS)
}

export function machineFingerprint(path: string): string | undefined {
  const stat = exactStat(path)
  return stat === undefined ? undefined : fingerprintOfStat(stat)
}

/**
 * Each container has its own device, but shares the inodes of the image's unpacked layers. An
 * image that is mounted without being unpacked has no change times of its own, and its inode
 * numbers may be those of another image.
 * @param runId marks a fingerprint that means nothing in another container
 */
export function imageFingerprint({ image }: Host, path: string, runId: string): string | undefined {
  const stat = exactStat(path)
  if (stat === undefined) return undefined
  const recorded = image.text(`${path}${ORIGIN_SUFFIX}`)
  const origin = parseOrigin(recorded)
  if (origin !== undefined && origin.changedAt > origin.modifiedAt)
    return `copy ${stat.size} ${recorded}`
  if (origin === undefined && stat.ctimeNs > stat.mtimeNs)
    return `image ${posix.basename(path)} ${fingerprintOfStat({ ...stat, dev: 0n })}`
  return `${runId} ${fingerprintOfStat(stat)}`
}

/** Follows the script of a supervised pod's init container, also that of an earlier release. */
import { ORIGIN_FORMAT, ORIGIN_SUFFIX } from '../../api/pods/release-origin.ts'
import type { Container } from '../../kube/objects/types.ts'
import { splitImage } from '../../sandbox/machines/images.ts'
import type { Machine } from '../../sandbox/machines/model.ts'
import { versionOfTag } from '../../sandbox/programs/upgrade.ts'
import { checksumOfData, type ImageContent } from './host/memory-files.ts'
import { programOfRelease, releaseBinary } from './node/installation.ts'

const KNOWN_CHECKSUM = /echo '([^']+)' >SHA256SUMS/

/** The files that the container leaves, by name. */
export function copiedRelease(
  { image = '', command = [] }: Container,
  machine: Machine,
): ImageContent {
  const script = command.join(' ')
  const version = versionOfTag(splitImage(image).tag)
  const program = programOfRelease(version)
  const binary = releaseBinary(version, machine)
  const files = new Map<string, string>([[program, binary]])
  if (!script.includes(ORIGIN_FORMAT))
    return files.set('SHA256SUMS', `${checksumOfData(binary)}  ${program}\n`)

  const inode = Number.parseInt(checksumOfData(image).slice(0, 8), 16)
  const statLine = `${binary.length} 0 1 ${inode} 1970-01-01 00:00:01.000000000 +0000\n`
  files.set(`${program}${ORIGIN_SUFFIX}`, statLine)
  const wasCompared = script.includes(checksumOfData(statLine))
  if (wasCompared) files.set('SHA256SUMS', `${KNOWN_CHECKSUM.exec(script)?.[1]}\n`)
  return files
}

/**
 * Reads a chart's version constraints from the Secret of a Helm release. The Secret holds values and
 * manifests, so nothing else leaves this file. Any tenant can write one, so only its start is
 * decoded. Source: helm, pkg/storage/driver and pkg/release.
 */
import { constants, gunzipSync } from 'node:zlib'
import { codeOf } from '../../base/errors.ts'
import { startsObject, startsString, jsonMemberAt } from './json-member.ts'

/** Only the release's name, status and notes precede the chart's metadata. */
const MAX_HEAD_BYTES = 4 * 1024 * 1024

/** This much of a Secret expands to less than 1 MiB. */
const STEP_CHARACTERS = 1024

const MAX_CONSTRAINT_BYTES = 2_000

/** Rancher's own charts state their range in the annotation. */
const CONSTRAINTS = [['kubeVersion'], ['annotations', 'catalog.cattle.io/kube-version']]

/**
 * @param stored the Secret's `data.release`
 * @returns undefined if the constraints cannot be read
 */
export function chartConstraintsIn(stored: string): string[] | undefined {
  try {
    const metadata = findMetadata(stored)
    return metadata && constraintsOf(metadata)
  } catch {
    // The error could quote the content.
    return undefined
  }
}

function constraintsOf(metadata: Buffer): string[] | undefined {
  if (!startsObject(metadata)) return undefined
  const found = CONSTRAINTS.map((path) => jsonMemberAt(metadata, path))
    .filter((json) => json !== undefined)
    .filter(startsString)
  if (found.some((json) => json.length > MAX_CONSTRAINT_BYTES)) return undefined
  return found.map((json) => JSON.parse(json.toString()) as string).filter((text) => text !== '')
}

/**
 * zlib returns nothing once its output exceeds the limit. So this searches for a length that
 * includes the metadata, but little of what follows.
 */
function findMetadata(stored: string): Buffer | undefined {
  let tooShort = 0
  let tooLong = Number.POSITIVE_INFINITY
  while (tooShort < stored.length && tooLong - tooShort > STEP_CHARACTERS) {
    const length = Math.min(2 * tooShort + STEP_CHARACTERS, Math.floor((tooShort + tooLong) / 2))
    const head = decodeHead(stored.slice(0, length))
    const metadata = head && jsonMemberAt(head, ['chart', 'metadata'])
    if (metadata !== undefined) return metadata
    if (head === undefined) tooLong = length
    else tooShort = length
  }
  return undefined
}

/** Undefined if the result is too long. Helm and the API each apply Base64. */
function decodeHead(stored: string): Buffer | undefined {
  const bytes = Buffer.from(Buffer.from(stored, 'base64').toString('latin1'), 'base64')
  const isCompressed = bytes[0] === 0x1f && bytes[1] === 0x8b
  if (!isCompressed) return bytes
  try {
    // This flush accepts input that is cut off.
    return gunzipSync(bytes, {
      finishFlush: constants.Z_SYNC_FLUSH,
      maxOutputLength: MAX_HEAD_BYTES,
    })
  } catch (error) {
    if (codeOf(error) === 'ERR_BUFFER_TOO_LARGE') return undefined
    throw error
  }
}

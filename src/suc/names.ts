/**
 * Names of Jobs and volumes, built like SUC's (wrangler's SafeConcatName), which counts and cuts
 * bytes.
 */
import { hash as digestOf } from 'node:crypto'
import { cachedByText } from '../base/cached.ts'

/** SUC gives the Job the same name, so SUC and Drover cannot both upgrade a node. */
export function applyJobName(planName: string, nodeName: string, latestHash: string): string {
  return jobName('apply', planName, nodeName, latestHash)
}

/** Drover's own Job that runs `prepare`. */
export function prepareJobName(planName: string, nodeName: string, latestHash: string): string {
  return jobName('prepare', planName, nodeName, latestHash)
}

/** Drover's own Job that runs the payload's checks before a supervised upgrade. */
export function checkJobName(planName: string, nodeName: string, latestHash: string): string {
  return jobName('check', planName, nodeName, latestHash)
}

/** Drover's own Job in which an etcd member saves a snapshot for the named server. */
export function backupJobName(planName: string, nodeName: string, latestHash: string): string {
  return jobName('backup', planName, nodeName, latestHash)
}

const MAX_BYTES = 63

const UTF8 = new TextDecoder()

/**
 * Bytes that a shortened name keeps before its digest. The next byte is kept too if it is a
 * lower-case letter or a digit.
 */
const KEPT_BYTES = 56

/**
 * Returns `apply-<plan>-on-<nodePart>-with-<hash>`, shortened. Drover's own Jobs begin with
 * another verb.
 */
export function jobName(
  verb: 'apply' | 'prepare' | 'check' | 'backup',
  planName: string,
  nodeName: string,
  hash: string,
): string {
  return safeName(verb, planName, 'on', nodePart(nodeName), 'with', hash)
}

/** Returns the part of a node's name that Job names contain: everything up to the first dot. */
export function nodePart(nodeName: string): string {
  const dot = nodeName.indexOf('.')
  return dot === -1 ? nodeName : nodeName.slice(0, dot)
}

/** Name of the volume with a Plan's Secret. */
export function secretVolumeName(secretName: string): string {
  return safeName('secret', secretName)
}

/**
 * Joins the parts by `-` and shortens the name to 63 bytes. A character that is cut becomes U+FFFD;
 * safeNameBytes returns the exact bytes.
 */
export function safeName(...parts: readonly string[]): string {
  return shortenedName(parts.join('-'))
}

/** Every reconcile needs the names for all nodes that are in progress or next. */
const shortenedName = cachedByText(1024, (name) => UTF8.decode(safeNameBytes(name)))

export function safeNameBytes(...parts: readonly string[]): Uint8Array {
  const name = Buffer.from(parts.join('-'), 'utf8')
  if (name.length <= MAX_BYTES) return name
  const digest = digestOf('sha256', name, 'hex')
  const kept = isLowerOrDigit(name[KEPT_BYTES] ?? 0) ? KEPT_BYTES + 1 : KEPT_BYTES
  return Buffer.concat([
    name.subarray(0, kept),
    Buffer.from(`-${digest.slice(0, MAX_BYTES - 1 - kept)}`),
  ])
}

function isLowerOrDigit(byte: number): boolean {
  return (byte >= 0x61 && byte <= 0x7a) || (byte >= 0x30 && byte <= 0x39)
}

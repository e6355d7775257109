/**
 * Makes a host read each program once, and ask it each question once, in all of a machine's
 * payloads. Other files are always read: a database can change without a new change time.
 */
import * as fs from 'node:fs'
import { posix } from 'node:path'
import type { Host, MachineFiles, ReadFiles } from './host.ts'
import { type FactStore, factStore, type FileFacts } from './linux-fact-store.ts'
import {
  fingerprintOfStat,
  hasCoarseTimes,
  hasSettledTimes,
  imageFingerprint,
  machineFingerprint,
} from './linux-fingerprint.ts'
import { type ScannedContent, scanProgram } from './linux-scan.ts'

type Place = 'machine' | 'image'

interface Memory {
  readonly host: Host
  readonly store: FactStore
  readonly runId: string
  /** Returns where a file of the machine is in this container. */
  readonly locate: (path: string) => string
}

export function withFileFacts(host: Host, locate: Memory['locate']): Host {
  const runId = `${process.pid}@${host.clock.wall()}`
  const memory = { host, locate, runId, store: factStore(locate) }
  return {
    ...host,
    image: { ...host.image, ...readers(memory, 'image') },
    machine: { ...host.machine, ...readers(memory, 'machine'), ...writers(memory) },
    async runBinary(where, path, name, args, timeoutMs) {
      const { known, remember } = recall(memory, where, path)
      const line = [name, ...args].join(' ')
      const stdout = known?.outputs?.[line]
      if (stdout !== undefined) return { code: 0, stdout, stderr: '' }
      const result = await host.runBinary(where, path, name, args, timeoutMs)
      if (result.code === 0 && isProgram(host[where], path))
        remember({ outputs: { ...known?.outputs, [line]: result.stdout } })
      return result
    },
  }
}

const isProgram = (files: ReadFiles, path: string): boolean =>
  Buffer.from(files.head(path, 4) ?? []).toString('latin1') === '\u007FELF'

/** `remember` does nothing if the file may have changed since this call. */
function recall({ host, store, locate, runId }: Memory, where: Place, path: string) {
  const file = where === 'image' ? path : locate(path)
  const current = () =>
    where === 'image' ? imageFingerprint(host, file, runId) : machineFingerprint(file)
  const fingerprint = current()
  const isSettled = hasSettledTimes(host, file)
  return {
    file,
    known: fingerprint === undefined ? undefined : store.get(fingerprint),
    remember: (facts: FileFacts): void => {
      if (fingerprint !== undefined && isSettled && current() === fingerprint)
        store.add(fingerprint, facts)
    },
  }
}

/** A copy has the fingerprint of its original, which must not get a damaged copy's checksum. */
const isDamaged = (image: ReadFiles, path: string, { sha256 }: ScannedContent): boolean =>
  image.text(`${posix.dirname(path)}/SHA256SUMS`)?.includes(sha256) === false

function readers(memory: Memory, where: Place): Pick<ReadFiles, 'sha256' | 'find'> {
  const files = memory.host[where]
  const contentOf = async (path: string): Promise<ScannedContent> => {
    const { file, known, remember } = recall(memory, where, path)
    if (known?.content !== undefined) return known.content
    const content = await scanProgram(file)
    if (where === 'machine' || !isDamaged(files, path, content)) remember({ content })
    return content
  }
  return {
    async sha256(path) {
      // An image's archives do not change either.
      if (where === 'machine' && !isProgram(files, path)) return await files.sha256(path)
      return (await contentOf(path)).sha256
    },
    async find(path, pattern, scope) {
      if (!isProgram(files, path)) return await files.find(path, pattern)
      if (scope === 'Names') return pattern.exec((await contentOf(path)).names)?.[0]
      const { known, remember } = recall(memory, where, path)
      const earlier = known?.matches?.[String(pattern)]
      if (earlier !== undefined) return earlier ?? undefined
      const match = await files.find(path, pattern)
      remember({ matches: { ...known?.matches, [String(pattern)]: match ?? null } })
      return match
    },
  }
}

/** These give a file a new change time, although its content is known. */
function writers(
  memory: Memory,
): Pick<MachineFiles, 'copyIn' | 'rename' | 'hardLink' | 'remove' | 'setMode' | 'keepAttributes'> {
  const { host, store, locate } = memory
  const { machine } = host
  const keepingFacts = (paths: readonly string[], change: () => void): void => {
    const renewals = paths.map((path) => holdFacts(memory, path))
    try {
      change()
    } finally {
      for (const renew of renewals) renew?.()
    }
  }
  return {
    rename: (from, to) => keepingFacts([from, to], () => machine.rename(from, to)),
    hardLink: (from, to) => keepingFacts([from], () => machine.hardLink(from, to)),
    remove: (path) => keepingFacts([path], () => machine.remove(path)),
    setMode: (path, mode) => keepingFacts([path], () => machine.setMode(path, mode)),
    async keepAttributes(from, to) {
      const renew = holdFacts(memory, to)
      await machine.keepAttributes(from, to).finally(renew)
    },
    async copyIn(imagePath, path) {
      if (!isProgram(host.image, imagePath)) return await machine.copyIn(imagePath, path)
      const target = posix.join(locate(posix.dirname(path)), posix.basename(path))
      const file = fs.openSync(target, 'wx', 0o600)
      try {
        const content = await scanProgram(imagePath, (chunk) => fs.writeFileSync(file, chunk))
        const stat = fs.fstatSync(file, { bigint: true })
        if (!hasCoarseTimes(stat)) store.add(fingerprintOfStat(stat), { content })
        return content.sha256
      } finally {
        fs.closeSync(file)
      }
    },
  }
}

/**
 * Returns a function that stores the file's facts under its new fingerprint, whatever its name is
 * by then; undefined when there are none.
 */
function holdFacts({ store, locate }: Memory, path: string): (() => void) | undefined {
  let file: number
  try {
    if (store.get(machineFingerprint(locate(path)) ?? '') === undefined) return undefined
    file = fs.openSync(locate(path), 'r')
  } catch {
    return undefined
  }
  const before = fs.fstatSync(file, { bigint: true })
  const facts = store.get(fingerprintOfStat(before))
  return () => {
    const after = fs.fstatSync(file, { bigint: true })
    fs.closeSync(file)
    const isUnwritten = after.size === before.size && after.mtimeNs === before.mtimeNs
    if (facts !== undefined && isUnwritten && !hasCoarseTimes(after))
      store.add(fingerprintOfStat(after), facts)
  }
}

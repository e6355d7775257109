/**
 * Keeps facts about files for the machine's later payloads. A store that is missing, damaged, of
 * another boot or writable by another user counts as empty, which only costs time.
 */
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as z from 'zod'
import { requireStoredJson } from '../../api/state/stored-json.ts'

const FILE_NAME = 'drover-file-facts'
const MAX_ENTRIES = 64
const OTHERS_ACCESS = 0o077

const factsSchema = z.object({
  /** `names` are those of the images and archives in a program. */
  content: z.object({ sha256: z.string(), names: z.string() }).optional(),
  /** The results of other searches in a program, by pattern. */
  matches: z.record(z.string(), z.string().nullable()).optional(),
  /** What a program has printed, by its command line. */
  outputs: z.record(z.string(), z.string()).optional(),
})
const schema = z.object({ v: z.literal(1), files: z.array(z.tuple([z.string(), factsSchema])) })

export type FileFacts = z.infer<typeof factsSchema>
type Entries = z.infer<typeof schema>['files']

/** A fingerprint changes whenever the file's content may have. */
export interface FactStore {
  get(fingerprint: string): FileFacts | undefined
  add(fingerprint: string, facts: FileFacts): void
}

/** @param locate returns where a file of the machine is in this container */
export function factStore(locate: (path: string) => string): FactStore {
  const own = new Map<string, FileFacts>()
  const all = () => new Map([...load(locate), ...own])
  return {
    get: (fingerprint) => all().get(fingerprint),
    add(fingerprint, facts) {
      const known = all()
      const merged = { ...known.get(fingerprint), ...facts }
      own.set(fingerprint, merged)
      save(locate, [...known.set(fingerprint, merged)].slice(-MAX_ENTRIES))
    },
  }
}

/** After a power cut, a file may have its metadata without its content. */
const sealOf = (json: string): string =>
  createHash('sha256')
    .update(fs.readFileSync('/proc/sys/kernel/random/boot_id'))
    .update(json)
    .digest('hex')

function load(locate: (path: string) => string): Entries {
  try {
    const path = `${locate('/run')}/${FILE_NAME}`
    const stat = fs.lstatSync(path)
    const isPrivate = stat.uid === process.geteuid?.() && (stat.mode & OTHERS_ACCESS) === 0
    if (!stat.isFile() || !isPrivate) return []
    const [seal, json = ''] = fs.readFileSync(path, 'utf8').split('\n')
    return seal === sealOf(json) ? requireStoredJson(json, schema).files : []
  } catch {
    return []
  }
}

function save(locate: (path: string) => string, files: Entries): void {
  const json = JSON.stringify({ v: 1, files })
  const path = `${locate('/run')}/${FILE_NAME}`
  const next = `${path}.${process.pid}`
  try {
    fs.writeFileSync(next, `${sealOf(json)}\n${json}\n`, { flag: 'wx', mode: 0o600 })
    fs.renameSync(next, path)
  } catch {
    // The next payload reads the files again.
    fs.unlink(next, () => {})
  }
}

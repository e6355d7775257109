/** Decides how the machine's repositories must change to offer a release, and changes them. */
import { posix } from 'node:path'
import type { MachineFiles } from '../machine/host.ts'
import { isOversized, oversizedRefusal } from '../machine/text-limit.ts'
import { rewriteHostFile } from '../swap/host-file.ts'
import type { WantedRelease } from './database.ts'
import { packageRefusal } from './programs.ts'
import {
  type MinorRepository,
  minorRepositories,
  repositoryIds,
  switchRepository,
  withMinor,
} from './repository-file.ts'

export const REPOSITORY_FOLDER = '/etc/yum.repos.d'

export interface RepositoryPlan {
  /** The repositories with the release's minor version, after the change. They may be disabled. */
  readonly ids: readonly string[]
  /** The new text of each file that changes, by its name. */
  readonly changes: ReadonlyMap<string, string>
}

interface Found extends MinorRepository {
  readonly file: string
}

const pathOf = (file: string): string => `${REPOSITORY_FOLDER}/${file}`

const repositoryFiles = (machine: MachineFiles): readonly string[] =>
  (machine.list(REPOSITORY_FOLDER) ?? []).filter(
    (file) => file.endsWith('.repo') && machine.stat(pathOf(file))?.kind === 'file',
  )

function readRepositoryFile(machine: MachineFiles, path: string): string {
  if (isOversized(machine, path)) throw packageRefusal(oversizedRefusal(path).message)
  return machine.text(path) ?? ''
}

/** @throws Refusal `PackageRefused` when a file is oversized, or must change but cannot */
export function planRepositories(machine: MachineFiles, wanted: WantedRelease): RepositoryPlan {
  const minor = /\d+\.\d+/.exec(wanted.version)?.[0] ?? ''
  const texts = new Map(
    repositoryFiles(machine).map((file) => [file, readRepositoryFile(machine, pathOf(file))]),
  )
  const used = repositoriesInUse(texts)
  const changes = new Map<string, string>()
  const matching = used.filter((repository) => repository.minor === minor)
  if (matching.length > 0) return { ids: matching.map(({ id }) => id), changes }
  // `dnf update` follows the newest.
  const newest = used
    .map((repository) => repository.minor)
    .toSorted()
    .at(-1)
  const taken = [...texts.values()].flatMap(repositoryIds)
  const ids: string[] = []
  for (const old of used.filter((repository) => repository.minor === newest)) {
    const text = changes.get(old.file) ?? texts.get(old.file) ?? ''
    requireChangeable(machine, pathOf(old.file), text)
    const renamed = withMinor(old.id, old.minor, minor)
    const id = taken.includes(renamed) ? old.id : renamed
    changes.set(old.file, switchRepository(text, old, { id, minor }))
    ids.push(id)
  }
  return { ids, changes }
}

/** Some operators disable RKE2's repository, to keep `dnf update` from restarting the service. */
function repositoriesInUse(texts: ReadonlyMap<string, string>): readonly Found[] {
  const all = [...texts].flatMap(([file, text]) =>
    minorRepositories(text).map((repository) => ({ ...repository, file })),
  )
  const enabled = all.filter(({ isEnabled }) => isEnabled)
  return enabled.length > 0 ? enabled : all
}

function requireChangeable(machine: MachineFiles, path: string, text: string): void {
  const refusal = (cause: string): Error =>
    packageRefusal(`cannot change the minor version in ${path}: ${cause}`)
  if (text.includes('\uFFFD')) throw refusal('the file is not valid UTF-8')
  const code = machine.unwritable(posix.dirname(machine.real(path)))
  if (code !== undefined) throw refusal(`its directory is not writable (${code})`)
}

/** Writes the repositories as they will be into another folder, for a download before the change. */
export async function previewRepositories(
  machine: MachineFiles,
  { changes }: RepositoryPlan,
  folder: string,
): Promise<void> {
  machine.makeDirectory(folder)
  for (const file of repositoryFiles(machine)) {
    const text = changes.get(file)
    if (text === undefined) await machine.copy(machine.real(pathOf(file)), `${folder}/${file}`)
    else machine.write(`${folder}/${file}`, text)
  }
}

export async function changeRepositories(
  machine: MachineFiles,
  { changes }: RepositoryPlan,
): Promise<void> {
  for (const [file, text] of changes)
    await rewriteHostFile(machine, machine.real(pathOf(file)), text)
}

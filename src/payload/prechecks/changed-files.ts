/**
 * Finds the service's files that have changed since it started. An upgrade's restart applies such
 * changes, so they, and not the release, may be why it fails.
 */
import { posix } from 'node:path'
import { shortenLine } from '../../base/log-excerpt.ts'
import type { Service } from '../find/find-service.ts'
import type { Unit } from '../find/service-config.ts'
import type { MachineFiles } from '../machine/host.ts'
import { type MachineProcess, startedAt } from '../machine/processes.ts'
import { lastChangeOf } from '../packages/rewritten-files.ts'
import { kubeletDropIns } from './kubelet-drop-ins.ts'
import { type NextStart, readNextStart } from './next-start.ts'

/** The kernel rounds the boot time down to whole seconds. */
const START_PRECISION_MS = 1000
const MAX_NAMES = 4
const MAX_PATH = 90
/** K3s, pkg/agent/containerd/config.go. */
const CONTAINERD_TEMPLATES = ['config.toml.tmpl', 'config-v3.toml.tmpl']

/** Empty when that cannot be told. Never throws, because the answer only adds to a message. */
export function changedFiles(machine: MachineFiles, service: Service): readonly string[] {
  try {
    if (startedAt(machine, service.main) === undefined) return []
    return untriedFiles(machine, readNextStart(machine, service))
  } catch {
    return []
  }
}

/** The existing files that the next start reads, in the order of precedence. */
export function startFiles(machine: MachineFiles, next: NextStart): readonly string[] {
  const { service, configFiles, registriesFile } = next
  const { unit, configuration } = service
  return [
    ...CONTAINERD_TEMPLATES.map((name) => `${configuration.dataDir}/agent/etc/containerd/${name}`),
    ...kubeletDropIns(machine, service),
    registriesFile,
    ...configFiles,
    ...(unit === undefined ? [] : [...unit.environmentFiles, ...unitFiles(machine, unit)]),
  ].filter((path) => machine.stat(path)?.kind === 'file')
}

export const hasChangedSince = (
  machine: MachineFiles,
  process: MachineProcess,
  path: string,
): boolean => lastChangeOf(machine, path) > (startedAt(machine, process) ?? 0) + START_PRECISION_MS

export function hasUnitChanged(machine: MachineFiles, { main, unit }: Service): boolean {
  const paths = unit === undefined ? [] : [...unitFiles(machine, unit), ...dropInFolders(unit)]
  return paths.some((path) => hasChangedSince(machine, main, path))
}

/** The files that the service is not known to have started with, in the order of precedence. */
export function untriedFiles(machine: MachineFiles, next: NextStart): readonly string[] {
  const { service, configFiles } = next
  const { main, unit } = service
  const isNewer = (path: string): boolean => hasChangedSince(machine, main, path)
  const files = startFiles(machine, next).filter(isNewer)
  // Only its folder shows that a drop-in was removed.
  const folders = [
    ...configFiles.slice(0, 1).map((path) => `${path}.d`),
    ...(unit === undefined ? [] : dropInFolders(unit)),
  ].filter((folder) => isNewer(folder) && !files.some((path) => posix.dirname(path) === folder))
  return [...new Set([...files, ...folders])]
}

function dropInFolders({ name, path }: Unit): readonly string[] {
  const units = [path ?? [], `/run/systemd/system/${name}`, `/etc/systemd/system/${name}`]
  return units.flat().map((unit) => `${unit}.d`)
}

function unitFiles(machine: MachineFiles, unit: Unit): readonly string[] {
  const dropIns = dropInFolders(unit).flatMap((folder) =>
    (machine.list(folder) ?? [])
      .filter((name) => name.endsWith('.conf'))
      .map((name) => `${folder}/${name}`),
  )
  return unit.path === undefined ? dropIns : [unit.path, ...dropIns]
}

/** At most 400 characters. */
export function listFiles(paths: readonly string[]): string {
  const names = paths.slice(0, MAX_NAMES).map((path) => shortenLine(path, MAX_PATH))
  const more = paths.length - names.length
  return names.join(', ') + (more > 0 ? `, and ${more} more` : '')
}

/** The control groups of the machines on this host. */
import { existsSync, readdirSync, rmdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'

export const CGROUPS = '/sys/fs/cgroup'

export const hasOnlyCgroupV2 = (): boolean => existsSync(join(CGROUPS, 'cgroup.controllers'))

export function hierarchies(): string[] {
  if (hasOnlyCgroupV2()) return [CGROUPS]
  return readdirSync(CGROUPS)
    .map((name) => join(CGROUPS, name))
    .filter((tree) => existsSync(join(tree, 'cgroup.procs')))
}

/** The last processes of a namespace may need a moment to end, so removal is retried. */
export async function removeCgroup(folder: string): Promise<void> {
  for (let attempt = 0; ; attempt += 1) {
    try {
      removeTree(folder)
      return
    } catch (error) {
      if (attempt >= 50) throw error
      await setTimeout(100)
    }
  }
}

function removeTree(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) removeTree(join(folder, entry.name))
  rmdirSync(folder)
}

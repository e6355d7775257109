/**
 * Sets HOME for RKE2. Newer versions need it, but neither systemd nor the units of older tarballs
 * set it for system services.
 */
import { posix } from 'node:path'
import type { Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import { rewriteHostFile } from './host-file.ts'

/** Returns the file that HOME was added to; undefined when it was not needed or not possible. */
export async function ensureHome({ machine }: Host, service: Service): Promise<string | undefined> {
  const { distribution, environment, unit } = service
  if (distribution !== 'rke2' || unit === undefined || environment['HOME'] !== undefined)
    return undefined
  const stem = posix.basename(unit.name, '.service')
  // Only the unit's own files: other tools may regenerate the files that they added.
  const own = unit.environmentFiles.filter((file) =>
    [stem, `${stem}.env`].includes(posix.basename(file)),
  )
  const path = own.findLast((file) => machine.unwritable(posix.dirname(file)) === undefined)
  if (path === undefined) return undefined
  const text = machine.text(path) ?? ''
  if (/^HOME=/m.test(text)) return undefined
  const separator = text === '' || text.endsWith('\n') ? '' : '\n'
  await rewriteHostFile(machine, path, `${text}${separator}HOME=/root\n`)
  return path
}

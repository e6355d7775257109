/**
 * Sets HOME for RKE2. Newer versions need it, but neither systemd nor the units of older tarballs
 * set it for system services.
 */
import { posix } from 'node:path'
import type { Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import { discard } from './replace.ts'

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
  const text = machine.text(path)
  if (text !== undefined && /^HOME=/m.test(text)) return undefined
  const next = `${path}.drover-next`
  try {
    machine.write(
      next,
      `${text === undefined || text === '' || text.endsWith('\n') ? (text ?? '') : `${text}\n`}HOME=/root\n`,
    )
    if (text === undefined) machine.setMode(next, 0o644)
    else await machine.keepAttributes(path, next)
    machine.sync(next)
    machine.rename(next, path)
  } catch (error) {
    discard(machine, next)
    throw error
  }
  machine.sync(posix.dirname(path))
  return path
}

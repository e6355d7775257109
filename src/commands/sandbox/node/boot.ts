/**
 * Boots a machine of the sandbox. It has no shell, so this applies the main path of the payload's
 * boot script, if the payload has enabled that. The unit tests run the script itself.
 */
import { type Journal, readJournal, writeJournal } from '../../../payload/journal/journal.ts'
import { INIT_SYSTEMS } from '../../../payload/rollback/boot/init-systems.ts'
import { previousOf } from '../../../payload/swap/replace.ts'
import type { Machine } from '../../../sandbox/machines/model.ts'
import { memoryMachineFiles } from '../host/memory-files.ts'
import type { MirroredMachine } from './mirrored-machine.ts'

export function bootMirroredMachine(mirror: MirroredMachine, machine: Machine): void {
  mirror.disk.losePower('kept')
  mirror.refresh()
  const files = memoryMachineFiles(mirror, new Map())
  const init = INIT_SYSTEMS.systemd
  if (init === undefined || files.link(init.link) === undefined) return
  files.remove(init.link)
  files.remove(init.file)
  const journal = readJournal(files)
  if (journal === undefined || journal.phase === 'done' || journal.phase === 'failed') return
  const { binary, from, to } = journal
  if (![from.version, to.version].includes(machine.onDisk)) return
  writeJournal(files, withBoot(journal))
  if (machine.onDisk === from.version) return
  files.remove(binary)
  files.hardLink(previousOf(binary), binary)
  machine.replaceBinary(from.version)
  mirror.refresh()
}

function withBoot(journal: Journal): Journal {
  if (journal.phase === 'roll-back') return journal
  if (journal.restoredAtBoot !== true) return { ...journal, phase: 'replace', restoredAtBoot: true }
  const why = 'the machine booted twice before the release was verified'
  return { ...journal, phase: 'roll-back', why }
}

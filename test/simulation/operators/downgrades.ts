/** Without `--to`, no node goes back to a version that the rollout did not come from. */
import type { FinishedCommand } from './commands.ts'
import { type BinaryChange, isServerMachine } from './ledger.ts'
import { isLaterRelease } from './versions.ts'

export function findWrongDowngrades(
  changes: readonly BinaryChange[],
  commands: readonly FinishedCommand[],
): string[] {
  return changes.flatMap((change, index) => {
    const { machine, by, wasOnDisk, version } = change
    if (by === 'Revert' || !isLaterRelease(wasOnDisk, version)) return []
    const earlier = commands.filter(({ changesBefore }) => changesBefore <= index)
    const isAllowed = requestsFor(version, earlier).some(
      (command) =>
        command.args.includes('--to') ||
        isOrigin(change, changesUndoneBy(command, changes.slice(0, index))),
    )
    if (isAllowed) return []
    return `${machine.name} went from ${wasOnDisk} back to ${version}, which the rollout did not come from`
  })
}

/** A Job that was running at the time of the command installs the bad release after it. */
const changesUndoneBy = (
  { changesBefore, reply }: FinishedCommand,
  changes: readonly BinaryChange[],
): BinaryChange[] =>
  changes.filter(({ version }, index) => index < changesBefore || version === reply.from)

/** The last request for the version, and the rollbacks before it that it only continues. */
function requestsFor(version: string, commands: readonly FinishedCommand[]): FinishedCommand[] {
  const requests = commands.filter(
    ({ hasWritten, reply }) =>
      hasWritten && reply.version !== undefined && reply.restore === undefined,
  )
  const upToLast = requests.slice(
    0,
    requests.findLastIndex(({ reply }) => reply.version === version) + 1,
  )
  return upToLast.slice(upToLast.findLastIndex(({ reply }) => reply.version !== version) + 1)
}

/**
 * The last rollout is the one that last took a server forward. Any node may return to what its
 * servers had before, and an agent also to what it had itself.
 */
function isOrigin({ machine, version }: BinaryChange, before: readonly BinaryChange[]): boolean {
  const upgrades = before.filter(
    (change) => change.by !== 'Revert' && isLaterRelease(change.version, change.wasRunning),
  )
  const ofServers = upgrades.filter((change) => isServerMachine(change.machine))
  const lastRollout = ofServers.filter((change) => change.version === ofServers.at(-1)?.version)
  if (lastRollout.some(({ wasRunning }) => wasRunning === version)) return true
  const own = upgrades.findLast((change) => change.machine === machine)
  return !isServerMachine(machine) && own?.wasRunning === version
}

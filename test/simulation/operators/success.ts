/** Success means that the binaries on disk are the ones named, and that no failed node is hidden. */
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import { describeMachine, isMachineUnwell, type OperatedCluster } from './cluster.ts'
import type { FinishedCommand } from './commands.ts'
import { isServerMachine } from './ledger.ts'
import { RESTART_PLAN } from './plans.ts'
import { requestedAt } from './requests.ts'
import { isLaterRelease } from './versions.ts'

const SUCCESSES = ['Upgraded', 'RolledBack', 'Restarted', 'UpToDate']

export function findFalseSuccess(cluster: OperatedCluster, command: FinishedCommand): string[] {
  const { outcome, version = '' } = command.reply
  if (outcome === undefined) return []
  const isSuccess = SUCCESSES.includes(outcome)
  if ((command.code === 0) !== (isSuccess || outcome === 'Started'))
    return [`the outcome ${outcome} has exit code ${command.code}`]
  if (!isSuccess) return []
  if (command.verb === 'restart') return findNotRestarted(cluster, command)
  return cluster
    .machines()
    .filter((machine) => !(isServerMachine(machine) && command.args.includes('agent-plan')))
    .filter(
      (machine) =>
        !hasNamedBinary(cluster, machine, command) || isHiddenFailure(cluster, machine, command),
    )
    .map(
      (machine) =>
        `${command.verb} reports ${outcome} at ${version}, but ${describeMachine(machine)}`,
    )
}

function findNotRestarted(cluster: OperatedCluster, { reply }: FinishedCommand): string[] {
  const { clock } = cluster.sandbox
  const ageMs = clock.wall() - (requestedAt(cluster, RESTART_PLAN) ?? clock.wall())
  const hasRestarted = ({ timeline }: Machine): boolean =>
    timeline.some(({ what, at }) => what === 'serviceUp' && at > clock.mono() - ageMs)
  return cluster
    .machines()
    .filter((machine) => reply.nodes?.includes(machine.name) && !hasRestarted(machine))
    .map(({ name }) => `restart reports success, but the service of ${name} has not started again`)
}

function hasNamedBinary(
  cluster: OperatedCluster,
  machine: Machine,
  command: FinishedCommand,
): boolean {
  const { verb, message, reply } = command
  const { version = '', from } = reply
  const isNamed = (release: string): boolean => {
    if (release === version) return true
    // An upgrade takes no node back, and names those that are ahead.
    if (verb === 'upgrade')
      return isLaterRelease(release, version) && message.includes(machine.name)
    // An older node is named, or has joined since the rollback that is said to be done.
    if (isLaterRelease(version, release))
      return message.includes(machine.name) || reply.outcome === 'UpToDate'
    // After a rollback, the Plans take their channel's next release.
    return cluster.followsChannel && release !== from && message.includes(release)
  }
  return isNamed(machine.onDisk) && isNamed(machine.running)
}

/** A machine that has only lost power has not failed its upgrade. */
function isHiddenFailure(
  { sandbox }: OperatedCluster,
  machine: Machine,
  { message }: FinishedCommand,
): boolean {
  const isBrokenByRelease =
    sandbox.releases.has(machine.onDisk) && machine.power === 'on' && isMachineUnwell(machine)
  return isBrokenByRelease && !message.includes(machine.name)
}

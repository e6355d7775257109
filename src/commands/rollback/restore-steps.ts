/** The steps of a restore, with the command for each machine. */
import type { RollbackStep } from '../../api/state/rollback-request.ts'
import { groupedBy } from '../../base/cached.ts'
import { shellCommand } from '../../base/shell.ts'
import {
  PORTABLE_SCRIPT,
  RESTORE_SCRIPT,
  restoreScriptCall,
  type ScriptStep,
  setupCommands,
} from '../../payload/rollback/restore-script.ts'
import { restartAgent } from '../../payload/rollback/rollback-commands.ts'
import type { Restore, RestoredMachine } from './restore.ts'

/** Printed as JSON, so its keys are released names. */
export interface RestoreStep {
  readonly text: string
  /** Without `machines`, the command is for the user's own computer. Empty for a manual step. */
  readonly commands: readonly { readonly machines?: readonly string[]; readonly command: string }[]
}

/** @param drover how a command for this cluster begins */
export function restoreSteps(restore: Restore, step: RollbackStep, drover: string): RestoreStep[] {
  const { datastore, source, otherServers, agents } = restore
  const { to } = step
  const joining = datastore === 'Etcd' ? otherServers : []
  const unaided = namesWithoutOldBinary(agents)
  return [
    ...serverSteps(restore, step),
    ...onEach(
      joining,
      `Join the other servers to ${source.name}, one at a time. Their data is moved aside.`,
      calling(step, 'join', source.address),
    ),
    ...byHand(unaided !== '', `On ${unaided}, replace the binary with that of ${to.text}.`),
    ...onEach(agents, `Restart every agent with ${to.text}.`, (agent) =>
      hasScript(agent) ? restoreScriptCall(to.text, 'restart') : restartAgent(to.distribution),
    ),
    ...onEach(
      joining,
      'When all servers have joined, remove the settings for that.',
      calling(step, 'joined'),
    ),
    {
      text: 'Set the restored Plans back, so that they do not request the upgrade again.',
      commands: [{ command: shellCommand(drover, ['rollback'], { '--to': to.text }) }],
    },
  ]
}

type CommandOn = (machine: RestoredMachine) => string

const hasScript = ({ upgradedBy }: RestoredMachine): boolean => upgradedBy === 'Payload'

const namesWithoutOldBinary = (machines: readonly RestoredMachine[]): string =>
  machines
    .flatMap(({ name, upgradedBy }) =>
      upgradedBy === 'Script' || upgradedBy === 'Unknown' ? name : [],
    )
    .join(', ')

const calling =
  ({ to }: RollbackStep, verb: ScriptStep, argument?: string): CommandOn =>
  (machine) =>
    restoreScriptCall(
      to.text,
      verb,
      argument,
      hasScript(machine) ? RESTORE_SCRIPT : PORTABLE_SCRIPT,
    )

/** The payload's script knows a snapshot of its own. A shell rejects the placeholder. */
function callingWithSnapshot({ backup }: Restore, step: RollbackStep, verb: ScriptStep): CommandOn {
  const snapshot = backup.path ?? backup.name
  const call = calling(step, verb, snapshot)
  return backup.state !== 'Unknown' ? call : (machine) => `${call(machine)} <SNAPSHOT>`
}

function serverSteps(restore: Restore, step: RollbackStep): RestoreStep[] {
  const { datastore, source, otherServers } = restore
  if (datastore === 'SQLite' && hasScript(source))
    return onEach(
      [source],
      'Check the server, and only then stop it, restore its database and start it.',
      calling(step, 'restore'),
    )
  return [
    checkStep(restore, step),
    ...onEach(
      [source, ...otherServers],
      'Stop every server and its pods. One that keeps running accepts changes that are then lost.',
      calling(step, 'stop'),
    ),
    ...datastoreSteps(restore, step),
  ]
}

/** Every server gets the setup, because the cluster does not show which Drover wrote a script. */
function checkStep(restore: Restore, step: RollbackStep): RestoreStep {
  const { datastore, source, otherServers } = restore
  const { from, to } = step
  const servers = [source, ...otherServers]
  const hasEtcd = datastore === 'Etcd'
  const cluster = { distribution: to.distribution, version: to.text, upgraded: from.text, hasEtcd }
  const setup = setupCommands(cluster, servers.some(hasScript))
  const checks = hasEtcd
    ? [
        ...commandsOn([source], callingWithSnapshot(restore, step, 'check')),
        ...commandsOn(otherServers, calling(step, 'check-join')),
      ]
    : commandsOn(servers, calling(step, 'check'))
  const text =
    "Check that every server has what the restore needs, including its service's arguments. Continue only when all are ready."
  const unaided = namesWithoutOldBinary(servers)
  const download = `As far as Drover knows, the upgrade has kept no binary of ${to.text} on ${unaided}. If so, the check says where to put one; see "With the upstream images" in docs/reference/manual-rollback.md.`
  return {
    text: unaided === '' ? text : `${text} ${download}`,
    commands: [...commandsOn(servers, () => setup), ...checks],
  }
}

function datastoreSteps(restore: Restore, step: RollbackStep): RestoreStep[] {
  const { datastore, source, otherServers } = restore
  if (datastore === 'Etcd')
    return onEach(
      [source],
      'Restore the snapshot, and start that server alone.',
      callingWithSnapshot(restore, step, 'restore'),
    )
  const what = {
    SQLite: `On ${source.name}, restore your backup of the SQLite database`,
    External: 'Restore the external datastore from its own backup',
  }[datastore]
  return [
    ...byHand(true, `${what}, as docs/reference/manual-rollback.md shows.`),
    ...onEach([source, ...otherServers], 'Start every server.', calling(step, 'restart')),
  ]
}

const byHand = (applies: boolean, text: string): RestoreStep[] =>
  applies ? [{ text, commands: [] }] : []

const onEach = (
  machines: readonly RestoredMachine[],
  text: string,
  commandOn: CommandOn,
): RestoreStep[] =>
  machines.length === 0 ? [] : [{ text, commands: commandsOn(machines, commandOn) }]

const commandsOn = (
  machines: readonly RestoredMachine[],
  commandOn: CommandOn,
): RestoreStep['commands'] =>
  [...groupedBy(machines, commandOn)].map(([command, group]) => ({
    machines: group.map(({ name }) => name),
    command,
  }))

/** The steps of a restore, with the command for each machine. */
import type { RollbackStep } from '../api/rollback-request.ts'
import type { Distribution } from '../api/version.ts'
import { groupedBy } from '../base/cached.ts'
import { shellCommand, shellQuote } from '../base/shell.ts'
import { restoreScriptCall } from '../payload/rollback/restore-script.ts'
import {
  type InstalledService,
  joinServer,
  removeRejoinSettings,
  resetEtcd,
  serviceCommand,
  stopServer,
} from '../payload/rollback/rollback-commands.ts'
import type { Restore, RestoredMachine } from '../commands/upgrade/restore.ts'

/** Printed as JSON, so its keys are released names. */
export interface RestoreStep {
  readonly text: string
  /** Without `machines`, the command is for the user's own computer. Empty for a manual step. */
  readonly commands: readonly { readonly machines?: readonly string[]; readonly command: string }[]
}

/** @param drover how a command for this cluster begins */
export function restoreSteps(
  restore: Restore,
  { to }: RollbackStep,
  drover: string,
): RestoreStep[] {
  const { datastore, source, otherServers, agents } = restore
  const servers = [source, ...otherServers]
  const commands = commandsFor(restore, to.text, to.distribution)
  const unaided = [...servers, ...agents].filter(({ upgradedBy }) => upgradedBy === 'Script')
  const joining = datastore === 'Etcd' ? otherServers : []
  return [
    ...onEach(
      datastore === 'SQLite' && source.upgradedBy === 'Payload' ? [] : servers,
      'Stop every server and its pods. One that keeps running accepts changes that are then lost.',
      commands.stop,
    ),
    ...byHand(
      unaided.length > 0,
      `On ${unaided.map(({ name }) => name).join(', ')}, replace the binary with that of ${to.text}. The stock script has kept no copy; see "With the upstream images" in docs/reference/manual-rollback.md.`,
    ),
    ...datastoreSteps(restore, commands),
    ...onEach(
      joining,
      `Join the other servers to ${source.name}, one at a time. Their data is moved aside.`,
      commands.join,
    ),
    ...onEach(agents, `Restart every agent with ${to.text}.`, commands.restartAgent),
    ...onEach(
      joining,
      'When all servers have joined, remove the settings for that.',
      commands.joined,
    ),
    {
      text: 'Set the restored Plans back, so that they do not request the upgrade again.',
      commands: [{ command: shellCommand(drover, ['rollback'], { '--to': to.text }) }],
    },
  ]
}

type Commands = ReturnType<typeof commandsFor>

function datastoreSteps(
  { datastore, source, otherServers, backup }: Restore,
  commands: Commands,
): RestoreStep[] {
  const servers = [source, ...otherServers]
  const isScripted = source.upgradedBy === 'Payload'
  if (datastore === 'Etcd' && (isScripted || backup.path !== undefined))
    return onEach([source], 'Restore the snapshot, and start that server alone.', commands.restore)
  if (datastore === 'SQLite' && isScripted)
    return onEach([source], 'Stop the server, restore its database and start it.', commands.restore)
  const what = {
    Etcd: `On ${source.name}, restore an etcd snapshot from before the upgrade with --cluster-reset`,
    SQLite: `On ${source.name}, restore your backup of the SQLite database`,
    External: 'Restore the external datastore from its own backup',
  }[datastore]
  return [
    ...byHand(true, `${what}, as docs/reference/manual-rollback.md shows.`),
    ...(datastore === 'Etcd'
      ? onEach([source], 'Start that server alone.', commands.restartServer)
      : onEach(servers, 'Start every server.', commands.restartServer)),
  ]
}

const byHand = (applies: boolean, text: string): RestoreStep[] =>
  applies ? [{ text, commands: [] }] : []

function onEach(
  machines: readonly RestoredMachine[],
  text: string,
  commandOn: (machine: RestoredMachine) => string,
): RestoreStep[] {
  const commands = [...groupedBy(machines, commandOn)].map(([command, group]) => ({
    machines: group.map(({ name }) => name),
    command,
  }))
  return commands.length === 0 ? [] : [{ text, commands }]
}

/** A machine without the payload's script gets commands for the settings that its Node shows. */
function commandsFor({ source, backup }: Restore, version: string, distribution: Distribution) {
  const either =
    (call: string, otherwise: (installation: InstalledService) => string) =>
    (machine: RestoredMachine): string =>
      machine.upgradedBy === 'Payload' ? call : otherwise(installationOf(machine, distribution))
  const restart = restoreScriptCall(version, 'restart')
  return {
    stop: either(restoreScriptCall(version, 'stop'), stopServer),
    restore: either(restoreScriptCall(version, 'restore', backup.name), (installation) => {
      const flags = ['--server=', '--etcd-s3=false']
      const reset = resetEtcd(installation, flags, shellQuote(backup.path ?? ''))
      return `${reset} && ${serviceCommand(installation, 'start')}`
    }),
    join: either(restoreScriptCall(version, 'join', source.address), (installation) =>
      joinServer(installation, shellQuote(source.address)),
    ),
    joined: either(restoreScriptCall(version, 'joined'), removeRejoinSettings),
    restartServer: either(restart, (installation) => serviceCommand(installation, 'restart')),
    restartAgent: either(restart, (installation) =>
      serviceCommand({ ...installation, unit: `${distribution}-agent` }, 'restart'),
    ),
  }
}

function installationOf({ args }: RestoredMachine, distribution: Distribution): InstalledService {
  const setting = (...flags: readonly string[]): string | undefined => {
    const value = args[args.findLastIndex((arg) => flags.includes(String(arg))) + 1]
    return args.some((arg) => flags.includes(String(arg))) ? String(value) : undefined
  }
  const port = Number(setting('--supervisor-port') ?? setting('--https-listen-port'))
  return {
    distribution,
    supervisor: 'systemd',
    dataDir: setting('--data-dir', '-d') ?? `/var/lib/rancher/${distribution}`,
    configFile: setting('--config', '-c'),
    supervisorPort: distribution === 'k3s' && Number.isInteger(port) ? port : undefined,
  }
}

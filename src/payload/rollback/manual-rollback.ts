/**
 * The steps that roll a cluster back by hand. They are kept on each server, because they are needed
 * when no API server answers.
 */
import { shellQuote } from '../../base/shell.ts'
import { datastoreOf } from './datastore.ts'
import type { Datastore } from '../find/find-datastore.ts'
import type { MachineFiles } from '../machine/host.ts'
import { type Backup, type Journal, STATE_FOLDER, writeAtomically } from '../journal/journal.ts'
import { discard, readPrevious } from '../swap/replace.ts'
import { DEFAULTS, type PayloadOptions } from '../options.ts'
import { backupBefore, type ChosenBackup } from './restore-point.ts'
import { type ManualStep, oneServerSteps } from './one-server-steps.ts'
import {
  RESTORE_SCRIPT,
  restoredCluster,
  restoreScript,
  restoreScriptCall,
  type ScriptStep,
  setupCommands,
} from './restore-script.ts'
import { inSequence, restartAgent, restoreBinary } from './rollback-commands.ts'
import { packagesFunction, reinstallAdvice } from './script/packages.ts'
import type { ServiceStart } from './script/recorded-service.ts'

export const INSTRUCTIONS_FILE = `${STATE_FOLDER}/rollback.txt`
/** For the other servers. It has no secrets. */
const SETUP_FILE = `${STATE_FOLDER}/restore-setup.sh`
/** The time of the swap is recorded in whole seconds. */
const ROUNDING_MS = 1000
const LETTERS = 'ABC'

/**
 * Call this before the binary is replaced, so that the files exist whatever happens to the payload
 * afterwards.
 * @param start undefined while the service is down
 */
export function writeRollbackInstructions(
  machine: MachineFiles,
  journal: Journal,
  start?: ServiceStart,
  options: PayloadOptions = DEFAULTS,
): void {
  const datastore = datastoreOf(machine, journal)
  const before =
    journal.phase === 'replace' ? Number.POSITIVE_INFINITY : swappedAt(machine, journal)
  const backup = backupBefore(machine, journal, datastore, before)
  const packages = packagesFunction(machine, journal)
  writeAtomically(
    machine,
    RESTORE_SCRIPT,
    restoreScript(journal, datastore, backup?.path, start, packages),
  )
  if (journal.role !== 'server') return
  if (datastore.kind !== 'SQLite')
    writeAtomically(
      machine,
      SETUP_FILE,
      `${setupCommands(restoredCluster(journal, datastore), true)}\n`,
    )
  const text = instructions(journal, datastore, backup, options)
  writeAtomically(
    machine,
    INSTRUCTIONS_FILE,
    packages === undefined ? text : text + packagesStep(journal),
  )
}

const packagesStep = ({ from }: Journal): string =>
  `\nAFTER A REPAIR OR A RESTORE\nOn every machine that went back, ${reinstallAdvice(from.version)}\n`

function instructions(
  journal: Journal,
  datastore: Datastore,
  backup: ChosenBackup | undefined,
  options: PayloadOptions,
): string {
  const { from, to, binary, startedAt } = journal
  const steps = [
    ...serverSteps(journal, datastore, backup?.path),
    agentStep(journal),
    ...cleanupSteps(journal, datastore),
  ]
  return [
    `At ${startedAt}, Drover began to upgrade ${binary} from ${from.version} to ${to.version}.`,
    `The state of that upgrade, and the cause of a failure, are in ${STATE_FOLDER}/journal.json.`,
    'Run each command as root. Replace text in angle brackets.',
    '',
    'REPAIR THIS SERVER',
    'If it is down, try these in order, and stop when it is Ready. If it runs, use "drover rollback".',
    '',
    ...oneServerSteps(journal, datastore, options).flatMap((step, index) =>
      stepLines(LETTERS.charAt(index), step),
    ),
    'RESTORE THE CLUSTER',
    `As a last resort, these steps roll the cluster back to ${from.version}.`,
    `Restoring the datastore undoes all changes to the cluster since ${backup?.takenAt ?? 'the backup was taken'}.`,
    ...cautions(journal, datastore),
    ...(backup?.alternative === undefined ? [] : [alternativeText(journal, backup.alternative)]),
    'Finish each step on all its machines before the next one. Do not continue after an error.',
    '',
    ...steps.flatMap((step, index) => stepLines(String(index + 1), step)),
    `${steps.length + 1}. The restored Plans may still request ${to.version}. Set them back with "drover rollback --to ${from.version}", or change their version in Git or Rancher.`,
    '',
  ].join('\n')
}

const alternativeText = ({ to }: Journal, { path, takenAt }: Backup): string =>
  `If a server without etcd has run ${to.version} since ${takenAt}, restore ${path} instead.`

const stepLines = (label: string, { text, command }: ManualStep): readonly string[] => [
  `${label}. ${text.join('\n')}`,
  '',
  `  ${command}`,
  '',
]

/** Call this when the old release runs again. Never throws. */
export function removeRollbackInstructions(machine: MachineFiles): void {
  for (const path of [INSTRUCTIONS_FILE, RESTORE_SCRIPT, SETUP_FILE]) discard(machine, path)
}

/**
 * Returns the commands for this server, with descriptions of steps that have no command. A shell
 * rejects a whole line with text in angle brackets before `&&` or at its end, so an operator cannot
 * skip such a step by pasting the line.
 */
export function restoreCommand(machine: MachineFiles, journal: Journal): string {
  const datastore = datastoreOf(machine, journal)
  const backup = backupBefore(machine, journal, datastore, swappedAt(machine, journal))
  const command = restoreServer(journal, datastore, backup?.path)
  // Only SQLite rules out other servers.
  if (datastore.kind === 'SQLite') return command
  const purpose = datastore.kind === 'Etcd' ? ' for the --cluster-reset' : ''
  return inSequence(
    `<check and stop every server${purpose}>`,
    command,
    `<continue with step 5 of ${INSTRUCTIONS_FILE}>`,
  )
}

function restoreServer(journal: Journal, { kind }: Datastore, backup: string | undefined): string {
  switch (kind) {
    case 'Etcd':
    case 'SQLite':
      return callWithBackup(journal, 'restore', backup)
    case 'EtcdElsewhere':
      return '<restore an etcd snapshot on a server that runs etcd>'
    default:
      return inSequence('<restore the backup of the external datastore>', call(journal, 'restart'))
  }
}

const call = ({ from }: Journal, step: ScriptStep, argument?: string): string =>
  restoreScriptCall(from.version, step, argument)

const callWithBackup = (journal: Journal, step: ScriptStep, backup: string | undefined): string =>
  backup === undefined ? `${call(journal, step)} <BACKUP>` : call(journal, step, backup)

function cautions({ to }: Journal, { kind }: Datastore): readonly string[] {
  switch (kind) {
    case 'Etcd':
    case 'EtcdElsewhere':
      return [
        `Use this file from the etcd server that was upgraded first, if any: snapshots of later ones contain data written by ${to.version}.`,
        `If a server without etcd came first, restore the snapshot that one etcd server lists with "OtherServer" in ${STATE_FOLDER}/backups.json.`,
      ]
    case 'Unknown':
      return [
        'Drover found no datastore on this server and assumes an external one. If other servers run etcd, use this file from the one that was upgraded first.',
      ]
    default:
      return []
  }
}

const CHECK = 'check that it has what the restore needs. This stops nothing.'
const SETUP = `First paste the content of this server's ${SETUP_FILE} there, which adds the script where it is missing.`

function serverSteps(
  journal: Journal,
  datastore: Datastore,
  backup: string | undefined,
): readonly ManualStep[] {
  const restore: ManualStep = {
    text: [
      'On this server: put the old release back, restore the datastore and start the service.',
    ],
    command: restoreServer(journal, datastore, backup),
  }
  switch (datastore.kind) {
    case 'SQLite':
      return [
        { text: [`On this server: ${CHECK}`], command: callWithBackup(journal, 'check', backup) },
        restore,
      ]
    case 'Etcd':
      return etcdSteps(journal, 'this server', backup)
    case 'EtcdElsewhere':
      return etcdSteps(journal, 'one server that runs etcd', backup)
    default:
      return [
        { text: [`On this server: ${CHECK}`], command: call(journal, 'check') },
        { text: [`On every other server: ${CHECK}`, SETUP], command: call(journal, 'check') },
        stopStep(journal),
        restore,
        {
          text: [
            'On every other server: put the old release back if it was upgraded, and start it.',
          ],
          command: call(journal, 'restart'),
        },
      ]
  }
}

function etcdSteps(
  journal: Journal,
  source: 'this server' | 'one server that runs etcd',
  backup: string | undefined,
): readonly ManualStep[] {
  return [
    {
      text: [`On ${source}: ${CHECK}`, ...(source === 'this server' ? [] : [SETUP])],
      command: callWithBackup(journal, 'check', backup),
    },
    { text: [`On every other server: ${CHECK}`, SETUP], command: call(journal, 'check-join') },
    stopStep(journal),
    {
      text: [
        `On ${source}: put the old release back, restore the snapshot and start the service.`,
        `This runs --cluster-reset --cluster-reset-restore-path=${backup === undefined ? '<BACKUP>' : shellQuote(backup)} with the service's own arguments and environment.`,
      ],
      command: callWithBackup(journal, 'restore', backup),
    },
    {
      text: [
        'On every other server: join the restored server, one at a time. ADDRESS is its IP address or name (IPv6 in square brackets).',
        'Never start a server without its db folder unless it points to the restored server: it would found a new, empty cluster.',
      ],
      command: `${call(journal, 'join')} <ADDRESS>`,
    },
  ]
}

const stopStep = (journal: Journal): ManualStep => ({
  text: [
    'On every server: stop the service and its pods.',
    'Servers that keep running accept changes that are then lost.',
  ],
  command: call(journal, 'stop'),
})

/** An agent's own script knows its paths. Without one, they are taken to be this server's. */
function agentStep(journal: Journal): ManualStep {
  const hasScript = `grep -qsF ${shellQuote(`from ${journal.from.version} to`)} ${RESTORE_SCRIPT}`
  const otherwise = inSequence(restoreBinary(journal), restartAgent(journal.distribution))
  return {
    text: ['On every agent: put the old release back if it was upgraded, and restart it.'],
    command: `if ${hasScript}; then ${call(journal, 'restart')}; else ${otherwise}; fi`,
  }
}

function cleanupSteps(journal: Journal, { kind }: Datastore): readonly ManualStep[] {
  if (kind !== 'Etcd' && kind !== 'EtcdElsewhere') return []
  return [
    {
      text: ['On every other server: once it has joined, remove the settings for that.'],
      command: call(journal, 'joined'),
    },
  ]
}

/** A later snapshot may contain what the new release has written. */
function swappedAt(machine: MachineFiles, { binary, to, updatedAt }: Journal): number {
  const record = readPrevious(machine, binary)
  const recorded = Date.parse(record?.installed.sha256 === to.sha256 ? record.at : '')
  return (recorded || Date.parse(updatedAt)) + ROUNDING_MS
}

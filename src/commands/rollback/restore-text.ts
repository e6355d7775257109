/** The text of a guided restore. Commands are not wrapped. */
import { basename } from 'node:path'
import type { RollbackStep } from '../../api/state/rollback-request.ts'
import { formatTime } from '../../base/clock.ts'
import { shellCommand } from '../../base/shell.ts'
import { wrap } from '../../cli/terminal/format.ts'
import type { SavedFile } from '../../cli/terminal/save-file.ts'
import { bullets } from '../../cli/terminal/terminal.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import { INSTRUCTIONS_FILE } from '../../payload/rollback/manual-rollback.ts'
import type { Restore } from './restore.ts'
import type { RestoreStep } from './restore-steps.ts'

const WIDTH = 80
const INDENT = '   '

interface Guide {
  readonly cluster: string
  /** Why a rollback cannot work. Undefined if it can. */
  readonly reason: string | undefined
  readonly step: RollbackStep
  readonly restore: Restore
  readonly steps: readonly RestoreStep[]
  readonly now: number
  /** Undefined if the setup is to be printed. */
  readonly setupFile?: SavedFile | undefined
}

const paragraph = (text: string, width = WIDTH): readonly string[] =>
  wrap(text, width, Number.POSITIVE_INFINITY)

export function restoreText({
  cluster,
  reason,
  step,
  restore,
  steps,
  now,
  setupFile,
}: Guide): string[] {
  const way = `from ${step.from.text} to ${step.to.text}`
  const runSetup =
    setupFile?.is === 'Saved'
      ? shellCommand('sh', [basename(setupFile.path)])
      : '<paste the setup from above>'
  return [
    ...repairText(restore),
    ...paragraph(
      reason === undefined
        ? `Restore of ${cluster} ${way}.`
        : `Only a restore can take ${cluster} back ${way}, because ${reason}.`,
    ),
    '',
    ...setupText(setupIn(steps), setupFile),
    ...bullets([...backupSentences(restore, now), ...cautions(restore)]),
    ...steps.flatMap((one, index) => stepText(one, index, runSetup)),
  ]
}

function repairText({ source, otherServers }: Restore): string[] {
  const hasInstructions = [source, ...otherServers].some(
    ({ upgradedBy }) => upgradedBy === 'Payload',
  )
  const repair = hasInstructions
    ? `try the steps at the top of its ${INSTRUCTIONS_FILE}, which lose no data`
    : "try to repair the error in its service's log, which loses no data"
  return [...paragraph(`If only one server is down, first ${repair}.`), '']
}

const isSetup = (command: string): boolean => command.includes('\n')

export const setupIn = (steps: readonly RestoreStep[]): string | undefined =>
  steps.flatMap(({ commands }) => commands.map(({ command }) => command)).find(isSetup)

/** The setup is long. It follows the heading, so that the warnings and the steps stay on the screen. */
function setupText(setup: string | undefined, file: SavedFile | undefined): string[] {
  if (setup === undefined) return []
  if (file?.is === 'Saved')
    return [
      'Copy this file to every server for step 1. It only saves a script there.',
      `  ${file.path}`,
      '',
    ]
  return [
    ...(file === undefined ? [] : [`Warning: cannot save the setup in a file: ${file.message}`]),
    '# ----- Setup for the restore below. It only saves a script. -----',
    ...setup.split('\n'),
    '# ----- End of the setup -----',
    '',
  ]
}

function backupSentences({ datastore, source, backup }: Restore, now: number): string[] {
  const { name, at } = backup
  const isKnown = backup.state !== 'Unknown' && datastore !== 'External'
  const kind = datastore === 'Etcd' ? 'etcd snapshot' : 'backup'
  const time = at === undefined ? undefined : `${formatTime(at)} (${formatSpan(now - at)} ago)`
  if (!isKnown)
    return [
      `Drover knows no ${kind} from before the upgrade${time === undefined ? '' : `, which began at ${time}`}. Find one before you stop anything.`,
      `Every change to the cluster since that ${kind} is lost. Data in volumes is not restored.`,
    ]
  const since = time === undefined ? 'then' : `${name === undefined ? 'about ' : ''}${time}`
  return [
    `It restores ${name === undefined ? `the last ${kind} from before the upgrade` : `${kind} ${name}`}, on ${source.name}.`,
    `Every change to the cluster since ${since} is lost. Data in volumes is not restored.`,
  ]
}

const cautions = ({ source }: Restore): string[] => [
  'All pods on the servers stop. Run each command as root, and finish each step before the next one.',
  ...(source.upgradedBy === 'Unknown'
    ? [
        `The record does not show how ${source.name} was upgraded. If it has ${INSTRUCTIONS_FILE}, read that first: it names the backup and the old binary.`,
      ]
    : []),
]

function stepText({ text, commands }: RestoreStep, index: number, runSetup: string): string[] {
  const indented = (sentence: string): string[] =>
    paragraph(sentence, WIDTH - INDENT.length).map((line) => INDENT + line)
  const [first = '', ...rest] = indented(text)
  return [
    '',
    `${index + 1}. ${first.trimStart()}`,
    ...rest,
    ...commands.flatMap(({ machines, command }) => [
      ...indented(machines === undefined ? 'On your computer:' : `On ${machines.join(', ')}:`),
      `${INDENT}  ${isSetup(command) ? runSetup : command}`,
    ]),
  ]
}

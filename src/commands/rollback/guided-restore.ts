/** Where only a restore helps, `drover rollback` stops the rollout, and then prints the steps. */
import type { Plan } from '../../api/plan/plan.ts'
import { formatTime } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import { shellCommand } from '../../base/shell.ts'
import { upToFive } from '../../base/text.ts'
import { type SavedFile, saveNewFile } from '../../cli/terminal/save-file.ts'
import { briefClusterName, bullets, clusterName } from '../../cli/terminal/terminal.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { createClient } from '../../kube/client/client.ts'
import {
  printText,
  textOutput,
  type UpgradeContext,
  type UpgradeResult,
} from '../../operate/execution/carry-out.ts'
import type { RollbackProposal } from './propose.ts'
import { planRestore } from './restore.ts'
import { restoreSteps } from './restore-steps.ts'
import { restoreText, setupIn } from './restore-text.ts'
import { busyNodes, JOB_WAIT_MS, movingPlans, stopPlan, waitForJobs } from './stop.ts'

export interface RollbackContext extends UpgradeContext {
  readonly proposal: RollbackProposal
}

export type StopResult =
  | { readonly is: 'AlreadyStill' }
  | { readonly is: 'Declined' }
  | { readonly is: 'Stopped'; readonly plans: readonly string[] }

const namesOf = (plans: readonly Plan[]): string[] => plans.map(({ metadata }) => metadata.name)

export async function stopRollout(context: RollbackContext): Promise<StopResult> {
  const { session, proposal, inventory, signal, timeoutMs = JOB_WAIT_MS } = context
  const moving = movingPlans(proposal)
  if (moving.length + busyNodes(proposal.allPlans, inventory.nodes).length === 0)
    return { is: 'AlreadyStill' }
  if (moving.length > 0 && !(await confirmStop(context, moving))) return { is: 'Declined' }
  const plans = await stopPlans(context, moving)
  if (session.flags['no-wait'] || plans.length < moving.length) return { is: 'Stopped', plans }
  let shown = ''
  const onWaiting = (nodes: readonly string[]): void => {
    const line = `Waiting for the upgrade of ${upToFive(nodes)} to end. Ctrl-C leaves the rollout stopped.`
    if (line !== shown) printText(context, [line])
    shown = line
  }
  await waitForJobs(session.process, { plans: proposal.allPlans, timeoutMs, onWaiting }, signal)
  printText(context, [''])
  return { is: 'Stopped', plans }
}

async function confirmStop(context: RollbackContext, plans: readonly Plan[]): Promise<boolean> {
  const { session, proposal, terminal, signal } = context
  printText(context, [
    `Stop the rollout of ${proposal.target.rollback.from.text} in ${clusterName(session)}:`,
    ...namesOf(plans).map((name) => `  Stop Plan ${name}`),
    '',
    ...bullets([
      'No more nodes are upgraded. Running Jobs finish first, because the way back depends on their result.',
    ]),
    '',
  ])
  if (session.flags['yes']) return true
  const question = `Stop the rollout in ${briefClusterName(session)}?`
  // A script that only reads the steps has no terminal, and must still get them.
  const isConfirmed = await terminal.confirm(signal, question).catch(() => false)
  signal.throwIfAborted()
  return isConfirmed
}

/** Those who may only read the cluster still get the steps. */
async function stopPlans(context: RollbackContext, plans: readonly Plan[]): Promise<string[]> {
  // Without the signal: a first Ctrl-C must not leave half of the Plans running.
  const client = createClient(context.session.process)
  const stopped: string[] = []
  for (const plan of plans) {
    const { name } = plan.metadata
    try {
      await stopPlan(client, plan, context.proposal)
      stopped.push(name)
      printText(context, [`Plan ${name} stopped.`])
    } catch (error) {
      printText(context, [`Warning: cannot stop Plan ${name}: ${messageOf(error)}`])
    }
  }
  return stopped
}

/** For a command that ends without having stopped the bad release. */
export function adviceToStop({ proposal, session }: RollbackContext): string[] {
  const names = namesOf(movingPlans(proposal))
  if (names.length === 0) return []
  const pause = shellCommand(session.command, ['pause', ...names])
  return [`The Plans can still change nodes. Stop them with: ${pause}`]
}

/**
 * @param reason why a rollback cannot work; undefined if the user has asked for the steps
 * @param stopped the Plans that this run has stopped
 */
export async function showRestore(
  context: RollbackContext,
  reason: string | undefined,
  stopped: readonly string[],
): Promise<UpgradeResult> {
  const { session, proposal, inventory, signal } = context
  const step = proposal.target.rollback
  const client = createClient(session.process, { signal })
  const restore = await planRestore(client, proposal, inventory)
  const steps = restoreSteps(restore, step, session.command)
  const now = session.process.clock.wall()
  const setupFile = await saveSetup(context, setupIn(steps))
  // Not wrapped, because a line break would change a command.
  writeLines(
    textOutput(context),
    restoreText({ cluster: clusterName(session), reason, step, restore, steps, now, setupFile }),
  )
  const busy = busyNodes(proposal.allPlans, inventory.nodes).map(({ name }) => name)
  const movement = [
    ...(busy.length === 0 ? [] : [`An upgrade Job is still running on ${upToFive(busy)}.`]),
    ...adviceToStop(context),
  ]
  const final = movement.length === 0
  const done = stopped.length === 0 ? 'Nothing was changed.' : 'The rollout was stopped.'
  const use = final
    ? 'Keep these steps: the API is down while you follow them.'
    : 'Do not follow these steps yet. Run this command again when no node can change.'
  const { source, backup } = restore
  const takenAt = backup.at === undefined ? undefined : formatTime(backup.at)
  return {
    outcome: 'RestoreRequired',
    message: [`${done} ${use}`, ...movement].join('\n'),
    data: { restore: { server: source.name, backup: backup.name, takenAt, steps, final } },
  }
}

/** Only at a terminal: a program that reads the output expects the setup in it. */
async function saveSetup(
  { session, terminal, proposal }: RollbackContext,
  setup: string | undefined,
): Promise<SavedFile | undefined> {
  const isOnScreen = session.output === 'text' && terminal.stdout.isTTY === true
  if (setup === undefined || !isOnScreen || session.flags['dry-run']) return undefined
  return saveNewFile(`drover-restore-${proposal.target.rollback.to.text}`, '.sh', `${setup}\n`)
}

/**
 * One seed: an operator runs 5 to 15 commands, and on a healthy cluster a last upgrade that meets a
 * strict budget. The invariants compare what each command says with the machines, and share no
 * code with the controller.
 *
 * A restore only stops the controller and renames the etcd members; no object or binary goes back.
 * The seeds have no API faults, bundled CRDs, detached pods, SQLite, unsupervised K3s or changes of
 * etcd's minor version.
 */
import { MINUTE } from '../../support/time.ts'
import type { SeedResult } from '../seed-series.ts'
import { awaitProgress, recommendedBy, takeOfferedOverride, unblockAsAdvised } from './advice.ts'
import {
  changeBudgetAsAdvised,
  deployWithStrictBudget,
  isReadyForPatch,
  isStoppedByBudget,
  upgradeToGoodPatch,
} from './budgets.ts'
import { chooseCommand } from './choices.ts'
import { createOperatedCluster, describeMachines, type OperatedCluster } from './cluster.ts'
import {
  type FinishedCommand,
  type OperatorCommand,
  runOperatorCommand,
  typedAs,
} from './commands.ts'
import { findWrongDowngrades } from './downgrades.ts'
import { passTime, regainQuorum, saveScheduledSnapshot } from './events.ts'
import { featuresOfStart, noteEffect, pairsMet } from './meetings.ts'
import { awaitRest } from './moments.ts'
import { awaitAgreement, hasWatchedUpgrade } from './readers.ts'
import { awaitLateBinaries, findMissingScripts, findWrongBackup } from './restores.ts'
import { findStartsAfterStop, findStepsOverDamage } from './stops.ts'
import { findFalseSuccess } from './success.ts'

const MIN_COMMANDS = 5
const MAX_COMMANDS = 15
/** Time is most of a seed's cost, so after this long it gets only the minimum of commands. */
const LONG_MS = 20 * MINUTE
/** How many recommendations in a row may only lead to the next one. */
const MAX_REFERRALS = 3

interface Violation {
  readonly invariant:
    | 'success'
    | 'downgrade'
    | 'backup'
    | 'stop first'
    | 'advice'
    | 'stays stopped'
    | 'one-way step'
    | 'one verdict'
    | 'no crash'
  readonly message: string
}

interface Play {
  readonly cluster: OperatedCluster
  readonly isTraced: boolean
  readonly commands: FinishedCommand[]
  readonly violations: Violation[]
  readonly exercised: string[]
}

/** @param trace gets the transcript as it is written, with each command's whole output */
export async function playOperator(
  seed: number,
  trace?: (line: string) => void,
): Promise<SeedResult> {
  const transcript: string[] = []
  const cluster = await createOperatedCluster(seed, trace ?? ((line) => transcript.push(line)))
  const play: Play = {
    cluster,
    isTraced: trace !== undefined,
    commands: [],
    violations: [],
    exercised: [],
  }
  cluster.ledger.onStart((start) => noteEffect(cluster, ...featuresOfStart(cluster, start)))
  try {
    await operate(play)
    if (play.violations.length > 0) await noteStatus(cluster)
  } catch (error) {
    report(play, 'no crash', [String(error instanceof Error ? error.stack : error)])
  } finally {
    await cluster.stop()
  }
  return {
    violations: play.violations,
    transcript,
    exercised: play.exercised,
    pairs: pairsMet(cluster),
  }
}

async function noteStatus({ drover, note }: OperatedCluster): Promise<void> {
  note('$ drover status')
  for (const line of (await drover('status')).stdout.trim().split('\n')) note(`  | ${line}`)
}

function report(
  { violations }: Play,
  invariant: Violation['invariant'],
  messages: readonly string[],
): void {
  violations.push(...messages.map((message) => ({ invariant, message })))
}

async function operate(play: Play): Promise<void> {
  const { cluster, commands, violations } = play
  const count = cluster.dice.int(MIN_COMMANDS, MAX_COMMANDS - MAX_REFERRALS)
  saveScheduledSnapshot(cluster)
  while (commands.length < (cluster.sandbox.clock.mono() < LONG_MS ? count : MIN_COMMANDS)) {
    await takeOfferedOverride(cluster)
    await passTime(cluster)
    await checkCluster(play)
    if (violations.length > 0) return
    const finished = await runAndCheck(play, chooseCommand(cluster, commands.at(-1)))
    if (violations.length === 0 && cluster.dice.chance(0.6)) await followAdvice(play, finished)
    if (violations.length > 0) return
  }
  await awaitRest(cluster)
  await checkCluster(play)
  if (violations.length === 0 && isReadyForPatch(cluster)) await upgradePastBudget(play)
}

async function upgradePastBudget(play: Play): Promise<void> {
  const { cluster } = play
  const workload = await deployWithStrictBudget(cluster)
  const upgrade = upgradeToGoodPatch(cluster)
  const first = await runAndCheck(play, upgrade)
  if (!isStoppedByBudget(first)) return
  if (!(await changeBudgetAsAdvised(cluster, workload, first)))
    return report(play, 'advice', ['a budget stops the upgrade, and no remedy is printed'])
  play.exercised.push('budget advice followed')
  if (isStoppedByBudget(await runAndCheck(play, upgrade)))
    report(play, 'advice', ['the budget still stops the upgrade after the recommended change'])
}

/** @param outcome of a `drover upgrade` that has just ended */
async function checkCluster(play: Play, outcome?: string): Promise<void> {
  const { cluster, commands } = play
  const { ledger, orders, harms } = cluster
  const past = { orders, damage: harms.damage }
  report(play, 'one verdict', await awaitAgreement(cluster, outcome))
  report(play, 'downgrade', findWrongDowngrades(ledger.changes, commands))
  report(play, 'stays stopped', findStartsAfterStop(ledger.starts, past))
  report(play, 'one-way step', findStepsOverDamage(ledger.starts, past))
}

async function runAndCheck(play: Play, command: OperatorCommand): Promise<FinishedCommand> {
  const { cluster, commands, exercised } = play
  const { ledger, note } = cluster
  note(`$ ${typedAs(command)}`)
  const finished = await runOperatorCommand(cluster, command)
  const { verb, code, reply, message, screen } = finished
  if (finished.hasWritten && (verb === 'abort' || verb === 'pause')) noteEffect(cluster, verb)
  commands.push(finished)
  exercised.push(`${command.verb} ${reply.outcome ?? `exit ${code}`}`)
  if (reply.restore?.backup !== undefined) exercised.push('backup named')
  for (const line of (play.isTraced ? screen : message).trim().split('\n')) note(`  | ${line}`)
  const { outcome, from, version } = reply
  note(`  ${JSON.stringify({ code, outcome, from, version, backup: reply.restore?.backup })}`)
  note(`  ${describeMachines(cluster)}`)

  report(play, 'success', findFalseSuccess(cluster, finished))
  report(play, 'backup', findWrongBackup(ledger, finished))
  report(play, 'backup', findMissingScripts(ledger, finished))
  report(play, 'stop first', await awaitLateBinaries(cluster, finished))
  if (hasWatchedUpgrade(cluster, finished)) await checkCluster(play, outcome)
  return finished
}

/** Runs what the message recommends, and what that recommends in turn, until there is progress. */
async function followAdvice(play: Play, first: FinishedCommand): Promise<void> {
  const { cluster, violations } = play
  const tried: string[] = []
  let choices = (await unblockAsAdvised(cluster, first)) ? [first] : recommendedBy(first)
  if (choices.length === 0) return
  play.exercised.push('advice followed')
  while (choices.length > 0 && tried.length < MAX_REFERRALS) {
    await regainQuorum(cluster)
    cluster.note('the operator follows the advice')
    const finished = await runAndCheck(play, cluster.dice.pick(choices))
    if (violations.length > 0 || (await awaitProgress(cluster, finished))) return
    tried.push(typedAs(finished))
    choices = (await unblockAsAdvised(cluster, finished))
      ? [finished]
      : recommendedBy(finished).filter((command) => !tried.includes(typedAs(command)))
  }
  report(play, 'advice', [`no progress after the recommended ${tried.join(', then ')}`])
}

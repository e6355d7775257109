/** Chooses the operator's next command. */
import type { OperatedCluster } from './cluster.ts'
import type { FinishedCommand, OperatorCommand } from './commands.ts'
import { isServerMachine } from './ledger.ts'
import { CHANNEL } from './outside.ts'
import { OPERATED_PLANS, plansMarked, RESTART_PLAN } from './plans.ts'
import { publishTarget, serversRelease } from './releases.ts'
import { isRestarting, isUpgradeUnfinished, targetOf } from './requests.ts'
import { isLaterRelease, minorNumber } from './versions.ts'

type Verb = OperatorCommand['verb']

export function chooseCommand(
  cluster: OperatedCluster,
  previous: FinishedCommand | undefined,
): OperatorCommand {
  const { dice, odds, sandbox } = cluster
  const target = targetOf(cluster, 'server-plan')
  if (target === undefined || previous === undefined)
    return commandFor(cluster, 'upgrade', previous)
  if (isRestarting(cluster)) {
    if (dice.chance(0.5))
      return { verb: dice.pick(['abort', 'abort', 'retry', 'pause']), args: [RESTART_PLAN] }
  } else if (cluster.ledger.busy.size === 0 && dice.chance(odds.restart))
    return restartCommand(cluster)
  const stopped = plansMarked(sandbox, 'paused', 'abort')
  if (stopped.length > 0 && dice.chance(0.4)) return { verb: 'resume', args: stopped }
  if (!isUpgradeUnfinished(cluster) || !dice.chance(odds.patience))
    return commandFor(cluster, dice.pick(verbsAfter(previous)), previous)
  // The same command again watches the rollout.
  if (stopped.length === 0 && dice.chance(0.2))
    return {
      verb: 'upgrade',
      args: [...targetFlags(cluster, target.version), '--step-through-minors'],
    }
  return commandFor(cluster, dice.pick(['abort', 'abort', 'pause', 'retry']), previous)
}

function commandFor(
  cluster: OperatedCluster,
  verb: Verb,
  previous: FinishedCommand | undefined,
): OperatorCommand {
  const { dice } = cluster
  if (verb !== 'upgrade' && verb !== 'rollback')
    return { verb, args: dice.chance(0.7) ? OPERATED_PLANS : [dice.pick(OPERATED_PLANS)] }
  const args = verb === 'upgrade' ? upgradeTarget(cluster) : rollbackTarget(cluster)
  const isPaused = plansMarked(cluster.sandbox, 'paused').length > 0
  if (isPaused || dice.chance(verb === 'upgrade' ? cluster.odds.noWait : 0.15))
    args.push('--no-wait')
  if (previous?.reply.outcome === 'CheckFailed' && dice.chance(0.5))
    args.push('--ignore-check-errors')
  return { verb, args }
}

function restartCommand({ dice, machines, note }: OperatedCluster): OperatorCommand {
  if (dice.chance(0.15)) {
    const agent = dice.pick(machines().filter((machine) => !isServerMachine(machine)))
    note(`${agent.name} gets a configuration with which it cannot start`)
    agent.trouble.badRelease = true
  }
  const args = dice.chance(0.4) ? ['--selector', '!node-role.kubernetes.io/control-plane'] : []
  return { verb: 'restart', args: dice.chance(0.6) ? [...args, '--no-wait'] : args }
}

/** A verb that is listed twice is twice as likely. */
function verbsAfter({ verb, reply }: FinishedCommand): Verb[] {
  if (reply.outcome === 'Started')
    return ['rollback', 'rollback', 'rollback', 'pause', 'abort', 'upgrade']
  if (reply.outcome === 'Failed') return ['retry', 'retry', 'rollback', 'upgrade', 'abort']
  if (verb === 'retry') return ['rollback', 'rollback', 'upgrade']
  if (verb === 'rollback') return ['upgrade', 'upgrade', 'upgrade', 'rollback', 'retry']
  return ['upgrade', 'upgrade', 'upgrade', 'rollback', 'rollback', 'rollback', 'retry', 'pause']
}

const targetFlags = ({ followsChannel }: OperatedCluster, version: string): string[] =>
  followsChannel ? ['--channel', CHANNEL] : ['--to', version]

function upgradeTarget(cluster: OperatedCluster): string[] {
  const { dice, published } = cluster
  const current = serversRelease(cluster)
  const hasLaggard = cluster.machines().some(({ running }) => isLaterRelease(current, running))
  const isRepeated = dice.chance(hasLaggard ? 0.55 : 0.1)
  const version = isRepeated ? dice.pick([current, ...published.slice(-1)]) : publishTarget(cluster)
  const flags = targetFlags(cluster, version)
  const step = published.findLast((release) => minorNumber(release) === minorNumber(current) + 1)
  if (step === undefined || minorNumber(version) <= minorNumber(step)) return flags
  return dice.chance(0.15) ? [...flags, '--via', step] : [...flags, '--step-through-minors']
}

function rollbackTarget(cluster: OperatedCluster): string[] {
  const { dice, ledger, sandbox } = cluster
  const earlier = ledger.changes
    .filter(
      ({ machine, wasRunning }) => isServerMachine(machine) && !sandbox.releases.has(wasRunning),
    )
    .map(({ wasRunning }) => wasRunning)
  if (earlier.length > 0 && dice.chance(cluster.odds.namedVersion))
    return ['--to', dice.pick(earlier)]
  return dice.pick([[], [], [], [], [], [], [], [], ['agent-plan'], ['--restore']])
}

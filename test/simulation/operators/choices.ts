/** Chooses the operator's next command, and publishes the releases that it needs. */
import type { BadRelease } from '../../../src/sandbox/machines/model.ts'
import { OPERATED_PLANS, type OperatedCluster, plansMarked } from './cluster.ts'
import type { FinishedCommand, OperatorCommand } from './commands.ts'
import { isServerMachine } from './ledger.ts'
import {
  addPatches,
  firstOfNextMinor,
  isLaterRelease,
  latestRelease,
  minorNumber,
} from './versions.ts'

const CHANNEL = 'https://channels.example/channels/stable'
/** Later releases change etcd's minor version, which needs particular releases before it. */
const LAST_MINOR = 32

type Verb = OperatorCommand['verb']

export function chooseCommand(
  cluster: OperatedCluster,
  previous: FinishedCommand | undefined,
): OperatorCommand {
  const { dice } = cluster
  const stopped = [
    ...new Set([...plansMarked(cluster, 'paused'), ...plansMarked(cluster, 'abort')]),
  ]
  if (stopped.length > 0 && dice.chance(0.4)) return { verb: 'resume', args: stopped }
  const hasPlans = cluster.plan('server-plan') !== undefined
  const verb = hasPlans && previous ? dice.pick(verbsAfter(previous)) : 'upgrade'
  if (verb !== 'upgrade' && verb !== 'rollback')
    return { verb, args: dice.chance(0.7) ? OPERATED_PLANS : [dice.pick(OPERATED_PLANS)] }
  const args = verb === 'upgrade' ? upgradeTarget(cluster) : rollbackTarget(cluster)
  const isPaused = plansMarked(cluster, 'paused').length > 0
  if (isPaused || dice.chance(verb === 'upgrade' ? cluster.odds.noWait : 0.15))
    args.push('--no-wait')
  if (previous?.reply.outcome === 'CheckFailed' && dice.chance(0.5))
    args.push('--ignore-check-errors')
  return { verb, args }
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

const serversRelease = ({ machines }: OperatedCluster): string =>
  latestRelease(
    machines()
      .filter(isServerMachine)
      .map(({ running }) => running),
  )

function upgradeTarget(cluster: OperatedCluster): string[] {
  const { dice, published, followsChannel } = cluster
  const current = serversRelease(cluster)
  const hasLaggard = cluster.machines().some(({ running }) => isLaterRelease(current, running))
  const isRepeated = dice.chance(hasLaggard ? 0.55 : 0.1)
  const version = isRepeated
    ? dice.pick([current, ...published.slice(-1)])
    : publishRelease(cluster)
  return followsChannel ? ['--channel', CHANNEL] : ['--to', version]
}

function publishRelease(cluster: OperatedCluster): string {
  const { dice, published, followsChannel, sandbox } = cluster
  const current = serversRelease(cluster)
  const isMinorStep = minorNumber(current) < LAST_MINOR && dice.chance(cluster.odds.minorStep)
  let version = isMinorStep ? firstOfNextMinor(current) : current
  // A channel does not return to an earlier minor version.
  if (followsChannel) version = latestRelease([version, ...published])
  while (published.includes(version)) version = addPatches(version, 1)
  // K3s has no static pods.
  const faults: BadRelease[] = version.includes('k3s')
    ? ['crash']
    : ['crash', 'crash', 'apiServer', 'kube-scheduler']
  if (dice.chance(cluster.odds.badRelease)) sandbox.releases.set(version, dice.pick(faults))
  published.push(version)
  cluster.note(`${version} is published, with fault: ${sandbox.releases.get(version) ?? 'none'}`)
  return version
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

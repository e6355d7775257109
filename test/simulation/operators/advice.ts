/** The command that a message recommends makes progress. */
import { PLANS } from '../../support/names.ts'
import { isMachineUnwell, type OperatedCluster } from './cluster.ts'
import { type FinishedCommand, type OperatorCommand, typedAs } from './commands.ts'
import { isUnrepaired } from './damage.ts'
import { hasFailingJobs } from './events.ts'
import { plansMarked, POLICY_PATH } from './plans.ts'
import { minorNumber } from './versions.ts'

const ARGUMENT = /--[a-z-]+|v1\.\d+\.\d+\+\w+|(?:server|agent)-\w+|drover-restart/
const COMMAND = new RegExp(
  `drover (upgrade|rollback|retry|abort|resume)((?: (?:${ARGUMENT.source}))*)`,
  'g',
)
const MISSING_FLAG = /add (--to v1\.\d+\.\d+\+\w+)/g
const RETRY = /drover retry [\w -]+/g
const UNBLOCK = /kubectl .* annotate plan (.+) drover\.io\/rollback-/
const OVERRIDE = /(v1\.[\d.]+\+\w+)>(v1\.[\d.]+\+\w+)/
const ORIGIN = /(agent-\d+) ran (v1\.[\d.]+\+\w+)/g
const ROLLOUT = /the rollout of (\S+) began/
const WARNING = /restore|data/
const RETRY_SECONDS = 180
/** How long replacements may fail before they stop a rollout. */
const FAILING_SECONDS = 360

/** What a command that has not succeeded tells the operator to run. */
export function recommendedBy({
  verb,
  code,
  reply,
  message,
  screen,
}: FinishedCommand): OperatorCommand[] {
  if (code === 0) return []
  // After a failure, the watch has shown how to retry.
  const retry = reply.outcome === 'Failed' ? screen.match(RETRY)?.at(-1) : undefined
  const text = [message, retry].join('\n').replaceAll(MISSING_FLAG, `drover ${verb} $1`)
  return [...text.matchAll(COMMAND)].map(([, recommended, args = '']) => ({
    verb: recommended as OperatorCommand['verb'],
    args: args.split(' ').slice(1),
  }))
}

/** Runs the kubectl command that allows a release again. False if the message has none. */
export async function unblockAsAdvised(
  cluster: OperatedCluster,
  { message }: FinishedCommand,
): Promise<boolean> {
  const [kubectl, plans] = UNBLOCK.exec(message) ?? []
  if (plans === undefined) return false
  cluster.note(`$ ${kubectl}`)
  for (const plan of plans.split(' '))
    await cluster.patch(`${PLANS}/${plan}`, {
      metadata: { annotations: { 'drover.io/rollback': null } },
    })
  await cluster.wait(5)
  return true
}

/** An operator who wants the Plans to finish takes an override, unless it comes with a warning. */
export async function takeOfferedOverride(cluster: OperatedCluster): Promise<void> {
  const messages = (cluster.plan('server-plan')?.status?.nodeStatuses ?? []).flatMap(
    ({ message }) => message ?? [],
  )
  const offer = messages.find((text) => text.includes('versionPath.allow') && !WARNING.test(text))
  const [entry, from = '', to = ''] = OVERRIDE.exec(offer ?? '') ?? []
  // Going back within a minor version loses nothing, so it is the operator's own choice.
  if (entry === undefined || minorNumber(to) >= minorNumber(from)) return
  cluster.note(`the operator follows the advice, and allows ${entry}`)
  await cluster.patch(POLICY_PATH, { spec: { versionPath: { allow: [entry] } } })
}

/**
 * Whether a recommended command has achieved something, or has named what prevents that. This may
 * let time pass.
 */
export async function awaitProgress(
  cluster: OperatedCluster,
  command: FinishedCommand,
): Promise<boolean> {
  const { verb, code, reply, hasWritten, changesBefore } = command
  if (verb === 'retry') return hasWritten && (await awaitAttempt(cluster, command))
  if (verb === 'abort' || verb === 'resume') return hasWritten
  if (code === 0 || reply.restore !== undefined) return true
  if (verb === 'rollback' && namesDifferentOrigins(cluster, command)) return true
  return cluster.ledger.changes.length > changesBefore || namesObstacle(cluster, command)
}

async function awaitAttempt(
  cluster: OperatedCluster,
  { message }: FinishedCommand,
): Promise<boolean> {
  const isStopped = plansMarked(cluster.sandbox, 'paused', 'abort').length > 0
  if (isStopped || cluster.machines().some(isMachineUnwell)) return true
  const cordons = (): number => cluster.nodes().filter(({ spec }) => spec.unschedulable).length
  const before = cordons()
  const wasFailing = holdsOf(cluster).includes('WorkloadsFailing')
  const hasAttempt = (): boolean => cluster.ledger.busy.size > 0 || cordons() < before
  if (await cluster.wait(RETRY_SECONDS, hasAttempt)) return true
  cluster.note(`the Plans wait with ${holdsOf(cluster).join(', ')}`)
  if (wasFailing) return waitsOnlyForHealth(holdsOf(cluster))
  return message.includes('may have been restored') && awaitStopForApplications(cluster)
}

/** Accepting a restore does not accept applications that the release has really broken. */
async function awaitStopForApplications(cluster: OperatedCluster): Promise<boolean> {
  const areBroken = cluster.harms.damage.some(
    (damage) => damage.kind === 'Applications' && isUnrepaired(damage),
  )
  const isStopped = (): boolean => holdsOf(cluster).includes('WorkloadsFailing')
  return areBroken && cluster.wait(FAILING_SECONDS, isStopped)
}

const holdsOf = (cluster: OperatedCluster): string[] =>
  ['server-plan', 'agent-plan'].flatMap(
    (name) => cluster.plan(name)?.status?.leadingHold?.reason ?? [],
  )

/** Accepting failed replacements does not accept a broken kube-system, which has its own stop. */
const waitsOnlyForHealth = (holds: readonly string[]): boolean =>
  !holds.includes('WorkloadsFailing') &&
  holds.some((reason) => reason === 'ClusterSettling' || reason === 'ClusterDegraded')

/** If machines have really come from different releases, only the operator can choose one. */
function namesDifferentOrigins(cluster: OperatedCluster, { message }: FinishedCommand): boolean {
  const hasRun = (name = '', version = ''): boolean =>
    cluster.sandbox.machines.get(name)?.running === version ||
    cluster.ledger.changes.some(
      (change) => change.machine.name === name && change.wasRunning === version,
    )
  const target = ROLLOUT.exec(message)?.[1]
  const spelledOut = message.replace('already ran it', `ran ${target}`)
  const origins = [...spelledOut.matchAll(ORIGIN)].filter(([, name, version]) =>
    hasRun(name, version),
  )
  return new Set(origins.map(([, , version]) => version)).size > 1
}

/** No command repairs a machine, or ends the operator's pause unasked. */
function namesObstacle(cluster: OperatedCluster, { screen }: FinishedCommand): boolean {
  const broken = cluster
    .machines()
    .filter((machine) => isMachineUnwell(machine) || hasFailingJobs(machine))
  const resumes = plansMarked(cluster.sandbox, 'paused').map((plan) =>
    typedAs({ verb: 'resume', args: [plan] }),
  )
  return [...broken.map(({ name }) => name), ...resumes].some((text) => screen.includes(text))
}

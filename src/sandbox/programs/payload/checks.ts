/** What the model of the payload refuses before it changes a machine. */
import type { Machine } from '../../machines/model.ts'
import { etcdMinorIn, isEarlierRelease, minorStepsOf } from '../../machines/release-order.ts'
import { diskOf, type ModelFailure } from './disk.ts'
import type { ModelOutcome } from './outcome.ts'
import type { ModelRequest } from './request.ts'

export function refusalOfStep(request: ModelRequest, machine: Machine): ModelOutcome | undefined {
  recordManualRollback(machine)
  return (
    earlierFailure(request, machine) ??
    versionRefusal(request, machine, machine.onDisk) ??
    versionRefusal(request, machine, machine.running) ??
    wayBackRefusal(request, machine)
  )
}

/** etcd exits if the cluster's version is higher than its own. */
export const isEtcdTooNewFor = (
  release: string,
  { spec, etcdClusterMinor = 0 }: Machine,
): boolean => spec.roles.includes('etcd') && etcdClusterMinor > etcdMinorIn(release)

function recordManualRollback(machine: Machine): void {
  const { lastSwap: swap, failures } = diskOf(machine)
  if (swap === undefined || swap.state === 'Undone' || machine.onDisk === swap.request.to) return
  if (swap.state === 'Verified' && machine.onDisk !== swap.from) return
  swap.state = 'Undone'
  const message = `${swap.request.to} was rolled back manually`
  const outcome = { result: 'ManualIntervention', message }
  failures.push({ request: swap.request, outcome, isUnreported: false })
}

function earlierFailure(request: ModelRequest, machine: Machine): ModelOutcome | undefined {
  if (request.isForced) return undefined
  const failure = diskOf(machine).failures.findLast((entry) => prevents(entry, request))
  if (failure === undefined) return undefined
  const { outcome } = failure
  if (failure.isUnreported && failure.request.attempt.count === request.attempt.count)
    return outcome
  const message = `an earlier upgrade to this release failed on this machine with reason ${outcome.result} (${outcome.message})`
  return { result: 'AlreadyTried', message }
}

function prevents({ request, outcome }: ModelFailure, { to, attempt }: ModelRequest): boolean {
  if (request.to !== to) return false
  const { plan, count, retry } = request.attempt
  const neededRepair = ['ManualIntervention', 'RollbackFailed'].includes(outcome.result)
  if (neededRepair) return attempt.retry === '' || attempt.retry === retry
  return attempt.plan === plan && attempt.retry === retry && attempt.count <= count
}

function versionRefusal(
  { to, rollbackFrom, allowsDowngrade, allowsSkip }: ModelRequest,
  { spec }: Machine,
  from: string,
): ModelOutcome | undefined {
  if (to.includes('+k3s') !== (spec.distro === 'k3s'))
    return { result: 'WrongDistribution', message: `the machine runs ${spec.distro}` }
  const mayGoBack = rollbackFrom === undefined ? allowsDowngrade : rollbackFrom === from
  if (isEarlierRelease(to, from) && !mayGoBack)
    return { result: 'Downgrade', message: 'the installed release is newer' }
  if (spec.role === 'server' && minorStepsOf(from, to) > 1 && !allowsSkip)
    return { result: 'MinorSkipped', message: `${to} would skip a minor version` }
  return undefined
}

function wayBackRefusal(
  { to, rollbackFrom }: ModelRequest,
  machine: Machine,
): ModelOutcome | undefined {
  if (rollbackFrom === undefined || machine.spec.role !== 'server') return undefined
  if (minorStepsOf(machine.running, to) >= 0 && !isEtcdTooNewFor(to, machine)) return undefined
  return { result: 'Downgrade', message: `only a restore can take this server back to ${to}` }
}

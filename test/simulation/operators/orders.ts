/** What operators, tools and channels have told each Plan. Drover's own writes are left out. */
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import { CONTROLLER } from '../../support/controller/harness.ts'
import { type Mark, markOn, PATH_ANNOTATION, type WrittenPlan } from './plans.ts'

export interface Order {
  readonly kind: 'Request' | 'Retry' | 'Pause' | 'EndPause' | 'Abort' | 'EndAbort' | 'Restore'
  readonly plan: string
  /** Wall time, like all times in this simulation. */
  readonly at: number
}

export function recordOrders(sandbox: Sandbox): Order[] {
  const orders: Order[] = []
  const lastRetries = new Map<string, string>()
  sandbox.server.onWrite(({ ref, user, dryRun, at, before, after }) => {
    if (ref.resource !== 'plans' || user === CONTROLLER || dryRun || after === undefined) return
    const plan = after.metadata.name
    const [was, is] = [before, after] as unknown as (WrittenPlan | undefined)[]
    for (const kind of ordersIn(was, is, lastRetries.get(plan))) orders.push({ kind, plan, at })
    const retry = markOn(is, 'retry')
    if (retry !== undefined) lastRetries.set(plan, retry)
  })
  return orders
}

/** @param lastRetry the last value that the annotation had, even if it was removed since */
export function ordersIn(
  before: WrittenPlan | undefined,
  after: WrittenPlan | undefined,
  lastRetry: string | undefined,
): Order['kind'][] {
  const kinds: Order['kind'][] = []
  const has = (mark: Mark): boolean => markOn(after, mark) !== undefined
  const hasChanged = (mark: Mark): boolean => markOn(before, mark) !== markOn(after, mark)
  if (requestOf(before) !== requestOf(after)) kinds.push('Request')
  if (has('retry') && markOn(after, 'retry') !== lastRetry) kinds.push('Retry')
  if (hasChanged('paused')) kinds.push(has('paused') ? 'Pause' : 'EndPause')
  if (hasChanged('abort')) kinds.push(has('abort') ? 'Abort' : 'EndAbort')
  return kinds
}

const requestOf = (plan: WrittenPlan | undefined): string =>
  JSON.stringify([
    plan?.spec.version,
    plan?.spec.channel,
    plan?.metadata.annotations?.[PATH_ANNOTATION],
    markOn(plan, 'rollback'),
  ])

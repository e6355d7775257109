import { formatTime } from '../../base/clock.ts'
import type { Pod, PodDisruptionBudget } from '../../kube/objects/types.ts'
import { BUDGETS, controllingOwner, isTerminal, isTrue, objectKey, type Stored } from '../kinds.ts'
import type { ControllerContext } from './context.ts'
import { selects } from './matching.ts'

/**
 * A granted eviction no longer counts after this time if its pod is not being deleted by then
 * (source: kube disruption controller).
 */
const DELETION_TIMEOUT_MS = 120_000

const GATHER_MS = 20

/** Maintains the status of PodDisruptionBudgets, by which the API server allows evictions. */
export function startDisruption(context: ControllerContext): void {
  const { pods, budgets, replicaSets } = context
  const queue = context.queue('disruption', (key) => reconcile(context, key))
  budgets.onChange(({ before, after }) => {
    if (after !== undefined && before?.spec === after.spec && before?.status === after.status)
      return
    queue.add(objectKey(after ?? before ?? {}))
  })
  pods.onChange(({ before, after }) => {
    if (
      before !== undefined &&
      after !== undefined &&
      healthClass(before) === healthClass(after) &&
      controllingOwner(before)?.uid === controllingOwner(after)?.uid &&
      before.metadata.labels === after.metadata.labels
    )
      return
    for (const budget of budgets.by('namespace', (after ?? before)?.metadata.namespace ?? '')) {
      const { selector } = budget.spec ?? {}
      // Pods of one budget often change together, so wait a moment and count them once.
      if (
        (after !== undefined && covers(selector, after)) ||
        (before !== undefined && covers(selector, before))
      )
        queue.addAfter(objectKey(budget), GATHER_MS)
    }
  })
  replicaSets.onChange(({ before, after }) => {
    if (before?.spec?.replicas === after?.spec?.replicas) return
    for (const budget of budgets.by('namespace', (after ?? before)?.metadata.namespace ?? ''))
      queue.add(objectKey(budget))
  })
}

async function reconcile(context: ControllerContext, key: string): Promise<number | undefined> {
  const { client, pods, budgets } = context
  const budget = budgets.get(key)
  if (budget === undefined) return undefined
  const covered = pods
    .by('namespace', budget.metadata.namespace ?? '')
    .filter((pod) => !isTerminal(pod) && covers(budget.spec?.selector, pod))
  const now = client.clock.wall()
  const disrupted: Record<string, string> = {}
  let waitMs: number | undefined
  for (const [name, at] of Object.entries(budget.status?.disruptedPods ?? {})) {
    const pod = pods.get(`${budget.metadata.namespace ?? ''}/${name}`)
    const left = Date.parse(at) + DELETION_TIMEOUT_MS - now
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined || left <= 0) continue
    disrupted[name] = at
    waitMs = Math.min(waitMs ?? left, left)
  }
  const healthy = covered.filter(
    (pod) =>
      pod.metadata.deletionTimestamp === undefined &&
      disrupted[pod.metadata.name] === undefined &&
      isTrue(pod.status?.conditions, 'Ready'),
  ).length
  const wanted = expectedCounts(context, budget, covered)
  if (typeof wanted === 'string') {
    await failSafe(context, budget, wanted)
    return undefined
  }
  const { expected, desired } = wanted
  const allowed = expected === 0 ? 0 : Math.max(0, healthy - desired)
  const status = {
    observedGeneration: budget.metadata.generation ?? 1,
    currentHealthy: healthy,
    desiredHealthy: desired,
    expectedPods: expected,
    disruptionsAllowed: allowed,
  }
  const before = budget.status
  const gone = Object.keys(before?.disruptedPods ?? {}).filter(
    (name) => disrupted[name] === undefined,
  )
  const same = Object.entries(status).every(
    ([field, value]) => before?.[field as keyof typeof status] === value,
  )
  if (same && gone.length === 0) return waitMs
  const condition = {
    type: 'DisruptionAllowed',
    status: allowed > 0 ? 'True' : 'False',
    reason: allowed > 0 ? 'SufficientPods' : 'InsufficientPods',
    message: '',
    observedGeneration: status.observedGeneration,
    lastTransitionTime: formatTime(now),
  }
  // With the resource version the patch fails if an eviction was granted in the meantime, instead
  // of overwriting it.
  const patch = {
    metadata: { resourceVersion: budget.metadata.resourceVersion },
    status: {
      ...status,
      disruptedPods: Object.fromEntries(gone.map((name) => [name, null])),
      conditions: [condition],
    },
  }
  const written = await client.update(BUDGETS, budget, patch, { subresource: 'status' })
  if (written !== undefined) budgets.learn(written)
  return waitMs
}

/**
 * Allows no evictions while the pods cannot be counted. `observedGeneration` stays as it was,
 * because the budget was not processed.
 */
async function failSafe(
  context: ControllerContext,
  budget: Stored<PodDisruptionBudget>,
  message: string,
): Promise<void> {
  const { client, budgets } = context
  const before = budget.status?.conditions?.find(({ type }) => type === 'DisruptionAllowed')
  if (
    before?.reason === 'SyncFailed' &&
    before.message === message &&
    budget.status?.disruptionsAllowed === 0
  )
    return
  const condition = {
    type: 'DisruptionAllowed',
    status: 'False',
    reason: 'SyncFailed',
    message,
    lastTransitionTime: formatTime(client.clock.wall()),
  }
  const written = await client.update(
    BUDGETS,
    budget,
    { status: { disruptionsAllowed: 0, conditions: [condition] } },
    { subresource: 'status' },
  )
  if (written !== undefined) budgets.learn(written)
}

/**
 * Returns how many pods are expected and how many must stay healthy, or the reason why that is
 * unknown. Percentages and maxUnavailable refer to the replicas of the pods' owners.
 */
function expectedCounts(
  context: ControllerContext,
  budget: Stored<PodDisruptionBudget>,
  covered: readonly Stored<Pod>[],
): { readonly expected: number; readonly desired: number } | string {
  const { minAvailable, maxUnavailable } = budget.spec ?? {}
  if (maxUnavailable !== undefined) {
    const expected = scaleOf(context, covered)
    if (typeof expected === 'string') return expected
    return { expected, desired: Math.max(0, expected - scaled(maxUnavailable, expected)) }
  }
  if (typeof minAvailable === 'string' && minAvailable.endsWith('%')) {
    const expected = scaleOf(context, covered)
    if (typeof expected === 'string') return expected
    return { expected, desired: scaled(minAvailable, expected) }
  }
  return { expected: covered.length, desired: Number(minAvailable ?? 1) }
}

/**
 * Sums the replicas of the pods' owners, or says which owner has none (DaemonSets, Jobs). Pods
 * without an owner do not count.
 */
function scaleOf(context: ControllerContext, covered: readonly Stored<Pod>[]): number | string {
  const owners = new Map<string, number>()
  for (const pod of covered) {
    const owner = controllingOwner(pod)
    if (owner === undefined || owners.has(owner.uid)) continue
    const scaleless = SCALELESS.get(owner.kind)
    if (scaleless !== undefined) return `${scaleless} does not implement the scale subresource`
    const { uid, replicas } = scaledOwner(context, pod.metadata.namespace ?? '', owner)
    owners.set(uid, replicas)
  }
  return [...owners.values()].reduce((sum, replicas) => sum + replicas, 0)
}

/** The ReplicaSets of one Deployment count once. */
function scaledOwner(
  context: ControllerContext,
  namespace: string,
  owner: { readonly kind: string; readonly name: string; readonly uid: string },
): { readonly uid: string; readonly replicas: number } {
  const { pods, replicaSets, deployments, statefulSets } = context
  const { uid } = owner
  const stateful = statefulSets.get(`${namespace}/${owner.name}`)
  if (stateful?.metadata.uid === uid) return { uid, replicas: stateful.spec?.replicas ?? 1 }
  if (owner.kind !== 'ReplicaSet') return { uid, replicas: pods.count('owner', uid) }
  const set = replicaSets.get(`${namespace}/${owner.name}`)
  const above = set === undefined ? undefined : controllingOwner(set)
  const deployment =
    above?.kind === 'Deployment' ? deployments.get(`${namespace}/${above.name}`) : undefined
  const top = deployment ?? set
  return { uid: top?.metadata.uid ?? uid, replicas: top?.spec?.replicas ?? 0 }
}

/** Kinds of controllers without the scale subresource. */
const SCALELESS = new Map([
  ['DaemonSet', 'daemonsets.apps'],
  ['Job', 'jobs.batch'],
])

/** Returns a number that changes whenever a budget has to count its pods again. */
function healthClass(pod: Stored<Pod>): number {
  if (isTerminal(pod)) return 0
  if (pod.metadata.deletionTimestamp !== undefined) return 1
  return isTrue(pod.status?.conditions, 'Ready') ? 3 : 2
}

/** In policy/v1 an empty selector selects every pod of the namespace, a missing one none. */
function covers(selector: Parameters<typeof selects>[0], pod: Stored<Pod>): boolean {
  return selects(selector, pod.metadata.labels)
}

/**
 * Returns a number, or a percentage of `total` rounded up, as the disruption controller does for
 * both fields.
 */
function scaled(value: number | string, total: number): number {
  if (typeof value === 'string' && value.endsWith('%'))
    return Math.ceil((Number.parseInt(value, 10) * total) / 100)
  return Number(value)
}

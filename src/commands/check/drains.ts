/** Finds what would block a drain, and what a drain would destroy. Pods are read page by page. */
import { minorsBetween, parseCore } from '../../api/releases/version.ts'
import { getOrSet, groupedBy } from '../../base/cached.ts'
import { plural } from '../../base/text.ts'
import { drainPod } from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { databaseOf } from '../../kube/objects/cloudnative-pg.ts'
import type { Resources } from '../../kube/objects/placement.ts'
import { budgetsFor, podReady } from '../../kube/objects/pod-disruption-budget.ts'
import type { Pod, PodDisruptionBudget } from '../../kube/objects/types.ts'
import {
  applyRules,
  controllerOf,
  daemonSetOf,
  filterPods,
  findEvictionObstacles,
  hasLocalStorage,
  isPatchedInPlace,
  isRunByOperator,
  managerOf,
  podName,
  skipsDrain,
} from '../../rollout/public/drains.ts'
import type { DrainPod, Rollout } from '../../rollout/public/state.ts'
import { attempt, failureOf, isAbsent, type Read, valuesOf } from '../../inspect/cluster/attempt.ts'
import type { ProtectionFacts } from '../../inspect/cluster/protection-facts.ts'
import { listAllBudgets } from '../../inspect/cluster/read.ts'
import { type CheckedUpgrade, DEFAULT_DRAIN } from '../../operate/planning/checked-upgrade.ts'
import { budgetProblem } from './budgets.ts'
import { asLastPod, type LastPod, lastPodProblem } from './last-pods.ts'
import { checkOutages } from './outages.ts'
import { countPod, emptyCensus, type MovingPod, type PodCensus } from './pod-census.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

/** A page of larger pods is read in smaller parts. */
const MAX_PAGE_BYTES = 16_000_000

interface Scan {
  /** By the name of each node whose pods are checked. */
  readonly rollouts: ReadonlyMap<string, Rollout>
  /** By namespace. */
  readonly budgets: ReadonlyMap<string, readonly PodDisruptionBudget[]>
  /** The DaemonSets that have been looked up, by path. */
  readonly daemonSets: Map<string, Read<unknown>>
  readonly upgrade: CheckedUpgrade
  readonly facts: ProtectionFacts
}

/** @param allocatable by the name of the node */
export async function checkDrains(
  client: Client,
  upgrade: CheckedUpgrade,
  allocatable: ReadonlyMap<string, Resources>,
  facts: ProtectionFacts,
): Promise<CheckOutcome> {
  const { pending, reconcile, rolloutOf } = upgrade
  if (pending.size === 0) return { passed: 'no node needs to be drained' }
  const rollouts = new Map(
    [...pending].flatMap((node) =>
      skipsDrain(rolloutOf(node), node, reconcile) ? [] : [[node.name, rolloutOf(node)] as const],
    ),
  )
  if (rollouts.size === 0) return { passed: `the drain is skipped, because ${whySkipped(upgrade)}` }
  const budgets = await attempt('PodDisruptionBudgets', listAllBudgets(client))
  const byNamespace = groupedBy(valuesOf(budgets), ({ metadata }) => metadata?.namespace ?? '')
  const daemonSets = new Map<string, Read<unknown>>()
  const scan = { rollouts, budgets: byNamespace, daemonSets, upgrade, facts }
  const pods = await attempt('pods', scanPods(client, scan))
  const {
    problems = [],
    lastPods = [],
    census = emptyCensus(),
  } = pods.is === 'Ok' ? pods.value : {}
  const outages = await checkOutages(client, upgrade, census, allocatable)
  const ofLastPods = lastPods.flatMap(
    (last) => lastPodProblem(last, census, outages.stranded) ?? [],
  )
  const unread = [...daemonSets.values()].filter((read) => read.is === 'Failed' && !isAbsent(read))
  const drains = [...rollouts.values()].some(({ plan }) => plan.spec.drain !== undefined)
  return {
    problems: [
      ...distinct([...problems, ...ofLastPods, ...(outages.problems ?? [])]),
      ...undrainedMinor(upgrade),
    ],
    passed: drains
      ? `no pod or PodDisruptionBudget blocks the drain of ${plural(rollouts.size, 'node')}`
      : 'the Plans do not drain nodes',
    notChecked: failureOf(budgets, pods, ...unread.slice(0, 1)) ?? outages.notChecked,
  }
}

const whySkipped = ({ pending, rolloutOf }: CheckedUpgrade): string =>
  [...pending].every((node) => isPatchedInPlace(rolloutOf(node), node))
    ? 'the nodes are patched in place'
    : 'no other node can safely run the pods'

/** https://kubernetes.io/releases/version-skew-policy/#kubelet-1 */
function undrainedMinor({ to, pending, rolloutOf }: CheckedUpgrade): readonly CheckProblem[] {
  const nodes = [...pending].filter((node) => {
    const from = parseCore(node.kubeletVersion)
    return to && from && minorsBetween(from, to) > 0 && !rolloutOf(node).plan.spec.drain
  })
  if (nodes.length === 0) return []
  return [
    {
      code: 'MinorWithoutDrain',
      severity: 'warning',
      message: `${plural(nodes.length, 'node')} would get a new minor version without a drain`,
      fix: 'Set spec.drain in the Plans. Kubernetes requires a drain before a minor upgrade of the kubelet.',
    },
  ]
}

const keyOf = ({ code, severity, object }: CheckProblem): string => `${code} ${severity} ${object}`

/** The first of each kind about an object. */
const distinct = (problems: readonly CheckProblem[]): CheckProblem[] =>
  [...groupedBy(problems, keyOf).values()].flatMap(([first]) => first ?? [])

interface Scanned {
  /** Each once, however many pods have it. */
  readonly problems: readonly CheckProblem[]
  readonly lastPods: readonly LastPod[]
  readonly census: PodCensus
}

async function scanPods(client: Client, scan: Scan): Promise<Scanned> {
  const { rollouts, daemonSets } = scan
  const problems = new Map<string, CheckProblem>()
  const add = (found: readonly CheckProblem[]): void => {
    for (const problem of found) getOrSet(problems, keyOf(problem), () => problem)
  }
  const lastPods = new Map<string, LastPod>()
  let census = emptyCensus()
  // Instances of databases are evaluated at the end, when it is known where the Ready ones are.
  const readyOn = new Map<string, string[]>()
  const instances = new Set<{ pod: DrainPod; node: string; database: string; rollout: Rollout }>()
  const isDeleted = async (namespace: string | undefined, name: string): Promise<boolean> => {
    const path = `/apis/apps/v1/namespaces/${namespace}/daemonsets/${encodeURIComponent(name)}`
    const read = daemonSets.get(path) ?? (await attempt('DaemonSets', client.get(path)))
    daemonSets.set(path, read)
    return isAbsent(read)
  }
  const pages = client.pages<Pod>('/api/v1/pods', { maxBytes: MAX_PAGE_BYTES })
  for await (const { items, first } of pages) {
    if (first) {
      for (const found of [problems, lastPods, readyOn, instances]) found.clear()
      census = emptyCensus()
    }
    for (const raw of items) {
      const [database, node] = [databaseOf(raw), raw.spec?.nodeName ?? '']
      if (database !== undefined && podReady(raw)) getOrSet(readyOn, database, () => []).push(node)
      const rollout = rollouts.get(node)
      if (rollout === undefined || database !== undefined) {
        countPod(census, raw, undefined)
        if (rollout && database) instances.add({ pod: drainPod(raw), node, database, rollout })
        continue
      }
      const pod = drainPod(raw)
      const { drain = DEFAULT_DRAIN } = rollout.plan.spec
      const daemonSet = daemonSetOf(pod)
      // With `force`, the pod of a deleted DaemonSet blocks nothing.
      const isOrphan =
        daemonSet !== undefined &&
        drain.force !== true &&
        (await isDeleted(pod.metadata?.namespace, daemonSet))
      const fate = fateOf(pod, { isOrphan, lacksReplica: false }, rollout, scan)
      add(fate.problems)
      if (fate.last !== undefined) lastPods.set(`${fate.last.is} ${fate.last.id}`, fate.last)
      countPod(census, raw, fate.eviction)
    }
  }
  for (const { pod, node, database, rollout } of instances) {
    const lacksReplica = (readyOn.get(database) ?? []).every((other) => other === node)
    add(fateOf(pod, { isOrphan: false, lacksReplica }, rollout, scan).problems)
  }
  return { problems: [...problems.values()], lastPods: [...lastPods.values()], census }
}

interface Fate {
  readonly problems: readonly CheckProblem[]
  /** Set if the pod has to find another node by itself. */
  readonly eviction?: Pick<MovingPod, 'budget'>
  readonly last?: LastPod | undefined
}

function fateOf(
  pod: DrainPod,
  { isOrphan, lacksReplica }: { readonly isOrphan: boolean; readonly lacksReplica: boolean },
  rollout: Rollout,
  { budgets, upgrade, facts }: Scan,
): Fate {
  const { drain } = rollout.plan.spec
  const { rules, freedByOperator: freed } = rollout.rules.drain
  const found = filterPods({
    pods: [pod],
    drain: drain ?? DEFAULT_DRAIN,
    daemonSetExists: () => !isOrphan,
    terminatingMs: () => 0,
  })
  const impossible = (problem: Pick<CheckProblem, 'object' | 'message' | 'fix'>): Fate => ({
    problems: [{ code: 'DrainImpossible', severity: 'error', ...problem }],
  })
  if (found.is === 'Failed')
    return impossible({ message: found.error, fix: 'Correct drain.podSelector in the Plan.' })
  const [verdict] = applyRules(found.verdicts, rules, undefined)
  if (verdict?.is === 'refuse')
    return impossible({
      object: `Pod/${podName(pod)}`,
      message: `pod ${podName(pod)}: ${verdict.reason}`,
      fix: "Delete the pod, or change the Plan's drain options.",
    })
  if (verdict?.is !== 'evict') return { problems: [] }
  const inNamespace = budgets.get(pod.metadata?.namespace ?? '') ?? []
  const inForce = drain?.disableEviction === true ? [] : budgetsFor(pod, inNamespace)
  const blocked = findEvictionObstacles([pod], inForce, freed).flatMap((obstacle) =>
    budgetProblem(obstacle, lacksReplica, rollout, upgrade),
  )
  if (drain === undefined) return { problems: blocked }
  const lost = verdict.warning === undefined ? [] : losses(pod)
  const [budget] = inForce
  const isManaged =
    budget === undefined ? isRunByOperator(pod, freed) : !!managerOf(budget, pod, freed)
  if (isManaged) return { problems: [...blocked, ...lost] }
  const last = asLastPod({ pod, rollout, budgets: inNamespace, blocked }, facts, upgrade)
  const problems = last?.is === 'FreedByReplacement' ? lost : [...blocked, ...lost]
  return { problems, eviction: { budget }, last }
}

function losses(pod: DrainPod): readonly CheckProblem[] {
  const owner = controllerOf(pod)
  if (owner === undefined)
    return [
      {
        code: 'PodWithoutController',
        severity: 'warning',
        object: `Pod/${podName(pod)}`,
        message: `pod ${podName(pod)} has no controller, so the drain deletes it permanently`,
        fix: 'Run the pod under a Deployment or another controller, or recreate it after the upgrade.',
      },
    ]
  if (!hasLocalStorage(pod)) return []
  const name = `${pod.metadata?.namespace}/${owner.name}`
  return [
    {
      code: 'EmptyDirData',
      severity: 'info',
      object: `${owner.kind}/${name}`,
      message: `the pods of ${owner.kind} ${name} lose their emptyDir data in the drain`,
      fix: 'None needed for caches and temporary files. Move other data to a persistent volume.',
    },
  ]
}

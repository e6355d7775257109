/**
 * A model of a cluster. It starts from a snapshot of a real one, and changes as actions are applied
 * and virtual time passes. It only knows how long things take; all rules are those of `decide`.
 */
import { ANNOTATION_HISTORY, FIELD_MANAGER, LABEL_IN_FLIGHT } from '../../api/names.ts'
import { CHART_WITHOUT_CRDS } from '../../api/releases/crd-hazard.ts'
import { formatRecord, parseRecord } from '../../api/state/record.ts'
import { createLeaderCache, jobView, podView } from '../../controller/public/reads.ts'
import { idOf } from '../../rollout/public/decisions.ts'
import { canRunPodsOf } from '../../rollout/public/drains.ts'
import {
  type Action,
  type AddOnFault,
  type Answer,
  claimKey,
  type ClusterState,
  type DrainView,
  type EvictionTries,
  type Fresh,
  type Heartbeat,
  isAvailable,
  type KuredView,
  type QuestionKind,
  recordOf,
  type SnapshotView,
} from '../../rollout/public/state.ts'
import { NO_PROTECTION_FACTS } from '../cluster/protection-facts.ts'
import { createBatcher } from './batching.ts'
import type { Durations } from './durations.ts'
import {
  type JobContext,
  runHelperPod,
  resumeRunningWork,
  runJob,
  startUpgradeJob,
} from './model-jobs.ts'
import { ModelObjects } from './model-objects.ts'
import { WorkloadViews } from './model-workload-views.ts'
import { createWorkloads, type Workloads } from './model-workloads.ts'
import { mayProtectWorkloads, type Snapshot } from './snapshot.ts'
import { RehearsalClock } from './virtual-clock.ts'

export interface ModelOptions {
  /** The name of a node whose upgrade fails. */
  readonly failingNode?: string | undefined
  /** Models nodes that use a slot one after another as one upgrade. */
  readonly batched?: boolean
}

const NO_TRIES: EvictionTries = {
  asked: { has: () => true } as unknown as ReadonlySet<string>,
  refused: new Map(),
}

export class ClusterModel {
  readonly cache = createLeaderCache()
  readonly clock: RehearsalClock
  private readonly snapshot: Snapshot
  private readonly objects: ModelObjects
  private readonly workloads: Workloads
  private readonly views: WorkloadViews | undefined
  private readonly jobContext: JobContext
  /** Every hook is acknowledged at once, with these annotations. */
  private readonly acks: readonly string[]
  private readonly lastingFaults: readonly AddOnFault[]
  private kured: Fresh<KuredView | null> | undefined
  /** The input of the decision that is being applied. */
  private decidedOn: ClusterState

  constructor(snapshot: Snapshot, durations: Durations, options: ModelOptions = {}) {
    const start = snapshot.state
    this.snapshot = snapshot
    this.decidedOn = start
    this.objects = new ModelObjects(start)
    this.clock = new RehearsalClock(start.now, this.objects.nodes.size <= 100 ? 1000 : 5000)
    this.kured = start.answers.get('kured lock') as Fresh<KuredView | null> | undefined
    this.lastingFaults = lastingFaults(start)
    this.acks = (start.policies ?? [])
      .flatMap((view) =>
        view.is === 'Ok' ? [...view.policy.spec.hooks.before, ...view.policy.spec.hooks.after] : [],
      )
      .map(({ ackAnnotation }) => ackAnnotation)
    this.views = mayProtectWorkloads(start)
      ? new WorkloadViews(snapshot, snapshot.protection ?? NO_PROTECTION_FACTS)
      : undefined
    this.workloads = createWorkloads({
      views: this.views,
      pods: snapshot.pods,
      budgets: snapshot.budgets,
      freed: (start.policies ?? []).flatMap((view) =>
        view.is === 'Ok' ? view.policy.spec.drain.freedByOperator : [],
      ),
      stopMs: durations.stopMs,
      readyMs: durations.readyMs,
      after: (ms, callback) => this.clock.after(ms, callback),
      destinationsFor: (name) => this.destinationsFor(name),
    })
    this.jobContext = {
      objects: this.objects,
      clock: this.clock,
      durations,
      batcher: options.batched === true ? createBatcher() : undefined,
      failingNode: options.failingNode,
    }
    resumeRunningWork(this.jobContext)
  }

  /** The input for the next decision. */
  state(): ClusterState {
    const { objects, cache, clock } = this
    const heartbeats = computedMap<Heartbeat>((name) =>
      (objects.nodes.get(name)?.ready ?? 'Unknown') === 'Unknown'
        ? undefined
        : { after: clock.now.mono },
    )
    this.decidedOn = {
      ...this.snapshot.state,
      now: clock.now,
      plans: [...objects.plans.values()],
      nodes: [...objects.nodes.values()],
      jobs: [...objects.jobs.values()],
      pods: [...objects.pods.values()],
      staticPods: [...objects.staticPods.values()],
      observed: { ...cache, heartbeats },
      answers: computedMap((key) => {
        const space = key.indexOf(' ')
        return this.answer(key.slice(0, space) as QuestionKind, key.slice(space + 1))
      }),
      timers: cache.since,
      confirmed: cache.confirmed,
    }
    return this.decidedOn
  }

  /** Sets an annotation on a Plan, as an operator would. */
  annotatePlan(key: string, name: string, value: string): void {
    this.objects.updatePlan(key, ({ plan }) => {
      const annotations = { ...plan.metadata.annotations, [name]: value }
      return { plan: { ...plan, metadata: { ...plan.metadata, annotations } } }
    })
  }

  /** Returns whether the cluster has changed. */
  apply(action: Action): boolean {
    const { objects, workloads, jobContext, cache } = this
    const { now } = this.clock
    switch (action.is) {
      case 'writeStatus':
        return this.writeStatus(action)
      case 'annotatePlan':
        return objects.updatePlan(`${action.plan.namespace}/${action.plan.name}`, ({ state }) => ({
          state: {
            is: 'Ok',
            value: asStored(action.state, state.is === 'Ok' ? state.value : undefined),
          },
        }))
      case 'writeHistory':
        this.annotatePlan(
          `${action.plan.namespace}/${action.plan.name}`,
          ANNOTATION_HISTORY,
          action.text,
        )
        return false
      case 'patchNode':
      case 'labelNode':
        this.patchNode(action)
        return true
      case 'lockKured': {
        const { kured } = this
        if (kured?.is === 'Ok' && kured.value !== null)
          this.kured = { ...kured, value: { ...kured.value, lock: action.value ?? undefined } }
        return true
      }
      case 'createPod': {
        const pod = podView(objects.asCreated(action.pod, now.wall))
        if (pod === undefined) return false
        objects.pods.set(pod.uid, pod)
        runHelperPod(pod, jobContext)
        return true
      }
      case 'deletePod':
        if (objects.pods.delete(action.pod.uid)) return true
        workloads.remove(action.pod.uid)
        cache.evictions.set(action.pod.uid, { at: now.mono, sent: true, message: '' })
        return true
      case 'evict': {
        const refusal = workloads.evict(action.pod.uid)
        const sent = refusal === undefined
        cache.evictions.set(action.pod.uid, { at: now.mono, sent, message: refusal ?? '' })
        return true
      }
      case 'detachPod':
        return workloads.detach(action.pod.uid)
      case 'reattachPod':
        return workloads.reattach(action.pod.uid)
      case 'createJob': {
        const job = jobView(objects.asCreated(action.job, now.wall))
        if (job === undefined) return false
        objects.jobs.set(job.uid, job)
        if (job.parallelism > 0) runJob(job, jobContext.durations.prepareMs, jobContext)
        return true
      }
      case 'startJob':
        return startUpgradeJob(action.job.uid, this.decidedOn, jobContext)
      case 'suspendJob':
        objects.deletePodsOfJob(action.job.uid)
        return objects.updateJob(action.job.uid, { suspend: true, suspended: true, active: 0 })
      case 'deleteJob':
      case 'endJob':
      case 'expireJob':
        objects.deletePodsOfJob(action.job.uid)
        return objects.jobs.delete(action.job.uid)
      case 'writePolicyStatus':
      case 'retirePod':
      case 'shieldJob':
      case 'recheck':
      case 'event':
        return false
    }
  }

  private writeStatus(action: Extract<Action, { is: 'writeStatus' }>): boolean {
    const rollout = { ref: action.plan, hash: action.status.latestHash ?? '' }
    for (const name of action.confirm) {
      const node = this.objects.nodes.get(name)
      if (node !== undefined) this.cache.confirmed.add(claimKey(rollout, node))
    }
    return this.objects.updatePlan(`${action.plan.namespace}/${action.plan.name}`, ({ plan }) => {
      const status = asStored({ ...plan.status, ...action.status }, plan.status)
      return { plan: { ...plan, status } }
    })
  }

  private patchNode(action: Extract<Action, { is: 'patchNode' | 'labelNode' }>): void {
    const { objects, acks } = this
    const node = objects.nodes.get(action.node)
    if (node === undefined) return
    const labels: Record<string, string> = { ...node.labels, ...action.labels }
    if (action.is === 'labelNode') return objects.updateNode(node.name, { labels })
    const { unschedulable, hook, record } = action
    const { work } = recordOf(node)
    if (
      work !== undefined &&
      record.work === undefined &&
      Date.parse(work.claimedAt) >= this.snapshot.state.now.wall
    )
      this.jobContext.batcher?.recordDuration(
        work.plan,
        this.clock.now.wall - Date.parse(work.claimedAt),
      )
    if (record.work === undefined) delete labels[LABEL_IN_FLIGHT]
    else labels[LABEL_IN_FLIGHT] = 'true'
    objects.updateNode(node.name, {
      labels,
      record: parseRecord(formatRecord(record) ?? undefined, node.uid),
      ...(unschedulable === undefined ? {} : { unschedulable, cordonOwner: FIELD_MANAGER }),
      ...(hook === undefined ? {} : { hook: hook === null ? undefined : { request: hook, acks } }),
    })
    if (node.unschedulable && unschedulable === false) this.workloads.schedulePending()
  }

  /** The names of the nodes that could run the pods of this node. */
  private *destinationsFor(name: string): Iterable<string> {
    const from = this.objects.nodes.get(name)
    if (from === undefined) return
    for (const node of this.objects.nodes.values())
      if (node !== from && isAvailable(node) && canRunPodsOf(from, node)) yield node.name
  }

  /** The result of a read that `decide` asks for. Results are never stale in the model. */
  private answer(kind: QuestionKind, about: string): Fresh<unknown> | undefined {
    const { state: start, daemonSets } = this.snapshot
    const { now } = this.clock
    const known = (value: unknown): Fresh<unknown> => ({ at: now.mono, is: 'Ok', value })
    const fromSnapshot = (): Fresh<unknown> | undefined => {
      const read = start.answers.get(`${kind} ${about}`)
      return read && { ...read, at: now.mono }
    }
    switch (kind) {
      case 'drain':
        return known({ pods: this.workloads.podsOn(about), daemonSets } satisfies DrainView)
      case 'budgets':
        return known(this.workloads.budgets)
      case 'workload':
        return known(this.views?.viewOf(about) ?? { is: 'Gone' })
      case 'tries':
        return known(NO_TRIES)
      case 'unschedulablePods':
      case 'dnsPods':
      case 'attachments':
        return known([])
      case 'heartbeat':
        return known(true)
      case 'log':
        return known('')
      case 'addOns':
        return known({ faults: this.lastingFaults })
      case 'gate':
        return known({ is: 'verdict', met: true, message: '' })
      // A Plan whose channel fails continues with the releases that it has recorded.
      case 'channel':
        return fromSnapshot() ?? { at: now.mono, is: 'Failed', error: 'no response' }
      case 'clusterID':
        return fromSnapshot() ?? known('')
      case 'secret':
        return fromSnapshot()
      case 'planDeleted':
        return fromSnapshot() ?? known(false)
      case 'job':
        return known({ state: 'Gone', pods: [] })
      case 'dryRun':
        return fromSnapshot() ?? known(true)
      // What a later step finds depends on the steps before it.
      case 'crds':
        return fromSnapshot() ?? known(CHART_WITHOUT_CRDS)
      case 'crdInventory':
        return fromSnapshot() ?? known({})
      case 'kured':
        return this.kured && { ...this.kured, at: now.mono }
      case 'snapshots': {
        const own = this.snapshotsOfPayload()
        if (own.length > 0) return known(own)
        return withConstantAge(fromSnapshot() as EtcdSnapshots, now.wall - start.now.wall)
      }
    }
  }

  /** Assumes that the payload takes the etcd snapshot that a claim relies on. */
  private snapshotsOfPayload(): SnapshotView[] {
    return [...this.objects.nodes.values()]
      .filter((node) => recordOf(node).work?.snapshotDue === true)
      .map(({ name }) => ({ name, node: name, createdAt: this.clock.now.wall, usable: true }))
  }
}

/**
 * The object as it is read back from the API server, without null and undefined members. `decide`
 * compares the two. Members that have not changed keep their identity, which caches go by.
 */
function asStored(written: object, before: object = {}): object {
  const kept = new Map(Object.entries(before))
  const copy = (value: unknown): unknown =>
    JSON.parse(JSON.stringify(value, (_key, member: unknown) => member ?? undefined))
  return Object.fromEntries(
    Object.entries(written)
      .filter(([, value]) => value !== null && value !== undefined)
      .map(([key, value]) => [key, value === kept.get(key) ? value : copy(value)]),
  )
}

/** What has degraded the cluster stays broken. Other faults are assumed to pass. */
function lastingFaults({ plans, answers }: ClusterState): readonly AddOnFault[] {
  const read = answers.get('addOns ') as Answer<'addOns'> | undefined
  if (read?.is !== 'Ok' || 'refused' in read.value) return []
  const problems = plans.flatMap((view) =>
    view.plan !== undefined && view.state.is === 'Ok'
      ? (view.state.value?.health?.problems ?? [])
      : [],
  )
  return read.value.faults.filter((fault) => problems.includes(idOf(fault)))
}

type EtcdSnapshots = Fresh<readonly SnapshotView[] | 'unknown'> | undefined

/** Assumes that scheduled etcd snapshots continue, so that the newest one never gets older. */
function withConstantAge(read: EtcdSnapshots, elapsedMs: number): EtcdSnapshots {
  if (read?.is !== 'Ok' || read.value === 'unknown') return read
  const value = read.value.map((snapshot) => ({
    ...snapshot,
    createdAt: snapshot.createdAt + elapsedMs,
  }))
  return { ...read, value }
}

/** A map whose values are computed on each `get`. */
function computedMap<T>(get: (key: string) => T | undefined): ReadonlyMap<string, T> {
  return Object.assign(new Map<string, T>(), { get })
}

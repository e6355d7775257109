/**
 * A model of a cluster: the views of a real one at one moment, which change as the steps of a
 * decision are carried out, and as virtual time passes. It knows how long things take and decides
 * nothing: the rules of the rollout are those of `decide`.
 */
import { FIELD_MANAGER, LABEL_IN_FLIGHT, LABEL_NODE, LABEL_ROLE } from '../api/names.ts'
import { formatRecord, parseRecord, type Work } from '../api/record.ts'
import type { JsonObject } from '../base/json.ts'
import { createLeaderCache } from '../controller/gather/leader-cache.ts'
import { jobView, podView } from '../controller/watch/views.ts'
import type { Action } from '../rollout/reconcile/decision.ts'
import { claimKey, isAvailable, recordOf } from '../rollout/reconcile/node.ts'
import type {
  DrainView,
  EvictionTries,
  Kind,
  KuredView,
  SnapshotView,
} from '../rollout/reconcile/questions.ts'
import type {
  Heartbeat,
  Fresh,
  JobView,
  NodeView,
  PlanView,
  PodView,
  StaticPodView,
  ClusterState,
} from '../rollout/reconcile/cluster-state.ts'
import { couldTakePodsOf } from '../rollout/stages/drain/needed.ts'
import { type Durations, reboots } from './durations.ts'
import { createSeries, postponed } from './series.ts'
import type { Snapshot } from './snapshot.ts'
import { createWorkloads } from './workloads.ts'

export interface Cluster {
  readonly memory: ReturnType<typeof createLeaderCache>
  world(): ClusterState
  /** Returns whether the cluster has changed. */
  carryOut(action: Action): boolean
  /** Sets an annotation of a Plan, as a person would. */
  annotate(plan: string, name: string, value: string): void
  /** Monotonic time of the next change that comes by itself. */
  readonly next: number | undefined
  /** Lets time pass until then, or a little longer. */
  advance(due: number): void
}

/** What happens within this time happens together, which saves decisions. */
const grainMs = (nodes: number): number => (nodes <= 100 ? 1000 : 5000)

const NO_TRIES: EvictionTries = {
  asked: { has: () => true } as unknown as ReadonlySet<string>,
  refused: new Map(),
}

export interface Options {
  /** Name of a node whose upgrade fails. */
  readonly fails?: string | undefined
  /** Nodes that follow each other in a slot are played as one. */
  readonly inSeries?: boolean
}

export function createCluster(
  snapshot: Snapshot,
  durations: Durations,
  { fails, inSeries = false }: Options = {},
): Cluster {
  const { world: start, daemonSets } = snapshot
  const memory = createLeaderCache()
  const plans = new Map(start.plans.map((view) => [view.key, view]))
  const nodes = new Map(start.nodes.map((node) => [node.name, node]))
  const jobs = new Map(start.jobs.map((job) => [job.uid, job]))
  const pods = new Map(start.pods.map((pod) => [pod.uid, pod]))
  const staticPods = new Map(start.staticPods.map((pod) => [pod.name, pod]))
  const acks = (start.policies ?? []).flatMap((view) =>
    view.ok ? [...view.policy.spec.hooks.before, ...view.policy.spec.hooks.after] : [],
  )
  const series = inSeries ? createSeries() : undefined
  const timers: { readonly at: number; readonly what: () => void }[] = []
  let kured = start.answers.get('kured lock') as Fresh<KuredView | null> | undefined
  let now = start.now
  /** The input of the decision that is being carried out. */
  let decided = start
  let version = 0
  const grain = grainMs(nodes.size)

  const later = (ms: number, what: () => void): void => {
    const at = now.mono + Math.max(1, Math.round(ms / grain)) * grain
    const place = timers.findIndex((timer) => timer.at > at)
    timers.splice(place === -1 ? timers.length : place, 0, { at, what })
  }

  const workloads = createWorkloads({
    pods: snapshot.pods,
    budgets: snapshot.budgets,
    stopMs: durations.stopMs,
    readyMs: durations.readyMs,
    later,
    openTo: (name) => openTo(nodes.get(name)),
  })

  function* openTo(from: NodeView | undefined): Iterable<string> {
    for (const node of nodes.values())
      if (from !== undefined && node !== from && isAvailable(node) && couldTakePodsOf(from, node))
        yield node.name
  }

  const answers: Readonly<Record<Kind, (about: string) => Fresh<unknown> | undefined>> = {
    drain: (node) => known({ pods: workloads.podsOn(node), daemonSets } satisfies DrainView),
    budgets: () => known(workloads.budgets),
    tries: () => known(NO_TRIES),
    attachments: () => known([]),
    heartbeat: () => known(true),
    log: () => known(''),
    gate: () => known({ kind: 'verdict', met: true, message: '' }),
    channel: (about) => asRead('channel', about),
    secret: (about) => asRead('secret', about),
    planDeleted: (about) => asRead('planDeleted', about) ?? known(false),
    job: () => known({ state: 'Gone', pods: [] }),
    dryRun: (about) => asRead('dryRun', about) ?? known(true),
    kured: () => kured && { ...kured, at: now.mono },
    snapshots: (about) => {
      const read = asRead('snapshots', about) as
        | Fresh<readonly SnapshotView[] | 'unknown'>
        | undefined
      if (read?.ok !== true || read.value === 'unknown') return read
      // The schedule goes on: the newest stays as old as it is.
      const passed = now.wall - start.now.wall
      return {
        ...read,
        value: read.value.map((one) => ({ ...one, createdAt: one.createdAt + passed })),
      }
    },
  }
  const known = (value: unknown): Fresh<unknown> => ({ at: now.mono, ok: true, value })
  const asRead = (kind: Kind, about: string): Fresh<unknown> | undefined => {
    const read = start.answers.get(`${kind} ${about}`)
    return read && { ...read, at: now.mono }
  }
  const allAnswers = computed((key) => {
    const space = key.indexOf(' ')
    return answers[key.slice(0, space) as Kind](key.slice(space + 1))
  })
  const beats = computed<Heartbeat>((name) =>
    nodes.get(name)?.ready === 'True' ? { after: now.mono } : undefined,
  )

  const fresh = (): string => `rehearsed-${++version}`

  function change(name: string, more: Partial<NodeView>): void {
    const node = nodes.get(name)
    if (node === undefined) return
    nodes.set(name, { ...node, ...more, resourceVersion: fresh() })
    if (node.unschedulable && more.unschedulable === false) workloads.place()
  }

  function changePlan(
    key: string,
    more: (view: PlanView & { readonly plan: object }) => object,
  ): boolean {
    const view = plans.get(key)
    if (view?.plan === undefined) return false
    plans.set(key, { ...view, ...more(view), resourceVersion: fresh() } as PlanView)
    return true
  }

  function patchNode(action: Extract<Action, { do: 'patchNode' | 'labelNode' }>): void {
    const node = nodes.get(action.node)
    if (node === undefined) return
    const labels: Record<string, string> = { ...node.labels, ...action.labels }
    if (action.do === 'labelNode') return change(node.name, { labels })
    const { unschedulable, hook, record } = action
    const { work } = recordOf(node)
    if (
      work !== undefined &&
      record.work === undefined &&
      Date.parse(work.claimedAt) >= start.now.wall
    )
      series?.took(work.plan, now.wall - Date.parse(work.claimedAt))
    if (record.work === undefined) delete labels[LABEL_IN_FLIGHT]
    else labels[LABEL_IN_FLIGHT] = 'true'
    change(node.name, {
      labels,
      record: parseRecord(formatRecord(record) ?? undefined, node.uid),
      ...(unschedulable === undefined ? {} : { unschedulable, cordonOwner: FIELD_MANAGER }),
      ...(hook === undefined
        ? {}
        : {
            hook:
              hook === null
                ? undefined
                : { request: hook, acks: acks.map(({ ackAnnotation }) => ackAnnotation) },
          }),
    })
  }

  /** The Job runs no more. */
  function endPods(uid: string): void {
    for (const pod of pods.values()) if (pod.jobUID === uid) pods.delete(pod.uid)
  }

  function changeJob(uid: string, more: Partial<JobView>): boolean {
    const job = jobs.get(uid)
    if (job !== undefined) jobs.set(uid, { ...job, ...more, resourceVersion: fresh() })
    return job !== undefined
  }

  /** The Job ends after this time, and does to its node what it is for. */
  function run(job: JobView, ms: number, work?: Work): void {
    later(ms, () => {
      const running = jobs.get(job.uid)
      if (running === undefined || running.suspend) return
      endPods(job.uid)
      if (work !== undefined && job.labels[LABEL_NODE] === fails) {
        changeJob(job.uid, {
          active: 0,
          failed: { reason: 'BackoffLimitExceeded', message: 'rehearsed' },
        })
        return
      }
      if (work !== undefined) upgrade(job.labels[LABEL_NODE] ?? '', work)
      changeJob(job.uid, { active: 0, complete: true })
    })
  }

  function upgrade(name: string, { plan, kubernetes, target, bootID }: Work): void {
    const view = plans.get(plan)
    const boots = bootID !== undefined || (view !== undefined && reboots(view))
    change(name, {
      ready: 'True',
      ...(kubernetes ? { kubeletVersion: target } : {}),
      ...(boots ? { bootID: fresh() } : {}),
    })
    if (!kubernetes && !boots) return
    for (const pod of staticPods.values()) {
      if (pod.node !== name) continue
      const image =
        kubernetes && pod.component === 'kube-apiserver'
          ? `${pod.image.replace(/:[^:/]*$/, '')}:${target}`
          : pod.image
      staticPods.set(pod.name, {
        ...pod,
        image,
        ready: true,
        revision: fresh(),
      } satisfies StaticPodView)
    }
  }

  function startJob(uid: string): boolean {
    const job = jobs.get(uid)
    const node = nodes.get(job?.labels[LABEL_NODE] ?? '')
    const work = node === undefined ? undefined : recordOf(node).work
    if (job === undefined || node === undefined || work === undefined) return false
    changeJob(uid, { parallelism: 1, active: 1 })
    const row = series?.next(node, work, decided)
    for (const { name, labels } of row?.before ?? []) {
      upgrade(name, work)
      change(name, { labels: { ...labels, ...row?.labels } })
    }
    // It takes no longer than the others, only later.
    if (row !== undefined)
      change(node.name, {
        record: { ok: true, record: { ...recordOf(node), work: postponed(work, row.ms) } },
      })
    run(job, (row?.ms ?? 0) + durations.upgradeMs(work.plan, node), work)
    return true
  }

  function resume(): void {
    for (const pod of pods.values()) if (!pod.pulled && pod.labels[LABEL_ROLE] === 'pull') pull(pod)
    for (const job of jobs.values()) {
      if (job.failed !== undefined || job.suspend || job.parallelism === 0) continue
      const node = nodes.get(job.labels[LABEL_NODE] ?? '')
      const work = node === undefined ? undefined : recordOf(node).work
      if (job.complete) {
        // The node and its static pods are on their way back.
        if (node !== undefined && work?.jobUID === job.uid && work.provenAt === undefined)
          later(0, () => upgrade(node.name, work))
        continue
      }
      const passed = now.wall - job.createdAt
      if (node === undefined || work?.jobUID !== job.uid)
        run(job, Math.max(0, durations.prepareMs - passed))
      else
        run(
          job,
          Math.max(
            0,
            durations.upgradeMs(work.plan, node) -
              (now.wall - Date.parse(work.startedAt ?? work.claimedAt)),
          ),
          work,
        )
    }
  }

  const pull = (pod: PodView): void =>
    later(
      durations.pullMs,
      () =>
        void (
          pods.has(pod.uid) &&
          pods.set(pod.uid, { ...pod, phase: 'Succeeded', pulled: true, waiting: undefined })
        ),
    )

  const made = (object: object): JsonObject => {
    const { metadata } = object as { readonly metadata?: object }
    const uid = fresh()
    return {
      ...object,
      metadata: {
        ...metadata,
        uid,
        resourceVersion: uid,
        creationTimestamp: new Date(now.wall).toISOString(),
      },
    } as JsonObject
  }

  function carryOut(action: Action): boolean {
    switch (action.do) {
      case 'writeStatus':
        for (const name of action.confirm) {
          const node = nodes.get(name)
          if (node !== undefined)
            memory.confirmed.add(
              claimKey({ ref: action.plan, hash: action.status.latestHash ?? '' }, node),
            )
        }
        return changePlan(`${action.plan.namespace}/${action.plan.name}`, ({ plan }) => {
          const status = Object.entries({ ...plan.status, ...action.status }).filter(
            ([, value]) => value !== null,
          )
          return { plan: { ...plan, status: Object.fromEntries(status) } }
        })
      case 'annotatePlan':
        return changePlan(`${action.plan.namespace}/${action.plan.name}`, () => ({
          state: { ok: true, memory: action.state },
        }))
      case 'patchNode':
      case 'labelNode':
        patchNode(action)
        return true
      case 'lockKured':
        if (kured?.ok === true && kured.value !== null)
          kured = { ...kured, value: { ...kured.value, lock: action.value ?? undefined } }
        return true
      case 'createPod': {
        const pod = podView(made(action.pod))
        if (pod === undefined) return false
        pods.set(pod.uid, pod)
        pull(pod)
        return true
      }
      case 'deletePod':
        if (pods.delete(action.pod.uid)) return true
        workloads.remove(action.pod.uid)
        memory.evictions.set(action.pod.uid, { at: now.mono, sent: true, message: '' })
        return true
      case 'evict': {
        const refused = workloads.evict(action.pod.uid)
        memory.evictions.set(action.pod.uid, {
          at: now.mono,
          sent: refused === undefined,
          message: refused ?? '',
        })
        return true
      }
      case 'createJob': {
        const job = jobView(made(action.job))
        if (job === undefined) return false
        jobs.set(job.uid, job)
        if (job.parallelism > 0) run(job, durations.prepareMs)
        return true
      }
      case 'startJob':
        return startJob(action.job.uid)
      case 'suspendJob':
        endPods(action.job.uid)
        return changeJob(action.job.uid, { suspend: true, suspended: true, active: 0 })
      case 'deleteJob':
      case 'endJob':
      case 'expireJob':
        endPods(action.job.uid)
        return jobs.delete(action.job.uid)
      case 'writePolicyStatus':
      case 'shieldJob':
      case 'recheck':
      case 'event':
        return false
    }
  }

  resume()
  return {
    memory,
    carryOut,
    world: () =>
      (decided = {
        ...start,
        now,
        plans: [...plans.values()],
        nodes: [...nodes.values()],
        jobs: [...jobs.values()],
        pods: [...pods.values()],
        staticPods: [...staticPods.values()],
        observed: { ...memory, heartbeats: beats },
        answers: allAnswers,
        timers: memory.since,
        confirmed: memory.confirmed,
      }),
    annotate(key, name, value) {
      changePlan(key, ({ plan }) => ({
        plan: {
          ...plan,
          metadata: {
            ...plan.metadata,
            annotations: { ...plan.metadata.annotations, [name]: value },
          },
        },
      }))
    },
    get next() {
      return timers[0]?.at
    },
    advance(due) {
      const mono = now.mono + Math.ceil((due - now.mono) / grain) * grain
      now = { wall: now.wall + mono - now.mono, mono }
      while (timers[0] !== undefined && timers[0].at <= mono) timers.shift()?.what()
    },
  }
}

/** A map whose values are computed when they are asked for. */
function computed<T>(get: (key: string) => T | undefined): ReadonlyMap<string, T> {
  return Object.assign(new Map<string, T>(), { get })
}

/**
 * Carries out the steps of a decision. Each write has a precondition. A failed step is retried
 * after a backoff and does not affect others.
 */
import { formatPlanState } from '../../api/memory.ts'
import {
  ANNOTATION_HOOK,
  ANNOTATION_MEMORY,
  ANNOTATION_RECORD,
  FIELD_MANAGER,
  LABEL_CONTROLLER,
  LABEL_IN_FLIGHT,
  PLAN_PATH_PREFIX,
  POLICY_PATH_PREFIX,
} from '../../api/names.ts'
import type { PlanStatus } from '../../api/plan.ts'
import { encodeQueued } from '../../api/queued.ts'
import { blocker } from '../../api/reasons.ts'
import { formatRecord } from '../../api/record.ts'
import { messageOf } from '../../base/errors.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import {
  ApiError,
  isConflict,
  isDenied,
  isForbidden,
  isNamespaceTerminating,
  isNotFound,
  isUndecided,
} from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { EventRecorder } from '../../kube/client/events.ts'
import type { Store } from '../../kube/client/store.ts'
import type { Metrics } from '../../observability/metrics.ts'
import type { Action, Step } from '../../rollout/reconcile/decision.ts'
import { claimKey, slotName } from '../../rollout/reconcile/node.ts'
import type { Evicted, Ref } from '../../rollout/reconcile/cluster-state.ts'
import { SHIELD, UNSHIELD } from '../../suc/ownership.ts'
import { isRefusal } from '../gather/reader.ts'
import { evictionOf, evictionPath } from '../gather/tries.ts'
import { writeKured } from '../gather/kured.ts'
import { keyOf } from '../../rollout/reconcile/questions.ts'
import { expireDrains, type LeaderCache } from '../gather/leader-cache.ts'
import type { Caches } from '../watch/caches.ts'
import type { Confirm } from './confirm.ts'
import { subjectOf } from './subject.ts'
import { createWaits, Held, HELD_RETRY_MS } from './waits.ts'

/** Maximum number of steps that run at the same time. */
const STEPS = 32

/** The entry of `busy` while claims of any Plan are being confirmed. */
const CONFIRMING = 'confirm'

/**
 * Shorter than the time between the renew deadline and the Lease's duration, so that a write hardly
 * outlives the leadership.
 */
const WRITE_TIMEOUT_MS = 15_000

export interface Act {
  /**
   * Starts the steps whose subject is not busy and that need not wait. `ended` is called after
   * each. Returns the monotonic time at which the next wait ends.
   */
  start(steps: readonly Step[], reconcileID: number): number | undefined
  /** Resolves when no step is running. */
  idle(): Promise<void>
}

export interface ActOptions {
  readonly process: Process
  readonly client: Client
  readonly caches: Caches
  readonly memory: LeaderCache
  readonly events: EventRecorder
  readonly metrics: Metrics
  readonly confirm: Confirm
  readonly leading: () => boolean
  /** Called when the API server did not store all fields of a Plan's status. */
  readonly pruned: () => void
  readonly ended: () => void
}

export function createAct({
  process,
  client,
  caches,
  memory,
  events,
  metrics,
  confirm,
  leading,
  pruned,
  ended,
}: ActOptions): Act {
  const { clock, log } = process
  const busy = new Set<string>()
  const waits = createWaits(process, caches.nodes)
  let idle: (() => void)[] = []

  async function patchNode(
    action: Extract<Action, { do: 'patchNode' | 'labelNode' }>,
  ): Promise<void> {
    const working =
      action.do === 'patchNode'
        ? { [LABEL_IN_FLIGHT]: action.record.work === undefined ? null : 'true' }
        : {}
    const patch = {
      metadata: {
        uid: action.uid,
        resourceVersion: action.resourceVersion,
        labels: { ...action.labels, ...working },
        ...(action.do === 'patchNode'
          ? { annotations: { [ANNOTATION_RECORD]: formatRecord(action.record), ...hookOf(action) } }
          : {}),
      },
      ...(action.do === 'patchNode' && action.unschedulable !== undefined
        ? { spec: { unschedulable: action.unschedulable ? true : null } }
        : {}),
    }
    const options = { fieldManager: FIELD_MANAGER, timeoutMs: WRITE_TIMEOUT_MS }
    try {
      await keep(caches.nodes, () =>
        client.mergePatch(`/api/v1/nodes/${action.node}`, patch, options),
      )
    } catch (error) {
      if (isConflict(error)) await readNode(action.node)
      throw error
    }
  }

  /**
   * A conflict shows that the cache is behind, perhaps because the answer to our own last write was
   * lost. A silent watch can leave it so for minutes, and pods would be evicted from a node that
   * was given back.
   */
  async function readNode(name: string): Promise<void> {
    const { lists } = caches.nodes
    try {
      const { items } = await client.list<JsonObject>('/api/v1/nodes', {
        query: { fieldSelector: `metadata.name=${name}` },
      })
      for (const node of items) caches.nodes.wrote(node, lists)
    } catch (error) {
      log.debug('node cannot be read after a conflict', { node: name, error: messageOf(error) })
    }
  }

  async function writeStatus(action: Extract<Action, { do: 'writeStatus' }>): Promise<void> {
    const { plan, status } = action
    const key = `${plan.namespace}/${plan.name}`
    const claimed = action.confirm.flatMap((name) => caches.nodes.get(name) ?? [])
    const hash = status.latestHash ?? ''
    const claims = claimed.map((node) => claimKey({ ref: plan, hash }, node))
    for (const claim of claims) memory.confirmed.delete(claim)
    // Retried failures and adopted nodes hold their slot already. They keep it whatever the
    // confirmation finds.
    const slotsBefore = new Set(caches.plans.get(key)?.plan?.status.applying ?? [])
    const path = `${PLAN_PATH_PREFIX}/namespaces/${plan.namespace}/plans/${plan.name}/status`
    const { leadingHold } = status
    const patched = leadingHold
      ? { ...status, leadingHold: { ...NO_DETAILS, ...leadingHold } }
      : status
    const patch = {
      metadata: { uid: plan.uid, resourceVersion: action.resourceVersion },
      status: encodeQueued(patched),
    }
    const options = { fieldManager: FIELD_MANAGER, timeoutMs: WRITE_TIMEOUT_MS }
    await keep(caches.plans, async () => {
      const answer = await client.mergePatch<JsonObject & { status?: Partial<PlanStatus> }>(
        path,
        patch,
        options,
      )
      if (
        status.observedGeneration !== undefined &&
        answer.status?.observedGeneration === undefined
      )
        pruned()
      return answer
    })
    if (claimed.length === 0) return
    const { holds, read } = await confirm.claims(key, hash, claimed)
    // This process may have stood still since the claim, and another leader may work on the nodes
    // by now.
    if (!leading()) throw new Held('leadership is lost')
    for (const [index, node] of claimed.entries()) {
      const held = holds.get(node.name)
      if (held === undefined) {
        memory.confirmed.add(claims[index] ?? '')
        memory.rechecks.delete(node.name)
        memory.writeErrors.delete(`claim ${key} ${node.name}`)
        continue
      }
      const reported = {
        ...held,
        ...blocker('ClaimWithdrawn', `the claim was withdrawn: ${held.message} (${held.reason})`, {
          retryAt: clock.wall() + HELD_RETRY_MS,
        }),
      }
      memory.writeErrors.set(`claim ${key} ${node.name}`, {
        plan: key,
        node: node.name,
        blocker: reported,
        at: clock.mono(),
      })
    }
    if (holds.size === 0) return
    metrics.claimWithdrawn()
    const hostnames = claimed.filter((node) => holds.has(node.name)).map(slotName)
    const withdrawn = new Set(hostnames.filter((hostname) => !slotsBefore.has(hostname)))
    // Based on what was read, not on what was written: another leader may have claimed nodes in
    // between.
    const applying = read?.applying.filter((hostname) => !withdrawn.has(hostname))
    if (read !== undefined && applying !== undefined && applying.length < read.applying.length) {
      // An empty list would mean that the Plan has finished, so the first node stays as next in
      // line.
      const remaining = encodeQueued({
        applying,
        conditions: read.conditions,
        queued: read.applying[0],
      })
      const withdrawal = {
        metadata: { uid: plan.uid, resourceVersion: read.resourceVersion },
        status: remaining,
      }
      await keep(caches.plans, () => client.mergePatch(path, withdrawal, options))
    }
    throw new Held([...holds.values()][0]?.message ?? '')
  }

  const jobPath = (job: Ref) => `/apis/batch/v1/namespaces/${job.namespace}/jobs/${job.name}`
  const podPath = (pod: Ref) => `/api/v1/namespaces/${pod.namespace}/pods/${pod.name}`

  async function patchJob(job: Ref, spec: object, metadata = {}): Promise<void> {
    const patch = { metadata: { uid: job.uid, ...metadata }, spec }
    await keep(caches.jobs, () =>
      client.mergePatch(jobPath(job), patch, {
        fieldManager: FIELD_MANAGER,
        timeoutMs: WRITE_TIMEOUT_MS,
      }),
    )
  }

  /**
   * Returns the resource version of a paused Job as the decision saw it, as a precondition for
   * deleting it: starting the Job changes the version. Call this before any `await`.
   */
  function pausedVersion(job: Ref): string | undefined {
    const seen = caches.jobs.get(`${job.namespace}/${job.name}`)
    return seen?.uid === job.uid &&
      seen.parallelism === 0 &&
      !seen.complete &&
      seen.failed === undefined
      ? seen.resourceVersion
      : undefined
  }

  /** Without a `resourceVersion` the Job is deleted whatever its state. */
  async function removeJob(job: Ref, resourceVersion: string | undefined): Promise<void> {
    const options = {
      uid: job.uid,
      propagationPolicy: 'Background',
      timeoutMs: WRITE_TIMEOUT_MS,
    } as const
    if (resourceVersion === undefined)
      await ignoringGone(() => client.delete(jobPath(job), options))
    else await ignoringAbsent(() => client.delete(jobPath(job), { ...options, resourceVersion }))
    caches.jobs.wroteDelete(`${job.namespace}/${job.name}`, job.uid)
  }

  async function endJob(job: Ref): Promise<void> {
    const options = {
      uid: job.uid,
      propagationPolicy: 'Foreground',
      timeoutMs: WRITE_TIMEOUT_MS,
    } as const
    await ignoringGone(() => keep(caches.jobs, () => client.delete(jobPath(job), options)))
  }

  const refusedEviction = (error: ApiError): Evicted => ({
    at: clock.mono(),
    message: error.message,
    sent: false,
    forbidden: isForbidden(error) && !isDenied(error) && !isNamespaceTerminating(error),
    undecided: isUndecided(error) || isNamespaceTerminating(error),
    namespaceTerminating: isNamespaceTerminating(error),
    byBudget: error.status === 429 && !isDenied(error) && !isUndecided(error),
  })

  async function evict(action: Extract<Action, { do: 'evict' }>): Promise<void> {
    const { pod, graceSeconds } = action
    try {
      await client.create(evictionPath(pod), evictionOf(pod, graceSeconds), {
        timeoutMs: WRITE_TIMEOUT_MS,
      })
      memory.evictions.set(pod.uid, { at: clock.mono(), message: '', sent: true })
      metrics.evicted('evicted')
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      const denied = isDenied(error)
      if (!denied && (error.status === 404 || error.status === 409)) {
        // Otherwise it is requested again in each pass until the list of pods is read anew.
        memory.evictions.set(pod.uid, { at: clock.mono(), message: '', sent: true })
        return metrics.evicted('gone')
      }
      memory.evictions.set(pod.uid, refusedEviction(error))
      metrics.evicted(
        denied || error.status === 429 || isNamespaceTerminating(error) ? 'blocked' : 'error',
      )
    } finally {
      expireDrains(memory, pod.uid)
    }
  }

  async function perform(action: Action): Promise<void> {
    switch (action.do) {
      case 'writeStatus':
        return writeStatus(action)
      case 'writePolicyStatus': {
        const { policy, resourceVersion, status } = action
        const path = `${POLICY_PATH_PREFIX}/namespaces/${policy.namespace}/rolloutpolicies/${policy.name}/status`
        const patch = { metadata: { uid: policy.uid, resourceVersion }, status }
        await keep(caches.policies, () =>
          client.mergePatch(path, patch, {
            fieldManager: FIELD_MANAGER,
            timeoutMs: WRITE_TIMEOUT_MS,
          }),
        )
        return
      }
      case 'annotatePlan': {
        const patch = {
          metadata: {
            uid: action.plan.uid,
            resourceVersion: action.resourceVersion,
            annotations: { [ANNOTATION_MEMORY]: formatPlanState(action.state) },
          },
        }
        await keep(caches.plans, () =>
          client.mergePatch(
            `${PLAN_PATH_PREFIX}/namespaces/${action.plan.namespace}/plans/${action.plan.name}`,
            patch,
            {
              fieldManager: FIELD_MANAGER,
              timeoutMs: WRITE_TIMEOUT_MS,
            },
          ),
        )
        return
      }
      case 'patchNode':
      case 'labelNode':
        return patchNode(action)
      case 'lockKured':
        memory.answers.set(keyOf({ kind: 'kured', about: 'lock' }), {
          at: clock.mono(),
          ok: true,
          value: await writeKured(client, action.daemonSet, action, WRITE_TIMEOUT_MS),
        })
        return
      case 'createPod':
        await keep(caches.pods, () =>
          client.create(
            `/api/v1/namespaces/${action.pod.metadata?.namespace ?? ''}/pods`,
            action.pod,
            {
              timeoutMs: WRITE_TIMEOUT_MS,
            },
          ),
        )
        return
      case 'deletePod': {
        const { pod, graceSeconds } = action
        const grace = graceSeconds === undefined ? {} : { gracePeriodSeconds: graceSeconds }
        try {
          await ignoringGone(() =>
            client.delete(podPath(pod), { uid: pod.uid, timeoutMs: WRITE_TIMEOUT_MS, ...grace }),
          )
        } catch (error) {
          // The drain reports it like a refused eviction.
          if (isLastingRefusal(error)) memory.evictions.set(pod.uid, refusedEviction(error))
          throw error
        }
        // Without a grace period the pod is gone at once.
        if (graceSeconds === 0) caches.pods.wroteDelete(`${pod.namespace}/${pod.name}`, pod.uid)
        memory.evictions.set(pod.uid, { at: clock.mono(), message: '', sent: true })
        expireDrains(memory, pod.uid)
        return
      }
      case 'evict':
        return evict(action)
      case 'createJob':
        await keep(caches.jobs, () =>
          client.create(
            `/apis/batch/v1/namespaces/${action.job.metadata?.namespace ?? ''}/jobs`,
            action.job,
            {
              timeoutMs: WRITE_TIMEOUT_MS,
            },
          ),
        )
        return
      case 'startJob':
        // The TTL is set only after the result has been recorded (`expireJob`). If the Job were
        // deleted before, its result would be lost and it would run again.
        return patchJob(
          action.job,
          { parallelism: 1, ttlSecondsAfterFinished: null },
          { annotations: SHIELD },
        )
      case 'shieldJob':
        return patchJob(action.job, {}, { annotations: SHIELD })
      case 'suspendJob':
        return patchJob(
          action.job,
          { suspend: true },
          action.unshield === true ? { annotations: UNSHIELD } : {},
        )
      case 'expireJob':
        return patchJob(
          action.job,
          { ttlSecondsAfterFinished: action.ttlSeconds },
          { labels: { [LABEL_CONTROLLER]: null } },
        )
      case 'deleteJob':
        return removeJob(action.job, action.resourceVersion ?? pausedVersion(action.job))
      case 'endJob':
        return endJob(action.job)
      case 'recheck': {
        const version = pausedVersion(action.job)
        const held = await confirm.start(action.plan, action.node, action.quorum)
        if (held === undefined) {
          memory.rechecks.delete(action.node)
          return
        }
        memory.rechecks.set(action.node, held)
        if (version !== undefined) await removeJob(action.job, version)
        throw new Held(held.message)
      }
      case 'event':
        return recordEvent(action)
    }
  }

  function recordEvent(action: Extract<Action, { do: 'event' }>): void {
    const { kind, namespace, name, uid } = action.on
    const apiVersion = {
      Plan: 'upgrade.cattle.io/v1',
      RolloutPolicy: 'drover.io/v1alpha1',
      Node: 'v1',
    }[kind]
    const on =
      kind === 'Node' ? { apiVersion, kind, name, uid } : { apiVersion, kind, namespace, name, uid }
    events.record({ on, type: action.type, reason: action.reason, message: action.message })
  }

  /** `subjects`: the step's entries in `busy`, which are removed before `idle` resolves. */
  async function run(step: Step, reconcileID: number, subjects: readonly string[]): Promise<void> {
    let current: Action | undefined
    try {
      for (const action of step.actions) {
        current = action
        if (!leading()) throw new Held('leadership is lost')
        await perform(action)
      }
      waits.succeeded(step)
      memory.writeErrors.delete(step.about)
      log.info('step done', {
        reconcileID,
        about: step.about,
        actions: step.actions.map((action) => action.do),
      })
    } catch (error) {
      if (isLastingRefusal(error) && current !== undefined)
        memory.writeErrors.set(step.about, {
          ...subjectOf(step, current, caches),
          blocker: blocker(
            'Refused',
            `the API server refuses a request of Drover: ${error.message}${remedy(current, error)}`,
          ),
          at: clock.mono(),
        })
      const { waitMs, expected } = waits.failed(step, error)
      const fields = {
        reconcileID,
        about: step.about,
        actions: step.actions.map((action) => action.do),
        error: messageOf(error),
        waitMs: Math.round(waitMs),
      }
      if (expected) log.info('step put off', fields)
      else log.warn('step failed', fields)
    } finally {
      for (const subject of subjects) busy.delete(subject)
      if (busy.size === 0) {
        for (const resolve of idle) resolve()
        idle = []
      }
      ended()
    }
  }

  return {
    start(steps, reconcileID) {
      const now = clock.mono()
      let next: number | undefined
      waits.forget(now)
      let confirming = busy.has(CONFIRMING)
      for (const step of steps) {
        if (busy.has(step.about) || busy.size >= STEPS || !leading()) continue
        if (step.actions.every((action) => action.do === 'event')) {
          // Events change nothing that a decision uses, so no new pass is needed.
          for (const action of step.actions) if (action.do === 'event') recordEvent(action)
          continue
        }
        const until = waits.until(step, now)
        if (until !== undefined) {
          if (next === undefined || until < next) next = until
          continue
        }
        // Claims of several Plans are made one after the other, because each must see the others.
        const claims = step.actions.some(
          (action) => action.do === 'writeStatus' && action.confirm.length > 0,
        )
        if (claims && confirming) continue
        if (claims) confirming = true
        const subjects = claims ? [step.about, CONFIRMING] : [step.about]
        for (const subject of subjects) busy.add(subject)
        void run(step, reconcileID, subjects)
      }
      return next
    },
    idle: () =>
      busy.size === 0 ? Promise.resolve() : new Promise((resolve) => idle.push(resolve)),
  }
}

/**
 * The default manifests do not contain the permission to lock kured, so the message names the part
 * that does.
 */
const remedy = ({ do: what }: Action, error: ApiError): string =>
  what === 'lockKured' && isForbidden(error) && !isDenied(error)
    ? '; grant it with: kubectl apply -k manifests/components/kured'
    : ''

const hookOf = ({ hook }: Extract<Action, { do: 'patchNode' }>) =>
  hook === undefined ? {} : { [ANNOTATION_HOOK]: hook }

/**
 * A merge patch keeps fields that it does not name, so the fields of the previous hold are cleared
 * explicitly.
 */
const NO_DETAILS = { node: null, blockedBy: null, retryAt: null }

/** Puts the response to a write into the cache at once, before the watch delivers it. */
async function keep<T>(cache: Store<T>, write: () => Promise<JsonObject>): Promise<void> {
  const { lists } = cache
  cache.wrote(await write(), lists)
}

async function ignoringAbsent(work: () => Promise<unknown>): Promise<void> {
  try {
    await work()
  } catch (error) {
    if (!isNotFound(error)) throw error
  }
}

async function ignoringGone(work: () => Promise<unknown>): Promise<void> {
  try {
    await work()
  } catch (error) {
    if (!(error instanceof ApiError && (isNotFound(error) || isConflict(error)))) throw error
  }
}

/**
 * Returns true for an error that recurs until an operator changes something. A conflict, or an
 * object that is gone, does not.
 */
const isLastingRefusal = (error: unknown): error is ApiError =>
  isRefusal(error) && error.status !== 404 && error.status !== 409 && !isConflict(error)

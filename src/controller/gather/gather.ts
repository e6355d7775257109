/**
 * Builds the input for a decision. Data that is not watched is fetched on demand: a decision lists
 * what it needs as questions, and a later decision gets the answers.
 */
import pLimit from 'p-limit'
import { messageOf } from '../../base/errors.ts'
import { questionKey, type QuestionKind, type Question } from '../../rollout/reconcile/questions.ts'
import type { Fresh, ClusterState } from '../../rollout/reconcile/cluster-state.ts'
import { addOnsReader } from './add-ons.ts'
import { unschedulablePodsReader } from './unschedulable-pods.ts'
import { attachmentsReader } from './volume-attachments.ts'
import { heartbeatReader } from './heartbeat.ts'
import { budgetsReader } from './pod-disruption-budgets.ts'
import { crdsReader } from './bundled-crds.ts'
import { channelReader } from './fetch-channel.ts'
import { clusterIDReader } from './cluster-id.ts'
import { crdInventoryReader } from './crd-inventory.ts'
import { dnsPodsReader } from './dns-pods.ts'
import { drainReader } from './drain.ts'
import { podDryRunReader } from './pod-dry-run.ts'
import { gateReader } from './gate.ts'
import { kuredReader } from './kured.ts'
import { logReader } from './pod-log.ts'
import type { LeaderCache } from './leader-cache.ts'
import { jobReader, planDeletedReader } from './deleted-plan.ts'
import { isRefusal, type Reader, type Sources } from './reader.ts'
import { secretReader, UnusableSecret } from './secret.ts'
import { snapshotsReader } from './etcd-snapshots.ts'
import { evictionDryRunReader } from './eviction-dry-run.ts'
import { workloadReader } from './workload.ts'

const READERS: { readonly [K in QuestionKind]: (sources: Sources) => Reader<K> } = {
  drain: drainReader,
  budgets: budgetsReader,
  workload: workloadReader,
  unschedulablePods: unschedulablePodsReader,
  tries: evictionDryRunReader,
  attachments: attachmentsReader,
  heartbeat: heartbeatReader,
  channel: channelReader,
  clusterID: clusterIDReader,
  secret: secretReader,
  log: logReader,
  gate: gateReader,
  dryRun: podDryRunReader,
  snapshots: snapshotsReader,
  addOns: addOnsReader,
  crds: crdsReader,
  crdInventory: crdInventoryReader,
  dnsPods: dnsPodsReader,
  kured: kuredReader,
  planDeleted: planDeletedReader,
  job: jobReader,
}

/** Maximum number of concurrent reads. */
const MAX_READS = 8

/** Maximum number of concurrent slow reads, in addition to the others. */
const MAX_SLOW_READS = 4

/** First pause after a failed read. */
const PAUSE_MS = 5_000

/** An answer is forgotten when no decision has asked for it for this long. */
const FORGET_MS = 3_600_000

interface Read {
  /** When it began. */
  readonly at: number
  /** Number of failed reads in a row. */
  readonly failures: number
  /** When a decision last asked. */
  wantedAt: number
}

export interface Gather {
  readonly cluster: () => ClusterState
  /**
   * Reads what is missing or too old. Returns the monotonic time at which the next answer becomes
   * too old.
   */
  fetch(questions: readonly Question[]): number | undefined
  /** Returns true while a read is in progress. */
  isReading(): boolean
}

/** `fetched` is called after each read. */
export function createGather(
  sources: Sources,
  leaderCache: LeaderCache,
  fetched: () => void,
): Gather {
  const { process, client, settings, caches } = sources
  const { clock, log } = process
  const limit = pLimit(MAX_READS)
  const slowLimit = pLimit(MAX_SLOW_READS)
  const readers = Object.fromEntries(
    Object.entries(READERS).map(([kind, create]) => [kind, create(sources)]),
  ) as {
    readonly [K in QuestionKind]: Reader<K>
  }
  const readerOf = ({ kind }: Question) => readers[kind] as Reader<QuestionKind>
  const inProgress = new Set<string>()
  const reads = new Map<string, Read>()
  const forget = (key: string) => {
    reads.delete(key)
    leaderCache.answers.delete(key)
  }
  caches.plans.subscribe(() => {
    if (
      caches.plans
        .list()
        .some(
          (view) =>
            view.plan?.spec.secrets?.some((secret) => secret.ignoreUpdates !== true) === true,
        )
    )
      caches.watchSecrets((name) => {
        const key = questionKey({ kind: 'secret', about: name })
        forget(key)
        // A read in progress may have seen the Secret before the change.
        if (inProgress.has(key)) leaderCache.expired.add(key)
      })
  })

  async function read(question: Question): Promise<Fresh<unknown>> {
    const at = clock.mono()
    try {
      const value = await readerOf(question).read(question)
      return { at, is: 'Ok', value, tookMs: clock.mono() - at }
    } catch (error) {
      log.debug('cannot read data that the rollout needs, will retry', { error })
      return {
        at,
        is: 'Failed',
        error: messageOf(error),
        refused: isRefusal(error),
        ...(error instanceof UnusableSecret ? { needsOperator: true } : {}),
      }
    }
  }

  /** Returns the monotonic time at which the answer has to be read again. */
  function dueAt(question: Question, key: string, now: number): number {
    const last = reads.get(key)
    if (last === undefined) return now
    if (last.failures > 0) return last.at + pauseMs(readerOf(question), question, last.failures)
    return leaderCache.answers.has(key) && !leaderCache.expired.has(key)
      ? last.at + question.maxAgeMs
      : now
  }

  function forgetUnasked(asked: ReadonlySet<string>, now: number): void {
    for (const [key, { wantedAt }] of reads) if (now - wantedAt >= FORGET_MS) forget(key)
    for (const key of leaderCache.answers.keys()) {
      const kind = key.slice(0, key.indexOf(' ')) as QuestionKind
      if (readers[kind].brief === true && !asked.has(key)) leaderCache.answers.delete(key)
    }
  }

  return {
    cluster: () => ({
      settings,
      now: { wall: clock.wall(), mono: clock.mono(), skew: client.skew() },
      plans: caches.plans.list(),
      policies: caches.policies.synced
        ? caches.policies.list()
        : caches.noPolicies()
          ? []
          : undefined,
      nodes: caches.nodes.list(),
      jobs: caches.jobs.list(),
      pods: caches.pods.list(),
      staticPods: caches.staticPods.list(),
      namespaceHold: namespaceHoldOf(caches.namespaces.get(settings.namespace)?.hold),
      clusterName: caches.namespaces.get(settings.namespace)?.clusterName ?? settings.clusterName,
      uninstalling: sources.uninstalling,
      refusal: caches.watchFailures.refusal(),
      observed: {
        ...leaderCache,
        heartbeats: caches.heartbeats.all,
        unstarted: caches.unstarted.all,
      },
      answers: leaderCache.answers,
      reading: inProgress,
      timers: leaderCache.since,
      confirmed: leaderCache.confirmed,
    }),
    isReading: () => inProgress.size > 0,
    fetch(questions) {
      const now = clock.mono()
      let next: number | undefined
      for (const question of questions) {
        const key = questionKey(question)
        if (inProgress.has(key)) continue
        const last = reads.get(key)
        if (last !== undefined) last.wantedAt = now
        const due = dueAt(question, key, now)
        if (due > now) {
          if (Number.isFinite(due) && (next === undefined || due < next)) next = due
          continue
        }
        inProgress.add(key)
        leaderCache.expired.delete(key)
        void (readerOf(question).slow === true ? slowLimit : limit)(() => read(question)).then(
          (answer) => {
            leaderCache.answers.set(key, answer)
            inProgress.delete(key)
            reads.set(key, {
              at: now,
              failures: answer.is === 'Ok' ? 0 : (last?.failures ?? 0) + 1,
              wantedAt: now,
            })
            fetched()
          },
        )
      }
      forgetUnasked(new Set(questions.map(questionKey)), now)
      return next
    },
  }
}

/** Returns how long to wait after this many failures in a row. */
function pauseMs(
  { maxPauseMs }: Reader<QuestionKind>,
  { maxAgeMs }: Question,
  failures: number,
): number {
  if (maxPauseMs === undefined) return Math.min(PAUSE_MS, Math.max(maxAgeMs, 1000))
  return Math.min(maxPauseMs, PAUSE_MS * 2 ** (failures - 1))
}

const namespaceHoldOf = (value: string | undefined) => (value === 'false' ? undefined : value)

/** Reads the logs of a node's upgrade, and explains those that cannot be read. */
import { failureCause } from '../../api/messages/failure-line.ts'
import { ANNOTATION_ATTEMPT, ANNOTATION_CLAIM, planLabel } from '../../api/names.ts'
import { parsePayloadResult } from '../../api/pods/payload-result.ts'
import { parseAttemptMark } from '../../api/state/attempt.ts'
import type { Clock } from '../../base/clock.ts'
import { DroverError, notFound } from '../../base/errors.ts'
import { payloadImageIn } from '../../controller/public/reads.ts'
import { ApiError, isForbidden } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { ContainerState, Job, Pod } from '../../kube/objects/types.ts'
import { listPlans } from '../../inspect/cluster/read.ts'
import { defaultUnitOf } from '../../inspect/view/unreachable.ts'
import { type ContainerLog, openContainerLog } from './container-log.ts'
import { endOf, findNodeJobs, isPrepareJob, type JobQuery, type NodeJobs } from './node-jobs.ts'

export interface LogQuery extends JobQuery {
  readonly follow: boolean
  /** Lines from the end of each container's log. Undefined for all. */
  readonly tail?: number | undefined
}

/** A container, or the excerpt in the node record. All keys are released names. */
export type LogSource =
  | {
      readonly plan: string
      readonly job: string
      readonly pod: string
      readonly container: string
    }
  | { readonly plan: string; readonly recordedAt: string }

/** All texts come from the cluster, and are not safe for a terminal. */
export type LogEvent =
  | { readonly heading: string }
  | { readonly source: LogSource; readonly lines: readonly string[] }
  | { readonly note: string }

const POLL_MS = 2_000
/** How long `follow` waits while it can read no log. */
const MAX_WAIT_MINUTES = 30

/**
 * Yields the log of each container of the last attempt, in the order in which they ran. With
 * `follow`, continues across restarts of the kubelet and the API server until the Job has ended.
 * @throws DroverError `LogUnavailable` after yielding what is known instead of a missing log
 */
export async function* nodeLogs(
  client: Client,
  clock: Clock,
  query: LogQuery,
  signal: AbortSignal,
): AsyncGenerator<LogEvent> {
  let found = await findNodeJobs(client, query)
  if (found.otherPlans.length > 0) {
    const others = found.otherPlans.join(', ')
    yield { note: `Other Plans have also run on this node: ${others}. Choose one with --plan.` }
  }
  if (awaitsJob(found) && found.jobs.some(({ job }) => !isPrepareJob(job)))
    yield {
      note: 'These logs are from an earlier attempt. The current one has no upgrade Job yet.',
    }
  const reader = new LogReader(client, clock, query, signal)
  const timedOut = (): boolean => clock.mono() - reader.readAt > MAX_WAIT_MINUTES * 60_000
  for (;;) {
    const problems = yield* reader.readAll(found)
    const waiting =
      query.follow &&
      (awaitsJob(found) ||
        found.jobs.some(({ job }) => endOf(job) === undefined && !isStopped(job, found)))
    const hasLogs = reader.hasRead && found.jobs.length > 0
    if (!waiting && problems.length === 0 && hasLogs) return
    const problem = problems.at(-1) ?? (hasLogs ? undefined : await whyNoJob(found))
    if (!waiting || timedOut()) {
      for (const earlier of problems.slice(0, -1)) yield* reader.note(sentence(earlier.text))
      yield* recordedFailure(found, query)
      const prefix = waiting ? `timed out after ${MAX_WAIT_MINUTES}m: ` : ''
      throw unavailable(`${prefix}${problem?.text ?? 'the Job has not continued'}`, problem?.hint)
    }
    if (problem !== undefined) yield* reader.note(`Waiting: ${problem.text}`, problem.hint)
    found = yield* findAgain(found)
  }

  async function whyNoJob(state: NodeJobs): Promise<Problem> {
    const text = await explainMissingJob(client, state, query)
    return state.failure === undefined ? { text } : { text, hint: machineHint(state) }
  }

  async function* findAgain({ plan }: NodeJobs): AsyncGenerator<LogEvent, NodeJobs> {
    for (;;) {
      await clock.sleep(POLL_MS, signal)
      try {
        return await findNodeJobs(client, { ...query, plan })
      } catch (error) {
        // A starting API server denies all requests until it has loaded its RBAC roles.
        const passing =
          isForbidden(error) || (error instanceof DroverError && error.retry !== 'never')
        if (signal.aborted || !passing || timedOut()) throw error
        yield* reader.note('Waiting: the API server is unavailable, as it is while it restarts')
      }
    }
  }
}

interface Problem {
  readonly text: string
  readonly hint?: string
}

const unavailable = (message: string, hint: string | undefined): DroverError =>
  new DroverError('LogUnavailable', message, { retry: 'never', hint })

const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`

/** The node is claimed, and the upgrade Job of that claim does not exist yet. */
const awaitsJob = ({ work, jobs }: NodeJobs): boolean =>
  work !== undefined &&
  work.startedAt === undefined &&
  !jobs.some(
    ({ job }) => !isPrepareJob(job) && job.metadata?.annotations?.[ANNOTATION_CLAIM] === work.claim,
  )

/** Drover suspends the Job of a failed attempt for good, and Kubernetes deletes its active pods. */
const isStopped = ({ spec }: Job, { work, failure }: NodeJobs): boolean =>
  spec?.suspend === true && failure !== undefined && work === undefined

/** Remembers what has been read, so that each pass yields only what is new. */
class LogReader {
  hasRead = false
  readAt: number
  private readonly client: Client
  private readonly clock: Clock
  private readonly query: LogQuery
  private readonly signal: AbortSignal
  private readonly logs = new Map<string, ContainerLog | 'finished'>()
  private readonly notes = new Set<string>()
  private current = ''
  private isFirstPass = true

  constructor(client: Client, clock: Clock, query: LogQuery, signal: AbortSignal) {
    this.client = client
    this.clock = clock
    this.query = query
    this.signal = signal
    this.readAt = clock.mono()
  }

  /** Yields a note only once. */
  *note(text: string, hint?: string): Generator<LogEvent> {
    if (this.notes.has(text)) return
    this.notes.add(text)
    yield { note: hint === undefined ? text : `${text}. ${hint}.` }
  }

  async *readAll(found: NodeJobs): AsyncGenerator<LogEvent, Problem[]> {
    const problems: Problem[] = []
    for (const { job, pods } of found.jobs) {
      if (pods.length === 0 && !(isPrepareJob(job) && endOf(job)?.type === 'Complete'))
        problems.push(whyNoPod(job, found))
      for (const pod of pods) {
        for (const { name, state } of containersOf(pod)) {
          if (state?.running === undefined && state?.terminated === undefined) {
            problems.push(whyNotStarted(pod, name, state, found))
            break
          }
          const problem = yield* this.read(found, job, pod, name, state)
          if (problem !== undefined) problems.push(problem)
          if (!isPrepareJob(job) && isKilledPayload(pod, name, state))
            yield* this.note(STANDBY_NOTE)
          // The pod's later containers cannot start before this one has succeeded.
          if (state.terminated?.exitCode !== 0) break
        }
      }
    }
    this.isFirstPass = false
    return problems
  }

  private async *read(
    found: NodeJobs,
    job: Job,
    pod: Pod,
    container: string,
    { terminated }: ContainerState,
  ): AsyncGenerator<LogEvent, Problem | undefined> {
    const { namespace, follow } = this.query
    const { name = '', uid } = pod.metadata ?? {}
    const key = `${uid}/${container}`
    const path = `/api/v1/namespaces/${namespace}/pods/${name}/log`
    // A container that starts while the command waits is shown from its first line.
    const tail = this.isFirstPass ? this.query.tail : undefined
    const log =
      this.logs.get(key) ?? openContainerLog(this.client, this.clock, { path, container, tail })
    if (log === 'finished') return undefined
    this.logs.set(key, log)
    const source = { plan: found.plan ?? '', job: job.metadata?.name ?? '', pod: name, container }
    const attempt = parseAttemptMark(job.metadata?.annotations?.[ANNOTATION_ATTEMPT])?.attempt
    const about = [
      `Plan ${source.plan}`,
      ...(attempt === undefined ? [] : [`attempt ${attempt}`]),
      `pod ${name}`,
      `container ${container}`,
    ].join(', ')
    const state = terminated === undefined ? 'running' : `exit code ${terminated.exitCode}`
    const wasShown = this.current === key
    const heading = (): LogEvent[] => {
      const isNew = this.current !== key
      this.current = key
      return isNew ? [{ heading: `${about} (${state})` }] : []
    }
    const following = follow && terminated === undefined && endOf(job) === undefined
    try {
      for await (const lines of log.read(following, this.signal)) {
        if (lines.length > 0) yield* [...heading(), { source, lines }]
      }
      yield* heading()
    } catch (error) {
      this.signal.throwIfAborted()
      if (isForbidden(error) && !this.hasRead) {
        yield* recordedFailure(found, this.query)
        throw forbidden(error, namespace)
      }
      if (!(error instanceof DroverError)) throw error
      const cause = causeOf(error)
      const ending = terminated?.message ? ` and the message: ${terminated.message.trim()}` : ''
      if (terminated !== undefined)
        yield* this.note(`Container ${container} of pod ${name} ended with ${state}${ending}`)
      return {
        text: `cannot read the log of container ${container} in pod ${name}${nodeState(found)}: ${cause}`,
        hint: machineHint(found, pod),
      }
    }
    this.hasRead = true
    this.readAt = this.clock.mono()
    if (terminated !== undefined) this.logs.set(key, 'finished')
    if (terminated !== undefined && wasShown)
      yield* this.note(`Container ${container} of pod ${name} ended with ${state}.`)
    return undefined
  }
}

const STANDBY_NOTE =
  'The upgrade pod ended without a result, so its standby may have finished the upgrade or rolled it back. ' +
  "On the machine, read /var/lib/drover/journal.json, and run: journalctl -u 'drover-standby-*'"

const isKilledPayload = (pod: Pod, container: string, { terminated }: ContainerState): boolean =>
  terminated !== undefined &&
  terminated.exitCode !== 0 &&
  parsePayloadResult(terminated.message ?? '') === undefined &&
  payloadImageIn(pod) !== undefined &&
  container === 'upgrade'

function causeOf(error: DroverError): string {
  if (error instanceof ApiError) return error.serverMessage
  // Node.js describes a broken response only as "aborted".
  return error.code === 'ConnectionLost' ? 'the connection was lost' : error.message
}

const forbidden = (error: ApiError, namespace: string): DroverError =>
  new DroverError('Forbidden', error.serverMessage, {
    retry: 'never',
    hint: `Ask an administrator for permission to get pods/log in namespace ${namespace}`,
  })

function containersOf({ spec, status }: Pod) {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])].map(({ name }) => ({
    name,
    state: statuses.find((status) => status.name === name)?.state,
  }))
}

const details = (about: { reason?: string; message?: string } | undefined): string => {
  const text = [about?.reason, about?.message].filter(Boolean).join(': ')
  return text === '' ? '' : ` (${text})`
}

function whyNoPod(job: Job, found: NodeJobs): Problem {
  const name = job.metadata?.name
  const end = endOf(job)
  if (found.failure !== undefined && isStopped(job, found))
    return {
      text: `the pod and its log were deleted when Drover stopped Job ${name}, after this failure: ${failureCause(found.failure)}`,
      hint: machineHint(found),
    }
  if (end === undefined && job.spec?.suspend === true)
    return { text: `Job ${name} is suspended, and has no pod`, hint: machineHint(found) }
  if (end === undefined) return { text: `Job ${name} has not started a pod yet` }
  const result = end.type === 'Failed' ? `failed${details(end)}` : 'succeeded'
  return { text: `Job ${name} has ${result}, and has no pod anymore`, hint: machineHint(found) }
}

function whyNotStarted(
  { metadata, status }: Pod,
  container: string,
  state: ContainerState | undefined,
  found: NodeJobs,
): Problem {
  const unscheduled = status?.conditions?.find(
    ({ type, status }) => type === 'PodScheduled' && status === 'False',
  )
  const why = details(state?.waiting ?? unscheduled ?? status)
  return {
    text: `container ${container} in pod ${metadata?.name} has not started${why}${nodeState(found)}`,
  }
}

function nodeState({ node }: NodeJobs): string {
  if (node === undefined) return '; the node has been deleted'
  return node.ready === 'True' ? '' : '; the node is not Ready, and may be restarting or down'
}

/** The directory is named by `BuildPodLogsDirectory` in the kubelet's kuberuntime package. */
function machineHint({ node, failure }: NodeJobs, pod?: Pod): string {
  if (pod === undefined && failure?.machine === 'RolledBack')
    return `On the machine, read /var/lib/drover/journal.json and run: journalctl -u ${defaultUnitOf(node)}`
  const { namespace, name, uid } = pod?.metadata ?? {}
  const files = pod === undefined ? '' : `read /var/log/pods/${namespace}_${name}_${uid}/ and `
  return `On the machine, ${files}run: journalctl -u ${defaultUnitOf(node)}`
}

function* recordedFailure({ failure, plan = '' }: NodeJobs, query: LogQuery): Generator<LogEvent> {
  if (failure === undefined) return
  const { attempts, at, log } = failure
  yield { note: `Attempt ${attempts} of Plan ${plan} failed at ${at}${details(failure)}.` }
  if (!log) return
  if (failure.machine === 'RolledBack')
    yield { note: "This excerpt is from the service's log, and may include unrelated warnings." }
  const lines = log.trimEnd().split('\n')
  yield { heading: `Plan ${plan}, attempt ${attempts}, excerpt that Drover recorded at ${at}` }
  yield {
    source: { plan, recordedAt: at },
    lines: lines.slice(Math.max(0, lines.length - (query.tail ?? lines.length))),
  }
}

/** @throws CommandError `NotFound` if the Plan that was asked for does not exist */
async function explainMissingJob(
  client: Client,
  { node, plan, work, failure }: NodeJobs,
  query: LogQuery,
): Promise<string> {
  const subject = `node ${query.node}`
  if (work === undefined && failure !== undefined)
    return `the failed Job of Plan ${plan} on ${subject} no longer exists`
  if (work?.startedAt !== undefined) return `the Job of Plan ${plan} on ${subject} no longer exists`
  if (work !== undefined)
    return `Plan ${plan} has claimed ${subject}, but has not created its upgrade Job yet`
  const plans = (await listPlans(client, query.namespace)).filter(
    ({ name }) => plan === undefined || name === plan,
  )
  if (plan !== undefined && plans.length === 0) throw notFound('plan', plan, query.namespace)
  const done = plans.filter(
    (view) => view.plan && node?.labels[planLabel(view.name)] === view.plan.status.latestHash,
  )
  const scope = plan === undefined ? `in namespace ${query.namespace}` : `of Plan ${plan}`
  const finished = done.map(({ name }) => `; Plan ${name} is done with it`).join('')
  return `${subject} has no upgrade Job ${scope}${finished}${done.length === 0 ? '' : '. Drover deletes a Job at once if the restart ended its pod, and other Jobs when they expire'}`
}

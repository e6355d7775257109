/**
 * One seed: a rollout drains applications, and is disturbed while it does.
 *
 * A good patch must finish unattended, and a minor step after drover.io/retry. A seed with hidden
 * dependencies is exempt if it also stops under Report, or an application stays down in both.
 */
import type { Write } from '../../../src/sandbox/server/types.ts'
import { NEW } from '../../support/controller/harness.ts'
import { MINUTE } from '../../support/time.ts'
import type { SeenPlan } from '../checkers/seen.ts'
import type { SeedResult } from '../seed-series.ts'
import { hasHiddenDependency } from './applications.ts'
import {
  createDrainedCluster,
  type DrainedCluster,
  startApplications,
  startDrainingPlans,
} from './cluster.ts'
import { abortDrains, disturbDrain, planPath } from './disturb.ts'
import { ownStallOf, untouchedCordonsOf, watchLastingStates } from './lasting-states.ts'
import {
  applicationOf,
  concernsApplications,
  drainWriteOf,
  isServingPod,
  podChangeOf,
} from './observed.ts'
import type { Disturbance, WorkloadScenario } from './scenario.ts'

const LIMIT_MS = 120 * MINUTE
/** When the owner of `ask-first` agrees to its interruption. */
const CONSENT_MS = MINUTE

type Note = (text: string) => void

interface Ending {
  readonly state: 'Finished' | 'Stopped' | 'Removed'
  /** The applications that no longer serve. */
  readonly down: readonly string[]
}

interface Played extends SeedResult {
  readonly ending: Ending
  /** With the choices that were made for them. */
  readonly disturbances: readonly Disturbance[]
}

export async function playWorkloads(scenario: WorkloadScenario, trace?: Note): Promise<SeedResult> {
  const { ending, disturbances, ...result } = await playOnce(scenario, trace)
  if (ending.state !== 'Stopped' || scenario.release !== 'Good') return result
  const exemption = await exemptionOfStop({ ...scenario, disturbances }, ending)
  if (exemption !== undefined)
    return { ...result, exercised: [...result.exercised, `finishes exempt (${exemption})`] }
  const stopped = { invariant: 'finishes', message: 'a good release has stopped' }
  return { ...result, violations: [...result.violations, stopped] }
}

/** Hidden dependencies can defeat any drain, so the scenario is repeated without protection. */
async function exemptionOfStop(
  scenario: WorkloadScenario,
  { down }: Ending,
): Promise<string | undefined> {
  if (!scenario.applications.some(hasHiddenDependency)) return undefined
  const disturbances = scenario.disturbances.map(
    (each): Disturbance => (each.after === 'detach' ? { ...each, after: 'eviction' } : each),
  )
  const { ending } = await playOnce({ ...scenario, mode: 'Report', disturbances })
  if (ending.state === 'Stopped') return 'stops under Report'
  return ending.down.some((name) => down.includes(name)) ? 'down in both' : undefined
}

async function playOnce(scenario: WorkloadScenario, trace?: Note): Promise<Played> {
  const transcript: string[] = []
  const print = trace ?? ((line: string) => transcript.push(line))
  const cluster = await createDrainedCluster(scenario)
  const { sandbox, invariants } = cluster
  const note: Note = (text) =>
    print(`${new Date(sandbox.clock.wall()).toISOString().slice(11, 23)} ${text}`)
  print(JSON.stringify(scenario))
  sandbox.server.onWrite((write) => {
    const text = describeWrite(write)
    if (text !== undefined) note(`${write.n} ${text}`)
  })
  if (scenario.applications.some(hasHiddenDependency))
    invariants.exercised.push('hidden dependency')
  const disturbances: Disturbance[] = []
  let ending: Ending = { state: 'Removed', down: [] }
  try {
    await startApplications(cluster)
    await startDrainingPlans(cluster)
    watchLastingStates(cluster)
    void sandbox.clock.sleep(CONSENT_MS).then(() => consent(cluster))
    for (const disturbance of scenario.disturbances) {
      const played = await awaitAndDisturb(cluster, disturbance, note)
      if (played !== undefined) disturbances.push(played)
    }
    if (cluster.plans.length > 0) ending = await conclude(cluster, note)
  } catch (error) {
    invariants.report('no crash', String(error instanceof Error ? error.stack : error))
  } finally {
    await cluster.stop()
  }
  return {
    violations: invariants.violations,
    exercised: invariants.exercised,
    transcript,
    ending,
    disturbances,
  }
}

async function consent({ sandbox, remove }: DrainedCluster): Promise<void> {
  while (sandbox.server.peek('poddisruptionbudgets', 'ask-first', 'default') !== undefined) {
    // It fails during an outage.
    await remove('/apis/policy/v1/namespaces/default/poddisruptionbudgets/ask-first').catch(() =>
      sandbox.clock.sleep(5000),
    )
  }
}

const isFinished = (cluster: DrainedCluster): boolean =>
  [...cluster.invariants.objects.nodes.values()].every(
    ({ spec, status }) => status?.nodeInfo?.kubeletVersion === NEW && !spec?.unschedulable,
  ) && cluster.plans.every((plan) => cluster.complete(plan))

/** On a minor step, a Plan may release its node and ask whether to interrupt an application. */
function awaitedRetry(cluster: DrainedCluster): { plan: string; named: string[] } | undefined {
  const { step, release, applications } = cluster.scenario
  if (step !== 'Minor' || release !== 'Good') return undefined
  for (const plan of cluster.plans) {
    const message = ownStallOf(cluster, plan)
    if (message === undefined || untouchedCordonsOf(cluster, plan).length > 0) continue
    const named = applications
      .map(({ name }) => name)
      .filter((name) => message.includes(`default/${name}`))
    if (named.length > 0) return { plan, named }
  }
  return undefined
}

/** Returns the next write of this kind, or undefined when the rollout has finished or stopped. */
async function follow(
  cluster: DrainedCluster,
  kind?: Disturbance['after'],
): Promise<Write | undefined> {
  const { clock, server, history } = cluster.sandbox
  let activeAt = history.findLast(drainWriteOf)?.mono ?? clock.mono()
  let found: Write | undefined
  const stop = server.onWrite((write) => {
    const step = drainWriteOf(write)
    if (step === undefined) return
    activeAt = write.mono
    if (step === kind) found ??= write
  })
  await cluster.wait(
    LIMIT_MS,
    () =>
      found !== undefined ||
      clock.mono() - activeAt > cluster.scenario.idleMs ||
      awaitedRetry(cluster) !== undefined ||
      isFinished(cluster),
  )
  stop()
  return found
}

async function awaitAndDisturb(
  cluster: DrainedCluster,
  disturbance: Disturbance,
  note: Note,
): Promise<Disturbance | undefined> {
  const { kind, after, delayMs } = disturbance
  const { scenario, invariants, dice } = cluster
  // A pod that is still detached serves the next disturbance too.
  const write =
    invariants.strayPods().length > 0
      ? cluster.sandbox.history.findLast((each) => drainWriteOf(each) === 'detach')
      : await follow(cluster, after)
  const existing = scenario.applications.filter(({ name }) =>
    invariants.objects.workloads.has(name),
  )
  if (write === undefined || existing.length === 0) return undefined
  const moved = disturbance.application ?? applicationOf(podChangeOf(write).before)
  const application = existing.find(({ name }) => name === moved) ?? dice.pick(existing)
  await cluster.wait(delayMs)
  note(`${kind} (${application.name})`)
  invariants.exercised.push(kind)
  await disturbDrain(cluster, disturbance, application)
  const replicas = invariants.objects.workloads.get(application.name)?.spec?.replicas
  return { ...disturbance, application: application.name, replicas }
}

/** An evicted pod can move to a node that is drained later, so each node may need one retry. */
async function followWithRetries(cluster: DrainedCluster, note: Note): Promise<void> {
  const { invariants } = cluster
  await follow(cluster)
  for (let attempt = 1; attempt <= invariants.objects.nodes.size; attempt++) {
    const awaited = awaitedRetry(cluster)
    if (awaited === undefined) return
    const { plan, named } = awaited
    note(`retry (${plan})`)
    invariants.exercised.push('retry')
    for (const name of named) invariants.retried.add(name)
    const annotations = { 'drover.io/retry': String(attempt) }
    await cluster.patch(planPath(plan), { metadata: { annotations } })
    await cluster.wait(3 * MINUTE, () => ownStallOf(cluster, plan) === undefined)
    await follow(cluster)
  }
}

async function conclude(cluster: DrainedCluster, note: Note): Promise<Ending> {
  const { scenario, invariants } = cluster
  const downNow = (): string[] =>
    scenario.applications.map(({ name }) => name).filter((name) => invariants.objects.isDown(name))
  await followWithRetries(cluster, note)
  if (isFinished(cluster)) {
    invariants.exercised.push('finished')
    invariants.checkNothingDetached('after the rollout')
    // Such a rollout does not wait for what it has moved.
    if (scenario.mode === 'Report')
      await cluster.wait(scenario.idleMs, () => downNow().length === 0)
    return { state: 'Finished', down: downNow() }
  }
  if (scenario.release !== 'Good') invariants.exercised.push('bad release')
  const down = downNow()
  await abortDrains(cluster)
  return { state: 'Stopped', down }
}

function describeWrite(write: Write): string | undefined {
  const { name, resource } = write.ref
  if (resource === 'plans') {
    const [was, is] = [write.before, write.after].map(
      (plan) => (plan as unknown as SeenPlan | undefined)?.status?.leadingHold,
    )
    return is && is.message !== was?.message ? `${name}: ${is.reason}: ${is.message}` : undefined
  }
  if (!concernsApplications(write)) return undefined
  const step = drainWriteOf(write)
  if (step !== undefined) return `${step} ${name}`
  const [before, after] = Object.values(podChangeOf(write)).map((pod) => {
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return 'deleted'
    return `${isServingPod(pod) ? 'Ready' : 'unready'} on ${pod.spec?.nodeName ?? 'no node'}`
  })
  return before === after ? undefined : `  ${name} is ${after}`
}

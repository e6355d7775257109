/** One seed: a rollout drains applications, and is disturbed while it does. */
import type { Write } from '../../../src/sandbox/server/types.ts'
import { NEW } from '../../support/controller/harness.ts'
import { MINUTE } from '../../support/time.ts'
import type { SeenPlan } from '../checkers/seen.ts'
import type { SeedResult } from '../seed-series.ts'
import {
  createDrainedCluster,
  type DrainedCluster,
  startApplications,
  startDrainingPlans,
} from './cluster.ts'
import { abortDrains, disturbDrain } from './disturb.ts'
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

export async function playWorkloads(scenario: WorkloadScenario, trace?: Note): Promise<SeedResult> {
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
  try {
    await startApplications(cluster)
    await startDrainingPlans(cluster)
    void sandbox.clock.sleep(CONSENT_MS).then(() => consent(cluster))
    for (const disturbance of scenario.disturbances)
      await awaitAndDisturb(cluster, disturbance, note)
    if (cluster.plans.length > 0) await conclude(cluster)
  } catch (error) {
    invariants.report('no crash', String(error instanceof Error ? error.stack : error))
  } finally {
    await cluster.stop()
  }
  return { violations: invariants.violations, exercised: invariants.exercised, transcript }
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
      isFinished(cluster),
  )
  stop()
  return found
}

async function awaitAndDisturb(
  cluster: DrainedCluster,
  disturbance: Disturbance,
  note: Note,
): Promise<void> {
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
  if (write === undefined || existing.length === 0) return
  const moved = applicationOf(podChangeOf(write).before)
  const application = existing.find(({ name }) => name === moved) ?? dice.pick(existing)
  await cluster.wait(delayMs)
  note(`${kind} (${application.name})`)
  invariants.exercised.push(kind)
  await disturbDrain(cluster, disturbance, application)
}

async function conclude(cluster: DrainedCluster): Promise<void> {
  const { scenario, invariants } = cluster
  await follow(cluster)
  if (isFinished(cluster)) {
    invariants.exercised.push('finished')
    return invariants.checkNothingDetached('after the rollout')
  }
  if (scenario.release === 'Good') invariants.report('finishes', 'a good release has stopped')
  else invariants.exercised.push('bad release')
  await abortDrains(cluster)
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

/** Runs the demo's two rollouts. It opens no sockets and works with a real or virtual clock. */
import { ANNOTATION_PLAN_STATE, plansPath } from '../../api/names.ts'
import { shortVersion } from '../../api/releases/short-version.ts'
import type { JsonObject } from '../../base/json.ts'
import { silentLog } from '../../base/log.ts'
import type { Outside } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import { planView } from '../../controller/public/reads.ts'
import { type Client, createClient } from '../../kube/client/client.ts'
import { isComplete } from '../../rollout/public/state.ts'
import type { Sandbox } from '../../sandbox/cluster.ts'
import { standardCluster } from '../../sandbox/standard-cluster.ts'
import { CONTROLLER, withController } from '../sandbox/controller.ts'
import { follow } from '../../inspect/view/follow.ts'
import type { Show } from '../../inspect/view/screen.ts'
import type { View } from '../../inspect/view/view.ts'
import { type Availability, measureAvailability } from './availability.ts'
import { type ReadPayloadOptions, payloadProgramWith } from '../sandbox/payload.ts'
import {
  AGENT_LABELS,
  AGENTS,
  APPLICATIONS,
  BAD_RELEASE,
  CLUSTER,
  DROVER_IMAGE,
  ENVIRONMENT,
  FROM,
  MACHINE,
  NAMESPACE,
  PLAN_STATE,
  PLANS,
  plans,
  READING_MS,
  SERVERS,
  SHORT_WAITS,
  TARGET,
  WORKLOADS,
} from './scenario.ts'
import { type DemoVerdict, passed, summary } from './summary.ts'
import { availabilityVerdict, quorumVerdict, rollbackVerdict, versionVerdict } from './verdicts.ts'

const POLL_MS = 500
/** A step of the demo that takes longer has failed. */
const LIMIT_MS = 180_000

export interface DemoOptions {
  readonly sandbox: Sandbox
  readonly show: Show
  /** Prints lines below the last view. */
  readonly print: (lines: readonly string[]) => void
  readonly outside: Outside
  readonly readPayloadOptions: ReadPayloadOptions
  /** More checks for the summary. `complete` is false if the rollout was cut short. */
  readonly check?: ((sandbox: Sandbox, complete: boolean) => readonly DemoVerdict[]) | undefined
  readonly signal: AbortSignal
}

/** Creates the machines and workloads, all of them Ready. */
export async function buildCluster(sandbox: Sandbox): Promise<void> {
  sandbox.releases.set(BAD_RELEASE, 'crash')
  await standardCluster(sandbox, {
    servers: SERVERS,
    agents: AGENTS,
    version: FROM,
    workloads: WORKLOADS,
    machine: (spec) => ({
      ...spec,
      ...MACHINE,
      ...(spec.role === 'agent' ? { labels: { ...spec.labels, ...AGENT_LABELS } } : {}),
    }),
  })
}

/**
 * Runs a controller, applies the Plans, shows the progress and checks the result. Returns 0 if all
 * checks pass, 1 if not.
 */
export async function demoUpgrade(options: DemoOptions): Promise<number> {
  const { sandbox, readPayloadOptions } = options
  const payload = payloadProgramWith(readPayloadOptions, SHORT_WAITS.payload)
  sandbox.programs.set(DROVER_IMAGE, payload)
  const environment = { ...ENVIRONMENT, ...SHORT_WAITS.controller }
  const { applications, stop } = measureAvailability(sandbox, APPLICATIONS)
  const started = sandbox.clock.mono()
  return withController(options, environment, async (settings) => {
    const view = await showRollouts(options, settings, applications)
    return printSummary(options, view, applications, sandbox.clock.mono() - started)
  }).finally(stop)
}

/** The demo's own lines below the rows. */
type Notes = () => readonly string[]

/** Returns the last view. */
async function showRollouts(
  { sandbox, show, signal }: DemoOptions,
  settings: Settings,
  applications: readonly Availability[],
): Promise<View> {
  const { clock, server } = sandbox
  const viewer = sandbox.process('demo')
  const client = createClient({ ...viewer, log: silentLog }, { signal })
  const startDeadline = clock.mono() + LIMIT_MS
  // The controller installs the Plan CRD before it acquires the Lease.
  while (!server.peek('leases', settings.name, NAMESPACE) && clock.mono() < startDeadline)
    await clock.sleep(POLL_MS, signal)
  await createPlans(client, BAD_RELEASE)
  const follower = await follow(
    viewer,
    client,
    { settings, plans: [], cluster: CLUSTER, prefixes: { command: 'drover', kubectl: 'kubectl' } },
    signal,
  )

  async function showUntil(notes: Notes, isOver: () => boolean, limitMs: number): Promise<void> {
    const deadline = clock.mono() + limitMs
    while (!isOver() && clock.mono() < deadline) {
      await clock.sleep(POLL_MS, signal)
      show(follower.view(), notes())
    }
  }
  const showFor = (notes: Notes, ms: number): Promise<void> => showUntil(notes, () => false, ms)

  const bad: Notes = () => [
    `Demo 1 of 2: a bad release. In this simulation, ${shortVersion(BAD_RELEASE)} does not start.`,
  ]
  await showUntil(bad, () => hasFailedNode(sandbox), LIMIT_MS)
  await showFor(bad, READING_MS)

  for (const name of [PLANS.agent, PLANS.server])
    await client.mergePatch(`${plansPath(NAMESPACE)}/${name}`, { spec: { version: TARGET } })
  const good: Notes = () => [
    `Demo 2 of 2: a good release. The demo has set the Plans to ${shortVersion(TARGET)}.`,
    servingText(applications),
  ]
  await showUntil(good, () => incomplete(sandbox).length === 0, LIMIT_MS)
  // Let the view's watches catch up. The health check would take as long as the whole demo.
  await showFor(() => ['The demo stops watching here, and checks the simulated machines.'], POLL_MS)
  return follower.view()
}

async function createPlans(client: Client, version: string): Promise<void> {
  const annotations = { [ANNOTATION_PLAN_STATE]: PLAN_STATE }
  for (const plan of plans({ version })) {
    const metadata = { ...plan.metadata, annotations }
    await client.create(plansPath(NAMESPACE), { ...plan, metadata })
  }
}

function servingText(applications: readonly Availability[]): string {
  const counts = applications.map(({ name, serving }) => `${name} ${serving}`)
  return `Pods serving each application: ${counts.join(', ')}`
}

/** Returns the exit code. */
function printSummary(
  { sandbox, print, check }: DemoOptions,
  view: View,
  applications: readonly Availability[],
  elapsedMs: number,
): number {
  const verdicts = [
    ...(check?.(sandbox, incomplete(sandbox).length === 0) ?? []),
    completionVerdict(sandbox, view, elapsedMs),
    versionVerdict(sandbox),
    quorumVerdict(sandbox),
    rollbackVerdict(sandbox),
    ...applications.map(availabilityVerdict),
  ]
  const evictions = sandbox.history.filter(
    ({ ref, user, dryRun }) => ref.subresource === 'eviction' && user === CONTROLLER && !dryRun,
  )
  const nodes = sandbox.machines.size
  print(['', ...summary({ verdicts, evictions, nodes, elapsedMs, from: FROM, target: TARGET })])
  return passed(verdicts) ? 0 : 1
}

function hasFailedNode({ server }: Sandbox): boolean {
  const view = planView(server.peek('plans', PLANS.server, NAMESPACE) as JsonObject)
  return (view?.plan?.status.nodeCounts?.failed ?? 0) > 0
}

/** The names of the Plans that are not Complete, read directly from the API server. */
function incomplete({ server }: Sandbox): readonly string[] {
  return Object.values(PLANS).filter((name) => {
    const plan = planView(server.peek('plans', name, NAMESPACE) as JsonObject)
    return plan === undefined || !isComplete(plan)
  })
}

function completionVerdict(sandbox: Sandbox, view: View, elapsedMs: number): DemoVerdict {
  const left = incomplete(sandbox)
  return {
    what: 'both Plans are Complete',
    ok: left.length === 0,
    seen:
      left.length === 0
        ? `after ${formatSpan(elapsedMs)}`
        : `waiting for ${left.join(', ')}: ${view.say[0].text}`,
  }
}

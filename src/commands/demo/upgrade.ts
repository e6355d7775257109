/** Runs the demo's upgrade. It opens no sockets and works with a real or virtual clock. */
import { ANNOTATION_MEMORY, plansPath } from '../../api/names.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Settings } from '../../base/settings.ts'
import { silentLog } from '../../base/log.ts'
import type { Outside } from '../../base/process.ts'
import { planView } from '../../controller/watch/views.ts'
import { createClient } from '../../kube/client/client.ts'
import { isComplete } from '../../rollout/reconcile/rollout.ts'
import type { Sandbox } from '../../sandbox/cluster.ts'
import { standardCluster } from '../../sandbox/standard-cluster.ts'
import { follow } from '../view/follow.ts'
import type { Show } from '../view/screen.ts'
import { formatSpan } from '../view/time-format.ts'
import type { View } from '../view/view.ts'
import { CONTROLLER, withController } from './controller.ts'
import {
  AGENT_LABELS,
  AGENTS,
  BLOCKED_FOR_MS,
  BLOCKING_WORKLOAD,
  CLUSTER,
  ENVIRONMENT,
  FROM,
  MACHINE,
  NAMESPACE,
  PLANS,
  plans,
  PLAN_STATE,
  SERVERS,
  TARGET,
  WORKLOADS,
} from './scenario.ts'
import { countRequests, passed, summary, type DemoVerdict } from './summary.ts'

const POLL_MS = 250
/** A demo that takes longer has failed. */
const LIMIT_MS = 120_000

export interface DemoOptions {
  readonly sandbox: Sandbox
  readonly show: Show
  /** Prints lines below the last view. */
  readonly print: (lines: readonly string[]) => void
  readonly outside: Outside
  /** URL of the channel in both Plans. */
  readonly channel: string
  /** More checks for the summary. `complete` is false if the rollout was cut short. */
  readonly check?: ((sandbox: Sandbox, complete: boolean) => readonly DemoVerdict[]) | undefined
  readonly signal: AbortSignal
}

/** Creates the machines and workloads, all of them Ready. */
export async function buildCluster(sandbox: Sandbox): Promise<void> {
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
  return withController(options, ENVIRONMENT, (settings) => watchUpgrade(options, settings))
}

async function watchUpgrade(
  { sandbox, show, print, channel, check, signal }: DemoOptions,
  settings: Settings,
): Promise<number> {
  const { clock } = sandbox
  const viewer = sandbox.process('viewer', 'viewer')
  const client = createClient({ ...viewer, log: silentLog }, { signal })
  const started = clock.mono()
  const inTime = (): boolean => clock.mono() - started < LIMIT_MS
  // The controller installs the Plan CRD before it acquires the Lease.
  while (sandbox.server.peek('leases', settings.name, NAMESPACE) === undefined && inTime())
    await clock.sleep(POLL_MS, signal)
  for (const plan of plans(channel)) {
    const annotations = { [ANNOTATION_MEMORY]: PLAN_STATE }
    await client.create(plansPath(NAMESPACE), {
      ...plan,
      metadata: { ...plan.metadata, annotations },
    })
  }
  const follower = await follow(
    viewer,
    client,
    { settings, plans: [], cluster: CLUSTER, prefixes: { command: 'drover', kubectl: 'kubectl' } },
    signal,
  )
  let notes: readonly string[] = []
  let blockedSince: number | undefined
  while (incomplete(sandbox).length > 0 && inTime()) {
    const view = follower.view()
    show(view, notes)
    if (
      view.say.some(
        ({ blockedBy }) => blockedBy === `PodDisruptionBudget/default/${BLOCKING_WORKLOAD}`,
      )
    )
      blockedSince ??= clock.mono()
    if (
      notes.length === 0 &&
      blockedSince !== undefined &&
      clock.mono() - blockedSince >= BLOCKED_FOR_MS
    ) {
      await client.mergePatch(`/apis/apps/v1/namespaces/default/deployments/${BLOCKING_WORKLOAD}`, {
        spec: { replicas: 2 },
      })
      notes = [
        `The demo scaled ${BLOCKING_WORKLOAD} to 2 replicas, so that its PodDisruptionBudget allows an eviction.`,
      ]
    }
    await clock.sleep(POLL_MS, signal)
  }
  const elapsedMs = clock.mono() - started
  // Let the view's watches catch up.
  await clock.sleep(POLL_MS, signal)
  const last = follower.view()
  show(last, notes)
  const verdicts = [
    ...(check?.(sandbox, incomplete(sandbox).length === 0) ?? []),
    ...machineVerdicts(sandbox, last, elapsedMs),
  ]
  const evictions = sandbox.history.filter(
    ({ ref, user, dryRun }) => ref.subresource === 'eviction' && user === CONTROLLER && !dryRun,
  )
  const requests = countRequests(sandbox.server.requests.rows(), CONTROLLER)
  print([
    '',
    ...summary({
      verdicts,
      evictions,
      nodes: sandbox.machines.size,
      elapsedMs,
      from: FROM,
      target: TARGET,
      requests,
    }),
  ])
  return passed(verdicts) ? 0 : 1
}

/** The names of the Plans that are not Complete, read directly from the API server. */
function incomplete({ server }: Sandbox): readonly string[] {
  return Object.values(PLANS).filter((name) => {
    const plan = planView(server.peek('plans', name, NAMESPACE) as JsonObject)
    return plan === undefined || !isComplete(plan)
  })
}

/** Compares the result with the state of the simulated machines themselves. */
function machineVerdicts(sandbox: Sandbox, view: View, elapsedMs: number): DemoVerdict[] {
  const { etcd, machines } = sandbox
  const outdated = [...machines.values()]
    .filter((machine) => machine.running !== TARGET)
    .map((machine) => machine.name)
  const left = incomplete(sandbox)
  return [
    {
      what: 'etcd kept quorum',
      ok: etcd.lost === 0 && etcd.members.size === SERVERS,
      seen: `quorum lost ${etcd.lost} times; etcd has ${etcd.members.size} members`,
    },
    {
      what: 'all machines run the target version',
      ok: outdated.length === 0 && machines.size === SERVERS + AGENTS,
      seen:
        outdated.length === 0
          ? `${machines.size} machines on ${TARGET}`
          : `not on ${TARGET}: ${outdated.join(', ')}`,
    },
    {
      what: 'both Plans are Complete',
      ok: left.length === 0,
      seen:
        left.length === 0
          ? `after ${formatSpan(elapsedMs)}`
          : `waiting for ${left.join(', ')}: ${view.say[0].text}`,
    },
  ]
}

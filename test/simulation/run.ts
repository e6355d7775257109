import type { Log } from '../../src/base/log.ts'
import type { Process } from '../../src/base/process.ts'
import { seededRandom } from '../../src/base/random.ts'
import { createSandbox, type Sandbox } from '../../src/sandbox/cluster.ts'
import { createFaults } from '../../src/sandbox/faults.ts'
import { MINUTE } from '../support/time.ts'
import { act, createPlan } from './act.ts'
import { goOnWithout } from './act-policy.ts'
import { momentsOf, sprung } from './ambush.ts'
import { buildCluster } from './build.ts'
import { channelServer, listening, triggered } from './channels.ts'
import { type Violation, whoIs } from './checkers/fact.ts'
import { createJudge, type Judge } from './checkers/judge.ts'
import type { Truth } from './checkers/plans.ts'
import { lengthOf } from './checkers/policy-seen.ts'
import { jobEnd, recordOf } from './checkers/seen.ts'
import { type Counters, counting } from './counters.ts'
import { createControllers } from './fleet-of-controllers.ts'
import {
  approve,
  askRetry,
  awaited,
  failedPlans,
  mend,
  restartStale,
  ungoverned,
} from './operator.ts'
import { phasesOf } from './phases.ts'
import { registerPrograms, reportReboots } from './programs.ts'
import { type Action, NAMESPACE, type Scenario } from './scenario.ts'
import { splitBrain } from './split-brain.ts'
import type { Stage } from './stage.ts'
import { hookAgent, SNAPSHOT_EVERY_MS, takeSnapshot } from './surroundings.ts'
import { comeBack, weeksLater } from './switched-off.ts'
import { clock as clockText, type Tracing } from './trace.ts'
import { watchHistory } from './watch-history.ts'
import { webhookServer } from './webhooks.ts'

/**
 * A run is over when no controller has written for this long and no work is live. Longer than every
 * timer of the controller, except the default deadline of Jobs.
 */
const QUIET_MS = 20 * MINUTE

/** The same while a record still shows live work: the slowest patch takes 95 minutes. */
const LONG_QUIET_MS = 110 * MINUTE

/** A rollout that stands still says so after two hours at the latest. */
const STALLED_MS = 140 * MINUTE

/** Promise 11: how long a rollout may take after the calm. */
const BOUND_MS = 14 * 60 * MINUTE

/**
 * Half as often as real kubelets renew their Leases, which would otherwise be most of all writes.
 */
const HEARTBEAT_MS = 20_000

const RETRY_EVERY_MS = 15 * MINUTE

const MAX_RETRIES = 6

const EAGER_EVERY_MS = 3 * MINUTE

const EAGER_RETRIES = 4

const APPROVE_EVERY_MS = 3 * MINUTE

/** The real controller or a stand-in. */
export type ControllerUnderTest = (
  process: Process,
  env: Readonly<Record<string, string>>,
  signal: AbortSignal,
) => Promise<void>

export interface RunOptions extends Tracing {
  readonly controller: ControllerUnderTest
  /** The controllers' log. Default: none. */
  readonly log?: Log
  /** Ends the run at the first violation. Default: true. */
  readonly stopAtViolation?: boolean
}

export interface RunResult {
  readonly seed: number
  readonly violations: readonly Violation[]
  readonly counters: Counters
  /**
   * Hash over every write except those to Leases, with its number, time and revision. Equal runs
   * have equal hashes.
   */
  readonly hash: string
  readonly virtualMs: number
  readonly writes: number
}

/** Plays one world to its end, or to the first violation, on virtual time. */
export async function runScenario(scenario: Scenario, options: RunOptions): Promise<RunResult> {
  const random = seededRandom(scenario.seed ^ 0x5eed)
  const channels = new Map(Object.entries(scenario.channels))
  const faults = createFaults({ random: seededRandom(scenario.seed ^ 0xfa17) })
  const { counters, add, addByPhase } = counting()
  const outside = { get: channelServer(() => stage), post: webhookServer(add) }
  const sandbox = createSandbox({
    seed: scenario.seed,
    faults,
    outside,
    heartbeatMs: HEARTBEAT_MS,
    ...(scenario.beginMs === undefined ? {} : { startWallMs: scenario.beginMs }),
    ...(options.log === undefined ? {} : { log: options.log }),
  })
  registerPrograms(sandbox.programs)
  let lastKill = 0
  const judge = createJudge(
    { ...truthOf(sandbox, scenario), lastKill: () => lastKill },
    { releases: true },
  )
  reportReboots(sandbox.programs, (reboot) => {
    options.trace?.(`       ${clockText(reboot.mono)} ** ${reboot.node} is rebooted by its Job`)
    judge.see(reboot)
  })
  if (scenario.splitBrain && scenario.controllers.length > 1) add('split brain')
  for (const name of scenario.likeness ?? []) add(`world ${name}`)
  const watching = watchHistory(sandbox, judge, add, options, (write) => {
    answerHooks(write)
    for (const { what } of momentsOf(write, judge.mirror)) add(`write ${what}`)
    for (const { atMs, action } of triggered(stage, write, judge.mirror))
      at(atMs, () => happen(action))
    for (const { delayMs, action, strike } of sprung(stage, write, judge.mirror)) {
      add(`ambush ${strike}`)
      at(delayMs, () => {
        // Nobody would mend it any more.
        if (!calm()) happen(action)
      })
    }
  })
  await buildCluster(sandbox, scenario)

  const start = sandbox.clock.mono()
  const calmAt = start + scenario.calmMs
  const virtual = sandbox.virtual
  if (virtual === undefined) throw new Error('a simulation needs virtual time')
  const at = (delayMs: number, what: () => void) =>
    void virtual.at(sandbox.clock.mono() + delayMs, what)
  let lastInput = start
  const happened = (what: string, more: { node?: string; plan?: string } = {}) => {
    lastInput = sandbox.clock.mono()
    judge.see({ kind: 'outside', mono: lastInput, what, ...more })
    options.trace?.(`       ${clockText(lastInput)} ** ${what} ${JSON.stringify(more)}`)
  }
  const calm = () => sandbox.clock.mono() >= calmAt

  const happen = (action: Action) => {
    if (action.do !== 'ambush') add(action.do)
    const node = 'machine' in action ? scenario.machines[action.machine]?.name : undefined
    happened(`${action.do} ${JSON.stringify(action)}`, {
      ...(node === undefined ? {} : { node }),
      ...('plan' in action ? { plan: action.plan } : {}),
    })
    act(stage, action)
  }

  const controllers = createControllers({
    spawn: sandbox.spawn,
    run: (process, signal) =>
      options.controller(
        listening(scenario.splitBrain ? torn(process, calm) : process, (answer) => {
          options.trace?.(`       ${clockText(answer.mono)} ** ${answer.url}: ${answer.version}`)
          judge.see(answer)
        }),
        scenario.env,
        signal,
      ),
    specs: scenario.controllers,
    crashRate: () => (calm() ? 0 : scenario.crashRate),
    random,
    at,
    onKill(name, how) {
      // The next leader counts anew, for example since when a rollout has stood still.
      // `crashAroundWrite` may strike after the calm, too.
      lastInput = sandbox.clock.mono()
      lastKill = lastInput
      addByPhase('kill', phasesOf(judge.mirror))
      add(`kill ${how}`)
      options.trace?.(`       ${clockText(sandbox.clock.mono())} ** kill ${name} ${how}`)
    },
    onEnd(name, error) {
      add('controller ended')
      options.trace?.(
        `       ${clockText(sandbox.clock.mono())} ** ${name} ended: ${String(error)}`,
      )
    },
  })
  const stage: Stage = {
    sandbox,
    scenario,
    channels,
    disturbances: new Map(),
    awaited: new Set(),
    people: { last: Promise.resolve() },
    ambushes: [],
    controllers,
    later: (ms, what) =>
      at(Math.max(0, Math.min(ms, calmAt - sandbox.clock.mono())), () => {
        happened('undo')
        what()
      }),
    soon: at,
    calm,
  }
  const answerHooks = hookAgent(stage, scenario)

  faults.rates = { ...scenario.rates }
  faults.exposed = (call) => whoIs(call.user) === 'drover'
  faults.onFault = (kind) => addByPhase(`fault ${kind}`, watching.phases())
  judge.see({ kind: 'outside', mono: start, what: 'start' })
  controllers.start()
  for (const plan of scenario.plans) createPlan(stage, plan)
  for (const { atMs, action } of scenario.happenings) at(atMs, () => happen(action))
  for (const { machine, backAtMs } of scenario.switchedOff ?? [])
    if (backAtMs !== undefined) at(backAtMs, () => comeBack(stage, machine))
  at(scenario.calmMs, () => {
    happened('calm')
    stage.ambushes.length = 0
    mend(stage)
  })
  let retries = 0
  const operate = (most: number) => {
    const failed = retries < most ? failedPlans(judge.mirror) : []
    if (failed.length > 0) retries += 1
    if (failed.length > 0 && calm()) restartStale(stage)
    for (const plan of failed) {
      add('operator retry')
      happened(`retry ${plan}`, { plan })
      askRetry(stage, plan, retries)
    }
  }
  const every = (ms: number, what: () => void) =>
    at(ms, () => {
      what()
      every(ms, what)
    })
  if (scenario.policies.length > 0) {
    every(APPROVE_EVERY_MS, () => {
      for (const { plan, value } of awaited(judge.mirror)) {
        add('operator approve')
        happened(`approve ${value}`, { plan })
        approve(stage, plan, value)
      }
      if (!calm()) return
      for (const plan of ungoverned(judge.mirror)) {
        add('operator goes on without policy')
        happened('go on without a policy', { plan })
        goOnWithout(stage, plan)
      }
    })
  }
  if (scenario.surroundings.snapshots === true)
    at(scenario.calmMs, () => {
      takeSnapshot(stage, true)
      every(SNAPSHOT_EVERY_MS, () => takeSnapshot(stage, true))
    })
  if (scenario.eagerOperator) every(EAGER_EVERY_MS, () => operate(calm() ? 0 : EAGER_RETRIES))
  if (scenario.unattended !== true)
    at(scenario.calmMs, () => every(RETRY_EVERY_MS, () => operate(EAGER_RETRIES + MAX_RETRIES)))

  const windows = scenario.plans.some((plan) => plan.spec['window'] !== undefined) ? 45 * MINUTE : 0
  const policyWindows = scenario.policies.some(
    ({ spec }) => spec['windows'] !== undefined || spec['exclusions'] !== undefined,
  )
  const opensBy = start + Math.max(windows, policyWindows ? 60 * MINUTE + clocksApart(scenario) : 0)
  // Soaks and retries are timed by the controllers' wall clocks, which may be far apart.
  const enough =
    QUIET_MS + (scenario.policies.length > 0 ? clocksApart(scenario) : 0) + patience(scenario)
  const over = () => {
    const now = sandbox.clock.mono()
    if (options.stopAtViolation !== false && judge.violations.length > 0) return true
    // A drain that a budget never allows is tried again for ever.
    if (scenario.unyielding !== undefined)
      return now - Math.max(watching.lastDone(), lastInput, calmAt, opensBy) > enough + STALLED_MS
    const quiet = now - Math.max(watching.lastControllerWrite(), lastInput, calmAt, opensBy)
    return quiet > enough && (quiet > LONG_QUIET_MS || !busy(judge))
  }
  const ended = await sandbox.run(over, scenario.calmMs + BOUND_MS)
  if (judge.violations.length === 0)
    judge.see({ kind: 'end', mono: sandbox.clock.mono(), stillWriting: !ended })
  controllers.stop()
  await sandbox.stop()
  for (const [i, count] of controllers.writes().entries())
    add(`writes of controller ${i + 1}`, count)
  for (const [promise, count] of Object.entries(judge.checks())) add(`check ${promise}`, count)
  for (const [excuse, count] of judge.excused) add(`excused ${excuse}`, count)
  for (const [what, count] of judge.witnessed) add(`seen ${what}`, count)
  for (const what of weeksLater(scenario, judge.mirror)) add(`seen ${what}`)
  return {
    seed: scenario.seed,
    violations: judge.violations,
    counters,
    hash: watching.hash(),
    virtualMs: sandbox.clock.mono() - start,
    writes: sandbox.history.length,
  }
}

/**
 * Gives the process a Lease of its own for some seconds in each minute, until `over` returns true.
 * It notices with its next renewal that the other one holds the real Lease: leaders overlap for ten
 * seconds at most. Drover is made for less than 15.
 */
function torn(process: Process, over: () => boolean): Process {
  const suffix = `-${/\d+/.exec(process.name)?.[0] ?? '0'}`
  const split = (): boolean => !over() && process.clock.mono() % MINUTE < 5_000
  return { ...process, transport: splitBrain(process.transport, suffix, split) }
}

function busy(judge: Judge): boolean {
  // Drains may wait for batch pods, and a drain that timed out is tried again after a backoff.
  const waitedFor = [...judge.mirror.jobs.values()].some(
    (job) => job.metadata.namespace !== NAMESPACE && jobEnd(job) === undefined,
  )
  if (waitedFor) return true
  return [...judge.mirror.nodes.values()].some((node) => {
    const { work, blocked = {} } = recordOf(node) ?? {}
    return work !== undefined || Object.keys(blocked).length > 0
  })
}

/** The largest difference between the wall clocks of two controllers, in milliseconds. */
function clocksApart({ controllers }: Scenario): number {
  const skews = controllers.map(({ skewMs }) => skewMs)
  return Math.max(...skews) - Math.min(...skews)
}

/**
 * How long waves may keep everybody waiting: while they soak, and for one hour for a machine that
 * is off.
 */
function patience({ policies, switchedOff = [] }: Scenario): number {
  const waves = policies.flatMap(
    ({ spec }) => (spec['waves'] ?? []) as readonly { readonly soak?: string }[],
  )
  const off =
    waves.length > 0 && switchedOff.some(({ backAtMs }) => backAtMs === undefined) ? 60 * MINUTE : 0
  return Math.max(off, ...waves.map(({ soak = '' }) => lengthOf(soak)))
}

function truthOf(sandbox: Sandbox, scenario: Scenario): Truth {
  const maxUnavailable = scenario.env['DROVER_CLUSTER_MAX_UNAVAILABLE']
  const ahead = sandbox.clock.wall() - sandbox.clock.mono()
  return {
    ...(maxUnavailable === undefined ? {} : { maxUnavailable }),
    isSupervised: scenario.env['DROVER_SUPERVISE'] === 'Auto',
    clocksApartMs: clocksApart(scenario),
    severalLead: scenario.splitBrain && scenario.controllers.length > 1,
    wall: (user, mono) =>
      ahead + mono + (scenario.controllers[Number(user.slice('drover-'.length))]?.skewMs ?? 0),
    namespace: NAMESPACE,
    well(name) {
      const machine = sandbox.machines.get(name)
      return (
        machine !== undefined &&
        machine.power === 'on' &&
        machine.service === 'up' &&
        !machine.trouble.notReady
      )
    },
    stillAway(name) {
      const machine = sandbox.machines.get(name)
      if (machine === undefined || machine.controlPlaneUp) return false
      const last = machine.timeline.findLast(
        ({ what }) => what === 'powerOff' || what === 'replaced',
      )
      return last?.what === 'replaced'
    },
    unfinishedPods: (name) => sandbox.machines.get(name)?.unfinishedPods ?? [],
    namespaceHeld: () =>
      sandbox.server.peek('namespaces', NAMESPACE)?.metadata.annotations?.['drover.io/hold'] ===
      'true',
  }
}

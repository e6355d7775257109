/** Plays a scenario with one build of Drover, and collects what an operator's scripts would see. */
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import type { StandardClusterOptions } from '../../../src/sandbox/standard-cluster.ts'
import { CONTROLLER, createWorld, type World } from '../../support/controller/harness.ts'
import { calm, NEW, type Story, storyOf } from '../../support/controller/story-kit.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR } from '../../support/time.ts'
import { NOTIFY } from '../stored/phases.ts'
import { nothingObserved, outsideFor } from '../stored/surroundings.ts'
import type { CommandResult, Program } from './program.ts'
import { type Values, valuesOf } from './values.ts'

export interface Operator {
  /** Runs a command line, and notes its results. The objects are its standard input. */
  run(line: string, ...objects: readonly object[]): Promise<void>
  /** Notes the cluster's state, and the results of the commands that only read. */
  inspect(): Promise<void>
}

export interface Scenario {
  /** Has one server and one agent by default, because the order of several depends on their UIDs. */
  readonly cluster?: StandardClusterOptions
  readonly env?: Record<string, string>
  /** The spec of the RolloutPolicy. */
  readonly policy?: object
  /** Releases that cannot play it. */
  readonly except?: readonly string[]
  play(s: Story, operator: Operator): Promise<void>
}

/** A line of a recording. */
export interface Step {
  /** A command line, or `cluster`. */
  readonly step: string
  readonly values: Values
}

const READING = [
  'status --exit-code -o json',
  'status --context * --exit-code -o json',
  'explain node agent-1 -o json',
  'check -o json',
  'holds -o json',
  'report -o json',
]

export async function play(scenario: Scenario, program: Program): Promise<readonly Step[]> {
  const observed = { ...nothingObserved(), stable: NEW }
  const world = await createWorld({
    cluster: { servers: 1, agents: 1, ...scenario.cluster },
    sandbox: calm,
    outside: outsideFor(observed),
  })
  const { sandbox } = world
  const controller: World['controller'] = (name = 'drover-1') =>
    sandbox.spawn((process, signal) => program.runController(process, scenario.env ?? {}, signal), {
      name,
      user: CONTROLLER,
    })
  const s = storyOf({ ...world, controller })
  const steps: Step[] = []
  const operator: Operator = {
    async run(line, ...objects) {
      const stdin = objects.map((object) => `---\n${JSON.stringify(object)}\n`).join('')
      const running = program.runCommand(sandbox.process('drover-cli', 'operator'), line, stdin)
      const result = await sandbox.finish(running, HOUR)
      steps.push({ step: line, values: valuesOf(parsed(line, result)) })
    },
    async inspect() {
      const state = { ...stateOf(s, sandbox), notified: observed.notified }
      steps.push({ step: 'cluster', values: valuesOf(state) })
      for (const line of READING) await operator.run(line)
    },
  }
  try {
    await s.begin()
    await s.apply(rolloutPolicy({ ...NOTIFY, ...scenario.policy }))
    await scenario.play(s, operator)
    return steps
  } finally {
    s.crash()
    await world.stop()
  }
}

function parsed(line: string, { exitCode, stdout, stderr }: CommandResult): object {
  const hasJson = line.includes('-o json') && stdout !== ''
  return {
    exitCode,
    errorCode: /^error: .*?\(([A-Z]\w+)\)/m.exec(stderr)?.[1],
    json: hasJson ? (JSON.parse(stdout) as unknown) : undefined,
  }
}

function stateOf(s: Story, { server, machines }: Sandbox): object {
  return {
    plans: server.peekAll('plans').map(({ metadata: { name }, status }) => ({ name, status })),
    nodes: [...machines.values()].map(({ name, running, onDisk }) => ({
      name,
      running,
      onDisk,
      cordoned: s.cordoned(name),
    })),
    events: s
      .events()
      .filter(({ on }) => /^(Plan|Node)\//.test(on))
      .map(({ on, type, reason }) => ({ name: on, [type]: reason })),
  }
}

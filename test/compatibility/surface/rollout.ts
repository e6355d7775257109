/**
 * Runs the release's controller through a short rollout. Observes it only while it is at rest, so
 * that timing cannot change the result.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Cli, DEADLINE_MS, type Env, preload, type Running } from './cli.ts'
import { exitCodesIn } from './exit-codes.ts'
import { get, metricsIn, routesOf } from './http.ts'
import { NAMESPACE, type Scenario, startScenario } from './scenario.ts'
import { merge, type Surface } from './surface.ts'
import { captures, jsonKeys } from './text.ts'

const POLL_MS = 100

const FAST: Env = {
  DROVER_VERIFY_MIN_READY: '0s',
  DROVER_STATUS_DELAY: '0s',
  SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '0',
}

/** The controller does not log which free port it was given. */
const REPORT_PORT = preload(`
  import { Server } from 'node:net'
  const { listen } = Server.prototype
  Server.prototype.listen = function (...args) {
    this.once('listening', () => process.stderr.write('\\nlistens on ' + this.address().port + '\\n'))
    return listen.apply(this, args)
  }`)

const DURING_ROLLOUT = [
  'explain controller',
  'explain node agent-3',
  'explain node no-such-node',
  'explain plan patch',
  'explain plan no-such-plan',
  'status no-such-plan',
  'rehearse no-such-plan',
  'approve patch --dry-run',
  'hold no-such-node',
]

/**
 * `drover status` omits the forecast when it takes too long. These keys are recorded for
 * `/view.json`, which can be polled for it.
 */
const FORECAST_KEYS = /^\.(?:end|nodes\[\]\.expected)\b/

/** Exists only if the rollout took less than a minute, which depends on the machine's load. */
const SHORT_ROLLOUT_KEY = '.end.seconds (number)'

interface Context {
  readonly cli: Cli
  /** Points a command at the sandbox. */
  readonly env: Env
  readonly earlier: Surface
}

export async function recordRollout(cli: Cli, earlier: Surface): Promise<Surface> {
  const kubeconfig = join(cli.scratch, 'kubeconfig')
  const context = { cli, env: { KUBECONFIG: kubeconfig }, earlier }
  const scenario = await startScenario(cli.release, kubeconfig)
  const controller = cli.start(['--namespace', NAMESPACE], {
    ...context.env,
    ...FAST,
    ...REPORT_PORT,
  })
  try {
    const waiting = await observeWaiting(context, scenario, controller)
    await scenario.approve()
    const complete = await observeComplete(context, scenario, controller)
    const { code } = await controller.stop()
    const stopped = [`the controller exits ${code} on SIGTERM`]
    // One after the other, because these change the cluster.
    for (const line of [
      'explain controller',
      'release',
      'release --all --force',
      'uninstall --now',
    ])
      stopped.push(...(await exitCodesIn('without a controller', cli, [line], context.env)))
    const webhook = scenario.notifications.flatMap((body) =>
      jsonKeys(body).map((key) => `${body.event} ${key}`),
    )
    return merge([waiting, complete, { 'exit code': stopped, webhook }])
  } finally {
    await controller.stop()
    await scenario.stop()
  }
}

async function observeWaiting(
  context: Context,
  scenario: Scenario,
  controller: Running,
): Promise<Surface> {
  const { cli, env, earlier } = context
  await waitFor('Plan patch to wait for approval', controller, () =>
    hasCondition(scenario, 'patch', 'Complete', 'AwaitingApproval'),
  )
  await waitFor('Plan broken to fail', controller, () =>
    hasCondition(scenario, 'broken', 'Stalled', 'NodeFailed', 'MaxFailuresExceeded'),
  )
  await waitForNotifications(scenario, controller, [
    'RolloutStarted',
    'WaveDone',
    'ApprovalNeeded',
    'NodeFailed',
  ])
  const origin = await originOf(controller)
  const [status, rehearsal, view, exitCodes] = await Promise.all([
    outputKeys(context, ['status']),
    outputKeys(context, ['rehearse']),
    observeView(context),
    exitCodesIn('during a rollout', cli, DURING_ROLLOUT, env),
  ])
  return merge([
    view,
    {
      'json key': [
        ...status.filter((key) => !FORECAST_KEYS.test(key)).map((key) => `status ${key}`),
        ...rehearsal.map((key) => `rehearse ${key}`),
      ],
      'exit code': exitCodes,
      route: await routesOf('controller', origin, cli.release, earlier),
      metric: metricsIn((await get(`${origin}/metrics`)).body, cli.release),
    },
  ])
}

async function observeComplete(
  context: Context,
  scenario: Scenario,
  controller: Running,
): Promise<Partial<Surface>> {
  await waitFor('Plan patch to complete', controller, () =>
    hasCondition(scenario, 'patch', 'Complete', 'Complete'),
  )
  await waitForNotifications(scenario, controller, ['RolloutComplete'])
  const status = await outputKeys(context, ['status', 'patch'])
  return {
    'json key': status.filter((key) => key !== SHORT_ROLLOUT_KEY).map((key) => `status ${key}`),
    'exit code': await exitCodesIn(
      'while a controller runs',
      context.cli,
      ['release'],
      context.env,
    ),
  }
}

async function observeView({ cli, env, earlier }: Context): Promise<Partial<Surface>> {
  if ((await cli.run(['view', '--help'])).code !== 0) return {}
  const view = cli.start(['view', 'patch'], { ...env, ...REPORT_PORT })
  try {
    const origin = await originOf(view)
    const route = await routesOf('view', origin, cli.release, earlier)
    if (!route.includes('view GET /view.json')) return { route }
    let keys: string[] = []
    await waitFor('a forecast (.end or .nodes[].expected) in /view.json', view, async () => {
      keys = jsonKeys(JSON.parse((await get(`${origin}/view.json`)).body))
      return keys.some((key) => FORECAST_KEYS.test(key))
    })
    return { route, 'json key': keys.map((key) => `/view.json ${key}`) }
  } finally {
    await view.stop()
  }
}

/** Returns no keys when the release does not have the command or its JSON output. */
async function outputKeys({ cli, env }: Context, args: readonly string[]): Promise<string[]> {
  const { code, stdout } = await cli.run([...args, '--output', 'json'], env)
  return code === 0 ? jsonKeys(JSON.parse(stdout)) : []
}

function hasCondition(
  scenario: Scenario,
  plan: 'patch' | 'broken',
  type: string,
  ...reasons: readonly string[]
): boolean {
  return (
    scenario
      .status(plan)
      .conditions?.some((found) => found.type === type && reasons.includes(found.reason ?? '')) ??
    false
  )
}

async function waitForNotifications(
  scenario: Scenario,
  controller: Running,
  events: readonly string[],
): Promise<void> {
  for (const event of events)
    await waitFor(`the webhook event ${event}`, controller, () =>
      scenario.notifications.some((body) => body.event === event),
    )
}

async function originOf(server: Running): Promise<string> {
  const port = (): string | undefined => captures(server.output.stderr, /^listens on (\d+)\n/gm)[0]
  await waitFor('the process to listen', server, () => port() !== undefined)
  return `http://127.0.0.1:${port()}`
}

async function waitFor(
  what: string,
  { output }: Running,
  isMet: () => boolean | Promise<boolean>,
): Promise<void> {
  const deadline = performance.now() + DEADLINE_MS
  while (!(await isMet())) {
    if (output.exited || performance.now() > deadline)
      throw new Error(
        `gave up waiting for ${what}. The process printed:\n${output.stdout.slice(-2000)}${output.stderr.slice(-2000)}`,
      )
    await sleep(POLL_MS)
  }
}

/** Runs `drover upgrade`, or the command that the first word names, in a sandbox on virtual time. */
import { afterEach } from '@jest/globals'
import type { Outside, Request, Response, Transport } from '../../../../src/base/process.ts'
import { formatError } from '../../../../src/cli/errors.ts'
import { outputFormat } from '../../../../src/cli/output.ts'
import { readRestartFlags, restartCluster } from '../../../../src/commands/restart/run.ts'
import { readRollbackFlags } from '../../../../src/commands/rollback/flags.ts'
import { rollback } from '../../../../src/commands/rollback/run.ts'
import { viewOf } from '../../../../src/inspect/view/build-view.ts'
import { observedNode } from '../../../../src/inspect/view/observed.ts'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import { readUpgradeFlags } from '../../../../src/commands/upgrade/flags.ts'
import { upgradeCluster } from '../../../../src/commands/upgrade/run.ts'
import { planView } from '../../../../src/controller/watch/views.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { createWorld, settingsFor, type World } from '../../../support/controller/harness.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { HOUR, MINUTE } from '../../../support/time.ts'

export const USER = 'operator'

export interface RunOptions {
  /** The address in the kubeconfig. */
  readonly server?: string
  /** The command runs on a terminal of 80 columns. */
  readonly isInteractive?: boolean
  /** Answers the question. Without it, the command must not ask. */
  readonly confirm?: () => Promise<boolean> | boolean
  /** Replaces the operator's requests. */
  readonly send?: (request: Request, send: () => Promise<Response>) => Promise<Response>
}

export interface Run {
  code: number | undefined
  out: string
  err: string
  /** Both outputs and the questions, in the order in which a terminal gets them. */
  shown: string
  interrupt(): void
  /** Lets time pass until the command has ended. */
  done(): Promise<Run>
}

export interface Cluster extends World {
  start(args: string, options?: RunOptions): Run
  run(args: string, options?: RunOptions): Promise<Run>
  /** The operator's writes that took effect, as `verb name`. */
  writes(): string[]
  versions(): string[]
  /** What `drover status` shows. */
  status(): string
  wait(until: () => boolean, ms?: number): Promise<boolean>
}

const worlds: World[] = []

afterEach(async () => {
  for (const world of worlds.splice(0)) await world.stop()
})

/** Has one server and two agents by default. */
export async function createCluster({
  installed = true,
  ...options
}: Parameters<typeof createWorld>[0] & { installed?: boolean } = {}): Promise<Cluster> {
  const world = await createWorld({
    ...options,
    cluster: { servers: 1, agents: 2, ...options.cluster },
  })
  if (installed) {
    world.controller()
    await world.sandbox.run(() => false, 5_000)
  }
  return withCommands(world)
}

/** The cluster is stopped after the test. */
export function withCommands(world: World): Cluster {
  worlds.push(world)
  const { sandbox } = world
  const start = (
    args: string,
    { confirm, send, server, isInteractive = false }: RunOptions = {},
  ): Run => {
    const words = args.split(' ')
    const named = (['rollback', 'restart'] as const).find((name) => name === words[0])
    const line = named === undefined ? lineOf('upgrade', words) : lineOf(named, words.slice(1))
    const stop = new AbortController()
    const process = sandbox.process('drover-cli', USER)
    const transport: Transport = {
      watch: (request, signal) => process.transport.watch(request, signal),
      send: (request, signal) =>
        (send ?? ((_, next) => next()))(request, () => process.transport.send(request, signal)),
    }
    const session = {
      ...line,
      process: { ...process, transport },
      settings: settingsFor(),
      output: outputFormat(line),
      cluster: 'prod',
      ...(server === undefined ? {} : { server }),
      command: 'drover --context prod',
      kubectl: 'kubectl --context prod',
      close: () => undefined,
    }
    const run: Run = {
      code: undefined,
      out: '',
      err: '',
      shown: '',
      interrupt: () => stop.abort(new Error('SIGINT received')),
      async done() {
        if (await sandbox.run(() => run.code !== undefined, HOUR)) return run
        throw new Error(`the command did not end:\n${run.out}${run.err}`)
      },
    }
    const writeTo = (output: 'out' | 'err') => (text: string) => {
      run[output] += text
      run.shown += text
    }
    const terminal = {
      stdout: { write: writeTo('out'), isTTY: isInteractive, columns: 80 },
      isInteractive,
      stderr: { write: writeTo('err') },
      env: {},
      async confirm(_signal: AbortSignal, question = 'Continue?') {
        if (confirm === undefined) throw new Error('unexpected question')
        run.shown += `${question} [y/N] `
        const isConfirmed = await confirm()
        run.shown += isConfirmed ? 'y\n' : 'n\n'
        return isConfirmed
      },
    }
    const commands = {
      upgrade: () =>
        upgradeCluster(session, readUpgradeFlags(line, isInteractive), terminal, stop.signal),
      rollback: () => rollback(session, readRollbackFlags(line), terminal, stop.signal),
      restart: () => restartCluster(session, readRestartFlags(line), terminal, stop.signal),
    }
    const running = commands[named ?? 'upgrade']()
    running.then(
      (code) => (run.code = code),
      (error: unknown) => {
        writeTo('err')(formatError(error))
        run.code = 1
      },
    )
    return run
  }
  return {
    ...world,
    start,
    run: (args, runOptions) => start(args, runOptions).done(),
    writes: () =>
      sandbox.history.flatMap(({ user, verb, ref, status, dryRun }) =>
        user === USER && status < 300 && !dryRun ? `${verb} ${ref.name}` : [],
      ),
    versions: () => [...new Set(world.nodes().map(({ status }) => status.nodeInfo.kubeletVersion))],
    status: () => statusOf(world),
    wait: (until, ms = HOUR) => sandbox.run(until, ms),
  }
}

function statusOf({ sandbox }: World): string {
  const all = (resource: string) => sandbox.server.peekAll(resource) as never[]
  const view = viewOf({
    settings: settingsFor(),
    plans: all('plans.upgrade.cattle.io').flatMap((raw) => planView(raw) ?? []),
    nodes: all('nodes').flatMap((raw) => observedNode(raw) ?? []),
    now: sandbox.clock.wall(),
    prefixes: { command: 'drover', kubectl: 'kubectl' },
  })
  return drawStatus(view, { width: 200, color: false }).join('\n')
}

/** A channel server that names `versions[NAME]` for the channel NAME. */
export const channels = (versions: Record<string, string>): Outside => ({
  async get(url) {
    const version = versions[url.split('/').at(-1) ?? '']
    return version === undefined
      ? { status: 404, statusLine: '404 Not Found', headers: {}, body: '' }
      : {
          status: 302,
          statusLine: '302 Found',
          headers: { location: `https://releases.example/releases/tag/${version}` },
          body: '',
        }
  },
  post: () => Promise.reject(new Error('unexpected POST')),
})

export const withMetadata = <T extends { metadata: object }>(object: T, metadata: object): T => ({
  ...object,
  metadata: { ...object.metadata, ...metadata },
})

export const policy = (spec: object) => rolloutPolicy(spec, 'rules')

/** The text without its line breaks. */
export const flat = (text: string): string => text.replaceAll(/\s+/g, ' ')

export const idle = (cluster: Cluster, minutes: number) =>
  cluster.wait(() => false, minutes * MINUTE)

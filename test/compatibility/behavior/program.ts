/**
 * Runs a checkout's controller and command lines in a sandbox, on virtual time. The bundle is the
 * whole program, except for its sockets, its clock and its process.
 */
import { EventEmitter } from 'node:events'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { Plugin } from 'esbuild'
import type { Clock } from '../../../src/base/clock.ts'
import { TransportError } from '../../../src/base/errors.ts'
import type { Json } from '../../../src/base/json.ts'
import type { Process, Transport } from '../../../src/base/process.ts'
import type { GROUPS } from '../../../src/commands/all-commands.ts'
import type { dispatch } from '../../../src/cli/dispatch.ts'
import type { runController } from '../../../src/controller/run.ts'
import type { parseSettings } from '../../../src/controller/setup/settings.ts'
import { root } from '../../support/root.ts'
import { importBundle } from '../import-bundle.ts'
import { pathIn } from '../release-paths.ts'

export interface CommandResult {
  readonly exitCode: number
  readonly stdout: string
  readonly stderr: string
}

export interface Program {
  runController(process: Process, env: Record<string, string>, signal: AbortSignal): Promise<void>
  /** Only one command can run at a time. */
  runCommand(process: Process, line: string, stdin: string): Promise<CommandResult>
}

interface Bundle {
  readonly host: { process: object; simulated?: Process }
  readonly systemClock: Clock
  readonly TransportError: typeof TransportError
  readonly GROUPS: typeof GROUPS
  readonly dispatch: typeof dispatch
  readonly runController: typeof runController
  readonly parseSettings: typeof parseSettings
}

const entryOf = (checkout: string): string => `
export { systemClock } from './src/base/clock.ts'
export { TransportError } from './src/base/errors.ts'
export { GROUPS } from '${pathIn(checkout, 'commands')}'
export { dispatch } from './src/cli/dispatch.ts'
export { runController } from './src/controller/run.ts'
export { parseSettings } from './src/controller/setup/settings.ts'
export const host = __host
`

const SOCKETS = `
export const createHttpsTransport = () => ({ ...__host.simulated.transport, close() {} })
export const createOutside = () => __host.simulated.outside
`

const withoutSockets: Plugin = {
  name: 'without-sockets',
  setup(build) {
    const filter = /kube.client.(https-transport|outside)\.ts$/
    build.onLoad({ filter }, () => ({ contents: SOCKETS }))
  },
}

const KUBECONFIG = join(root, 'test/compatibility/behavior/kubeconfig.yaml')

const CONTROLLER_ENV = {
  SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: 'system-upgrade',
  DROVER_SELF_CHECK: 'false',
}

/** @param checkout this repository, or a folder from `buildRelease` */
export async function loadProgram(checkout: string): Promise<Program> {
  const bundle = await importBundle<Bundle>(checkout, entryOf(checkout), {
    preamble: 'const __host = { process, random: () => __host.simulated?.random() ?? 0 };',
    define: {
      process: '__host.process',
      'globalThis.process': '__host.process',
      'Math.random': '__host.random',
    },
    plugins: [withoutSockets],
  })
  return {
    async runController(process, env, signal) {
      const { settings } = bundle.parseSettings({ ...CONTROLLER_ENV, ...env }, [])
      await bundle.runController(withOwnErrors(process, bundle), settings, signal)
    },
    runCommand: (process, line, stdin) => runCommand(bundle, process, line, stdin),
  }
}

class CapturedOutput extends EventEmitter {
  text = ''
  readonly write = (text: string): void => void (this.text += text)
}

async function runCommand(
  bundle: Bundle,
  simulated: Process,
  line: string,
  input: string,
): Promise<CommandResult> {
  const stdout = new CapturedOutput()
  const stderr = new CapturedOutput()
  const stdin = Readable.from([Buffer.from(input)])
  const own = { stdin, stdout, stderr, env: { KUBECONFIG }, argv: ['node', 'drover'] }
  bundle.host.process = Object.setPrototypeOf(own, process) as object
  bundle.host.simulated = withOwnErrors(simulated, bundle)
  Object.assign(bundle.systemClock, simulated.clock)
  const exit = new AbortController()
  const exitCode = await bundle.dispatch(
    line.split(' '),
    { groups: bundle.GROUPS, byDefault: 'help', out: stdout.write, err: stderr.write },
    exit.signal,
  )
  exit.abort()
  return { exitCode, stdout: stdout.text, stderr: stderr.text }
}

/** The bundle has its own error classes, and would not recognize those of the sandbox. */
function withOwnErrors(process: Process, bundle: Bundle): Process {
  function rethrow(error: unknown): never {
    if (!(error instanceof TransportError)) throw error
    const code = error.code as ConstructorParameters<typeof TransportError>[0]
    throw new bundle.TransportError(code, error.message)
  }
  async function* eventsOf(events: AsyncIterable<Json>): AsyncIterable<Json> {
    try {
      yield* events
    } catch (error) {
      rethrow(error)
    }
  }
  const transport: Transport = {
    send: (request, signal) => process.transport.send(request, signal).catch(rethrow),
    async watch(request, signal) {
      const response = await process.transport.watch(request, signal).catch(rethrow)
      return { ...response, events: eventsOf(response.events) }
    },
  }
  return { ...process, transport }
}

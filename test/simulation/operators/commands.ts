/** Runs Drover's real commands in this process, on the cluster's virtual time. */
import { DroverError } from '../../../src/base/errors.ts'
import { formatError } from '../../../src/cli/errors.ts'
import type { Terminal } from '../../../src/cli/terminal/terminal.ts'
import { nodeRetry } from '../../../src/commands/retry/retry-node.ts'
import { readRollbackFlags } from '../../../src/commands/rollback/flags.ts'
import { rollback } from '../../../src/commands/rollback/run.ts'
import { actionOperation, performInSession } from '../../../src/commands/shared/actions/perform.ts'
import { readUpgradeFlags } from '../../../src/commands/upgrade/flags.ts'
import { upgradeCluster } from '../../../src/commands/upgrade/run.ts'
import { lineOf } from '../../support/cli/line.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { ACTIONS } from '../../support/operations/actions.ts'
import type { OperatedCluster } from './cluster.ts'

const USER = 'operator'
const LIMIT_MS = 3_600_000
/** The watch would wait for a machine that is off for hours. */
const WATCH_FLAGS = ['--timeout', '8m']

export interface OperatorCommand {
  readonly verb: 'upgrade' | 'rollback' | 'retry' | 'pause' | 'abort' | 'resume'
  readonly args: readonly string[]
}

/** The keys of the JSON output that the invariants read. */
interface Reply {
  readonly outcome?: string
  readonly message?: string
  readonly version?: string
  readonly from?: string
  readonly restore?: {
    readonly server: string
    readonly backup?: string
    readonly final?: boolean
    readonly steps: readonly {
      readonly commands: readonly {
        readonly machines?: readonly string[]
        readonly command: string
      }[]
    }[]
  }
}

export interface FinishedCommand extends OperatorCommand {
  readonly code: number
  readonly reply: Reply
  /** The result or the error, without the preview and the watch. */
  readonly message: string
  /** Everything but the JSON. */
  readonly screen: string
  readonly hasWritten: boolean
  /** How many binaries had changed when the command began. */
  readonly changesBefore: number
}

export const typedAs = ({ verb, args }: OperatorCommand): string =>
  ['drover', verb, ...args].join(' ')

export async function runOperatorCommand(
  { sandbox, ledger }: OperatedCluster,
  command: OperatorCommand,
): Promise<FinishedCommand> {
  let json = ''
  let screen = ''
  let refusal: string | undefined
  const terminal: Terminal = {
    stdout: { write: (text: string) => (json += text) },
    stderr: { write: (text: string) => (screen += text) },
    env: {},
    isInteractive: false,
    confirm: () => Promise.reject(new Error('the command asks despite --yes')),
  }
  const changesBefore = ledger.changes.length
  const writesBefore = sandbox.history.length
  const exit = new AbortController()
  const running = start(sandbox, command, terminal, exit.signal).catch((error: unknown) => {
    if (!(error instanceof DroverError)) throw error
    refusal = formatError(error)
    screen += refusal
    return 1
  })
  const code = await sandbox.finish(running, LIMIT_MS)
  exit.abort()
  const reply: Reply = json === '' ? {} : JSON.parse(json)
  const hasWritten = sandbox.history
    .slice(writesBefore)
    .some(({ user, status, dryRun }) => user === USER && status < 300 && !dryRun)
  const message = refusal ?? reply.message ?? screen
  return { ...command, code, reply, message, screen, hasWritten, changesBefore }
}

async function start(
  sandbox: OperatedCluster['sandbox'],
  { verb, args }: OperatorCommand,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const watches = (verb === 'upgrade' || verb === 'rollback') && !args.includes('--no-wait')
  const line = lineOf(verb, [...args, '--yes', '-o', 'json', ...(watches ? WATCH_FLAGS : [])])
  const session = {
    ...line,
    process: sandbox.process('drover-cli', USER),
    settings: settingsFor(),
    output: 'json' as const,
    cluster: 'prod',
    command: 'drover',
    kubectl: 'kubectl',
    close: () => undefined,
  }
  if (verb === 'upgrade')
    return upgradeCluster(session, readUpgradeFlags(line, false), terminal, signal)
  if (verb === 'rollback') return rollback(session, readRollbackFlags(line), terminal, signal)
  const operation = line.lists['node'] ? nodeRetry(line) : actionOperation(ACTIONS[verb], line)
  return performInSession(session, operation, terminal, signal)
}

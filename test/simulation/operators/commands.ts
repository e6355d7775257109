/** Runs Drover's real commands in this process, on the cluster's virtual time. */
import { OPERATOR, type OperatedCluster } from './cluster.ts'

const WATCHING_VERBS = ['upgrade', 'rollback', 'restart']
/** The watch would wait for a machine that is off for hours. */
const WATCH_FLAGS = ['--timeout', '12m']
const ERROR = /^error: .*/ms
/** Only an exception that nobody has expected lacks one. */
const ERROR_CODE = / \([A-Z]\w+\)/

export interface OperatorCommand {
  readonly verb: 'upgrade' | 'rollback' | 'restart' | 'retry' | 'pause' | 'abort' | 'resume'
  readonly args: readonly string[]
}

/** The keys of the JSON output that the invariants read. */
interface Reply {
  readonly outcome?: string
  readonly message?: string
  readonly version?: string
  readonly from?: string
  readonly nodes?: readonly string[]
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
  { sandbox, ledger, drover }: OperatedCluster,
  command: OperatorCommand,
): Promise<FinishedCommand> {
  const watches = WATCHING_VERBS.includes(command.verb) && !command.args.includes('--no-wait')
  const words = [
    command.verb,
    ...command.args,
    '--yes',
    '-o',
    'json',
    ...(watches ? WATCH_FLAGS : []),
  ]
  const changesBefore = ledger.changes.length
  const writesBefore = sandbox.history.length
  const { exitCode: code, stdout: json, stderr: screen } = await drover(words.join(' '))
  const refusal = json === '' ? ERROR.exec(screen)?.[0] : undefined
  if (refusal !== undefined && !ERROR_CODE.test(refusal)) throw new Error(refusal)
  const reply: Reply = json === '' ? {} : JSON.parse(json)
  const hasWritten = sandbox.history
    .slice(writesBefore)
    .some(({ user, status, dryRun }) => user === OPERATOR && status < 300 && !dryRun)
  const message = reply.message ?? refusal ?? screen
  return { ...command, code, reply, message, screen, hasWritten, changesBefore }
}

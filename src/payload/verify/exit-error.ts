/** Recognizes the line with which a Kubernetes component or etcd exits. */
import { shortenCause } from '../../base/log-excerpt.ts'
import { parseLogLine, statementOf } from '../../base/log-line.ts'
import { withoutRuntimePrefix } from '../find/static-pods.ts'

const MAX_QUOTE = 200

/**
 * How these programs begin such a line. Exits can start a rollback, so other fatal lines do not
 * count: they may be a plugin's or a probe's output, or Go's `fatal error: out of memory`.
 */
const OWN_ENTRY = /^(?:[EF]\d{4} |\{"(?:ts|level)":|Error: |panic: )/

/** Messages below the level `fatal` after which the program exits. */
const LAST_WORDS: ReadonlySet<string> = new Set([
  // `Run` and `initializeRuntimeDependentModules` in pkg/kubelet/kubelet.go.
  'Failed to start ContainerManager',
  'Failed to start cAdvisor',
  'Failed to initialize internal modules',
  // etcd, `startEtcdOrProxyV2` in server/etcdmain/etcd.go.
  'failed to verify flags',
])

/** These depend only on the program and its arguments, so every start ends the same way. */
export const REJECTED_OPTION =
  'unknown (shorthand )?flag|unrecognized feature gate|invalid argument .+ for .+ flag'

export function exitErrorIn(line: string): string | undefined {
  const own = withoutRuntimePrefix(line)
  if (!OWN_ENTRY.test(own)) return undefined
  const parsed = parseLogLine(own)
  // Only the next lines have the error, which may be one that passes.
  if (parsed.error === '<') return undefined
  // Kubernetes, `Run` in component-base/cli, writes this, or "Error: " before its logging is set up.
  if (parsed.message === 'command failed') return parsed.error
  const isLast = parsed.level === 'fatal' || LAST_WORDS.has(parsed.message)
  return isLast ? statementOf(parsed).replace(/^Error: /, '') : undefined
}

/** The kubelet appends this to each error in its configuration (cmd/kubelet/app/server.go). */
const EMPTY_PATH = /, path: &TypeMeta\{[^}]*\}$/

export const quoteExitError = (error: string): string =>
  shortenCause(error.replace(EMPTY_PATH, ''), MAX_QUOTE)

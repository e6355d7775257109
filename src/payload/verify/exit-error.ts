/** Recognizes the line with which a Kubernetes component or etcd exits. */
import { shortenLine } from '../../base/log-excerpt.ts'

const MAX_ERROR = 200

/** The first group is the error, without the time. */
const LAST_WORDS: readonly RegExp[] = [
  // Kubernetes, `Run` in component-base/cli.
  /^Error: (.*)/,
  /^E\d{4} [^\]]*\] "command failed" err="(.*)"/,
  // klog's Fatal.
  /^F\d{4} [^\]]*\] (.*)/,
  /^(panic: .*)/,
  // etcd: Go's package flag, and zap.
  /^(flag provided but not defined: .*)/,
  /^\{"level":"(?:fatal|panic)".*?"msg":(.*?)(?:,"stacktrace":|\}$)/,
]

/** These depend only on the program and its arguments, so every start ends the same way. */
export const REJECTED_OPTION =
  'unknown (shorthand )?flag|unrecognized feature gate|invalid argument .+ for .+ flag'

/** What the container runtime puts before each line. */
const RUNTIME_PREFIX = /^\S+ std(?:out|err) [FP] /

export function exitErrorIn(line: string): string | undefined {
  const own = line.replace(RUNTIME_PREFIX, '')
  const [error] = LAST_WORDS.flatMap((pattern) => pattern.exec(own)?.[1] ?? [])
  return error === undefined ? undefined : shortenLine(error, MAX_ERROR)
}

/** Recognizes the line with which a Kubernetes component or etcd exits. */
import { shortenLine } from '../../base/log-excerpt.ts'
import { withoutRuntimePrefix } from '../find/static-pods.ts'

const MAX_QUOTE = 200

/** The first group is the error, without the time. */
const LAST_WORDS: readonly RegExp[] = [
  // Kubernetes, `Run` in component-base/cli, with both values of --logging-format.
  /^Error: (.*)/,
  /^E\d{4} [^\]]*\] "command failed" err="(.*)"/,
  /^\{"ts":.*"msg":"command failed","err":"(.*)"/,
  // `Run` and `initializeRuntimeDependentModules` in pkg/kubelet/kubelet.go.
  /^E\d{4} [^\]]*\] ("Failed to (?:start ContainerManager|start cAdvisor|initialize internal modules)".*)/,
  // klog's Fatal.
  /^F\d{4} [^\]]*\] (.*)/,
  /^(panic: .*)/,
  // etcd, `startEtcdOrProxyV2` in server/etcdmain/etcd.go.
  /^\{"level":"(?:fatal|panic)".*?"msg":(.*?)(?:,"stacktrace":|\}$)/,
  /^\{"level":"warn".*?"msg":("failed to verify flags".*)\}$/,
]

/** These depend only on the program and its arguments, so every start ends the same way. */
export const REJECTED_OPTION =
  'unknown (shorthand )?flag|unrecognized feature gate|invalid argument .+ for .+ flag'

export function exitErrorIn(line: string): string | undefined {
  const own = withoutRuntimePrefix(line)
  return LAST_WORDS.flatMap((pattern) => pattern.exec(own)?.[1] ?? []).at(0)
}

export const quoteExitError = (error: string): string => shortenLine(error, MAX_QUOTE)

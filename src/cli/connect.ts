/**
 * Connects a command to the cluster that its flags and environment select.
 */
import type { Prefixes } from '../api/reasons/advice.ts'
import { systemClock } from '../base/clock.ts'
import { silentLog } from '../base/log.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import { parseSettings } from '../controller/public/settings.ts'
import { createClient } from '../kube/client/client.ts'
import { connect, kubeconfigFiles } from '../kube/client/config.ts'
import { inClusterAccess } from '../kube/client/in-cluster.ts'
import { isFolder } from '../kube/client/kubeconfig-folder.ts'
import { createOutside } from '../kube/client/outside.ts'
import { type CommandLine, UsageError } from './command-line.ts'
import { isPlugin, prefixesOf } from './command-prefix.ts'
import { DEFAULT_NAMESPACE, findNamespace } from './find-namespace.ts'
import type { Flag } from './flag.ts'
import { type OutputFormat, outputFormat } from './output.ts'
import type { CommonFlag } from './shared-flags.ts'
import { isSimulatedCluster, withSimulatedChannels } from './simulated-channels.ts'

export interface Session<Known extends Flag = CommonFlag> extends CommandLine<Known>, Prefixes {
  readonly process: Process
  /** The name of the kubeconfig's context. Undefined without a kubeconfig. */
  readonly cluster: string | undefined
  /** The URL of the API server. A simulated cluster has none. */
  readonly server?: string
  readonly settings: Settings
  readonly output: OutputFormat
  close(): void
}

/** The settings that a command's flags and environment give. */
export const settingsOf = ({ values }: CommandLine, namespace = DEFAULT_NAMESPACE): Settings => {
  const { env } = globalThis.process
  const name = values['name'] ?? env['SYSTEM_UPGRADE_CONTROLLER_NAME']
  const { settings } = parseSettings(
    { ...env, SYSTEM_UPGRADE_CONTROLLER_NAME: name },
    [],
    namespace,
  )
  return { ...settings, namespace: values['namespace'] ?? settings.namespace }
}

/** The namespace that the flags or the environment name. */
export const namespaceIn = ({ values }: CommandLine): string | undefined =>
  values['namespace'] ??
  (globalThis.process.env['SYSTEM_UPGRADE_CONTROLLER_NAMESPACE'] || undefined)

/** The files and folders that the flags or the environment name. */
export const kubeconfigPathsOf = (line: CommandLine): readonly string[] =>
  kubeconfigFiles(
    (line.values['kubeconfig'] ?? settingsOf(line).kubeConfig) || undefined,
    globalThis.process.env,
  )

interface SessionOptions {
  /** Credential plugins get this long, and can neither prompt nor print. */
  readonly pluginMs?: number
  /** Look for the controller's namespace in the cluster, unless one is named. */
  readonly search?: boolean
}

/** @throws UsageError when a common flag is invalid, or what `connect` and the search throw */
export async function openSession(
  line: CommandLine,
  signal: AbortSignal,
  options: SessionOptions = {},
): Promise<Session> {
  const { values, lists } = line
  // An invalid format is reported before anything is read.
  outputFormat(line)
  if (new Set(lists['context']).size > 1)
    throw new UsageError('flag --context can be given only once for this command')
  if (lists['context'] !== undefined && (await isFleet(line)))
    throw new UsageError(
      'this command takes one cluster, so --context cannot be a list or a pattern',
    )
  // An unset shell variable must not select the default cluster.
  if (values['context'] === '') throw new UsageError('flag --context needs a value')
  const paths = kubeconfigPathsOf(line)
  if (!usesKubeconfig(line) || (paths.length === 1 && !paths.some(isFolder)))
    return openContext(line, undefined, signal, options)
  const { lineFor, selectedContext } = await import('./contexts.ts')
  const known = selectedContext(line, paths)
  return openContext(known ? lineFor(line, known, paths) : line, known?.name, signal, options)
}

/** Unless the flags name a kubeconfig, the controller's pod and an API server's URL come first. */
function usesKubeconfig(line: CommandLine): boolean {
  const { kubeConfig, masterURL, nodeName } = settingsOf(line)
  const isNamed = (line.values['kubeconfig'] ?? kubeConfig) || line.values['context']
  return Boolean(isNamed) || (!masterURL && nodeName === undefined)
}

/**
 * Connects as kubectl would with these flags.
 * @param shownName for the cluster, instead of the context's name
 */
export async function openContext(
  line: CommandLine,
  shownName: string | undefined,
  signal: AbortSignal,
  { pluginMs, search = true }: SessionOptions,
): Promise<Session> {
  const { values } = line
  const output = outputFormat(line)
  const { env } = globalThis.process
  const { kubeConfig, masterURL, nodeName, name } = settingsOf(line)
  const { transport, context, server } = await connect({
    clock: systemClock,
    log: silentLog,
    env,
    kubeConfig: values['kubeconfig'] ?? kubeConfig,
    context: values['context'],
    masterURL,
    // Only the controller's pod has a node name. There, as with `kubectl drover`, a command must
    // reach the same cluster as the controller.
    preferServiceAccount: nodeName !== undefined,
    ...(pluginMs === undefined ? { terminal: globalThis.process } : { pluginMs }),
    qps: 50,
    burst: 100,
    resendMs: 5_000,
  })
  const outside = createOutside({ clock: systemClock, log: silentLog, env })
  const process = {
    name: 'drover-cli',
    clock: systemClock,
    random: Math.random,
    transport,
    outside: isSimulatedCluster(context, server)
      ? withSimulatedChannels(outside, transport)
      : outside,
    log: silentLog,
  }
  const namespace =
    namespaceIn(line) ??
    // The pod's namespace means nothing in the cluster of a kubeconfig.
    (context === undefined ? inClusterAccess(env, systemClock)?.namespace : undefined) ??
    (search ? await findNamespace(createClient(process, { signal }), name) : undefined)
  const settings = settingsOf(line, namespace)
  return {
    ...line,
    ...prefixesOf(line, settings, isPlugin()),
    output,
    cluster: context === undefined ? undefined : (shownName ?? context),
    server,
    settings,
    process,
    close: () => transport.close(),
  }
}

/** Whether the command is for several clusters. The code that tells is loaded only if it may be. */
export async function isFleet(line: CommandLine): Promise<boolean> {
  const paths = kubeconfigPathsOf(line)
  const contexts = line.lists['context'] ?? []
  const mayBe =
    contexts.some((value, index) => index > 0 || /[*?,]/.test(value)) ||
    (usesKubeconfig(line) && paths.some(isFolder))
  return mayBe && (await import('./contexts.ts')).namesSeveral(line, paths)
}

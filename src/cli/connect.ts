/**
 * What the commands for operators share: flags for cluster and namespace, and a Process that is
 * connected to the cluster.
 */
import { systemClock } from '../base/clock.ts'
import { silentLog } from '../base/log.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import { parseSettings } from '../controller/setup/settings.ts'
import { connect } from '../kube/client/config.ts'
import { inClusterAccess } from '../kube/client/in-cluster.ts'
import { createOutside } from '../kube/client/outside.ts'
import { readCommandLine } from './command-line.ts'

export const CONNECTION_FLAGS = `  --namespace NS     namespace of the Plans; default system-upgrade, or the pod's with its service account
  --name NAME        the controller's name; default system-upgrade-controller
  --kubeconfig FILE  default: KUBECONFIG, ~/.kube/config or the pod's service account
`

/** The names of `CONNECTION_FLAGS`. Each takes a value. */
export const CONNECTION_TEXTS = ['namespace', 'name', 'kubeconfig']

export interface Session {
  readonly process: Process
  /** How the user calls the cluster: the kubeconfig's context. Undefined without a kubeconfig. */
  readonly cluster: string | undefined
  readonly settings: Settings
  readonly positionals: readonly string[]
  readonly flags: Readonly<Record<string, boolean | undefined>>
  readonly texts: Readonly<Record<string, string | undefined>>
  close(): void
}

/**
 * @param ownFlags flags of the command without a value
 * @param ownTexts flags of the command with a value
 * @throws DroverError `Usage` when the command line is invalid, or what `connect` throws
 */
export async function openSession(
  argv: readonly string[],
  ownFlags: readonly string[] = [],
  ownTexts: readonly string[] = [],
): Promise<Session> {
  const { positionals, texts, flags } = readCommandLine(
    argv,
    [...CONNECTION_TEXTS, ...ownTexts],
    ownFlags,
  )
  const { env } = globalThis.process
  const variables = {
    ...env,
    SYSTEM_UPGRADE_CONTROLLER_NAME: texts['name'] ?? env['SYSTEM_UPGRADE_CONTROLLER_NAME'],
  }
  const settingsWith = (defaultNamespace = 'system-upgrade'): Settings =>
    parseSettings(variables, [], defaultNamespace).settings
  const { kubeConfig, masterURL, nodeName } = settingsWith()
  const { transport, context } = await connect({
    clock: systemClock,
    log: silentLog,
    env,
    kubeConfig: texts['kubeconfig'] ?? kubeConfig,
    masterURL,
    // Only the controller's pod has a node name. There, as with `kubectl drover`, a command must
    // reach the same cluster as the controller.
    preferServiceAccount: nodeName !== undefined,
    terminal: globalThis.process,
    qps: 50,
    burst: 100,
    resendMs: 5_000,
  })
  // The pod's namespace means nothing in the cluster of a kubeconfig.
  const settings = settingsWith(
    context === undefined ? inClusterAccess(env, systemClock)?.namespace : undefined,
  )
  return {
    cluster: context,
    settings: { ...settings, namespace: texts['namespace'] ?? settings.namespace },
    process: {
      name: 'drover-cli',
      clock: systemClock,
      random: Math.random,
      transport,
      outside: createOutside({ clock: systemClock, log: silentLog, env }),
      log: silentLog,
    },
    positionals,
    flags,
    texts,
    close: () => transport.close(),
  }
}

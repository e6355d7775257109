import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { delimiter, join } from 'node:path'
import type { Clock } from '../../base/clock.ts'
import { DroverError } from '../../base/errors.ts'
import type { Log } from '../../base/log.ts'
import type { PluginTerminal } from './exec-plugin.ts'
import {
  createHttpsTransport,
  type HttpsTransport,
  type HttpsTransportOptions,
} from './https-transport.ts'
import { type Access, inClusterAccess } from './in-cluster.ts'
import { type Env, proxyFor } from './proxy.ts'
import { systemAuthorities } from './trust.ts'

export interface ConfigOptions
  extends Pick<HttpsTransportOptions, 'userAgent' | 'qps' | 'burst' | 'observe' | 'resendMs'> {
  readonly clock: Clock
  readonly log: Log
  readonly env: Env
  /** `--kubeconfig`: one file or a list of files. */
  readonly kubeConfig?: string | undefined
  /** `--context`: used instead of the kubeconfig's current context. */
  readonly context?: string | undefined
  /**
   * `--master`: URL of the API server, which overrides that of a kubeconfig.
   * Without a kubeconfig no credentials are used, as for `kubectl proxy`.
   */
  readonly masterURL?: string | undefined
  /** Directory where the service account is mounted. Default: the well-known path. */
  readonly serviceAccount?: string
  /**
   * In a pod, ignore KUBECONFIG and ~/.kube/config, as SUC does. Default: they take precedence over
   * the service account, as in kubectl.
   */
  readonly preferServiceAccount?: boolean
  /** For the prompts of credential plugins. */
  readonly terminal?: PluginTerminal
  readonly pluginMs?: number
}

export interface Connection {
  readonly transport: HttpsTransport
  readonly server: string
  /** The kubeconfig's context, unless another server was named. */
  readonly context: string | undefined
  /** The namespace of the service account or of the kubeconfig's context. */
  readonly namespace: string | undefined
}

/**
 * Connects with the first that applies: `--kubeconfig`, `--master` alone, KUBECONFIG
 * or ~/.kube/config, the pod's service account. `preferServiceAccount` swaps the last two.
 */
export async function connect(options: ConfigOptions): Promise<Connection> {
  const access = await findAccess(options)
  const hasMasterURL = options.masterURL !== undefined && options.masterURL !== ''
  const server = hasMasterURL ? options.masterURL : access.server
  const { clock, log, userAgent, qps, burst, observe, resendMs } = options
  const proxy = proxyOf(access, server, options.env)
  const transport = createHttpsTransport({
    server,
    clock,
    log,
    tls: access.tls,
    ...(proxy === undefined ? {} : { proxy }),
    ...(access.token === undefined ? {} : { token: access.token }),
    ...(access.headers === undefined ? {} : { headers: access.headers }),
    ...(userAgent === undefined ? {} : { userAgent }),
    ...(qps === undefined ? {} : { qps }),
    ...(burst === undefined ? {} : { burst }),
    ...(observe === undefined ? {} : { observe }),
    ...(resendMs === undefined ? {} : { resendMs }),
  })
  return {
    transport,
    server,
    context: hasMasterURL ? undefined : access.context,
    namespace: access.namespace,
  }
}

async function findAccess(options: ConfigOptions): Promise<Access> {
  const {
    clock,
    env,
    kubeConfig,
    masterURL,
    serviceAccount,
    preferServiceAccount = false,
  } = options
  const named = kubeConfig !== undefined && kubeConfig !== ''
  const chosen = named || options.context !== undefined
  if (!chosen && masterURL !== undefined && masterURL !== '') {
    const ca = await systemAuthorities(masterURL, env)
    const anonymous = ca === undefined ? {} : { ca }
    return { server: masterURL, tls: () => anonymous }
  }
  const pod = chosen ? undefined : inClusterAccess(env, clock, serviceAccount)
  if (pod !== undefined && preferServiceAccount) return pod
  const files = kubeconfigFiles(named ? kubeConfig : undefined, env)
  const present = files.filter((file) => existsSync(file))
  if (present.length === 0) {
    if (pod !== undefined) return pod
    const problem = named
      ? `kubeconfig ${files.join(', ')} does not exist`
      : chosen
        ? `cannot use context ${JSON.stringify(options.context)}: ${files.join(', ')} does not exist`
        : `cannot find a cluster: not running in a pod, and ${files.join(', ')} does not exist`
    throw new DroverError('Kubeconfig', `${problem}; set KUBECONFIG or --kubeconfig`, {
      retry: 'never',
    })
  }
  // Imported only here, so that a controller in a pod does not load a YAML parser.
  const { selectsCluster } = await import('./kubeconfig-file.ts')
  if (pod !== undefined && !selectsCluster(present)) return pod
  const { kubeconfigAccess } = await import('./kubeconfig.ts')
  return kubeconfigAccess(present, options, options.context)
}

/** The kubeconfig files to read: those given, else those in KUBECONFIG, else ~/.kube/config. */
export function kubeconfigFiles(explicit: string | undefined, env: Env): readonly string[] {
  const named = explicit ?? env['KUBECONFIG'] ?? ''
  const files = named.split(delimiter).filter((file) => file !== '')
  return files.length > 0 ? files : [join(env['HOME'] ?? homedir(), '.kube', 'config')]
}

function proxyOf(access: Access, server: string, env: Env): URL | undefined {
  if (access.proxy !== undefined) return new URL(access.proxy)
  // A pod's HTTPS_PROXY is meant for channels and webhooks, and its NO_PROXY often lacks the
  // address of the Service `kubernetes`.
  return access.isInCluster ? undefined : proxyFor(new URL(server), env)
}

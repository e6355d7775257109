/**
 * The `auth-provider` of a kubeconfig, such as `oidc`. The official client runs it, and is loaded
 * only when needed because of its size.
 */
import type { Credential } from './credential-plugin.ts'
import type { PluginHost } from './exec-plugin.ts'
import type { KubeconfigUser } from './kubeconfig-file.ts'

/** The official client does not say when a token expires, but returns a cached one until then. */
const RECHECK_MS = 60_000
const TIMEOUT_MS = 60_000

/**
 * `read` returns the user from the current kubeconfig, in which kubectl may have stored a newer
 * token.
 */
export async function createAuthProvider(
  read: () => KubeconfigUser | undefined,
  { clock, pluginMs = TIMEOUT_MS }: PluginHost,
): Promise<(wasRefused: boolean) => Promise<Credential>> {
  const { KubeConfig } = await import('./official-kubeconfig.ts')
  const load = (): InstanceType<typeof KubeConfig> => {
    const config = new KubeConfig()
    // The official client needs a cluster to build an agent. That agent is not used.
    const cluster = { name: 'unused', server: 'https://unused.invalid', skipTLSVerify: false }
    config.loadFromClusterAndUser(cluster, {
      name: 'user',
      authProvider: read()?.['auth-provider'],
    })
    return config
  }
  let config = load()

  return async (wasRefused) => {
    // A new configuration has an empty cache; the old one would return the refused credential until
    // it expires.
    if (wasRefused) config = load()
    const options: { cert?: unknown; key?: unknown; headers?: Record<string, unknown> } = {}
    const timer = new AbortController()
    const late = clock.sleep(pluginMs, timer.signal).then(() => {
      throw new Error(`the kubeconfig's auth-provider did not respond within ${pluginMs / 1000} s`)
    })
    await Promise.race([config.applyToHTTPSOptions(options), late]).finally(() => timer.abort())
    const { cert, key, headers } = options
    const authorization = headers?.['Authorization']
    const token =
      typeof authorization === 'string' ? authorization.replace(/^Bearer /, '') : undefined
    const certificate =
      typeof cert === 'string' && typeof key === 'string' ? { cert, key } : undefined
    if (token === undefined && certificate === undefined) {
      throw new Error(
        `auth-provider ${JSON.stringify(read()?.['auth-provider']?.name)} is not supported or has no valid token`,
      )
    }
    return { token, certificate, expiresAt: clock.wall() + RECHECK_MS }
  }
}

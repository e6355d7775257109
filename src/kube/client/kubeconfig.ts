/** Turns the current context of a kubeconfig into TLS settings and credentials. */
import { readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { Clock } from '../../base/clock.ts'
import { DroverError, messageOf } from '../../base/errors.ts'
import { createAuthProvider } from './auth-provider.ts'
import { type CredentialPlugin, createCredentialPlugin } from './credential-plugin.ts'
import { mayPrompt, type PluginHost, runExecPlugin } from './exec-plugin.ts'
import type { TlsMaterial } from './https-transport.ts'
import type { Access } from './in-cluster.ts'
import {
  type CurrentContext,
  type KubeconfigCluster,
  type KubeconfigUser,
  readKubeconfig,
} from './kubeconfig-file.ts'
import { createTokenSource } from './token-source.ts'
import { secureContextOf, systemAuthorities } from './trust.ts'
import { watchedFiles } from './watched-files.ts'

/**
 * Returns the server and credentials of the named or the current context; the files must exist.
 * Throws a DroverError `Kubeconfig` that names the file and the field.
 */
export async function kubeconfigAccess(
  files: readonly string[],
  host: PluginHost,
  contextName?: string,
): Promise<Access> {
  const context = readKubeconfig(files, contextName)
  const { name, cluster, user, namespace } = context
  const tls = watchedMaterial(
    context,
    authorityOf(cluster) === undefined
      ? await systemAuthorities(cluster.server, host.env)
      : undefined,
  )
  const plugin = await startPlugin(files, context, host)
  const token = plugin === undefined ? tokenOf(user, host.clock) : plugin.token
  const proxy = cluster['proxy-url']
  return {
    context: name,
    server: cluster.server.replace(/\/$/, ''),
    // A plugin may supply a client certificate instead of a token.
    tls: () => plugin?.withCertificate(tls()) ?? tls(),
    headers: { ...basicAuthorizationOf(user), ...impersonationOf(user) },
    ...(token === undefined ? {} : { token }),
    ...(proxy === undefined ? {} : { proxy }),
    ...(namespace === undefined ? {} : { namespace }),
  }
}

/**
 * Runs the plugin before the first request, so that a login does not count against that request's
 * deadline.
 */
async function startPlugin(
  files: readonly string[],
  { name, cluster, user }: CurrentContext,
  host: PluginHost,
): Promise<CredentialPlugin | undefined> {
  // As in kubectl, other credentials take precedence over an exec plugin.
  const exec = user === undefined || hasStaticCredential(user) ? undefined : user.exec
  if (!exec && !user?.['auth-provider']) return undefined
  const fetch = exec
    ? () => runExecPlugin(exec, cluster, authorityOf(cluster), host)
    : await createAuthProvider(() => readKubeconfig(files, name).user, host)
  const plugin = createCredentialPlugin(fetch, host.clock)
  try {
    await plugin.token()
  } catch (error) {
    // Requests are retried, and would prompt the user again after a failed or canceled login. Other
    // failures may be temporary.
    if (host.pluginMs !== undefined || (exec && mayPrompt(exec, host)))
      throw new DroverError('Kubeconfig', messageOf(error), { retry: 'never', cause: error })
  }
  return plugin
}

const hasStaticCredential = (user: KubeconfigUser): boolean =>
  (user.token ??
    user.tokenFile ??
    user.username ??
    user['client-certificate'] ??
    user['client-certificate-data']) !== undefined

/**
 * Certificates in files of their own are read again when they are rotated. `systemCa` is used if
 * the cluster names no authority.
 */
function watchedMaterial(
  { cluster, user }: CurrentContext,
  systemCa: string | undefined,
): () => TlsMaterial {
  const files = [
    cluster['certificate-authority'],
    user?.['client-certificate'],
    user?.['client-key'],
  ].filter((file) => file !== undefined)
  const read = (): TlsMaterial => material(cluster, user, systemCa)
  return watchedFiles(files, read(), read)
}

function material(
  cluster: KubeconfigCluster,
  user: KubeconfigUser | undefined,
  systemCa: string | undefined,
): TlsMaterial {
  const ca = authorityOf(cluster) ?? systemCa
  const cert = pem(
    'client-certificate',
    user?.['client-certificate'],
    user?.['client-certificate-data'],
  )
  const key = pem('client-key', user?.['client-key'], user?.['client-key-data'])
  if (cert !== undefined) requireMatchingKey(cert, key)
  const servername = cluster['tls-server-name']
  return {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(servername === undefined ? {} : { servername }),
    ...(cluster['insecure-skip-tls-verify'] ? { rejectUnauthorized: false } : {}),
  }
}

/** A rotation replaces the two files one after the other, so they may not match for a moment. */
function requireMatchingKey(cert: string, key: string | undefined): void {
  try {
    if (!cert || !key) throw new Error('the certificate and the key must both be set and not empty')
    secureContextOf({ cert, key })
  } catch (error) {
    throw new DroverError(
      'Kubeconfig',
      `invalid client-certificate or client-key in the kubeconfig: ${messageOf(error)}`,
      { retry: 'never', cause: error },
    )
  }
}

const authorityOf = (cluster: KubeconfigCluster): string | undefined =>
  pem(
    'certificate-authority',
    cluster['certificate-authority'],
    cluster['certificate-authority-data'],
  )

/** Inline data takes precedence over a file, as in kubectl. */
function pem(
  field: string,
  file: string | undefined,
  data: string | undefined,
): string | undefined {
  if (data !== undefined) return Buffer.from(data, 'base64').toString('utf8')
  if (file === undefined) return undefined
  try {
    return readFileSync(file, 'utf8')
  } catch (error) {
    throw new DroverError(
      'Kubeconfig',
      `cannot read the kubeconfig's ${field} file: ${messageOf(error)}`,
      {
        retry: 'never',
        cause: error,
      },
    )
  }
}

function tokenOf(user: KubeconfigUser | undefined, clock: Clock): Access['token'] {
  const { tokenFile, token } = user ?? {}
  if (tokenFile === undefined) return token === undefined ? undefined : async () => token
  // As in kubectl, the file takes precedence, and the inline token is used until the file can be
  // read.
  const fromFile = createTokenSource(clock, tokenFile, () => readFile(tokenFile, 'utf8'))
  return token === undefined ? fromFile : (refused) => fromFile(refused).catch(() => token)
}

function basicAuthorizationOf(user: KubeconfigUser | undefined): Access['headers'] {
  const { username, password = '' } = user ?? {}
  return username === undefined
    ? {}
    : { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}` }
}

function impersonationOf(user: KubeconfigUser | undefined): Access['headers'] {
  if (user?.as === undefined) return {}
  const headers: Record<string, string[]> = {}
  const add = (name: string, values: readonly string[] | null | undefined): void => {
    // The API server reads UTF-8, and Node.js sends one byte per character.
    for (const value of values ?? [])
      (headers[name] ??= []).push(Buffer.from(value).toString('latin1'))
  }
  add('impersonate-user', [user.as])
  if (user['as-uid'] !== undefined) add('impersonate-uid', [user['as-uid']])
  add('impersonate-group', user['as-groups'])
  for (const [key, values] of Object.entries(user['as-user-extra'] ?? {}))
    add(`impersonate-extra-${headerKey(key).toLowerCase()}`, values)
  return headers
}

/** Percent-encodes what a header's name cannot contain, such as the slash in `example.com/team`. */
const headerKey = (key: string): string =>
  encodeURIComponent(key).replaceAll('(', '%28').replaceAll(')', '%29')

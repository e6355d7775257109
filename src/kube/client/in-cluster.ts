import { readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { isIPv6 } from 'node:net'
import { join } from 'node:path'
import type { Clock } from '../../base/clock.ts'
import type { Exchange } from './http-exchange.ts'
import type { TlsMaterial } from './https-transport.ts'
import type { Env } from './proxy.ts'
import { createTokenSource } from './token-source.ts'
import { watchedFiles } from './watched-files.ts'

/** How to reach an API server, and the credentials for it. */
export interface Access {
  readonly server: string
  readonly tls: () => TlsMaterial
  readonly token?: (refused?: string) => Promise<string | undefined>
  readonly headers?: Exchange['headers']
  /** The kubeconfig's `proxy-url`. */
  readonly proxy?: string
  /** True for the pod's service account. */
  readonly isInCluster?: boolean
  /** Name of the kubeconfig's context; undefined in a pod. */
  readonly context?: string
  /** The default namespace. */
  readonly namespace?: string
}

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'

/**
 * Access with the pod's service account; undefined outside a cluster. Only the namespace is read
 * now, because the files may appear late.
 */
export function inClusterAccess(
  env: Env,
  clock: Clock,
  directory: string = SERVICE_ACCOUNT,
): Access | undefined {
  const host = env['KUBERNETES_SERVICE_HOST'] ?? ''
  const port = env['KUBERNETES_SERVICE_PORT'] ?? ''
  if (host === '' || port === '') return undefined
  const tokenFile = join(directory, 'token')
  const namespace = namespaceIn(join(directory, 'namespace'))
  return {
    server: `https://${isIPv6(host) ? `[${host}]` : host}:${port}`,
    isInCluster: true,
    tls: watchedCa(join(directory, 'ca.crt')),
    token: createTokenSource(clock, tokenFile, () => readFile(tokenFile, 'utf8')),
    ...(namespace === undefined ? {} : { namespace }),
  }
}

function namespaceIn(file: string): string | undefined {
  try {
    const text = readFileSync(file, 'utf8').trim()
    return text === '' ? undefined : text
  } catch {
    return undefined
  }
}

/**
 * Reads the file again when it changes. Until it can be read, Node's own roots are used, and the
 * TLS handshake reports the failure.
 */
export const watchedCa = (file: string): (() => TlsMaterial) =>
  watchedFiles<TlsMaterial>([file], {}, () => ({ ca: readFileSync(file, 'utf8') }))

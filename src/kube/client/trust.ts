import { X509Certificate } from 'node:crypto'
import { readdir, readFile, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import {
  createSecureContext,
  rootCertificates,
  type SecureContext,
  type SecureContextOptions,
} from 'node:tls'
import { cachedByObject } from '../../base/cached.ts'
import type { Env } from './proxy.ts'

/**
 * Where distributions keep the system's root certificates; charts mount those
 * of the host. The first file that exists is used, as in Go's `crypto/x509`.
 */
const SYSTEM_BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
]
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g

export interface Trust {
  /** One PEM certificate per entry: Node's own roots and those found. */
  readonly certificates: readonly string[]
  /** The files that were read. The trust is outdated when one of them changes. */
  readonly files: readonly string[]
  /**
   * Paths named in the environment that could not be read, and PEM blocks that are not
   * certificates.
   */
  readonly problems: readonly string[]
}

/**
 * Loads the certificate authorities to trust outside the cluster: Node's bundled roots,
 * SSL_CERT_FILE (or the system's bundle), every file in the SSL_CERT_DIR directories
 * (colon-separated; by default the system's, as in Go), and NODE_EXTRA_CA_CERTS. Node itself reads
 * only the last, and ignores it when a `ca` is given.
 */
export async function loadTrust(
  env: Env,
  systemBundles: readonly string[] = SYSTEM_BUNDLES,
): Promise<Trust> {
  const problems: string[] = []
  const files: string[] = []
  const certificates = new Set<string>(rootCertificates)

  async function read(file: string, required: boolean): Promise<boolean> {
    let text: string
    try {
      text = await readFile(file, 'utf8')
    } catch {
      if (required) problems.push(file)
      return false
    }
    files.push(file)
    for (const block of text.match(CERTIFICATE) ?? []) {
      if (certificates.has(block)) continue
      if (isValidCertificate(block)) certificates.add(block)
      else problems.push(`${file}: contains an invalid certificate`)
    }
    return true
  }

  const named = env['SSL_CERT_FILE'] ?? ''
  if (named !== '') await read(named, true)
  else for (const bundle of systemBundles) if (await read(bundle, false)) break
  for (const directory of (env['SSL_CERT_DIR'] ?? '').split(':').filter((part) => part !== '')) {
    for (const name of await entries(directory, problems)) await read(join(directory, name), false)
  }
  if ((env['SSL_CERT_DIR'] ?? '') === '') {
    const directories = systemBundles.map(dirname).filter((path) => path.endsWith('/certs'))
    for (const directory of directories)
      for (const name of await entries(directory, [])) await read(join(directory, name), false)
  }
  const extra = env['NODE_EXTRA_CA_CERTS'] ?? ''
  if (extra !== '') await read(extra, true)
  return { certificates: [...certificates], files, problems }
}

/**
 * The authorities of `loadTrust` as one PEM text, for an API server whose kubeconfig names none.
 * Plain HTTP needs none. They are loaded once, because a command may reach hundreds of servers.
 */
export const systemAuthorities = async (server: string, env: Env): Promise<string | undefined> =>
  new URL(server).protocol === 'https:' ? authoritiesIn(env) : undefined

const authoritiesIn = cachedByObject(async (env: Env) =>
  (await loadTrust(env)).certificates.join('\n'),
)

async function entries(directory: string, problems: string[]): Promise<string[]> {
  try {
    return (await readdir(directory)).sort()
  } catch {
    problems.push(directory)
    return []
  }
}

/**
 * Creates the context for every TLS connection. As in Go, each certificate in `ca` is a trust
 * anchor. By default, Node.js accepts only a chain that ends in a self-signed root, and so rejects
 * a bundle that has only the issuing CA.
 */
export const secureContextOf = (
  options: Pick<SecureContextOptions, 'ca' | 'cert' | 'key'>,
): SecureContext => createSecureContext({ ...options, allowPartialTrustChain: true })

/** Returns the certificates in a text; undefined when there are none, or when one is invalid. */
export function certificatesIn(text: string): readonly string[] | undefined {
  const blocks = text.match(CERTIFICATE) ?? []
  return blocks.length > 0 && blocks.every(isValidCertificate) ? blocks : undefined
}

function isValidCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).fingerprint256 !== ''
  } catch {
    return false
  }
}

/**
 * Returns a text that changes when a file does. Mounted Secrets and ConfigMaps
 * are replaced, not rewritten, so size and inode count as well as the time.
 */
export async function fingerprintFiles(files: readonly string[]): Promise<string> {
  const stamps = await Promise.all(
    files.map(async (file) => {
      try {
        const { mtimeMs, size, ino } = await stat(file)
        return `${file}:${mtimeMs}:${size}:${ino}`
      } catch {
        return `${file}:gone`
      }
    }),
  )
  return stamps.join('\n')
}

/** The certificates of a server, under the names that RKE2 gives them. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { API_ADDRESS } from './layout.ts'

export const SERVER_TLS = '/var/lib/rancher/rke2/server/tls'

const REQUEST = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'.split(' ')

/** Each certificate is its own authority. */
export function writeServerTls(folder: string): void {
  mkdirSync(folder, { recursive: true })
  const certify = (name: string, authority: string, ...args: readonly string[]): void => {
    const files = ['-keyout', `${name}.key`, '-out', `${name}.crt`]
    execFileSync('openssl', [...REQUEST, ...args, ...files], { cwd: folder, stdio: 'pipe' })
    copyFileSync(join(folder, `${name}.crt`), join(folder, `${authority}.crt`))
  }
  const names = `subjectAltName=DNS:localhost,IP:127.0.0.1,IP:::1,IP:${API_ADDRESS}`
  certify('serving-kube-apiserver', 'server-ca', '-subj', '/CN=kube-apiserver', '-addext', names)
  certify('client-kube-apiserver', 'client-ca', '-subj', '/CN=system:apiserver')
}

/** The probe of the API server, against a TLS server on the loopback interface. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { systemClock } from '../../../../src/base/clock.ts'
import type { Host } from '../../../../src/payload/machine/host.ts'
import { linuxHost } from '../../../../src/payload/machine/linux-host.ts'
import { podResponds } from '../../../../src/payload/verify/pod-probes.ts'

const root = mkdtempSync(join(tmpdir(), 'drover-probes-'))
const folder = join(root, 'data/server/tls')
const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
const chain = (names: readonly string[]): string =>
  names.map((name) => read(`${name}.crt`)).join('')

function issue(name: string, issuer?: string, digest = 'sha256'): void {
  const request = `req -x509 -${digest} -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -addext subjectAltName=DNS:${name} -keyout ${name}.key -out ${name}.crt`
  const signer = issuer === undefined ? [] : ['-CA', `${issuer}.crt`, '-CAkey', `${issuer}.key`]
  execFileSync('openssl', [...request.split(' '), ...signer], { cwd: folder, stdio: 'pipe' })
}

beforeAll(() => {
  mkdirSync(folder, { recursive: true })
  issue('root')
  issue('stranger')
  issue('intermediate', 'root')
  issue('sha1', 'root', 'sha1')
  issue('issuer', 'intermediate')
  for (const name of ['localhost', 'elsewhere', 'client']) issue(name, 'issuer')
  writeFileSync(join(folder, 'client-kube-apiserver.key'), read('client.key'))
})
afterAll(() => rmSync(root, { recursive: true }))

const CHAIN = ['issuer', 'intermediate', 'root']
const USUAL = { ca: CHAIN, clientChain: CHAIN, name: 'localhost', at: '127.0.0.1', status: 200 }

test.each<[string, boolean, Partial<typeof USUAL>]>([
  ['whole chains', true, {}],
  ['only the root as authority', true, { ca: ['root'] }],
  ['an authority that is not self-signed', true, { ca: ['issuer'] }],
  ['a rotated authority', true, { ca: ['stranger', 'issuer'] }],
  ['SHA-1 in the chain', true, { clientChain: [...CHAIN, 'sha1'] }],
  ['IPv6 only', true, { at: '[::1]' }],
  ['another authority', false, { ca: ['stranger'] }],
  ['no authority', false, { ca: [] }],
  ['another name', false, { name: 'elsewhere' }],
  ['a failing check', false, { status: 500 }],
  ['no listener', false, { at: 'nowhere' }],
])('an API server with %s counts as responding: %s', async (_, expected, variant) => {
  const { ca, clientChain, name, at, status } = { ...USUAL, ...variant }
  writeFileSync(join(folder, 'server-ca.crt'), chain(ca))
  writeFileSync(join(folder, 'client-kube-apiserver.crt'), chain(['client', ...clientChain]))
  const tls = { ca: chain(CHAIN), cert: chain([name, ...CHAIN]), key: read(`${name}.key`) }
  const server = createServer({ ...tls, requestCert: true }, ({ socket }, response) =>
    response.writeHead((socket as TLSSocket).authorized ? status : 401).end(),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  const host = linuxHost({ clock: systemClock, root, terminationMessage: '' })
  const getHttps: Host['getHttps'] = async (request) => {
    if (request.url !== `https://${at}:6443/readyz`) throw new Error('connect ECONNREFUSED')
    return await host.getHttps({ ...request, url })
  }
  try {
    expect(await podResponds({ ...host, getHttps }, '/data', 'kube-apiserver')).toBe(expected)
  } finally {
    server.close()
  }
})

/** The probe of the API server, against a TLS server on the loopback interface. */
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { systemClock } from '../../../../src/base/clock.ts'
import type { Host } from '../../../../src/payload/machine/host.ts'
import { linuxHost } from '../../../../src/payload/machine/linux-host.ts'
import { podResponds } from '../../../../src/payload/verify/pod-probes.ts'
import { issuedByIntermediate, selfSigned } from '../../../support/kube/certificate.ts'

const root = mkdtempSync(join(tmpdir(), 'drover-probes-'))
const folder = join(root, 'data/server/tls')
afterAll(() => rmSync(root, { recursive: true }))

/** Only the size of its key matters. It signs nothing here, and may have expired. */
const RSA_1024 = `-----BEGIN CERTIFICATE-----
MIIB0TCCAXagAwIBAgIUPK+jaY5kDlq7RU/5+Skyz+AMD1IwCgYIKoZIzj0EAwIw
DzENMAsGA1UEAwwEcm9vdDAeFw0yNzAxMDExMDIxMjhaFw0yNzAxMzExMDIxMjha
MA8xDTALBgNVBAMMBHdlYWswgZ8wDQYJKoZIhvcNAQEBBQADgY0AMIGJAoGBAL+/
JRCdtUDCpoZyD8SIYQighOm6RLl4MClqC6UUVJHWY5ZDUpOmdSfGsSEMKQpgR3HK
iFnkLVvOfDMY56jAoHGDMWgqQcnq3etU57g3lpwmcsAeAStdM0hRGr4uIQCs1iXq
5CDnjGD5lZxTqwM8OkcL0jKuinuG3w7ZDjKv+ZIPAgMBAAGjaTBnMB0GA1UdDgQW
BBTcffyO/XCZ2/YbXwsVnm83dhaRsTAfBgNVHSMEGDAWgBSjGKpxfWHKEpKuZP3n
Pp12f5OUvDAPBgNVHRMBAf8EBTADAQH/MBQGA1UdEQQNMAuCCWxvY2FsaG9zdDAK
BggqhkjOPQQDAgNJADBGAiEAspnlSFxKENocuvCb0NgS+ibzvCHbGQJmg/3GEICJ
odcCIQCBM+gd/ZIwpCAkKj7ScbsgbCtNrrzv6XIrBN9LDOoqfg==
-----END CERTIFICATE-----
`
const authority = selfSigned()
const serving = issuedByIntermediate(authority)
const client = issuedByIntermediate(authority)
const USUAL = {
  ca: serving.ca + authority.cert,
  cert: client.cert + authority.cert,
  at: '127.0.0.1',
  status: 200,
}

test.each<[string, boolean, Partial<typeof USUAL>]>([
  ['whole chains', true, {}],
  ['only the root as authority', true, { ca: authority.cert }],
  ['an authority that is not self-signed', true, { ca: serving.ca }],
  ['a rotated authority', true, { ca: selfSigned().cert + serving.ca }],
  ['a short key in the chain', true, { cert: client.cert + RSA_1024 }],
  ['IPv6 only', true, { at: '[::1]' }],
  ['another authority', false, { ca: selfSigned().cert }],
  ['no authority', false, { ca: '' }],
  ['no client certificate', false, { cert: '' }],
  ['a failing check', false, { status: 500 }],
  ['no listener', false, { at: 'nowhere' }],
])('an API server with %s counts as responding: %s', async (_, expected, variant) => {
  const { ca, cert, at, status } = { ...USUAL, ...variant }
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'server-ca.crt'), ca)
  writeFileSync(join(folder, 'client-kube-apiserver.crt'), cert)
  writeFileSync(join(folder, 'client-kube-apiserver.key'), client.key)
  const tls = { ...serving, ca: authority.cert, requestCert: true }
  const server = createServer(tls, (_request, response) => response.writeHead(status).end())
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

/**
 * Gives kubectl and Drover the same kubeconfig, and compares what the server and the credential
 * plugin receive.
 */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { systemClock } from '../../../src/base/clock.ts'
import { silentLog } from '../../../src/base/log.ts'
import { connect } from '../../../src/kube/client/config.ts'
import { issuedByIntermediate } from '../../support/kube/certificate.ts'
import { socksProxy } from '../../support/kube/proxies.ts'
import { json, serve } from '../../support/kube/servers.ts'

test('an intermediate CA, SOCKS5, impersonation and an exec plugin work as in kubectl', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drover-kubeconfig-'))
  const certificate = issuedByIntermediate()
  const server = await serve((_request, response) => json(response, 200, {}), { certificate })
  const proxy = await socksProxy(server.port)
  const apiVersion = 'client.authentication.k8s.io/v1'
  const credential = JSON.stringify({
    apiVersion,
    kind: 'ExecCredential',
    status: { token: 'from-plugin' },
  })
  const script = `printf %s "$KUBERNETES_EXEC_INFO" > ${directory}/info; echo '${credential}'`
  const cluster = {
    server: 'https://example.test:6443',
    'certificate-authority-data': Buffer.from(certificate.ca).toString('base64'),
    'proxy-url': proxy.url,
    'disable-compression': true,
    extensions: [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'a' } }],
  }
  const user = {
    as: 'jürgen',
    'as-groups': ['ops', 'a, b'],
    'as-user-extra': { 'example.com/team (50%)': ['x', 'y'] },
    exec: {
      apiVersion,
      command: 'sh',
      args: ['-c', script],
      interactiveMode: 'IfAvailable',
      provideClusterInfo: true,
    },
  }
  const kubeConfig = join(directory, 'config')
  const contexts = [{ name: 'c', context: { cluster: 'c', user: 'u' } }]
  writeFileSync(
    kubeConfig,
    JSON.stringify({
      'current-context': 'c',
      contexts,
      clusters: [{ name: 'c', cluster }],
      users: [{ name: 'u', user }],
    }),
  )
  const env = { PATH: process.env['PATH'], HOME: directory }
  const received = () => ({
    info: JSON.parse(readFileSync(join(directory, 'info'), 'utf8')) as unknown,
    socks: proxy.seen.slice(-2),
    headers: Object.fromEntries(
      Object.entries(server.requests.at(-1)?.headersDistinct ?? {}).filter(([name]) =>
        /^(impersonate|authorization)/.test(name),
      ),
    ),
  })
  try {
    await promisify(execFile)('kubectl', ['--kubeconfig', kubeConfig, 'get', '--raw', '/api'], {
      env,
    })
    const byKubectl = received()
    expect(Object.keys(byKubectl.headers)).toHaveLength(4)
    const { transport } = await connect({ clock: systemClock, log: silentLog, env, kubeConfig })
    await transport.send({ method: 'GET', path: '/api' }, new AbortController().signal)
    transport.close()
    expect(received()).toEqual(byKubectl)
  } finally {
    await Promise.all([proxy.close(), server.close()])
    rmSync(directory, { recursive: true })
  }
})

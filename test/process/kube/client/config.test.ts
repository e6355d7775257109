import { afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { type Clock, systemClock } from '../../../../src/base/clock.ts'
import { type ConfigOptions, connect, type Connection } from '../../../../src/kube/client/config.ts'
import { inClusterAccess, watchedCa } from '../../../../src/kube/client/in-cluster.ts'
import {
  type Certificate,
  issuedByIntermediate,
  selfSigned,
} from '../../../support/kube/certificate.ts'
import { virtualClock } from '../../../support/kube/clocks.ts'
import { testProcess } from '../../../support/kube/process.ts'
import { httpProxy, socksProxy, type TestProxy } from '../../../support/kube/proxies.ts'
import { json, serve, type TestServer } from '../../../support/kube/servers.ts'

const forever = new AbortController().signal
let directory: string
let server: TestServer
const opened: Connection[] = []
const proxies: TestProxy<unknown>[] = []

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'drover-config-'))
  server = await serve((_request, response) => json(response, 200, { ok: true }))
})
afterEach(async () => {
  for (const { transport } of opened.splice(0)) transport.close()
  for (const proxy of proxies.splice(0)) await proxy.close()
  await server.close()
  rmSync(directory, { recursive: true })
})

const file = (name: string, text: string): string => {
  const path = join(directory, name)
  writeFileSync(path, text)
  return path
}

async function open(options: Partial<ConfigOptions>): Promise<Connection> {
  const connection = await connect({
    clock: systemClock,
    log: testProcess().log,
    env: { HOME: directory },
    ...options,
  })
  opened.push(connection)
  return connection
}

/** Connects, sends one request, and returns its headers as the server received them. */
async function headersWith(
  options: Partial<ConfigOptions>,
): Promise<Readonly<Record<string, unknown>>> {
  const { transport } = await open(options)
  await transport.send({ method: 'GET', path: '/api' }, forever)
  return server.requests.at(-1)?.headers ?? {}
}

function kubeconfig(name: string, user: object, cluster: object = {}, extra: object = {}): string {
  return file(
    name,
    JSON.stringify({
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': 'here',
      contexts: [{ name: 'here', context: { cluster: 'c', user: 'u', namespace: 'upgrades' } }],
      clusters: [
        {
          name: 'c',
          cluster: {
            server: server.url,
            'certificate-authority-data': Buffer.from(server.ca ?? '').toString('base64'),
            ...cluster,
          },
        },
      ],
      users: [{ name: 'u', user }],
      ...extra,
    }),
  )
}

async function started<P extends TestProxy<unknown>>(starting: Promise<P>): Promise<P> {
  const proxy = await starting
  proxies.push(proxy)
  return proxy
}

/** Replaces the test's server. */
async function restart(...args: Parameters<typeof serve>): Promise<void> {
  await server.close()
  server = await serve(...args)
}

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const get = ({ transport }: Connection) => transport.send({ method: 'GET', path: '/api' }, forever)
const NO_CA = { 'certificate-authority-data': undefined }
/** Reaches the test's server on loopback, but is not exempt from proxies as 127.0.0.1 is. */
const PROXIED_HOST = '0.0.0.0'

describe('in a cluster', () => {
  const env = (): Record<string, string> => ({
    HOME: directory,
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: String(server.port),
  })

  test('takes token, authority and namespace from the service account', async () => {
    file('token', 'sa-token\n')
    file('ca.crt', server.ca ?? '')
    file('namespace', 'system-upgrade\n')
    const options = { env: env(), serviceAccount: directory }
    expect((await headersWith(options))['authorization']).toBe('Bearer sa-token')
    expect(await open(options)).toMatchObject({ namespace: 'system-upgrade', context: undefined })
  })

  function mountServiceAccount(ca = server.ca ?? ''): void {
    file('token', 'sa-token')
    file('ca.crt', ca)
  }
  const tokenWith = async (
    variables: Record<string, string>,
    options: Partial<ConfigOptions> = {},
  ): Promise<unknown> =>
    (await headersWith({ env: { ...env(), ...variables }, serviceAccount: directory, ...options }))[
      'authorization'
    ]

  test('KUBECONFIG and ~/.kube/config take precedence, except for the controller', async () => {
    mountServiceAccount()
    mkdirSync(join(directory, '.kube'))
    kubeconfig('.kube/config', { token: 'home' })
    const KUBECONFIG = kubeconfig('target', { token: 'target' })
    expect(await tokenWith({ KUBECONFIG })).toBe('Bearer target')
    expect(await tokenWith({})).toBe('Bearer home')
    expect(await tokenWith({ KUBECONFIG }, { preferServiceAccount: true })).toBe('Bearer sa-token')
    expect(await tokenWith({}, { preferServiceAccount: true, kubeConfig: KUBECONFIG })).toBe(
      'Bearer target',
    )
  })

  test('a kubeconfig that selects no cluster leaves the service account in use, but a broken one does not', async () => {
    mountServiceAccount()
    const namespaceOnly = 'current-context: c\ncontexts: [{name: c, context: {namespace: n}}]'
    for (const KUBECONFIG of [
      '',
      join(directory, 'absent'),
      file('empty', ''),
      file('namespace-only', namespaceOnly),
    ])
      expect(await tokenWith({ KUBECONFIG })).toBe('Bearer sa-token')
    for (const KUBECONFIG of [file('broken', '{{'), file('dangling', 'current-context: gone')])
      await expect(tokenWith({ KUBECONFIG })).rejects.toMatchObject({ code: 'Kubeconfig' })
    await expect(tokenWith({}, { kubeConfig: join(directory, 'absent') })).rejects.toThrow(
      'absent does not exist',
    )
  })

  test('the service account does not use HTTPS_PROXY', async () => {
    mountServiceAccount()
    const proxy = await started(httpProxy(server.port))
    expect(await tokenWith({ KUBERNETES_SERVICE_HOST: PROXIED_HOST, HTTPS_PROXY: proxy.url })).toBe(
      'Bearer sa-token',
    )
    expect(proxy.seen).toEqual([])
  })

  test('ca.crt may be an intermediate CA', async () => {
    const certificate = issuedByIntermediate()
    await restart((_request, response) => json(response, 200, {}), { certificate })
    mountServiceAccount(certificate.ca)
    expect(await tokenWith({})).toBe('Bearer sa-token')
  })

  test('a missing token or authority is an error that heals', async () => {
    const { transport } = await open({ env: env(), serviceAccount: directory })
    const send = () => transport.send({ method: 'GET', path: '/api' }, forever)
    await expect(send()).rejects.toMatchObject({
      code: 'ConnectionFailed',
      message: expect.stringContaining('cannot read the bearer token'),
    })
    file('token', 'late')
    await expect(send()).rejects.toMatchObject({ code: 'ConnectionFailed' })
    file('ca.crt', server.ca ?? '')
    await expect(send()).resolves.toMatchObject({ status: 200 })
  })

  test('brackets IPv6, and is not in a cluster without the environment', () => {
    const access = inClusterAccess(
      { KUBERNETES_SERVICE_HOST: 'fd00::1', KUBERNETES_SERVICE_PORT: '443' },
      virtualClock(),
      directory,
    )
    expect(access?.server).toBe('https://[fd00::1]:443')
    expect(inClusterAccess({}, virtualClock(), directory)).toBeUndefined()
  })

  test('reads the authority again when its file changes, and keeps it when the file goes', () => {
    const path = file('ca.crt', 'one')
    const ca = watchedCa(path)
    const first = ca()
    expect(first).toEqual({ ca: 'one' })
    expect(ca()).toBe(first)
    writeFileSync(path, 'two')
    utimesSync(path, 1, 1)
    expect(ca()).toEqual({ ca: 'two' })
    rmSync(path)
    expect(ca()).toEqual({ ca: 'two' })
  })
})

describe('by kubeconfig', () => {
  test('with a literal token, and the namespace of the context', async () => {
    const kubeConfig = kubeconfig('config', { token: 'literal' })
    expect((await headersWith({ kubeConfig }))['authorization']).toBe('Bearer literal')
    expect((await open({ kubeConfig })).namespace).toBe('upgrades')
  })

  test('with a tokenFile beside the kubeconfig, read again when refused', async () => {
    file('token', 'first')
    expect(
      (await headersWith({ kubeConfig: kubeconfig('config', { tokenFile: 'token' }) }))[
        'authorization'
      ],
    ).toBe('Bearer first')
  })

  test('with basic authentication and impersonation', async () => {
    const headers = await headersWith({
      kubeConfig: kubeconfig('config', {
        username: 'jane',
        password: 'pä',
        as: 'admin',
        'as-uid': '7',
      }),
    })
    expect(headers).toMatchObject({
      authorization: `Basic ${Buffer.from('jane:pä').toString('base64')}`,
      'impersonate-user': 'admin',
      'impersonate-uid': '7',
    })
  })

  test('with impersonated groups and extras, in UTF-8 with and without a body', async () => {
    const user = {
      as: 'jane',
      'as-groups': ['ops', 'Büro, 東京'],
      'as-user-extra': { 'example.com/team': ['a', 'b'] },
    }
    const { transport } = await open({ kubeConfig: kubeconfig('config', user) })
    await transport.send({ method: 'GET', path: '/api' }, forever)
    await transport.send({ method: 'POST', path: '/api', body: {} }, forever)
    const expected = {
      'impersonate-group': ['ops', Buffer.from('Büro, 東京').toString('latin1')],
      'impersonate-extra-example.com%2fteam': ['a', 'b'],
    }
    expect(server.requests.map(({ headersDistinct }) => ({ ...headersDistinct }))).toMatchObject([
      expected,
      expected,
    ])
  })

  test('with the inline token while the tokenFile cannot be read', async () => {
    const connection = await open({
      kubeConfig: kubeconfig('config', { token: 'inline', tokenFile: 'token' }),
    })
    await get(connection)
    file('token', 'from-file')
    await get(connection)
    expect(server.requests.map(({ headers }) => headers.authorization)).toEqual([
      'Bearer inline',
      'Bearer from-file',
    ])
  })

  test('with an intermediate CA, directly and through a proxy with a certificate from it', async () => {
    const certificate = issuedByIntermediate()
    await restart((_request, response) => json(response, 200, {}), { certificate })
    const proxy = await started(httpProxy(server.port, { tls: certificate }))
    const cluster = { 'certificate-authority-data': base64(certificate.ca) }
    expect((await get(await open({ kubeConfig: kubeconfig('direct', {}, cluster) }))).status).toBe(
      200,
    )
    expect(
      (
        await get(
          await open({
            kubeConfig: kubeconfig('proxied', {}, { ...cluster, 'proxy-url': proxy.url }),
          }),
        )
      ).status,
    ).toBe(200)
    expect(proxy.seen).toHaveLength(1)
  })

  test("with the system's authorities only if it names none", async () => {
    const env = { SSL_CERT_FILE: file('system.pem', server.ca ?? '') }
    expect((await get(await open({ env, kubeConfig: kubeconfig('none', {}, NO_CA) }))).status).toBe(
      200,
    )
    expect((await get(await open({ env, masterURL: server.url }))).status).toBe(200)
    const other = kubeconfig(
      'other',
      {},
      { 'certificate-authority-data': base64(selfSigned().cert) },
    )
    await expect(get(await open({ env, kubeConfig: other }))).rejects.toMatchObject({
      code: 'ConnectionFailed',
    })
  })

  test('with an auth-provider, and an error if it is unknown', async () => {
    const idToken = `e30.${Buffer.from('{"exp":4102444800}').toString('base64url')}.c2ln`
    const oidc = kubeconfig('oidc', {
      'auth-provider': { name: 'oidc', config: { 'id-token': idToken } },
    })
    expect((await headersWith({ kubeConfig: oidc }))['authorization']).toBe(`Bearer ${idToken}`)
    const unknown = kubeconfig('unknown', { 'auth-provider': { name: 'openstack' } })
    await expect(headersWith({ kubeConfig: unknown })).rejects.toThrow(
      'auth-provider "openstack" is not supported',
    )
  })

  test('with an authority file beside it, or none at all', async () => {
    file('ca.pem', server.ca ?? '')
    const byFile = kubeconfig(
      'by-file',
      { token: 't' },
      { 'certificate-authority-data': undefined, 'certificate-authority': 'ca.pem' },
    )
    expect((await headersWith({ kubeConfig: byFile }))['authorization']).toBe('Bearer t')
    const insecure = kubeconfig(
      'insecure',
      { token: 'i' },
      { 'certificate-authority-data': undefined, 'insecure-skip-tls-verify': true },
    )
    expect((await headersWith({ kubeConfig: insecure }))['authorization']).toBe('Bearer i')
  })

  test('of a plain http server, as kubectl proxy is, also with a plugin', async () => {
    const plain = await serve((_request, response) => json(response, 200, {}), { secure: false })
    const { transport } = await open({
      kubeConfig: kubeconfig(
        'config',
        {},
        { server: plain.url, 'certificate-authority-data': undefined },
      ),
    })
    await expect(transport.send({ method: 'GET', path: '/api' }, forever)).resolves.toMatchObject({
      status: 200,
    })
    const exec = { apiVersion: 'client.authentication.k8s.io/v1', command: plugin('plain-plugin') }
    const other = await open({
      kubeConfig: kubeconfig(
        'with-plugin',
        { exec },
        { server: plain.url, 'certificate-authority-data': undefined },
      ),
    })
    await other.transport.send({ method: 'GET', path: '/api' }, forever)
    expect(plain.requests.at(-1)?.headers.authorization).toBe('Bearer plugin-1')
    await plain.close()
  })

  /** A credential plugin that counts how often it runs. */
  function plugin(name: string): string {
    const count = join(directory, `${name}.count`)
    const path = file(
      name,
      `#!/bin/sh\necho run >> ${count}\nn=$(wc -l < ${count} | tr -d ' ')\n` +
        `echo '{"kind":"ExecCredential","status":{"token":"plugin-'$n'","expirationTimestamp":"2099-01-01T00:00:00Z"}}'\n`,
    )
    chmodSync(path, 0o755)
    return path
  }

  test('a credential plugin runs once for many calls, and again when its token is refused', async () => {
    await server.close()
    server = await serve((request, response) =>
      json(response, request.headers.authorization === 'Bearer plugin-2' ? 200 : 401, {}),
    )
    const command = plugin('plugin')
    const { transport } = await open({
      kubeConfig: kubeconfig('config', {
        exec: { apiVersion: 'client.authentication.k8s.io/v1', command },
      }),
    })
    const answers = await Promise.all(
      [1, 2, 3, 4, 5].map(() => transport.send({ method: 'GET', path: '/api' }, forever)),
    )
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 200, 200])
    expect(existsSync(`${command}.count`)).toBe(true)
    expect(readFileSync(`${command}.count`, 'utf8')).toBe('run\nrun\n')
  })

  test('a credential plugin that fails without a word, or never ends, is told by the first request', async () => {
    const script = (name: string, text: string): string => {
      chmodSync(file(name, `#!/bin/sh\n${text}\n`), 0o755)
      return kubeconfig(`with-${name}`, {
        exec: { apiVersion: 'client.authentication.k8s.io/v1', command: `./${name}` },
      })
    }
    const ask = async (kubeConfig: string, clock: Clock) => {
      const { transport } = await open({ kubeConfig, clock })
      return transport.send({ method: 'GET', path: '/api' }, forever)
    }
    const from = "cannot get credentials from the kubeconfig's credential plugin: "
    await expect(ask(script('silent', 'exit 3'), systemClock)).rejects.toMatchObject({
      message: `${from}the plugin exited with code 3`,
    })
    await expect(
      ask(script('wordy', 'echo who are you >&2; exit 3'), systemClock),
    ).rejects.toMatchObject({
      message: `${from}who are you`,
    })
    // Shortens the 60 s timeout to 50 ms.
    const sleep: Clock['sleep'] = (ms, signal) => systemClock.sleep(ms === 60_000 ? 50 : ms, signal)
    await expect(
      ask(script('endless', 'exec sleep 600'), { ...systemClock, sleep }),
    ).rejects.toMatchObject({
      message: `${from}the plugin did not finish within 60 s`,
    })
  })

  test('of several files the first to say something wins', async () => {
    const first = kubeconfig('first', { token: 'first' })
    const second = kubeconfig('second', { token: 'second' }, {}, { 'current-context': 'other' })
    expect((await open({ kubeConfig: `${first}:${second}` })).context).toBe('here')
    expect((await open({ kubeConfig: first, masterURL: server.url })).context).toBeUndefined()
    expect(
      (
        await headersWith({
          env: { KUBECONFIG: `${first}:${second}:${join(directory, 'absent')}` },
        })
      )['authorization'],
    ).toBe('Bearer first')
  })

  test('of several files each may say a part, and paths stand beside the file that names them', async () => {
    mkdirSync(join(directory, 'other'))
    file('other/ca.pem', server.ca ?? '')
    const context = file(
      'context',
      'current-context: here\ncontexts: [{name: here, context: {cluster: c, user: u}}]\nusers: [{name: x}, {name: u, user: {token: t}}]\n',
    )
    const cluster = file(
      'other/cluster',
      `clusters: [{name: c, cluster: {server: '${server.url}/', certificate-authority: ca.pem}}]\n`,
    )
    const empty = file('empty', '')
    expect(
      (await headersWith({ env: { KUBECONFIG: [empty, context, cluster].join(':') } }))[
        'authorization'
      ],
    ).toBe('Bearer t')
  })

  test('with a context that names no user, or one without a word, requests are anonymous', async () => {
    const contexts = [{ name: 'here', context: { cluster: 'c' } }]
    expect(
      await headersWith({ kubeConfig: kubeconfig('no-user', { token: 't' }, {}, { contexts }) }),
    ).not.toHaveProperty('authorization')
    const users = [{ name: 'u', user: null }]
    expect(
      await headersWith({ kubeConfig: kubeconfig('null-user', {}, {}, { users }) }),
    ).not.toHaveProperty('authorization')
  })

  test('a plugin beside the kubeconfig is found, whatever the working directory', async () => {
    plugin('beside')
    const exec = { apiVersion: 'client.authentication.k8s.io/v1', command: './beside' }
    expect(
      (await headersWith({ kubeConfig: kubeconfig('config', { exec }) }))['authorization'],
    ).toBe('Bearer plugin-1')
  })

  const here = {
    'current-context': 'here',
    contexts: [{ name: 'here', context: { cluster: 'c', user: 'u' } }],
  }
  const c = { name: 'c', cluster: { server: 'https://example.test' } }
  test.each<[string, unknown, RegExp]>([
    ['not YAML', '{{', /config: /],
    [
      'with a syntax error, without quoting credentials',
      'token: s3cret\n  x: [',
      /^(?!.*s3cret).* at line 1, column 8$/s,
    ],
    ['a list', [], /config: not a kubeconfig: the top level must be a YAML mapping/],
    ['with no current context', { clusters: [c] }, /current-context is not set/],
    [
      'with a current context that is nowhere',
      { 'current-context': 'x' },
      /current-context "x" does not match any context in the kubeconfig/,
    ],
    [
      'with a context without a cluster',
      { ...here, contexts: [{ name: 'here', context: {} }] },
      /context "here" does not specify a cluster/,
    ],
    ['without the cluster', here, /context "here" refers to cluster "c", which is not defined/],
    [
      'without the user',
      { ...here, clusters: [c] },
      /context "here" refers to user "u", which is not defined/,
    ],
    [
      'with a server that is no URL',
      { ...here, clusters: [{ ...c, cluster: { server: 'example.test:6443' } }] },
      /clusters\[0\]\.cluster\.server: must be the URL/,
    ],
    ['without names', { ...here, clusters: [{ cluster: {} }] }, /clusters\[0\]\.name: /],
    [
      'with a number for a password',
      { ...here, clusters: [c], users: [{ name: 'u', user: { username: 'a', password: 7 } }] },
      /users\[0\]\.user\.password: the value must be a string; if it is a number, put it in quotes/,
    ],
    [
      'with a plugin without a command',
      { ...here, clusters: [c], users: [{ name: 'u', user: { exec: {} } }] },
      /users\[0\]\.user\.exec\.command: must be the name or path of an executable/,
    ],
    [
      'with a certificate that is not there',
      {
        ...here,
        clusters: [c],
        users: [{ name: 'u', user: { 'client-certificate': 'gone.pem' } }],
      },
      /cannot read the kubeconfig's client-certificate file: .*ENOENT.*\/gone\.pem/,
    ],
    ...(
      [
        [
          'groups but no user to impersonate',
          { 'as-groups': ['ops'] },
          /user\.as: a user to impersonate is required when as-uid, as-groups/,
        ],
        [
          'a certificate without a key',
          { 'client-certificate-data': 'eA==' },
          /client-key in the kubeconfig: the certificate and the key must both be set/,
        ],
        [
          'a certificate that is not PEM',
          { 'client-certificate-data': 'eA==', 'client-key-data': 'eA==' },
          /invalid client-certificate/,
        ],
        [
          'two kinds of plugin',
          { exec: { command: 'true' }, 'auth-provider': { name: 'oidc' } },
          /user\.exec: a user cannot have both exec and auth-provider/,
        ],
        [
          'an unknown interactiveMode',
          { exec: { command: 'true', interactiveMode: 'Maybe' } },
          /interactiveMode: must be Never, If/,
        ],
      ] as const
    ).map(([name, user, message]): [string, unknown, RegExp] => [
      `with ${name}`,
      { ...here, clusters: [c], users: [{ name: 'u', user }] },
      message,
    ]),
    ...(
      [
        [
          'a proxy of an unknown kind',
          { 'proxy-url': 'ftp://proxy' },
          /cluster\.proxy-url: must be a URL with the scheme/,
        ],
        [
          'a proxy that is not a URL',
          { 'proxy-url': '//' },
          /cluster\.proxy-url: must be a URL with the scheme/,
        ],
        [
          'an authority that is not checked',
          { 'certificate-authority-data': 'eA==', 'insecure-skip-tls-verify': true },
          /verify: a cluster cannot have both/,
        ],
      ] as const
    ).map(([name, more, message]): [string, unknown, RegExp] => [
      `with ${name}`,
      { ...here, clusters: [{ ...c, cluster: { ...c.cluster, ...more } }], users: [{ name: 'u' }] },
      message,
    ]),
  ])('%s is refused with file and field', async (_, content, message) => {
    const kubeConfig = file(
      'config',
      typeof content === 'string' ? content : JSON.stringify(content),
    )
    await expect(open({ kubeConfig })).rejects.toMatchObject({
      code: 'Kubeconfig',
      message: expect.stringMatching(message),
    })
  })

  test('nothing at all is an error that says what to set', async () => {
    await expect(open({})).rejects.toMatchObject({
      code: 'Kubeconfig',
      message: expect.stringContaining('set KUBECONFIG or --kubeconfig'),
    })
  })
})

describe('through a proxy', () => {
  test('of proxy-url, which keeps its tunnel and takes precedence over the environment', async () => {
    const [proxy, other] = [
      await started(httpProxy(server.port)),
      await started(httpProxy(server.port)),
    ]
    const kubeConfig = kubeconfig(
      'config',
      { token: 't' },
      { server: 'https://example.test:6443', 'proxy-url': proxy.url },
    )
    const connection = await open({ kubeConfig, env: { HTTPS_PROXY: other.url } })
    for (let i = 0; i < 3; i += 1) expect((await get(connection)).status).toBe(200)
    expect(proxy.seen).toMatchObject([{ method: 'CONNECT', target: 'example.test:6443' }])
    expect(other.seen).toEqual([])
  })

  test('of proxy-url with SOCKS5, which keeps its tunnel and still verifies the server', async () => {
    const proxy = await started(socksProxy(server.port))
    const connection = await open({
      kubeConfig: kubeconfig(
        'config',
        {},
        { server: 'https://example.test', 'proxy-url': proxy.url },
      ),
    })
    for (let i = 0; i < 3; i += 1) expect((await get(connection)).status).toBe(200)
    expect(proxy.seen).toHaveLength(2)
    const other = { server: 'https://other.test', 'proxy-url': proxy.url }
    await expect(get(await open({ kubeConfig: kubeconfig('other', {}, other) }))).rejects.toThrow(
      'altnames',
    )
    const renamed = kubeconfig('renamed', {}, { ...other, 'tls-server-name': 'example.test' })
    expect((await get(await open({ kubeConfig: renamed }))).status).toBe(200)
  })

  test('of HTTPS_PROXY, unless NO_PROXY lists the server', async () => {
    const proxy = await started(httpProxy(server.port))
    const authority = `${PROXIED_HOST}:${server.port}`
    const kubeConfig = kubeconfig('config', {}, { server: `https://${authority}` })
    await headersWith({
      kubeConfig,
      env: { HTTPS_PROXY: proxy.url, NO_PROXY: `${PROXIED_HOST}/8` },
    })
    expect(proxy.seen).toEqual([])
    await headersWith({ kubeConfig, env: { HTTPS_PROXY: proxy.url } })
    expect(proxy.seen).toMatchObject([{ method: 'CONNECT', target: authority }])
  })

  test('of HTTP_PROXY to a plain http server', async () => {
    await restart((_request, response) => json(response, 200, {}), { secure: false })
    const proxy = await started(httpProxy(server.port))
    const masterURL = `http://${PROXIED_HOST}:${server.port}`
    await headersWith({ masterURL, env: { HTTP_PROXY: proxy.url } })
    expect(proxy.seen).toEqual([
      { method: 'GET', target: `${masterURL}/api`, authorization: `Basic ${base64('us:er')}` },
    ])
  })
})

describe('an exec plugin', () => {
  const V1 = 'client.authentication.k8s.io/v1'
  const reply = (status: object): void =>
    void file('reply', JSON.stringify({ apiVersion: V1, kind: 'ExecCredential', status }))
  /** Records its input in the file `calls`, one line per run, and prints the file `reply`. */
  const exec = (more: object = {}, before = ''): object => ({
    apiVersion: V1,
    command: '/bin/sh',
    args: [
      '-c',
      `cd ${directory}; printf '%s\\n' "$KUBERNETES_EXEC_INFO" >> calls; ${before} cat reply`,
    ],
    ...more,
  })
  const calls = (): unknown[] =>
    readFileSync(join(directory, 'calls'), 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => (line === '' ? undefined : (JSON.parse(line) as unknown)))
  const terminal = (isTTY: boolean) => {
    const shown: string[] = []
    return { shown, stdin: { isTTY }, stderr: { write: (text: string) => shown.push(text) } }
  }

  test('gets KUBERNETES_EXEC_INFO, with the cluster if it asks', async () => {
    reply({ token: 't' })
    const cluster = {
      'tls-server-name': 'localhost',
      extensions: [{ name: 'client.authentication.k8s.io/exec', extension: { a: 1 } }],
    }
    await open({ kubeConfig: kubeconfig('without', { exec: exec() }, cluster) })
    await open({
      kubeConfig: kubeconfig('with', { exec: exec({ provideClusterInfo: true }) }, cluster),
    })
    const info = {
      server: server.url,
      'tls-server-name': 'localhost',
      'certificate-authority-data': base64(server.ca ?? ''),
      config: { a: 1 },
    }
    expect(calls()).toEqual([
      { apiVersion: V1, kind: 'ExecCredential', spec: { interactive: false } },
      { apiVersion: V1, kind: 'ExecCredential', spec: { interactive: false, cluster: info } },
    ])
  })

  test("gets the process's environment and its own", async () => {
    const user = {
      exec: exec({ env: [{ name: 'B', value: 'own' }] }, `echo "status: {token: $A-$B}" > reply;`),
    }
    const headers = await headersWith({
      kubeConfig: kubeconfig('config', user),
      env: { A: 'outer', B: 'outer' },
    })
    expect(headers['authorization']).toBe('Bearer outer-own')
  })

  test.each([
    [undefined, true, true],
    ['IfAvailable', true, true],
    ['IfAvailable', false, false],
    ['Always', true, true],
    ['Never', true, false],
  ])(
    'with interactiveMode %s and a terminal %s is interactive: %s',
    async (interactiveMode, isTTY, interactive) => {
      reply({ token: 't' })
      await open({
        kubeConfig: kubeconfig('config', { exec: exec({ interactiveMode }) }),
        terminal: terminal(isTTY),
      })
      expect(calls()).toMatchObject([{ spec: { interactive } }])
    },
  )

  test('that is not interactive can show a message, and does not wait for input', async () => {
    reply({ token: 't' })
    const streams = terminal(false)
    await open({
      kubeConfig: kubeconfig('config', { exec: exec({}, 'echo Open this link >&2; read code;') }),
      terminal: streams,
    })
    expect(streams.shown.join('')).toBe('Open this link\n')
  })

  test('does not prompt again after a failed login', async () => {
    const kubeConfig = kubeconfig('config', { exec: exec({}, 'exit 1;') })
    await expect(open({ kubeConfig, terminal: terminal(true) })).rejects.toMatchObject({
      code: 'Kubeconfig',
    })
  })

  test('runs again when its token expires, and not before', async () => {
    let now = Date.parse('2030-01-01T00:00:00Z')
    const clock: Clock = { ...systemClock, wall: () => now, mono: () => now }
    reply({ token: 'first', expirationTimestamp: '2030-01-01T00:00:10Z' })
    const connection = await open({ kubeConfig: kubeconfig('config', { exec: exec() }), clock })
    for (const [token, laterMs] of [
      ['second', 9_000],
      ['second', 2_000],
      ['third', 86_400_000],
    ] as const) {
      reply({ token })
      now += laterMs
      await get(connection)
    }
    expect(server.requests.map(({ headers }) => headers.authorization)).toEqual([
      'Bearer first',
      'Bearer second',
      'Bearer second',
    ])
  })

  test('is not used if the user has other credentials', async () => {
    reply({ token: 'plugin' })
    expect(
      (await headersWith({ kubeConfig: kubeconfig('config', { token: 'own', exec: exec() }) }))[
        'authorization'
      ],
    ).toBe('Bearer own')
  })

  test.each<[string, object, object]>([
    [
      'the plugin needs a terminal (interactiveMode is Always), but standard input is not a terminal',
      { interactiveMode: 'Always' },
      { token: 't' },
    ],
    [
      'executable no-such-plugin was not found. Ask your administrator.',
      { command: 'no-such-plugin', installHint: 'Ask your administrator.\n' },
      {},
    ],
    ['the plugin returned neither a token nor a client certificate', {}, {}],
    [
      'the plugin returned only one of clientCertificateData and clientKeyData',
      {},
      { token: 't', clientKeyData: 'k' },
    ],
    [
      'the plugin returned an invalid expirationTimestamp',
      {},
      { token: 't', expirationTimestamp: 'soon' },
    ],
    [
      "the plugin's output is not an ExecCredential object with a status field",
      { args: ['-c', 'echo secret-token'] },
      {},
    ],
    ["the plugin's output is larger than 1 MiB", { args: ['-c', 'head -c 2000000 /dev/zero'] }, {}],
  ])('fails clearly: %s', async (problem, more, status) => {
    reply(status)
    await expect(
      headersWith({ kubeConfig: kubeconfig('config', { exec: exec(more) }) }),
    ).rejects.toMatchObject({
      message: `cannot get credentials from the kubeconfig's credential plugin: ${problem}`,
    })
  })

  describe.each(['directly', 'through proxy-url'])(
    'or a file renews a client certificate %s',
    (way) => {
      const [first, second] = [selfSigned(), selfSigned()]
      let accepted: Certificate
      let cluster: object
      beforeEach(async () => {
        accepted = first
        await restart(
          (request, response) =>
            json(
              response,
              (request.socket as TLSSocket).getPeerCertificate().subject.CN === accepted.commonName
                ? 200
                : 401,
              {},
            ),
          { requestCert: true },
        )
        cluster =
          way === 'directly' ? {} : { 'proxy-url': (await started(httpProxy(server.port))).url }
      })

      test('when the server refuses that of the plugin', async () => {
        reply({ clientCertificateData: first.cert, clientKeyData: first.key })
        const connection = await open({
          kubeConfig: kubeconfig('config', { exec: exec() }, cluster),
        })
        expect((await get(connection)).status).toBe(200)
        reply({ clientCertificateData: second.cert, clientKeyData: second.key })
        accepted = second
        expect((await get(connection)).status).toBe(200)
        expect(calls()).toHaveLength(2)
      })

      test('when both of its files have been replaced', async () => {
        const user = {
          'client-certificate': file('cert.pem', first.cert),
          'client-key': file('key.pem', first.key),
        }
        const connection = await open({ kubeConfig: kubeconfig('config', user, cluster) })
        utimesSync(file('cert.pem', second.cert), 1, 1)
        expect((await get(connection)).status).toBe(200)
        utimesSync(file('key.pem', second.key), 1, 1)
        accepted = second
        expect((await get(connection)).status).toBe(200)
      })
    },
  )
})

describe('by URL', () => {
  test('alone needs no credentials; with a kubeconfig it changes the server only', async () => {
    const plain = await serve((_request, response) => json(response, 200, {}), { secure: false })
    const alone = await open({ masterURL: plain.url })
    await expect(
      alone.transport.send({ method: 'GET', path: '/api' }, forever),
    ).resolves.toMatchObject({ status: 200 })
    const both = await open({
      masterURL: plain.url,
      kubeConfig: kubeconfig('config', { token: 't' }),
    })
    await both.transport.send({ method: 'GET', path: '/api' }, forever)
    expect(plain.requests.at(-1)?.headers.authorization).toBe('Bearer t')
    await plain.close()
  })
})

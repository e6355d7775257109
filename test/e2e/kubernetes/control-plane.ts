/**
 * A real Kubernetes control plane on loopback: etcd, API server, controller manager, scheduler. It
 * starts in about 5 seconds.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { systemClock } from '../../../src/base/clock.ts'
import type { Json } from '../../../src/base/json.ts'
import { silentLog } from '../../../src/base/log.ts'
import {
  createHttpsTransport,
  type HttpsTransport,
} from '../../../src/kube/client/https-transport.ts'
import { buildKube } from './binary.ts'
import { installPackaged, PACKAGED } from './packaged.ts'
import { reservePorts } from './ports.ts'

/** The user of all requests that the cluster itself needs. */
export const ADMIN = 'admin'

export interface ControlPlaneOptions {
  /**
   * A minor version that `packaged.ts` can install. Default: DROVER_TEST_KUBERNETES, or else the
   * version that is built from Go modules.
   */
  readonly kubernetes?: string
  /**
   * Users with a token of their own and only the rights that RBAC grants, in addition to `admin`
   * and `machines` (both system:masters).
   */
  readonly users?: readonly string[]
  /** Nodes whose kubelets get a token of their own, with only a node's rights. */
  readonly nodes?: readonly string[]
  /** The API server's address. Default 127.0.0.1. */
  readonly address?: string
  /** The API server's port. Default: a free one. */
  readonly port?: number
  /**
   * What the audit log contains of `admin`, `machines` and the service accounts. Default
   * `Metadata`; `None`: no log.
   *
   * `Request`: every request of service accounts and `users` with its body, and all users' writes
   * of Nodes, Plans and Jobs with the response. The resource versions in the responses are the only
   * order that all writes share.
   */
  readonly audit?: 'None' | 'Metadata' | 'Request'
  /** A node without a heartbeat for this long becomes Unknown, in seconds. Default 12. */
  readonly nodeGraceSeconds?: number
  /** Additional flags for the API server. */
  readonly apiServerFlags?: readonly string[]
  /**
   * Starts etcd and API servers somewhere else, and resolves when `plane.url` answers. `flags` are
   * those of an API server; the files that they name are in `plane.folder`, except its certificate.
   */
  readonly elsewhere?: (plane: ControlPlane, flags: readonly string[]) => Promise<void>
}

export interface ControlPlane {
  /** `https://address:port`. */
  readonly url: string
  /** PEM of the authority to trust. */
  readonly ca: string
  /** Path of the Kubernetes programs. The first argument selects one, such as `kubectl`. */
  readonly binary: string
  /** Contains everything that this control plane writes. */
  readonly folder: string
  readonly auditLog: string
  /**
   * The API as a user: `admin`, one of `users`, or `system:serviceaccount:NAMESPACE:NAME`. Every
   * other name is a part of the cluster.
   */
  as(user: string): HttpsTransport
  /** Path of a kubeconfig for a user. A service account gets a token that is valid for a day. */
  kubeconfig(user: string, namespace?: string): Promise<string>
  /** Ends the API server with a signal and waits until it is gone. */
  stopApiServer(signal?: 'SIGTERM' | 'SIGKILL'): Promise<void>
  /** Starts the API server again on the same port, and waits until it is ready. */
  startApiServer(): Promise<void>
  /** Ends all programs and removes the folder. */
  stop(): Promise<void>
}

const START_MS = 60_000
const STOP_MS = 10_000
/** The controllers that the tests need. The others only cost CPU time. */
const CONTROLLERS = [
  'clusterrole-aggregation-controller',
  'daemonset-controller',
  'deployment-controller',
  'disruption-controller',
  'garbage-collector-controller',
  'job-controller',
  'namespace-controller',
  'node-lifecycle-controller',
  'pod-garbage-collector-controller',
  'replicaset-controller',
  'resourcequota-controller',
  'root-ca-certificate-publisher-controller',
  'serviceaccount-controller',
  'serviceaccount-token-controller',
  'statefulset-controller',
  'taint-eviction-controller',
  'ttl-after-finished-controller',
]

/** Audit policy rule: logs these writes with their response. */
const ANSWERED_WRITES = {
  level: 'RequestResponse',
  verbs: ['create', 'update', 'patch', 'delete'],
  resources: [
    { group: '', resources: ['nodes', 'nodes/status'] },
    { group: 'upgrade.cattle.io', resources: ['plans', 'plans/status'] },
    { group: 'batch', resources: ['jobs', 'jobs/status'] },
  ],
  omitManagedFields: true,
}

export async function startControlPlane(options: ControlPlaneOptions = {}): Promise<ControlPlane> {
  const packaged = options.kubernetes ?? PACKAGED
  const binary = await (packaged === undefined ? buildKube() : installPackaged(packaged))
  const folder = mkdtempSync(join(tmpdir(), 'drover-kubernetes-'))
  const at = (name: string): string => join(folder, name)
  const reserved = await reservePorts()
  const [clientPort, peerPort, freePort, controllerPort, schedulerPort] = reserved.ports
  const apiPort = options.port ?? freePort
  const etcdUrl = `http://127.0.0.1:${clientPort}`
  const address = options.address ?? '127.0.0.1'
  const url = `https://${address}:${apiPort}`
  const programs = new Map<string, ChildProcess>()
  const transports = new Map<string, HttpsTransport>()
  const nodes = new Set(options.nodes?.map((name) => `system:node:${name}`))
  const tokens = new Map(
    [ADMIN, 'machines', ...(options.users ?? []), ...nodes].map((user) => [
      user,
      randomBytes(16).toString('hex'),
    ]),
  )
  const audit = options.audit ?? 'Metadata'

  /** Starts a program. Its output goes to a file with its name. */
  function start(program: string, flags: readonly string[]): void {
    const output = openSync(at(`${program}.log`), 'a')
    // GOGC trades memory for CPU time, which limits how many tests can run at once.
    const env = { PATH: process.env['PATH'], HOME: folder, KUBE_DIE_WITH_PARENT: '1', GOGC: '300' }
    const child = spawn(binary, [program, ...flags], {
      cwd: folder,
      stdio: ['ignore', output, output],
      env,
    })
    closeSync(output)
    programs.set(program, child)
  }

  async function end(program: string, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = programs.get(program)
    programs.delete(program)
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const gone = new Promise((resolve) => child.once('exit', resolve))
    child.kill(signal)
    const killer = setTimeout(() => child.kill('SIGKILL'), STOP_MS)
    await gone
    clearTimeout(killer)
  }

  /**
   * Waits until a program answers. Throws with the end of its output if it ends or takes too long.
   */
  async function until(program: string, holds: () => Promise<boolean>): Promise<void> {
    const deadline = Date.now() + START_MS
    while (!(await holds().catch(() => false))) {
      const child = programs.get(program)
      if (Date.now() > deadline || child?.exitCode !== null || child.signalCode !== null) {
        throw new Error(
          `${program} did not become ready; its last words:\n${readFileSync(at(`${program}.log`), 'utf8').slice(-3000)}`,
        )
      }
      await new Promise((resolve) => setTimeout(resolve, 100))
    }
  }

  function writeFiles(): void {
    mkdirSync(at('certificates'))
    const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    writeFileSync(at('accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
    writeFileSync(at('accounts.pub'), publicKey.export({ type: 'spki', format: 'pem' }))
    const group = (user: string): string =>
      user === ADMIN || user === 'machines'
        ? ',"system:masters"'
        : nodes.has(user)
          ? ',"system:nodes"'
          : ''
    writeFileSync(
      at('tokens.csv'),
      [...tokens].map(([user, token]) => `${token},${user},${user}${group(user)}\n`).join(''),
    )
    // Watches, health checks and the cluster's own controllers would fill the disk and are not
    // under test.
    const own = ['system:apiserver', 'system:kube-controller-manager', 'system:kube-scheduler']
    const rules = [
      { level: 'None', users: own },
      {
        level: 'None',
        users: ['machines'],
        resources: [{ group: 'coordination.k8s.io', resources: ['leases'] }],
      },
      { level: 'None', nonResourceURLs: ['*'] },
      ...(audit === 'Request'
        ? [ANSWERED_WRITES, { level: 'None', users: [ADMIN, 'machines'] }]
        : []),
      { level: audit },
    ]
    writeFileSync(
      at('audit.yaml'),
      stringify({
        apiVersion: 'audit.k8s.io/v1',
        kind: 'Policy',
        omitStages: ['RequestReceived'],
        rules,
      }),
    )
  }

  function apiFlags(): readonly string[] {
    return [
      `--etcd-servers=${etcdUrl}`,
      `--secure-port=${apiPort}`,
      `--bind-address=${address}`,
      `--advertise-address=${address}`,
      `--cert-dir=${at('certificates')}`,
      `--token-auth-file=${at('tokens.csv')}`,
      ...(nodes.size === 0
        ? ['--authorization-mode=RBAC']
        : ['--authorization-mode=Node,RBAC', '--enable-admission-plugins=NodeRestriction']),
      '--allow-privileged=true',
      '--service-cluster-ip-range=10.43.0.0/24',
      '--service-account-issuer=https://kubernetes.default.svc',
      `--service-account-key-file=${at('accounts.pub')}`,
      `--service-account-signing-key-file=${at('accounts.key')}`,
      '--kubelet-preferred-address-types=InternalIP',
      // By default the server is on a loopback address, which the endpoints of Service `kubernetes`
      // may not contain.
      '--endpoint-reconciler-type=none',
      ...(audit === 'None'
        ? []
        : // One file, without rotation.
          [
            `--audit-policy-file=${at('audit.yaml')}`,
            `--audit-log-path=${at('audit.log')}`,
            '--audit-log-maxsize=10000',
          ]),
      ...(options.apiServerFlags ?? []),
    ]
  }

  const apiReady = async (): Promise<boolean> => {
    if (!existsSync(at('certificates/apiserver.crt'))) return false
    const { status } = await plane
      .as(ADMIN)
      .send({ method: 'GET', path: '/readyz', timeoutMs: 2000 }, new AbortController().signal)
    return status === 200
  }

  /** Returns a token: a fixed one, or one that is requested for a service account. */
  async function tokenOf(user: string): Promise<string> {
    const account = /^system:serviceaccount:([^:]+):([^:]+)$/.exec(user)
    if (account === null) return tokens.get(user) ?? (tokens.get('machines') as string)
    const path = `/api/v1/namespaces/${account[1]}/serviceaccounts/${account[2]}/token`
    const body = {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenRequest',
      spec: { expirationSeconds: 86_400 },
    }
    const answer = await plane
      .as(ADMIN)
      .send({ method: 'POST', path, body: body as Json }, new AbortController().signal)
    const token = (answer.body as { status?: { token?: string } } | null)?.status?.token
    if (token === undefined)
      throw new Error(`no token for ${user}: ${answer.status} ${JSON.stringify(answer.body)}`)
    return token
  }

  const plane: ControlPlane = {
    url,
    get ca() {
      return readFileSync(at('certificates/apiserver.crt'), 'utf8')
    },
    binary,
    folder,
    auditLog: at('audit.log'),
    as(user) {
      const known = transports.get(user)
      if (known !== undefined) return known
      let token: Promise<string> | undefined
      const tls = { ca: '', rejectUnauthorized: true }
      const transport = createHttpsTransport({
        server: url,
        clock: systemClock,
        log: silentLog,
        // The server creates its certificate at its first start.
        tls: () => {
          if (tls.ca === '') tls.ca = plane.ca
          return tls
        },
        token(refused) {
          if (refused !== undefined) token = undefined
          token ??= tokenOf(user).catch((error: unknown) => {
            token = undefined
            throw error
          })
          return token
        },
        userAgent: user,
        qps: 10_000,
        burst: 10_000,
      })
      transports.set(user, transport)
      return transport
    },
    async kubeconfig(user, namespace = 'default') {
      const file = at(`${user.replaceAll(':', '_')}-${namespace}.kubeconfig`)
      const cluster = {
        server: url,
        'certificate-authority-data': Buffer.from(plane.ca).toString('base64'),
      }
      const config = {
        apiVersion: 'v1',
        kind: 'Config',
        clusters: [{ name: 'test', cluster }],
        users: [{ name: user, user: { token: await tokenOf(user) } }],
        contexts: [{ name: 'test', context: { cluster: 'test', user, namespace } }],
        'current-context': 'test',
      }
      writeFileSync(file, stringify(config), { mode: 0o600 })
      return file
    },
    stopApiServer: (signal = 'SIGTERM') => end('kube-apiserver', signal),
    async startApiServer() {
      start('kube-apiserver', apiFlags())
      await until('kube-apiserver', apiReady)
    },
    async stop() {
      for (const transport of transports.values()) transport.close()
      // Nothing here needs a clean shutdown, and the API server's takes long.
      await Promise.all([...programs.keys()].map((program) => end(program, 'SIGKILL')))
      await reserved.release()
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
    },
  }

  async function startHere(): Promise<void> {
    start('etcd', [
      `--data-dir=${at('etcd')}`,
      `--listen-client-urls=${etcdUrl}`,
      `--advertise-client-urls=${etcdUrl}`,
      `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
      `--initial-advertise-peer-urls=http://127.0.0.1:${peerPort}`,
      `--initial-cluster=default=http://127.0.0.1:${peerPort}`,
      '--unsafe-no-fsync',
      '--log-level=warn',
    ])
    await plane.startApiServer()
  }

  try {
    writeFiles()
    await (options.elsewhere?.(plane, apiFlags()) ?? startHere())
    const config = await plane.kubeconfig(ADMIN, 'kube-system')
    start('kube-controller-manager', [
      `--kubeconfig=${config}`,
      `--secure-port=${controllerPort}`,
      '--bind-address=127.0.0.1',
      '--leader-elect=false',
      // The controllers have other names in older versions, where all of them run.
      ...(packaged === undefined ? [`--controllers=${CONTROLLERS.join(',')}`] : []),
      `--service-account-private-key-file=${at('accounts.key')}`,
      `--root-ca-file=${at('certificates/apiserver.crt')}`,
      '--kube-api-qps=1000',
      '--kube-api-burst=2000',
      '--node-monitor-period=1s',
      `--node-monitor-grace-period=${options.nodeGraceSeconds ?? 12}s`,
    ])
    start('kube-scheduler', [
      `--kubeconfig=${config}`,
      `--secure-port=${schedulerPort}`,
      '--bind-address=127.0.0.1',
      '--leader-elect=false',
      '--kube-api-qps=1000',
      '--kube-api-burst=2000',
    ])
  } catch (error) {
    await plane.stop()
    throw error
  }
  return plane
}

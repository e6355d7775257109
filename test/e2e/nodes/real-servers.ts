/**
 * Servers that run the cluster's control plane themselves: etcd and the API server are static pods
 * of their kubelets, with images from a registry. Each API server uses the etcd of its machine. All
 * clients use a balancer, which gives a kubelet the API server of its machine while that is ready.
 */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { systemClock } from '../../../src/base/clock.ts'
import { ADMIN, type ControlPlane } from '../kubernetes/control-plane.ts'
import { type Balancer, startBalancer } from './balancer.ts'
import { API_ADDRESS, API_PORT, APISERVER_IMAGE, ETCD_IMAGE, type Layout, OLD } from './layout.ts'
import { type Machine, type MachineSpec, startMachine } from './machine.ts'
import { addressOf } from './network.ts'
import { type Registry, startRegistry } from './registry.ts'
import { SERVER_TLS } from './server-tls.ts'
import { PROGRAMS, type StaticPod, staticPod } from './static-pods.ts'

const START_MS = 90_000
const SECURE_PORT = 6443
const DATASTORE = '/var/lib/rancher/rke2/server/db/etcd'
const CREDENTIALS = '/etc/rancher/rke2/control-plane'
/** Where each member of etcd tells its health. */
export const HEALTH_PORT = 2381

export interface RealServers {
  readonly machines: readonly Machine[]
  /** For `startControlPlane`. */
  start(plane: ControlPlane, flags: readonly string[]): Promise<void>
  /** Makes the pull of an image take this long from now on. */
  slowDown(pullMs: number): void
  stop(): Promise<void>
}

export interface RealServersOptions extends Pick<MachineSpec, 'images' | 'systemd'> {
  readonly count: number
  /** Default: the same etcd in every release. */
  readonly etcdImage?: string
}

export function realServers(
  paths: Layout,
  { count, etcdImage = ETCD_IMAGE, ...spec }: RealServersOptions,
): RealServers {
  const numbers = Array.from({ length: count }, (_, i) => i + 1)
  const machines: Machine[] = []
  let balancer: Balancer | undefined
  let registry: Registry | undefined
  return {
    machines,
    async start(plane, flags) {
      shareCertificate(paths, plane.folder)
      const images = join(paths.folder, 'static-pods')
      mkdirSync(images, { recursive: true })
      execFileSync('tar', ['-C', images, '-xf', join(paths.images, 'static-pods.tar')])
      registry = await startRegistry(images)
      balancer = await startBalancer(API_ADDRESS, API_PORT, numbers.map(addressOf), SECURE_PORT)
      const started = numbers.map(async (number) => {
        const name = `node-${number}`
        const config = await plane.kubeconfig(`system:node:${name}`)
        const staticPods = [
          etcd(number, numbers, etcdImage),
          apiServer(number, plane.folder, flags),
        ]
        const folders = { [CREDENTIALS]: plane.folder }
        return startMachine(
          paths,
          { ...spec, name, role: 'server', release: OLD, staticPods, folders },
          number,
          config,
        )
      })
      machines.push(...(await Promise.all(started)))
      const end = Date.now() + START_MS
      while (!(await answers(plane))) {
        if (Date.now() > end)
          throw new Error(
            `the API servers did not become ready; the log of one:\n${machines[0]?.log().slice(-3000)}`,
          )
        await systemClock.sleep(500)
      }
    },
    slowDown: (pullMs) => registry?.slowDown(pullMs),
    async stop() {
      balancer?.close()
      registry?.close()
      await Promise.all(machines.map((machine) => machine.stop()))
    },
  }
}

const answers = (plane: ControlPlane): Promise<boolean> =>
  plane
    .as(ADMIN)
    .send({ method: 'GET', path: '/readyz', timeoutMs: 2000 }, new AbortController().signal)
    .then(({ status }) => status === 200)
    .catch(() => false)

/** Gives all API servers one certificate. Without it each would create its own. */
function shareCertificate(paths: Layout, folder: string): void {
  for (const kind of ['crt', 'key'])
    copyFileSync(
      join(paths.serverTls, `serving-kube-apiserver.${kind}`),
      join(folder, 'certificates', `apiserver.${kind}`),
    )
}

function etcd(number: number, numbers: readonly number[], image: string): StaticPod {
  const peer = (one: number): string => `http://${addressOf(one)}:2380`
  return staticPod(
    'etcd',
    image,
    {
      command: [
        `${PROGRAMS}/etcd`,
        `--name=node-${number}`,
        `--data-dir=${DATASTORE}`,
        '--listen-client-urls=http://127.0.0.1:2379',
        '--advertise-client-urls=http://127.0.0.1:2379',
        `--listen-peer-urls=${peer(number)}`,
        `--initial-advertise-peer-urls=${peer(number)}`,
        `--initial-cluster=${numbers.map((one) => `node-${one}=${peer(one)}`).join()}`,
        `--listen-metrics-urls=http://0.0.0.0:${HEALTH_PORT}`,
        // As RKE2 sets them.
        '--heartbeat-interval=500',
        '--election-timeout=5000',
        '--unsafe-no-fsync',
      ],
      readinessProbe: {
        httpGet: { port: HEALTH_PORT, path: '/health?serializable=true' },
        periodSeconds: 5,
      },
    },
    [PROGRAMS, DATASTORE],
  )
}

function apiServer(number: number, folder: string, flags: readonly string[]): StaticPod {
  return staticPod(
    'kube-apiserver',
    APISERVER_IMAGE,
    {
      command: [
        `${PROGRAMS}/kube-apiserver`,
        ...flags
          .filter((flag) => !flag.startsWith('--etcd-servers='))
          .map((flag) => flag.replace(folder, CREDENTIALS)),
        '--etcd-servers=http://127.0.0.1:2379',
        '--bind-address=0.0.0.0',
        `--secure-port=${SECURE_PORT}`,
        `--client-ca-file=${SERVER_TLS}/client-ca.crt`,
        `--advertise-address=${addressOf(number)}`,
      ],
      readinessProbe: {
        httpGet: { port: SECURE_PORT, path: '/readyz', scheme: 'HTTPS' },
        periodSeconds: 5,
        timeoutSeconds: 5,
      },
    },
    [PROGRAMS, CREDENTIALS, SERVER_TLS],
  )
}

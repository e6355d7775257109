/** A cluster of real RKE2 or K3s, with Drover installed in it. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { shellQuote } from '../../../src/base/shell.ts'
import type { Node, Pod } from '../../../src/kube/objects/types.ts'
import { FOLDER_VARIABLE, type Layout, layout } from '../nodes/layout.ts'
import { createBridge } from '../nodes/network.ts'
import { startRegistry } from '../nodes/registry.ts'
import { type CommandOptions, runCommand, type RunningCommand } from './command.ts'
import type { Part } from './configuration.ts'
import {
  enableNetworkAddOns,
  harden,
  hasApiServer,
  installMachine,
  type RealMachine,
  staticPodsOn,
} from './machine.ts'
import { manifestsWith, type Supervise } from './manifests.ts'
import { npmPrefix } from './prepared.ts'
import type { RealRelease } from './releases.ts'
import { note, until } from './until.ts'

/** Jest's limit for a scenario, from the first boot to the last machine's end. */
export const SCENARIO_MS = 15 * 60_000
const CLEAN_UP_MS = 20_000
const JOURNAL_LINES = 10

export interface ClusterSpec {
  readonly release: RealRelease
  readonly parts: readonly Part[]
  /** The controller's setting. Default `Off`, so that a Plan with upstream's image runs its script. */
  readonly supervise?: Supervise | 'NotInstalled'
  /** RKE2's setting of that name. */
  readonly profile?: 'cis'
  /** Runs the release's CNI and CoreDNS, and on K3s its Traefik. */
  readonly networkAddOns?: boolean
  /** With `None`, machines have only the images that `beforeStart` gives them. */
  readonly registry?: 'None'
  /** The setting `data-dir` of every machine. */
  readonly dataDir?: string
  /** Runs on each installed machine before any service starts, for example to write files. */
  readonly beforeStart?: (machine: RealMachine) => void | Promise<void>
  /** Jest's limit for the scenario, if it is not SCENARIO_MS. */
  readonly limitMs?: number
}

export interface RealCluster {
  readonly machines: readonly RealMachine[]
  readonly servers: readonly RealMachine[]
  /** Aborts when the scenario has ended. */
  readonly signal: AbortSignal
  /** The name is the role and the position in `parts`, such as `server-1` or `agent-4`. */
  machine(name: string): RealMachine
  /** Sends all later commands to this server. At first, they go to the first API server. */
  useServer(server: RealMachine): void
  kubectl(...args: readonly string[]): Promise<string>
  list<T>(...args: readonly string[]): Promise<readonly T[]>
  apply(object: object): Promise<void>
  /** Starts the installed command, and shows its output. */
  drover(...args: readonly string[]): RunningCommand
  /** The terminal has 80×24 characters. Needs util-linux's script. */
  droverOnTerminal(args: readonly string[], onOutput: (text: string) => void): RunningCommand
}

/** Starts a cluster, plays the scenario, and removes the cluster whatever the result. */
export async function withCluster<T>(
  spec: ClusterSpec,
  scenario: (cluster: RealCluster) => Promise<T>,
): Promise<T> {
  const folder = process.env[FOLDER_VARIABLE]
  if (folder === undefined) throw new Error('Run these tests with: npm run test:distributions')
  const paths = layout(folder)
  createBridge()
  // Pods reach other machines through the bridge. The setting belongs to this run's namespace.
  writeFileSync('/proc/sys/net/ipv4/ip_forward', '1')
  const registry = spec.registry === 'None' ? undefined : await startRegistry(paths.registry)
  const machines: RealMachine[] = []
  const life = new AbortController()
  const play = async (): Promise<T> => {
    for (const [index, part] of spec.parts.entries())
      machines.push(await installMachine(paths, spec.release, part, index + 1, spec.dataDir))
    if (spec.profile === 'cis') machines.forEach(harden)
    for (const machine of machines) await spec.beforeStart?.(machine)
    const cluster = clusterOf(paths, machines, life.signal)
    if (spec.networkAddOns) machines.forEach(enableNetworkAddOns)
    await start(paths, cluster, spec)
    return scenario(cluster)
  }
  try {
    return await Promise.race([play(), deadline(spec.limitMs ?? SCENARIO_MS, life.signal)])
  } catch (error) {
    for (const machine of machines) await showJournal(machine)
    throw error
  } finally {
    life.abort()
    await Promise.all(machines.map((machine) => machine.stop()))
    registry?.close()
  }
}

/** Comes before Jest's own limit, which would leave the machines running in the next scenario. */
function deadline(limitMs: number, signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    const timer = setTimeout(
      () => reject(new Error('The scenario took too long.')),
      limitMs - CLEAN_UP_MS,
    )
    signal.addEventListener('abort', () => clearTimeout(timer))
  })
}

async function showJournal(machine: RealMachine): Promise<void> {
  const text = await machine
    .on('journalctl', '--no-pager', `--unit=${machine.unit}`, '--unit=drover-*')
    .catch(String)
  // For KEEP=1: the journal itself is in the machine's memory.
  machine.write('/var/log/journal.txt', text)
  note(
    `the journal of ${machine.name} ends with:\n${text.split('\n').slice(-JOURNAL_LINES).join('\n')}`,
  )
}

function clusterOf(
  paths: Layout,
  machines: readonly RealMachine[],
  signal: AbortSignal,
): RealCluster {
  const options: CommandOptions = { kubeconfig: join(paths.folder, 'kubeconfig'), signal }
  const drover = join(npmPrefix(paths), 'bin/drover')
  const kubectl = (args: readonly string[], input = ''): Promise<string> =>
    runCommand('kubectl', ['--request-timeout=20s', ...args], { ...options, input }).exitsWith(0)
  return {
    machines,
    servers: machines.filter(({ role }) => role === 'server'),
    signal,
    machine(name) {
      const found = machines.find((machine) => machine.name === name)
      if (found === undefined) throw new Error(`There is no machine "${name}".`)
      return found
    },
    useServer(server) {
      const own = server.read(`/etc/rancher/${server.distribution}/${server.distribution}.yaml`)
      writeFileSync(options.kubeconfig, own.replace('127.0.0.1', server.address), { mode: 0o600 })
    },
    kubectl: (...args) => kubectl(args),
    async list<T>(...args: readonly string[]) {
      return (JSON.parse(await kubectl(['get', ...args, '--output=json'])) as { items: T[] }).items
    },
    async apply(object) {
      await kubectl(['apply', '--filename=-'], JSON.stringify(object))
    },
    drover(...args) {
      note(`$ drover ${args.join(' ')}`)
      const onOutput = (text: string): void => void process.stderr.write(text)
      return runCommand(drover, args, { ...options, onOutput })
    },
    droverOnTerminal(args, onOutput) {
      note(`$ drover ${args.join(' ')}`)
      const line = `stty cols 80 rows 24; TERM=xterm ${[drover, ...args].map(shellQuote).join(' ')}`
      return runCommand('script', ['-qec', line, '/dev/null'], { ...options, onOutput })
    },
  }
}

async function start(
  paths: Layout,
  cluster: RealCluster,
  { release, supervise = 'Off' }: ClusterSpec,
): Promise<void> {
  const first = cluster.machine('server-1')
  // Without an API server of its own, the first server becomes active only after another one.
  const firstStart = first.startService()
  if (hasApiServer(first)) await firstStart
  // etcd admits one new member at a time, and the others try again.
  await Promise.all([firstStart, ...cluster.machines.slice(1).map((other) => other.startService())])
  cluster.useServer(cluster.servers.find(hasApiServer) ?? first)
  await untilNodesRun(cluster, release)
  if (supervise !== 'NotInstalled') await applyManifests(paths, cluster, supervise)
  // The kubelet may publish a static pod more than a minute after it has started it.
  await until('all static pods are Ready', async () => {
    const pods = await cluster.list<Pod>('pods', '--namespace=kube-system')
    const ready = pods.filter(({ status }) => isReady(status)).map(({ metadata }) => metadata?.name)
    return cluster.machines.flatMap(staticPodsOn).every((name) => ready.includes(name))
  })
}

async function applyManifests(
  paths: Layout,
  cluster: RealCluster,
  supervise: Supervise,
): Promise<void> {
  const manifests = join(paths.folder, 'applied.json')
  writeFileSync(manifests, JSON.stringify(manifestsWith(paths, supervise)))
  await cluster.kubectl('apply', '--server-side', '--filename', manifests)
  await until('Drover is available', () =>
    cluster.kubectl(
      '--namespace=system-upgrade',
      'rollout',
      'status',
      'deployment/drover',
      '--timeout=15s',
    ),
  )
}

/** Waits until every machine's node is Ready with the release. */
export async function untilNodesRun(cluster: RealCluster, { version }: RealRelease): Promise<void> {
  await until(`all nodes are Ready with ${version}`, async () => {
    const ready = (await cluster.list<Node>('nodes')).filter(
      ({ status }) => status?.nodeInfo?.kubeletVersion === version && isReady(status),
    )
    return ready.length === cluster.machines.length
  })
}

interface Conditions {
  readonly conditions?: readonly { readonly type: string; readonly status: string }[]
}

/** Takes the status of a node or pod. */
export const isReady = ({ conditions = [] }: Conditions = {}): boolean =>
  conditions.some(({ type, status }) => type === 'Ready' && status === 'True')

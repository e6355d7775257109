/** Records when each machine passes the steps of its upgrade, whichever program upgrades it. */
import { readdirSync, statSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { toTagForm } from '../../../../src/api/releases/version.ts'
import type { Node } from '../../../../src/kube/objects/types.ts'
import { isReady, type RealCluster } from '../cluster.ts'
import type { RealMachine } from '../machine.ts'
import type { RealRelease } from '../releases.ts'
import { connectToApi } from '../server-api.ts'

const SAMPLE_MS = 500

export const MILESTONES = ['cordoned', 'swapped', 'restarted', 'up', 'uncordoned'] as const
export type Milestone = (typeof MILESTONES)[number]

export interface Course {
  readonly machine: RealMachine
  /** Seconds since the start of the timeline, in the order of MILESTONES. */
  readonly times: number[]
}

/** The port on which each of RKE2's late static pods serves. */
const PORTS = {
  server: { 'kube-controller-manager': 10_257, 'kube-scheduler': 10_259, 'kube-proxy': 10_256 },
  agent: { 'kube-proxy': 10_256 },
} as const

export const hasReached = ({ times }: Course, milestone: Milestone): boolean =>
  times.length > MILESTONES.indexOf(milestone)

/** The courses grow until each machine has been uncordoned, or the scenario ends. */
export async function startTimeline(
  cluster: RealCluster,
  release: RealRelease,
): Promise<readonly Course[]> {
  const latestNodes = followNodes(cluster)
  const followers = await Promise.all(
    cluster.machines.map(async (machine) => {
      const node = (): Node | undefined =>
        latestNodes().find(({ metadata }) => metadata?.name === machine.name)
      const course: Course = { machine, times: [] }
      return { course, tests: await milestoneTests(machine, release, node) }
    }),
  )
  const began = performance.now()
  async function follow({ course, tests }: (typeof followers)[number]): Promise<void> {
    for (const milestone of MILESTONES) {
      while (!(await tests[milestone]().catch(() => false))) {
        if (cluster.signal.aborted) return
        await setTimeout(SAMPLE_MS)
      }
      course.times.push((performance.now() - began) / 1000)
    }
  }
  for (const follower of followers) void follow(follower)
  return followers.map(({ course }) => course)
}

/** Reads the nodes through the first server that answers, for as long as somebody asks for them. */
function followNodes({ servers, signal }: RealCluster): () => readonly Node[] {
  const apis = servers.map((server) => connectToApi(server, signal))
  let nodes: readonly Node[] = []
  let reading: Promise<void> | undefined
  async function read(): Promise<void> {
    for (const api of apis) {
      const found = await api.nodes()
      if (found === undefined) continue
      nodes = found
      break
    }
    await setTimeout(SAMPLE_MS / 2)
    reading = undefined
  }
  return () => {
    reading ??= read()
    return nodes
  }
}

async function milestoneTests(
  machine: RealMachine,
  release: RealRelease,
  node: () => Node | undefined,
): Promise<Record<Milestone, () => Promise<boolean>>> {
  const binary = (): string => {
    const { ino, mtimeMs } = statSync(machine.path(machine.binary))
    return `${ino} ${mtimeMs}`
  }
  const mainPid = (): Promise<string> =>
    machine.on('systemctl', 'show', '--value', '--property=MainPID', machine.unit)
  const before = { binary: binary(), pid: await mainPid() }
  return {
    cordoned: async () => node()?.spec?.unschedulable === true,
    swapped: async () => binary() !== before.binary,
    restarted: async () => (await mainPid()) !== before.pid,
    async up() {
      const status = node()?.status
      const isBack = status?.nodeInfo?.kubeletVersion === release.version && isReady(status)
      return isBack && (await runsLatePods(machine, release)) && (await isActive(machine))
    },
    uncordoned: async () => node()?.spec?.unschedulable !== true,
  }
}

/** An agent's unit becomes active some 15 s after its node and its kube-proxy are back. */
const isActive = async ({ on, unit }: RealMachine): Promise<boolean> =>
  (await on('systemctl', 'show', '--value', '--property=ActiveState', unit)).trim() === 'active'

/** RKE2 starts them last. The API shows them up to a minute late, so this looks at the machine. */
async function runsLatePods(machine: RealMachine, { version }: RealRelease): Promise<boolean> {
  const ports = Object.entries(PORTS[machine.role])
  const haveStarted = ports.every(([pod]) => {
    const manifest = machine.read(`${machine.dataDir}/agent/pod-manifests/${pod}.yaml`)
    const uid = /^ {2}uid: (\w+)/m.exec(manifest)?.[1]
    const logs = machine.path(`/var/log/pods/kube-system_${pod}-${machine.name}_${uid}/${pod}`)
    return manifest.includes(toTagForm(version)) && readdirSync(logs).length > 0
  })
  if (!haveStarted) return false
  const listening = await machine.on('ss', '--listening', '--tcp', '--numeric')
  return ports.every(([, port]) => listening.includes(`:${port} `))
}

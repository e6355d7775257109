/**
 * The static pods of an RKE2 node. Their containers survive a restart of the service. A new kubelet
 * reports its version first, and replaces etcd, the API server and kube-proxy a moment later, or
 * much later when it has to pull their images. The other pods follow a minute after the API server,
 * and the old ones are Ready until then (measured on real servers).
 */
import { createHash } from 'node:crypto'
import { formatTime } from '../../base/clock.ts'
import type { Pod } from '../../kube/objects/types.ts'
import { PODS } from '../kinds.ts'
import { pause } from '../timers.ts'
import { between } from './container-process.ts'
import {
  HASH,
  isSame,
  type KubeletStaticPod,
  MIRROR_NAMESPACE,
  type MirrorComponent,
  mirrorPod,
  statusOf,
} from './mirror-pod.ts'
import type { MachineRole, PodHost } from './model.ts'
import { etcdMinorIn } from './release-order.ts'

export interface StaticPods {
  /** The kubelet reports through the API server on its own machine, unless there is none. */
  readonly reachable: boolean
  /** Whether etcd and the API server are running. */
  readonly running: boolean
  readonly containers: ReadonlyMap<MirrorComponent, KubeletStaticPod>
  /** See `Machine.unfinishedPods`. */
  readonly unfinished: readonly MirrorComponent[]
  /**
   * The service runs this version: its kubelet replaces the containers whose image has changed, and
   * starts those that are gone.
   */
  renew(version: string): void
  /** Containers are gone: all with the power, or etcd and the API server when RKE2 removes them. */
  end(which: 'all' | 'core'): void
  /** Writes the mirror pods as the kubelet sees its containers. */
  report(): Promise<void>
}

const OF_ROLES: readonly (readonly [MachineRole, MirrorComponent])[] = [
  ['etcd', 'etcd'],
  ['control-plane', 'kube-apiserver'],
  ['control-plane', 'kube-controller-manager'],
  ['control-plane', 'kube-scheduler'],
  ['control-plane', 'cloud-controller-manager'],
]

const CORE: readonly MirrorComponent[] = ['etcd', 'kube-apiserver']

/** Waits, and returns false if the service or the machine has restarted meanwhile. */
type Wait = (ms: number) => Promise<boolean>

const LATE_REPLACE_MS = 60_000
const CRASH_AFTER_MS = 2000
const FIRST_BACK_OFF_MS = 10_000
const MAX_BACK_OFF_MS = 300_000
const PULL_RETRY_MS = 10_000

export function createStaticPods({ fleet, machine, client }: PodHost): StaticPods {
  const { clock, random, signal } = fleet
  const { name, spec, trouble } = machine
  const components = OF_ROLES.filter(([role]) => spec.roles.includes(role))
    .map(([, component]) => component)
    .concat('kube-proxy')
  const crashLooping = new Set<MirrorComponent>()
  const parts = new Map<MirrorComponent, KubeletStaticPod>()
  /** Counts restarts, so that the steps of an earlier one end. */
  let generation = 0
  let writing = false
  let changed = false

  function set(component: MirrorComponent, part: KubeletStaticPod): void {
    parts.set(component, part)
    changed = true
    if (component === 'etcd') fleet.etcd.set(name, part.running)
    // What cannot be written now is written with a later heartbeat.
    void report().catch(() => {})
  }

  const isUp = (component: MirrorComponent): boolean =>
    parts.get(component)?.running ?? !components.includes(component)

  function started(component: MirrorComponent, version: string): KubeletStaticPod {
    const image = componentImage(component, version)
    const now = formatTime(clock.wall())
    return {
      image,
      hash: hashOf(name, image),
      startTime: now,
      startedAt: now,
      running: true,
      ready: true,
    }
  }

  async function replaceCore(
    component: MirrorComponent,
    before: KubeletStaticPod,
    version: string,
    after: Wait,
  ): Promise<void> {
    const [least, most] = spec.replaceMs
    const next = started(component, version)
    const { image } = next
    if (before.running && before.image === image) {
      if (!trouble.keepsStartTimes && (await after(most)))
        set(component, { ...next, ready: before.ready })
      return
    }
    if (before.running && !(await after(random() * least))) return
    set(component, {
      ...before,
      running: false,
      ready: false,
      waiting: { reason: 'ContainerCreating', message: '' },
    })
    if (before.image !== image && !(await pulled(component, image, after))) return
    if (!(await after(between(random, spec.replaceMs)))) return
    // An API server needs the etcd of its own machine.
    while (
      component === 'kube-apiserver' &&
      (!isUp('etcd') || fleet.releases.get(version) === 'apiServer')
    )
      if (!(await after(1000))) return
    set(component, { ...next, ready: false })
    if (await after(between(random, [least, 2 * most]))) set(component, next)
  }

  async function replaceLate(
    component: MirrorComponent,
    before: KubeletStaticPod,
    version: string,
    after: Wait,
  ): Promise<void> {
    const [least] = spec.replaceMs
    const works = before.running && !crashLooping.has(component)
    if (works) set(component, { ...before, startTime: formatTime(clock.wall()) })
    const isNewImage = before.image !== componentImage(component, version)
    if ((works && !isNewImage) || !(await after(least))) return
    if (isNewImage && component !== 'kube-proxy') {
      while (parts.get('kube-apiserver')?.ready !== true) if (!(await after(1000))) return
      if (!(await after(spec.lateReplaceMs ?? LATE_REPLACE_MS))) return
    }
    await runContainer(component, version, after)
  }

  /** Starts the container, and again after each crash. */
  async function runContainer(
    component: MirrorComponent,
    version: string,
    after: Wait,
  ): Promise<void> {
    let part = started(component, version)
    for (let count = 1; fleet.releases.get(version) === component; count++) {
      crashLooping.add(component)
      // Only kube-proxy has no probe that delays Ready (rke2, pkg/podtemplate/spec.go).
      set(component, { ...part, ready: component === 'kube-proxy' })
      if (!(await after(CRASH_AFTER_MS))) return
      const last = { exitCode: 1, startedAt: part.startedAt, finishedAt: formatTime(clock.wall()) }
      const crashes = { count, last }
      const waiting = { reason: 'CrashLoopBackOff', message: '' }
      set(component, { ...part, running: false, ready: false, waiting, crashes })
      if (!(await after(Math.min(MAX_BACK_OFF_MS, FIRST_BACK_OFF_MS * 2 ** (count - 1))))) return
      part = { ...part, startedAt: formatTime(clock.wall()), crashes }
    }
    crashLooping.delete(component)
    set(component, part)
  }

  async function pulled(component: MirrorComponent, image: string, after: Wait): Promise<boolean> {
    if (!(await after(trouble.controlPlanePullMs))) return false
    for (;;) {
      const refusal = fleet.images.refusal(image)
      if (refusal === undefined) return true
      const part = parts.get(component)
      if (part !== undefined)
        set(component, { ...part, waiting: { reason: 'ErrImagePull', message: refusal } })
      if (!(await after(PULL_RETRY_MS))) return false
    }
  }

  async function report(): Promise<void> {
    if (writing || machine.nodeUID === undefined) return
    writing = true
    try {
      do {
        changed = false
        for (const component of components) await write(component)
      } while (changed)
    } finally {
      writing = false
    }
  }

  async function write(component: MirrorComponent): Promise<void> {
    const part = parts.get(component)
    if (part === undefined) return
    let seen = fleet.pods.get(`${MIRROR_NAMESPACE}/${component}-${name}`)
    if (seen !== undefined && seen.metadata.annotations?.[HASH] !== part.hash) {
      await client.remove(PODS, seen, { graceSeconds: 0 })
      seen = undefined
    }
    if (seen === undefined) {
      const answer = await client.create<Pod>(PODS, mirrorPod(name, component, part))
      if (answer.is === 'Failed') throw new Error(answer.message)
      seen = answer.object
    }
    const status = statusOf(component, part, seen, formatTime(clock.wall()))
    if (isSame(seen, status)) return fleet.pods.learn(seen)
    const written = await client.update(PODS, seen, { status }, { subresource: 'status' })
    if (written !== undefined) fleet.pods.learn(written)
  }

  return {
    containers: parts,
    get reachable() {
      return isUp('kube-apiserver')
    },
    get running() {
      return CORE.every(isUp)
    },
    get unfinished() {
      return components.filter(
        (component) =>
          crashLooping.has(component) ||
          parts.get(component)?.image !== componentImage(component, machine.running),
      )
    },
    renew(version) {
      const startedIn = ++generation
      const after: Wait = async (ms) => (await pause(clock, ms, signal)) && startedIn === generation
      for (const component of components) {
        const before = parts.get(component)
        if (before === undefined) set(component, started(component, version))
        else if (CORE.includes(component)) void replaceCore(component, before, version, after)
        else void replaceLate(component, before, version, after)
      }
    },
    end(which) {
      generation++
      for (const [component, part] of parts) {
        if (which === 'core' && !CORE.includes(component)) continue
        parts.set(component, { ...part, running: false, ready: false })
        if (component === 'etcd') fleet.etcd.set(name, false)
      }
    },
    report,
  }
}

/** RKE2's releases of one patch version share the images of etcd and the cloud controller. */
export function componentImage(component: MirrorComponent, version: string): string {
  const patch = version.replace(/\+.*$/, '')
  if (component === 'cloud-controller-manager')
    return `rancher/rke2-cloud-provider:${patch}-build20260101`
  return component === 'etcd'
    ? `rancher/hardened-etcd:v3.${etcdMinorIn(version)}.0-k3s1-${patch}`
    : `rancher/hardened-kubernetes:${version.replace('+', '-')}-build20260101`
}

const hashOf = (name: string, image: string): string =>
  createHash('md5').update(`${name} ${image}`).digest('hex')

/**
 * The static pods of an RKE2 server: etcd and kube-apiserver. Their containers survive a restart of
 * the service. A new kubelet reports its version first, and replaces them a moment later, or much
 * later when it has to pull their images (measured on real servers).
 */
import { createHash } from 'node:crypto'
import type { Pod } from 'kubernetes-types/core/v1.d.ts'
import { formatTime } from '../../base/clock.ts'
import { PODS, type Stored } from '../kinds.ts'
import { pause } from '../timers.ts'
import type { Role, Host } from './model.ts'
import { between } from './container-process.ts'

export interface StaticPods {
  /** The kubelet reports through the API server on its own machine, unless there is none. */
  readonly reachable: boolean
  /** Whether all containers are running. */
  readonly running: boolean
  /**
   * The service runs this version: its kubelet replaces the containers whose image has changed, and
   * starts those that are gone.
   */
  renew(version: string): void
  /** All containers are gone: the machine has lost power, or RKE2 has removed them. */
  end(): void
  /** Writes the mirror pods as the kubelet sees its containers. */
  report(): Promise<void>
}

type Component = 'etcd' | 'kube-apiserver'

const COMPONENTS: readonly (readonly [Role, Component])[] = [
  ['etcd', 'etcd'],
  ['control-plane', 'kube-apiserver'],
]

interface Part {
  readonly image: string
  /** Changes with the manifest. */
  readonly hash: string
  /** When the current kubelet adopted the pod. */
  readonly startTime: string
  readonly running: boolean
  readonly ready: boolean
  readonly waiting?: { readonly reason: string; readonly message: string }
}

const NAMESPACE = 'kube-system'
const HASH = 'kubernetes.io/config.hash'
const PULL_RETRY_MS = 10_000

export function createStaticPods({ fleet, machine, client }: Host): StaticPods {
  const { clock, random, signal } = fleet
  const { name, spec, trouble } = machine
  const components = COMPONENTS.filter(([role]) => spec.roles.includes(role)).map(
    ([, component]) => component,
  )
  const parts = new Map<Component, Part>()
  /** Counts restarts, so that the steps of an earlier one end. */
  let generation = 0
  let writing = false

  function set(component: Component, part: Part): void {
    parts.set(component, part)
    if (component === 'etcd') fleet.etcd.set(name, part.running)
    // What cannot be written now is written with a later heartbeat.
    void report().catch(() => {})
  }

  const isUp = (component: Component): boolean =>
    parts.get(component)?.running ?? !components.includes(component)

  async function replace(component: Component, version: string, startedIn: number): Promise<void> {
    const [least, most] = spec.replaceMs
    const after = async (ms: number): Promise<boolean> =>
      (await pause(clock, ms, signal)) && startedIn === generation
    const image = imageOf(component, version)
    const next: Part = {
      image,
      hash: hashOf(name, image),
      startTime: formatTime(clock.wall()),
      running: true,
      ready: true,
    }
    const before = parts.get(component)
    if (before === undefined) return set(component, next)
    if (before.running && before.image === image) {
      if (await after(most)) set(component, { ...next, ready: before.ready })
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

  async function pulled(
    component: Component,
    image: string,
    after: (ms: number) => Promise<boolean>,
  ): Promise<boolean> {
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
      for (const component of components) await write(component)
    } finally {
      writing = false
    }
  }

  async function write(component: Component): Promise<void> {
    const part = parts.get(component)
    if (part === undefined) return
    let seen = fleet.pods.get(`${NAMESPACE}/${component}-${name}`)
    if (seen !== undefined && seen.metadata.annotations?.[HASH] !== part.hash) {
      await client.remove(PODS, seen, { graceSeconds: 0 })
      seen = undefined
    }
    if (seen === undefined) {
      const answer = await client.create<Pod>(PODS, mirrorPod(name, component, part))
      if (!answer.ok) throw new Error(answer.message)
      seen = answer.object
    }
    const status = statusOf(component, part, seen, formatTime(clock.wall()))
    if (isSame(seen, status)) return fleet.pods.learn(seen)
    const written = await client.update(PODS, seen, { status }, { subresource: 'status' })
    if (written !== undefined) fleet.pods.learn(written)
  }

  return {
    get reachable() {
      return isUp('kube-apiserver')
    },
    get running() {
      return components.every(isUp)
    },
    renew(version) {
      const startedIn = ++generation
      for (const component of components) void replace(component, version, startedIn)
    },
    end() {
      generation++
      for (const [component, part] of parts) {
        parts.set(component, { ...part, running: false, ready: false })
        if (component === 'etcd') fleet.etcd.set(name, false)
      }
    },
    report,
  }
}

/** RKE2's releases of one patch version share an etcd image. */
export function imageOf(component: Component, version: string): string {
  const patch = version.replace(/\+.*$/, '')
  return component === 'etcd'
    ? `rancher/hardened-etcd:${patch}-k3s1-build20260101`
    : `rancher/hardened-kubernetes:${version.replace('+', '-')}-build20260101`
}

const hashOf = (name: string, image: string): string =>
  createHash('md5').update(`${name} ${image}`).digest('hex')

function mirrorPod(node: string, component: Component, { image, hash }: Part): Pod {
  return {
    metadata: {
      name: `${component}-${node}`,
      namespace: NAMESPACE,
      labels: { component, tier: 'control-plane' },
      annotations: {
        [HASH]: hash,
        'kubernetes.io/config.mirror': hash,
        'kubernetes.io/config.source': 'file',
      },
    },
    spec: {
      nodeName: node,
      hostNetwork: true,
      tolerations: [{ operator: 'Exists', effect: 'NoExecute' }],
      containers: [{ name: component, image }],
    },
  }
}

function statusOf(
  component: Component,
  { image, startTime, running, ready, waiting }: Part,
  before: Pod,
  now: string,
): NonNullable<Pod['status']> {
  const status = ready ? 'True' : 'False'
  const old = before.status?.conditions?.find(({ type }) => type === 'Ready')
  return {
    phase: running ? 'Running' : 'Pending',
    startTime,
    conditions: [
      {
        type: 'Ready',
        status,
        lastTransitionTime: old?.status === status ? (old.lastTransitionTime ?? now) : now,
      },
    ],
    containerStatuses: [
      {
        name: component,
        image,
        imageID: running ? image : '',
        ready,
        restartCount: 0,
        state: running
          ? { running: { startedAt: startTime } }
          : { waiting: waiting ?? { reason: 'ContainerCreating' } },
      },
    ],
  }
}

function isSame({ status }: Stored<Pod>, wanted: NonNullable<Pod['status']>): boolean {
  const key = (one: Pod['status']): string => {
    const [container] = one?.containerStatuses ?? []
    return JSON.stringify([
      one?.startTime,
      one?.conditions?.find(({ type }) => type === 'Ready')?.status,
      container?.state,
    ])
  }
  return key(status) === key(wanted)
}

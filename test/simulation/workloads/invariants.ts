/** What `workloads: Protect` promises, evaluated on the API server's history. */
import type { Deployment, Node, Pod } from '../../../src/kube/objects/types.ts'
import { lacksHostPort } from '../../../src/sandbox/controllers/host-ports.ts'
import { keptOutBy, wantsNode } from '../../../src/sandbox/controllers/matching.ts'
import { spreadFilter } from '../../../src/sandbox/controllers/topology-spread.ts'
import { isTrue, type Stored } from '../../../src/sandbox/kinds.ts'
import type { Write } from '../../../src/sandbox/server/types.ts'
import { CONTROLLER } from '../../support/controller/harness.ts'
import {
  applicationOf,
  concernsApplications,
  drainWriteOf,
  isServingPod,
  isStrayPod,
  ObservedObjects,
  podChangeOf,
} from './observed.ts'

/** No controller can know what changed between its last read and its eviction. */
const RACE_MS = 2000

export type Invariant =
  | 'last Ready pod'
  | 'pace'
  | 'ask first'
  | 'finishes'
  | 'nothing detached'
  | 'no cordon in a stall'
  | 'no crash'

export class WorkloadInvariants {
  readonly violations: { invariant: Invariant; message: string }[] = []
  readonly exercised: string[] = []
  readonly objects = new ObservedObjects()
  /** Applications that a stall has named, and whose interruption an operator has then accepted. */
  readonly retried = new Set<string>()
  /** By application: the node of each evicted pod that no Ready pod has replaced yet. */
  private readonly away = new Map<string, string[]>()
  /** By application: when it last lost its budget, or a Ready pod other than to a drain. */
  private readonly shrunkAt = new Map<string, number>()
  /** By application: when a new pod last had nowhere to run. */
  private readonly confinedAt = new Map<string, number>()

  observe(write: Write): void {
    if (!concernsApplications(write)) return
    for (const [name, workload] of this.objects.workloads)
      if (this.isConfined(workload)) this.confinedAt.set(name, write.mono)
    this.objects.apply(write)
    if (write.ref.resource === 'poddisruptionbudgets' && write.after === undefined)
      this.shrunkAt.set(write.ref.name ?? '', write.mono)
    const step = drainWriteOf(write)
    if (step !== undefined) this.exercised.push(step)
    const { before, after } = podChangeOf(write)
    if (before === undefined || isServingPod(before) === isServingPod(after)) return
    if (isServingPod(after)) this.noteReturn(before)
    else if (write.user === CONTROLLER) this.checkEviction(before, write)
    else this.shrunkAt.set(applicationOf(before), write.mono)
  }

  report(invariant: Invariant, message: string): void {
    this.violations.push({ invariant, message })
  }

  strayPods(): string[] {
    return [...this.objects.pods.values()].filter(isStrayPod).map(({ metadata }) => metadata.name)
  }

  /** All but the only working pod of a changed template. */
  returnablePods(): string[] {
    return [...this.objects.pods.values()]
      .filter(isStrayPod)
      .filter((pod) => !this.wouldBeLostOnReturn(pod))
      .map(({ metadata }) => metadata.name)
  }

  /** No other pod works, and its ReplicaSet was scaled to zero while it was away. */
  private wouldBeLostOnReturn(pod: Stored<Pod>): boolean {
    const others = this.objects
      .podsOf(applicationOf(pod))
      .filter(({ metadata }) => metadata.uid !== pod.metadata.uid && !metadata.deletionTimestamp)
    const hash = pod.metadata.labels?.['drover.io/detached']
    const hasSibling = others.some(
      ({ metadata }) => metadata.labels?.['pod-template-hash'] === hash,
    )
    return isServingPod(pod) && others.length > 0 && !hasSibling && !others.some(isServingPod)
  }

  checkNothingDetached(when: string): void {
    for (const pod of this.returnablePods())
      this.report('nothing detached', `${pod} is left ${when}`)
  }

  private noteReturn(pod: Pod): void {
    const nodes = this.away.get(applicationOf(pod)) ?? []
    nodes.splice(Math.max(0, nodes.indexOf(pod.spec?.nodeName ?? '')), 1)
  }

  private checkEviction(pod: Stored<Pod>, write: Write): void {
    const name = applicationOf(pod)
    const workload = this.objects.workloads.get(name)
    const replicas = workload?.spec?.replicas ?? 0
    if (workload === undefined || replicas === 0) return
    const node = pod.spec?.nodeName ?? ''
    const ready = this.objects.podsOf(name).filter(isServingPod).length
    const earlier = this.away.get(name) ?? []
    const away = ready >= replicas ? [] : [...earlier, node].slice(ready - replicas)
    this.away.set(name, away)

    const what = `write ${write.n} evicts ${pod.metadata.name} from ${node} and leaves ${ready} of ${replicas} pods Ready`
    const unless = (exemption: string | undefined, invariant: Invariant): void => {
      if (exemption === undefined) this.report(invariant, what)
      else this.exercised.push(`${invariant} exempt (${exemption})`)
    }
    const budget = this.objects.budgets.get(name)?.spec
    const asksFirst = budget?.maxUnavailable === 0 || budget?.minAvailable === '100%'
    if (asksFirst && isStrayPod(pod)) this.report('ask first', what)

    const general = this.generalExemption(name, write.mono)
    const isPinned = pod.spec?.volumes?.some((volume) => volume.persistentVolumeClaim) === true
    if (ready === 0) {
      const cannotMove = isPinned || (away.length === 1 && !allowsSecondPod(workload))
      unless(cannotMove ? 'cannot move' : general, 'last Ready pod')
    }
    if (budget === undefined && away.length > Math.ceil(replicas / 4))
      unless(isPinned && earlier.includes(node) ? 'same node' : general, 'pace')
  }

  private generalExemption(application: string, now: number): string | undefined {
    if (this.retried.has(application)) return 'retry'
    const isRecent = (at: number | undefined) => at !== undefined && now - at <= RACE_MS
    if (isRecent(this.confinedAt.get(application))) return 'fits nowhere'
    return isRecent(this.shrunkAt.get(application)) ? 'race' : undefined
  }

  /** Whether another pod could not be created or scheduled. */
  private isConfined({ metadata, spec, status }: Stored<Deployment>): boolean {
    if (isTrue(status?.conditions, 'ReplicaFailure')) return true
    const template: Pod = {
      ...spec?.template,
      metadata: { ...spec?.template.metadata, namespace: 'default' },
    }
    const pods = this.objects.podsOf(metadata.name)
    const podsOn = (node: Stored<Node>): Pod[] =>
      pods.filter((pod) => isServingPod(pod) && pod.spec?.nodeName === node.metadata.name)
    const skewOn = spreadFilter(template, this.objects.nodes.values(), podsOn)
    const repelsPeers = template.spec?.affinity?.podAntiAffinity !== undefined
    return ![...this.objects.nodes.values()].some(
      (node) =>
        wantsNode(template, node) &&
        keptOutBy(template, node) === undefined &&
        skewOn(node) === undefined &&
        !lacksHostPort(template, podsOn(node)) &&
        !(repelsPeers && podsOn(node).length > 0),
    )
  }
}

const allowsSecondPod = ({ kind, spec }: Deployment): boolean =>
  kind === 'Deployment' &&
  spec?.strategy?.type !== 'Recreate' &&
  spec?.strategy?.rollingUpdate?.maxSurge !== 0 &&
  spec?.template.metadata?.annotations?.['drover.io/start-replacement-first'] !== 'false'

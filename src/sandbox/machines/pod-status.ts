import type {
  Container,
  ContainerState,
  ContainerStatus,
  Pod,
  PodCondition,
  PodStatus,
} from '../../kube/objects/types.ts'
import type { Stored } from '../kinds.ts'
import { podAddress } from './pod-network.ts'

/** A container as its kubelet sees it. */
export interface ContainerView {
  readonly name: string
  readonly image: string
  imageID: string
  containerID: string
  state: ContainerState
  lastState: ContainerState
  ready: boolean
  restartCount: number
}

function newContainer(name: string, image: string, reason: string): ContainerView {
  return {
    name,
    image,
    imageID: '',
    containerID: '',
    state: { waiting: { reason } },
    lastState: {},
    ready: false,
    restartCount: 0,
  }
}

/** Restores a container from an earlier status. */
export function containerFrom(status: ContainerStatus): ContainerView {
  return {
    name: status.name,
    image: status.image,
    imageID: status.imageID,
    containerID: status.containerID ?? '',
    state: status.state ?? {},
    lastState: status.lastState ?? {},
    ready: status.ready,
    restartCount: status.restartCount,
  }
}

/** Derives the pod's phase from its containers. */
export function podPhaseOf(
  pod: Pod,
  init: readonly ContainerView[],
  main: readonly ContainerView[],
): 'Pending' | 'Running' | 'Succeeded' | 'Failed' {
  const policy = pod.spec?.restartPolicy ?? 'Always'
  const failedInit = init.some(
    ({ state }) => state.terminated !== undefined && state.terminated.exitCode !== 0,
  )
  if (failedInit && policy === 'Never') return 'Failed'
  if (
    main.every(
      ({ state, lastState, restartCount }) =>
        state.waiting !== undefined && restartCount === 0 && lastState.terminated === undefined,
    )
  )
    return 'Pending'
  if (policy === 'Always' || main.some(({ state }) => state.terminated === undefined)) {
    return main.some(
      ({ state, restartCount }) =>
        state.running !== undefined || state.terminated !== undefined || restartCount > 0,
    )
      ? 'Running'
      : 'Pending'
  }
  const failed = main.some(({ state }) => state.terminated?.exitCode !== 0)
  if (failed && policy === 'OnFailure') return 'Running'
  return failed ? 'Failed' : 'Succeeded'
}

export interface StatusParts {
  readonly phase: string
  readonly init: readonly ContainerView[]
  readonly main: readonly ContainerView[]
  readonly startTime: string
  readonly hostIP: string
  readonly now: string
}

/** Returns the pod's status as a kubelet writes it. Conditions keep their transition times. */
export function podStatus(
  pod: Stored<Pod>,
  before: PodStatus | undefined,
  parts: StatusParts,
): PodStatus {
  const over = parts.phase === 'Succeeded' || parts.phase === 'Failed'
  const initialized =
    parts.init.every(({ state }) => state.terminated?.exitCode === 0) ||
    (parts.main.some(({ state }) => state.waiting === undefined) && parts.phase !== 'Pending')
  const ready = !over && parts.main.length > 0 && parts.main.every((container) => container.ready)
  const why = over
    ? parts.phase === 'Succeeded'
      ? 'PodCompleted'
      : 'PodFailed'
    : 'ContainersNotReady'
  const condition = (type: string, yes: boolean, reason: string): PodCondition => {
    const status = yes ? 'True' : 'False'
    const old = before?.conditions?.find((candidate) => candidate.type === type)
    return {
      type,
      status,
      lastTransitionTime:
        old?.status === status ? (old.lastTransitionTime ?? parts.now) : parts.now,
      ...(yes ? {} : { reason }),
    }
  }
  const podIP = pod.spec?.hostNetwork === true ? parts.hostIP : podAddress(pod.metadata.uid)
  return {
    phase: parts.phase,
    conditions: [
      condition('PodScheduled', true, ''),
      condition('Initialized', initialized, 'ContainersNotInitialized'),
      condition('ContainersReady', ready, why),
      condition('Ready', ready, why),
    ],
    hostIP: parts.hostIP,
    ...(parts.phase === 'Pending' ? {} : { podIP }),
    startTime: parts.startTime,
    ...(parts.init.length === 0 ? {} : { initContainerStatuses: parts.init.map(statusOf) }),
    containerStatuses: parts.main.map(statusOf),
    qosClass: pod.status?.qosClass ?? 'BestEffort',
  }
}

function statusOf(container: ContainerView): ContainerStatus {
  return {
    name: container.name,
    image: container.image,
    imageID: container.imageID,
    ...(container.containerID === '' ? {} : { containerID: container.containerID }),
    state: container.state,
    lastState: container.lastState,
    ready: container.ready,
    restartCount: container.restartCount,
    started: container.state.running !== undefined,
  }
}

export function initialView(pod: Pod, spec: Container, reason: string): ContainerView {
  const known = [
    ...(pod.status?.initContainerStatuses ?? []),
    ...(pod.status?.containerStatuses ?? []),
  ].find((status) => status.name === spec.name)
  return known === undefined
    ? newContainer(spec.name, spec.image ?? '', reason)
    : containerFrom(known)
}

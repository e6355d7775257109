/**
 * One observation of a service that is starting: how far it has come, and what is still missing.
 */
import { runsExactly } from '../../api/releases/version.ts'
import { findServiceOf, type Service } from '../find/find-service.ts'
import { runsInstalledBinary } from '../find/running-binary.ts'
import {
  FIRST_STATIC_PODS,
  hasManifest,
  lagsBehindApiServer,
  LATE_PODS,
  type StaticPod,
  staticPodProcess,
} from '../find/static-pods.ts'
import type { Journal } from '../journal/journal.ts'
import type { Host } from '../machine/host.ts'
import { identityOf, listProcesses, type MachineProcess } from '../machine/processes.ts'
import { childrenOf } from '../swap/restart.ts'
import type { Baseline } from './baseline.ts'
import { type NodeReadiness, nodeReadiness } from './node-readiness.ts'
import { podResponds } from './pod-probes.ts'
import { hasReportedReady, isUnitActive } from './unit-state.ts'

export interface Expected {
  readonly binary: string
  readonly dataDir: string
  /** The release that has to run. */
  readonly version: string
  readonly phase?: Journal['phase']
  /** Its static pods must run as in their manifests, and answer. */
  readonly baseline?: Baseline | undefined
  /** The pods to verify when no baseline was recorded. */
  readonly staticPods?: readonly StaticPod[] | undefined
  /** These are verified too if the configuration now enables them. */
  readonly disabledPods?: readonly string[]
  /** Identity (pid/start) of the old process, which does not count. */
  readonly before: string | undefined
}

export interface Observation {
  /** True while the old process runs. */
  readonly old: boolean
  /**
   * Identities of the service's process, its kubelet and its static pods, as far as they run. Empty
   * when no process runs.
   */
  readonly identities: string
  /**
   * How many checks have passed. They are made in the order in which the parts of the service
   * start.
   */
  readonly checksPassed: number
  /** What the service still lacks. Empty when it is healthy. */
  readonly problem: string
  /** Explains `problem`. It may differ in each observation, so only a verdict quotes it. */
  readonly cause?: string
  /** Identity of the process that runs the kubelet, if the kubelet responds. */
  readonly kubelet?: string
  /** Set if the unit is what is missing. `isLast` unless pods are replaced after it is active. */
  readonly activating?: { readonly service: Service; readonly isLast: boolean }
  /** The static pod that is missing. */
  readonly pod?: StaticPod
  /** That pod, if it has no process at all. */
  readonly stoppedPod?: StaticPod
  /**
   * Pods whose manifest is missing or has another release's image, although nothing else is wrong.
   * Either RKE2 is about to write it, or the configuration wants it so.
   */
  readonly unsettled?: readonly StaticPod[]
  /** Why it is unknown whether the node is Ready again, although nothing else is wrong. */
  readonly readyUnknown?: string
  /** Only asked for when nothing else is wrong. */
  readonly readiness?: NodeReadiness
}

/** The checks up to a responding kubelet. */
export const SERVICE_CHECKS = 4

const KUBELET_PORT = 10250
const HEALTH = ['http://127.0.0.1:10248/healthz', 'http://[::1]:10248/healthz']

/** @param known the new processes seen so far, with true for those that run the binary */
export async function observe(
  host: Host,
  expected: Expected,
  known: Map<string, boolean>,
): Promise<Observation> {
  const { binary, before } = expected
  const processes = listProcesses(host)
  const service = findServiceOf(host, binary, undefined, processes)
  if (service === undefined)
    return {
      old: false,
      identities: '',
      checksPassed: 1,
      problem: 'the RKE2 or K3s service is not running',
    }
  const identity = identityOf(service.main)
  const { pid } = service.main
  if (identity === before)
    return {
      old: true,
      identities: identity,
      checksPassed: 0,
      problem: `the service's old process ${pid} is still running`,
    }
  if (known.get(identity) !== true) known.set(identity, await runsInstalledBinary(host, service))
  const incomplete = (passed: number, problem: string): Observation => ({
    old: false,
    identities: identity,
    checksPassed: passed,
    problem,
  })
  if (known.get(identity) !== true)
    return incomplete(
      1,
      `process ${pid} is not running the binary that is now installed at ${binary}`,
    )
  // K3s runs the kubelet in its own process.
  const kubelet = childrenOf(processes, service).find(({ comm }) => comm === 'kubelet')
  if (service.distribution === 'rke2' && kubelet === undefined)
    return incomplete(2, `process ${pid} has not started the kubelet yet`)
  if (!(await kubeletResponds(host))) return incomplete(3, 'the kubelet is not responding yet')
  const identities = [identity, kubelet === undefined ? '' : identityOf(kubelet)]
  const components = await observeComponents(host, expected, service, processes, identities)
  const onMachine = { ...components, kubelet: identityOf(kubelet ?? service.main) }
  if (onMachine.problem !== '' || expected.baseline?.nodeReady !== true) return onMachine
  const readiness = await nodeReadiness(host, expected.dataDir)
  return { ...onMachine, readiness, ...evaluateNode(readiness, expected, service) }
}

/** An agent's API servers are elsewhere, so their silence is no evidence against its release. */
function evaluateNode(
  readiness: NodeReadiness,
  { version }: Expected,
  { role }: Service,
): Partial<Observation> {
  switch (readiness.is) {
    case 'Ready':
      // The other release's status stays for about a minute if the kubelet reports nothing.
      return runsExactly(readiness.kubeletVersion, version)
        ? {}
        : { readyUnknown: `the node reports the version ${readiness.kubeletVersion}` }
    case 'NotReady':
      return { problem: 'the node is not Ready', cause: readiness.cause }
    case 'NoAnswer':
      return role === 'server'
        ? { problem: 'the API server does not answer', cause: readiness.cause }
        : { readyUnknown: `the API server does not answer (${readiness.cause})` }
    case 'NoCredentials':
      return { readyUnknown: "the kubelet's credentials are missing" }
  }
}

type Component =
  | { readonly is: 'FirstPod'; readonly pod: StaticPod }
  | { readonly is: 'Unit'; readonly isLast: boolean }
  | { readonly is: 'LatePod'; readonly pod: StaticPod }

/** What has to start after the kubelet, in the order in which it starts. */
function requiredComponents(
  { machine }: Host,
  { dataDir, baseline, staticPods = [], disabledPods = [] }: Expected,
): readonly Component[] {
  const enabled = [...FIRST_STATIC_PODS, ...LATE_PODS].filter(
    (pod) => disabledPods.includes(pod) && hasManifest(machine, dataDir, pod),
  )
  const required: readonly string[] = [...(baseline?.pods ?? staticPods), ...enabled]
  const isRequired = (pod: StaticPod): boolean => required.includes(pod)
  const unit: Component = { is: 'Unit', isLast: !isRequired('kube-scheduler') }
  return [
    ...FIRST_STATIC_PODS.filter(isRequired).map((pod): Component => ({ is: 'FirstPod', pod })),
    ...(baseline?.unitActive === true ? [unit] : []),
    ...LATE_PODS.filter(isRequired).map((pod): Component => ({ is: 'LatePod', pod })),
  ]
}

type Failure = Pick<Observation, 'problem' | 'pod' | 'stoppedPod' | 'activating'>

/** Observes the required components, up to the first that is not healthy. */
async function observeComponents(
  host: Host,
  expected: Expected,
  service: Service,
  processes: readonly MachineProcess[],
  serviceIdentities: readonly string[],
): Promise<Observation> {
  const { machine } = host
  const { dataDir, phase } = expected
  const release = phase === 'roll-back' ? 'restored' : 'new'
  const identities = [...serviceIdentities]
  const unsettled: StaticPod[] = []
  let checksPassed = SERVICE_CHECKS

  const checkPod = async (pod: StaticPod): Promise<Failure | undefined> => {
    const process = staticPodProcess(machine, dataDir, pod, processes)
    if (process === undefined)
      return { problem: `the ${release} ${pod} pod is not running`, pod, stoppedPod: pod }
    checksPassed++
    if (!(await podResponds(host, dataDir, pod)))
      return { problem: `the ${release} ${pod} pod is not responding`, pod }
    checksPassed++
    identities.push(identityOf(process))
    return undefined
  }

  const check = async (component: Component): Promise<Failure | undefined> => {
    switch (component.is) {
      case 'FirstPod': {
        const { pod } = component
        // RKE2 does not become ready without one of these, unless it is disabled.
        const isDisabled =
          !hasManifest(machine, dataDir, pod) && (await hasReportedReady(host, service))
        return isDisabled ? undefined : await checkPod(pod)
      }
      case 'Unit': {
        const { isLast } = component
        if (!(await isUnitActive(host, service)))
          return { problem: 'the systemd unit is not active yet', activating: { service, isLast } }
        checksPassed++
        return undefined
      }
      case 'LatePod': {
        const { pod } = component
        // At its start, RKE2 removes the manifests of disabled components (pkg/rke2/rke2_linux.go),
        // and usually that of kube-proxy, which it writes again unless a server says that it is
        // disabled.
        if (!hasManifest(machine, dataDir, pod)) {
          unsettled.push(pod)
          return undefined
        }
        if (lagsBehindApiServer(machine, dataDir, pod)) unsettled.push(pod)
        return await checkPod(pod)
      }
    }
  }

  for (const component of requiredComponents(host, expected)) {
    const failure = await check(component)
    if (failure !== undefined)
      return { old: false, identities: identities.join(' '), checksPassed, ...failure }
  }
  return { old: false, identities: identities.join(' '), checksPassed, problem: '', unsettled }
}

async function kubeletResponds(host: Host): Promise<boolean> {
  for (const url of HEALTH) {
    const status = await host.httpStatus(url)
    if (status !== undefined) return status === 200
  }
  // The healthz endpoint may be disabled. The kubelet's main port requires credentials, so an
  // accepted connection has to be enough.
  return host.accepts(KUBELET_PORT)
}

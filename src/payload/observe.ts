/**
 * One observation of a service that is starting: how far it has come, and what is still missing.
 */
import { findServiceOf } from './find-service.ts'
import type { Host } from './host.ts'
import { identityOf, listProcesses } from './processes.ts'
import { childrenOf } from './restart.ts'
import { runsInstalledBinary } from './running-binary.ts'
import { podResponds, staticPodProcess, type StaticPod } from './static-pods.ts'

export interface Expected {
  readonly binary: string
  readonly dataDir: string
  /** Static pods that must run as in their manifests, and answer. */
  readonly staticPods?: readonly StaticPod[] | undefined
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
  /** The static pod that is missing. */
  readonly pod?: StaticPod
}

const KUBELET_PORT = 10250
const HEALTH = ['http://127.0.0.1:10248/healthz', 'http://[::1]:10248/healthz']

/** @param known the new processes seen so far, with true for those that run the binary */
export async function observe(
  host: Host,
  expected: Expected,
  known: Map<string, boolean>,
): Promise<Observation> {
  const { binary, before, dataDir, staticPods = [] } = expected
  const service = findServiceOf(host, binary)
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
  const processes = listProcesses(host)
  const kubelet = childrenOf(processes, service).find(({ comm }) => comm === 'kubelet')
  if (service.distribution === 'rke2' && kubelet === undefined)
    return incomplete(2, `process ${pid} has not started the kubelet yet`)
  if (!(await kubeletResponds(host))) return incomplete(3, 'the kubelet is not responding yet')
  const identities = [identity, kubelet === undefined ? '' : identityOf(kubelet)]
  let passed = 4
  for (const pod of staticPods) {
    const process = staticPodProcess(host.machine, dataDir, pod, processes)
    if (process === undefined)
      return { ...incomplete(passed, `the new ${pod} pod is not running`), pod }
    if (!(await podResponds(host, dataDir, pod)))
      return { ...incomplete(passed + 1, `the new ${pod} pod is not responding`), pod }
    identities.push(identityOf(process))
    passed += 2
  }
  return { old: false, identities: identities.join(' '), checksPassed: passed, problem: '' }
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

/**
 * One observation of a service that is starting: how far it has come, and what is still missing.
 */
import { findServiceOf } from './find.ts'
import type { Host } from './host.ts'
import { identityOf, listProcesses } from './processes.ts'
import { childrenOf } from './restart.ts'
import { runsFile } from './running.ts'
import { answers, processOf, type StaticPod } from './static-pods.ts'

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
  readonly who: string
  /**
   * How many checks have passed. They are made in the order in which the parts of the service
   * start.
   */
  readonly passed: number
  /** Empty when nothing is missing. */
  readonly missing: string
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
    return { old: false, who: '', passed: 1, missing: 'no process of the service runs' }
  const who = identityOf(service.main)
  const { pid } = service.main
  if (who === before)
    return { old: true, who, passed: 0, missing: `the old process ${pid} still runs` }
  if (known.get(who) !== true) known.set(who, await runsFile(host, service))
  const after = (passed: number, missing: string): Observation => ({
    old: false,
    who,
    passed,
    missing,
  })
  if (known.get(who) !== true) return after(1, `process ${pid} does not run the file ${binary}`)
  // K3s runs the kubelet in its own process.
  const processes = listProcesses(host)
  const kubelet = childrenOf(processes, service).find(({ comm }) => comm === 'kubelet')
  if (service.distribution === 'rke2' && kubelet === undefined)
    return after(2, `process ${pid} has started no kubelet yet`)
  if (!(await kubeletAnswers(host))) return after(3, 'the kubelet does not answer yet')
  const identities = [who, kubelet === undefined ? '' : identityOf(kubelet)]
  let passed = 4
  for (const pod of staticPods) {
    const process = processOf(host.machine, dataDir, pod, processes)
    if (process === undefined) return { ...after(passed, `the new ${pod} does not run`), pod }
    if (!(await answers(host, dataDir, pod)))
      return { ...after(passed + 1, `the new ${pod} does not answer`), pod }
    identities.push(identityOf(process))
    passed += 2
  }
  return { old: false, who: identities.join(' '), passed, missing: '' }
}

async function kubeletAnswers(host: Host): Promise<boolean> {
  for (const url of HEALTH) {
    const status = await host.httpStatus(url)
    if (status !== undefined) return status === 200
  }
  // The healthz endpoint may be disabled. The kubelet's main port requires credentials, so an
  // accepted connection has to be enough.
  return host.accepts(KUBELET_PORT)
}

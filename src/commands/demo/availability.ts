/** Measures whether the applications stay up, from their pods and machines. */
import type { Pod } from '../../kube/objects/types.ts'
import type { Sandbox } from '../../sandbox/cluster.ts'
import type { WorkloadSpec } from '../../sandbox/standard-cluster.ts'

export interface Availability {
  readonly name: string
  readonly replicas: number
  /** The pods that serve now. */
  serving: number
  /** The fewest that have served at any time. */
  fewest: number
}

/** Counts after every write, heartbeats included, so that no gap falls between two samples. */
export function measureAvailability(
  sandbox: Sandbox,
  workloads: readonly WorkloadSpec[],
): { readonly applications: readonly Availability[]; readonly stop: () => void } {
  const applications = workloads.map(({ name, replicas }) => ({
    name,
    replicas,
    serving: 0,
    fewest: Number.POSITIVE_INFINITY,
  }))
  function count(): void {
    const pods = sandbox.server.peekAll('pods', 'default') as unknown as readonly Pod[]
    const serving = pods.filter((pod) => serves(pod, sandbox))
    for (const application of applications) {
      const own = serving.filter(({ metadata }) => metadata?.labels?.['app'] === application.name)
      application.serving = own.length
      application.fewest = Math.min(application.fewest, own.length)
    }
  }
  count()
  return { applications, stop: sandbox.server.onWrite(count) }
}

/** A pod stays Ready in the API for a while after its machine has lost power. */
function serves({ metadata, spec, status }: Pod, { machines }: Sandbox): boolean {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready')
  return (
    ready?.status === 'True' &&
    metadata?.deletionTimestamp === undefined &&
    machines.get(spec?.nodeName ?? '')?.power === 'on'
  )
}

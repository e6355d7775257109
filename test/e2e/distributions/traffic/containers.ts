/** Tells whether the applications' containers have survived an operation. */
import type { RealCluster } from '../cluster.ts'

interface PodWithContainers {
  readonly metadata: { readonly name: string }
  readonly status: {
    readonly containerStatuses?: readonly {
      readonly containerID?: string
      readonly state: { readonly running?: object }
    }[]
  }
}

/**
 * Returns a function that names the pod of each container that has stopped since. Unlike
 * `restartCount`, that includes pods that were replaced.
 */
export async function recordContainers(
  cluster: RealCluster,
): Promise<() => Promise<readonly string[]>> {
  const before = await runningContainers(cluster)
  if (before.length === 0) throw new Error('No container runs in the namespace default.')
  return async () => {
    const running = new Set((await runningContainers(cluster)).map(({ id }) => id))
    return before.filter(({ id }) => !running.has(id)).map(({ pod }) => pod)
  }
}

async function runningContainers(
  cluster: RealCluster,
): Promise<readonly { readonly id: string | undefined; readonly pod: string }[]> {
  const pods = await cluster.list<PodWithContainers>('pods')
  return pods.flatMap(({ metadata, status }) =>
    (status.containerStatuses ?? [])
      .filter(({ state }) => state.running !== undefined)
      .map(({ containerID }) => ({ id: containerID, pod: metadata.name })),
  )
}

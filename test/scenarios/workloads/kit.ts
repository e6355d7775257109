/** Applications in the sandbox, judged by the API server's history of their pods. */
import { whenAborted } from '../../../src/base/abort.ts'
import { podReady } from '../../../src/kube/objects/pod-disruption-budget.ts'
import type { Pod } from '../../../src/kube/objects/types.ts'
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import type { WorkloadSpec } from '../../../src/sandbox/standard-cluster.ts'
import type { World } from '../../support/controller/harness.ts'
import { agents, blocked, type Story } from '../../support/controller/story.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'

export const anApp = (name: string, replicas: number, more: Partial<WorkloadSpec> = {}) => ({
  name,
  replicas,
  readyAfterMs: 5000,
  ...more,
})

/** Three agents, and a server that runs no applications. */
export const withApps = (...workloads: WorkloadSpec[]) => ({ cluster: { ...blocked, workloads } })

export async function beginProtected(s: Story, spec: object = {}): Promise<void> {
  await s.begin(undefined, PROTECT)
  await s.apply(agents({ drain: {}, ...spec }))
}

export const podsOfApp = ({ sandbox }: World, app: string): Pod[] =>
  (sandbox.server.peekAll('pods') as unknown as Pod[]).filter(
    ({ metadata }) => metadata?.labels?.['app'] === app,
  )

export const detachedOfApp = (world: World, app: string): Pod[] =>
  podsOfApp(world, app).filter(({ metadata }) => !metadata?.labels?.['pod-template-hash'])

/** The number of Ready pods after each write since the first Plan was created. */
export function readyCounts({ sandbox }: World, app: string): number[] {
  const ready = new Set<string | undefined>()
  const counts: number[] = []
  for (const { ref, before, after, status, dryRun } of sandbox.history) {
    if (status >= 300 || dryRun) continue
    const pod = (after ?? before) as Pod | undefined
    if (ref.resource === 'pods' && pod?.metadata?.name?.startsWith(`${app}-`)) {
      const isSelected = pod.metadata.labels?.['app'] === app
      if (after && isSelected && podReady(pod) && !pod.metadata.deletionTimestamp)
        ready.add(pod.metadata.uid)
      else ready.delete(pod.metadata.uid)
      if (counts.length > 0) counts.push(ready.size)
    }
    if (ref.resource === 'plans' && counts.length === 0) counts.push(ready.size)
  }
  return counts
}

export const fewestReady = (world: World, app: string): number =>
  Math.min(...readyCounts(world, app))

/** Containers that already run are not affected. */
export function failNewPods(
  { sandbox }: World,
  fails: (node: Machine, app: string) => boolean,
): void {
  sandbox.programs.set('registry.example/app', async (pod, node, io) => {
    if (fails(node, pod.metadata.labels?.['app'] ?? '')) return 1
    await whenAborted(io.killed)
    return 0
  })
}

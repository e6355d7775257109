/** What the tests of `drover restart` do to a cluster, and read from its machines. */
import { storedHistoryOf } from '../../../../src/api/state/history.ts'
import { planView } from '../../../../src/controller/watch/views.ts'
import { PLANS } from '../../../support/names.ts'
import { type Cluster, flat } from './harness.ts'
import { stored, supervisedCluster } from './rollback-kit.ts'

export const PLAN = 'drover-restart'
export const ONLY_AGENTS = '-l !node-role.kubernetes.io/control-plane'

export const threeServers = () => supervisedCluster({ cluster: { servers: 3 } })
export const machine = ({ sandbox }: Cluster, name = '') => sandbox.machines.get(name)!

/** The machines whose service has stopped, in order. */
export const restarts = ({ sandbox }: Cluster, since = 0): string[] =>
  [...sandbox.machines.values()]
    .flatMap(({ name, timeline }) => timeline.map((entry) => ({ ...entry, name })))
    .filter(({ what, at }) => what === 'serviceDown' && at >= since)
    .toSorted((a, b) => a.at - b.at)
    .map(({ name }) => name)

export function recordsOf(cluster: Cluster) {
  const parsed = storedHistoryOf(planView(stored(cluster, PLAN))!.plan!)
  return parsed.is === 'Ok' ? parsed.history.rollouts : []
}

export const annotate = (cluster: Cluster, name: string, value: string | null | undefined) =>
  cluster.patch(`${PLANS}/${PLAN}`, { metadata: { annotations: { [name]: value } } })

export const abort = (cluster: Cluster) =>
  annotate(cluster, 'drover.io/abort', cluster.plan(PLAN)?.status?.latestHash?.slice(0, 8))

export function configure({ sandbox }: Cluster, configuration: 'Good' | 'Bad'): void {
  for (const { trouble } of sandbox.machines.values()) trouble.badRelease = configuration === 'Bad'
}

export async function expectExit(
  cluster: Cluster,
  args: string,
  expected: number,
): Promise<string> {
  const { code, out, err } = await cluster.run(args)
  if (code !== expected) throw new Error(`${args} exited with ${code}:\n${out}${err}`)
  return flat(out + err)
}

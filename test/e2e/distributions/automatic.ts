/** Applies examples/automatic-upgrades.yaml with shorter times, and a local channel and webhook. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { parseAllDocuments } from 'yaml'
import type { Plan } from '../../../src/api/plan/plan.ts'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import { root } from '../../support/root.ts'
import { type Offer, ORIGIN, serveChannel } from './channel.ts'
import { chartPodLog } from './charts.ts'
import type { RealCluster } from './cluster.ts'
import type { RealRelease } from './releases.ts'
import { note, until } from './until.ts'

/** kubectl competes with the cluster for the processor. */
const PAUSE_MS = 4000

export interface Progress {
  readonly servers: PlanStatus | undefined
  readonly agents: PlanStatus | undefined
  readonly chartPods: readonly string[]
}

type Wait = (what: string, holds: (progress: Progress) => boolean) => Promise<Progress>

export interface FollowedChannel {
  /** Waits for the rollout, and logs its course meanwhile. */
  readonly wait: Wait
  readonly offer: Offer
}

export async function followChannel(
  cluster: RealCluster,
  release: RealRelease,
): Promise<FollowedChannel> {
  const offer = await serveChannel(cluster, release)
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: 'slack',
      namespace: 'system-upgrade',
      labels: { 'drover.io/readable': 'true' },
    },
    stringData: { url: `${ORIGIN}/hook` },
  })
  const example = readFileSync(join(root, 'examples/automatic-upgrades.yaml'), 'utf8')
    .replaceAll('https://update.rke2.io', ORIGIN)
    .replaceAll('rancher/rke2-upgrade', `rancher/${release.distribution}-upgrade`)
    .replace('minAge: 7d', 'minAge: 5s')
    .replace('soak: 48h', 'soak: 30s')
    .replace('0 22 * * SAT', '0 * * * *')
  for (const document of parseAllDocuments(example)) await cluster.apply(document.toJS() as object)
  return { wait: waitOf(cluster), offer }
}

function waitOf(cluster: RealCluster): Wait {
  const readChartPods = chartPodLog(cluster)
  let noted = ''
  async function read(): Promise<Progress> {
    await setTimeout(PAUSE_MS)
    const plans = await cluster.list<Plan>('plans', '--namespace=system-upgrade')
    const [agents, servers] = plans.map(({ status }) => status)
    const text = [servers, agents]
      .map(
        (status) =>
          `${status?.nodeCounts?.done} done, ${status?.applying?.join()} ${status?.leadingHold?.reason ?? ''}`,
      )
      .concat(servers?.health?.message ?? [])
      .join(' | ')
    if (text !== noted) note((noted = text))
    return { servers, agents, chartPods: await readChartPods() }
  }
  return (what, holds) =>
    until(what, () => read().then((progress) => holds(progress) && progress), 720)
}

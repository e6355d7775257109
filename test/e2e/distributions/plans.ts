/** Plans with upstream's images as others write them, and their progress. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { parseAllDocuments } from 'yaml'
import type { Plan } from '../../../src/api/plan/plan.ts'
import type { Channels } from '../../../src/api/releases/channel-protocol.ts'
import { toTagForm } from '../../../src/api/releases/version.ts'
import { root } from '../../support/root.ts'
import { ORIGIN, serveChannel } from './channel.ts'
import type { RealCluster } from './cluster.ts'
import type { RealRelease } from './releases.ts'
import { note, until } from './until.ts'

const NAMESPACE = 'system-upgrade'
/** kubectl competes with the cluster for the processor. */
const PAUSE_MS = 3000

/** Writes a Plan for the servers and one for the agents. Returns the name of the first. */
export type WritePlans = (cluster: RealCluster, release: RealRelease) => Promise<string>

/** As in "Automated Upgrades" of the RKE2 and K3s docs: a cordon, no drain, and `prepare` on agents. */
export async function writeDocumentedPlans(
  cluster: RealCluster,
  release: RealRelease,
  additions: object = {},
  otherChannels: Channels = {},
): Promise<string> {
  await serveChannel(cluster, release, otherChannels)
  const image = `rancher/${release.distribution}-upgrade`
  const write = (name: string, controlPlane: object, more: object = {}): Promise<void> =>
    cluster.apply({
      apiVersion: 'upgrade.cattle.io/v1',
      kind: 'Plan',
      metadata: { name, namespace: NAMESPACE },
      spec: {
        concurrency: 1,
        cordon: true,
        nodeSelector: {
          matchExpressions: [{ key: 'node-role.kubernetes.io/control-plane', ...controlPlane }],
        },
        serviceAccountName: 'system-upgrade',
        upgrade: { image },
        channel: `${ORIGIN}/v1-release/channels/stable`,
        ...more,
        ...additions,
      },
    })
  await write('server-plan', { operator: 'In', values: ['true'] })
  const prepare = { image, args: ['prepare', 'server-plan'] }
  await write('agent-plan', { operator: 'DoesNotExist' }, { prepare })
  return 'server-plan'
}

/** Those of examples/rancher in Drover's namespace, with Rancher's account and node label. */
export const writeRancherPlans: WritePlans = async (cluster, { distribution, version }) => {
  const account = 'system-upgrade-controller'
  await cluster.kubectl('create', 'serviceaccount', account, `--namespace=${NAMESPACE}`)
  await cluster.kubectl(
    'create',
    'clusterrolebinding',
    account,
    '--clusterrole=cluster-admin',
    `--serviceaccount=${NAMESPACE}:${account}`,
  )
  await cluster.kubectl('label', 'nodes', '--all', 'upgrade.cattle.io/kubernetes-upgrade=true')
  const example = readFileSync(join(root, `examples/rancher/${distribution}-imported.yaml`), 'utf8')
    .replaceAll('namespace: cattle-system', `namespace: ${NAMESPACE}`)
    .replaceAll(/version: v\S+/g, `version: ${version}`)
    .replaceAll(/-upgrade:v\S+/g, `-upgrade:${toTagForm(version)}`)
  for (const document of parseAllDocuments(example)) await cluster.apply(document.toJS() as object)
  return `${distribution}-master-plan`
}

/** Waits until `count` nodes of all Plans together are done or have failed, and logs the course. */
export function untilNodesAre(
  cluster: RealCluster,
  state: 'done' | 'failed',
  count: number,
): Promise<readonly Plan[]> {
  let noted = ''
  async function read(): Promise<readonly Plan[] | false> {
    await setTimeout(PAUSE_MS)
    const plans = await cluster.list<Plan>('plans', `--namespace=${NAMESPACE}`)
    const text = plans
      .flatMap(({ status }) => status?.nodeStatuses ?? [])
      .map(({ name, phase, reason = '' }) => `${name} ${phase} ${reason}`)
      .join(' | ')
    if (text !== noted) note((noted = text))
    const counts = plans.map(({ status }) => status?.nodeCounts?.[state] ?? 0)
    return counts.reduce((sum, nodes) => sum + nodes, 0) === count && plans
  }
  return until(`${count} of the nodes are ${state}`, read, 720)
}

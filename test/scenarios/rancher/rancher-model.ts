/**
 * A model of how Rancher upgrades an imported cluster, written from the behavior of rancher/rancher
 * at 59bd052: k3sbasedupgrade and systemagent in pkg/controllers/management, and the node label that
 * pkg/controllers/managementuser/nodesyncer sets. It was compared with a run of that commit
 * (docs/development/testing.md).
 *
 * Rancher looks every five seconds. The model looks after every write, so it sees every state that
 * Rancher could see.
 *
 * In that run, Rancher's import, tunnel, node labels, upgrade handler and Plans were real. It
 * upgraded K3s with drains, both supervised and with the stock script. The version was set on the
 * Cluster object, and the objects of SUC's chart were applied with kubectl. The system agent was a
 * stand-in. Rancher's webhook, Fleet, Turtles, charts and release metadata were absent.
 */
import { plansPath } from '../../../src/api/names.ts'
import { compareVersionTexts } from '../../../src/api/releases/version.ts'
import { objectsIn, read } from '../../support/docs/snippets.ts'
import type { Story } from '../../support/controller/story.ts'

export const RANCHER_NAMESPACE = 'cattle-system'

interface StoredPlan {
  metadata: { name: string; namespace: string; labels?: Record<string, string> }
  spec: { nodeSelector: { matchExpressions?: object[] } }
  status?: { applying?: string[] }
}

/**
 * Writes the two Plans with which Rancher installs its system agent on the nodes of an imported
 * cluster. They do not have the label `rancher-managed`.
 */
export async function addSystemAgentPlans(s: Story, namespace = RANCHER_NAMESPACE): Promise<void> {
  const name = 'system-agent-upgrader'
  const secret = { name: 'stv-aggregation' }
  const annotations = {
    'objectset.rio.cattle.io/id': 'managed-system-agent',
    'upgrade.cattle.io/digest': 'spec.upgrade.envs,spec.upgrade.envFrom',
  }
  const planFor = (os: string, planName: string, image: string, more: object) => ({
    apiVersion: 'upgrade.cattle.io/v1',
    kind: 'Plan',
    metadata: { name: planName, namespace, annotations },
    spec: {
      concurrency: 10,
      nodeSelector: {
        matchExpressions: [{ key: 'kubernetes.io/os', operator: 'In', values: [os] }],
      },
      serviceAccountName: name,
      tolerations: [{ operator: 'Exists' }],
      upgrade: {
        image,
        envs: [{ name: 'UNINSTALL', value: 'false' }],
        envFrom: [{ secretRef: secret }],
      },
      ...more,
    },
  })
  s.sandbox.programs.set('rancher/system-agent', async () => 0)
  await s.apply({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } })
  await s.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { ...secret, namespace } })
  await s.apply(
    planFor('linux', name, 'rancher/system-agent', {
      version: 'v0.15.0-suc',
      secrets: [{ ...secret, path: '' }],
    }),
  )
  await s.apply(planFor('windows', `${name}-windows`, 'rancher/wins', { version: 'v0.16.0' }))
}

/** Rancher labels an old node when its Node object next changes, which can take minutes. */
export const labelByRancher = (s: Story, node: string): Promise<void> =>
  s.patch(`/api/v1/nodes/${node}`, {
    metadata: { labels: { 'upgrade.cattle.io/kubernetes-upgrade': 'true' } },
  })

/**
 * Asks for the version. Returns the values of the condition `Upgraded`, each time it changes.
 *
 * @param labeledLater nodes for which the caller calls `labelByRancher`
 */
export async function upgradeByRancher(
  s: Story,
  version: string,
  labeledLater: readonly string[] = [],
): Promise<readonly string[]> {
  const plans = () => s.sandbox.server.peekAll('plans') as unknown as StoredPlan[]
  const isRanchers = ({ metadata }: StoredPlan) => 'rancher-managed' in (metadata.labels ?? {})
  const isOld = (running: string | undefined) => compareVersionTexts(running ?? '', version) === -1
  const oldNodes = () => s.nodes().filter(({ status }) => isOld(status.nodeInfo.kubeletVersion))
  // Behind a load balancer, the first upgraded server may be the one that Rancher asks.
  const isServerOld = () =>
    [...s.sandbox.machines.values()].every(
      (one) => one.spec.role !== 'server' || isOld(one.running),
    )
  const upgraded = ['True']
  const set = (value: string) => upgraded.at(-1) === value || upgraded.push(value)

  function look(): void {
    if (!isServerOld() && oldNodes().length === 0) return void set('True')
    set('Unknown')
    const own = plans().filter(({ metadata }) => metadata.name.startsWith('rke2-'))
    const isIdle = own.every(({ status }) => (status?.applying ?? []).length === 0)
    if (isIdle && !isServerOld()) set('True')
  }

  // Rancher adds the entry in every pass, so there are many.
  for (const { metadata, spec } of plans().filter((one) => !isRanchers(one))) {
    const off = { key: 'upgrade.cattle.io/disable', operator: 'Exists' }
    const matchExpressions = [...(spec.nodeSelector.matchExpressions ?? []), off, off, off]
    await s.patch(`${plansPath(metadata.namespace)}/${metadata.name}`, {
      spec: { nodeSelector: { matchExpressions } },
    })
  }
  const file = 'examples/rancher/rke2-imported.yaml'
  for (const plan of objectsIn(file, read(file))) await s.apply(plan)
  for (const { metadata } of oldNodes()) {
    const name = metadata.labels['kubernetes.io/hostname'] ?? ''
    if (!labeledLater.includes(name)) await labelByRancher(s, name)
  }
  s.sandbox.server.onWrite(look)
  look()
  return upgraded
}

/** Models of what Longhorn, Rook and CloudNativePG do during a drain. Only the delays are made up. */
import type { Story } from '../../../support/controller/story-kit.ts'
import { MINUTE } from '../../../support/time.ts'

export const HOSTS = ['agent-1', 'agent-2', 'agent-3']
const BUDGETS = '/apis/policy/v1/namespaces/default/poddisruptionbudgets'

/** Called every few seconds. */
export type Operator = () => Promise<void>

const owner = (apiVersion: string, kind: string, name: string) => [
  { apiVersion, kind, name, uid: name, controller: true },
]

function toolsOf(s: Story) {
  const has = (resource: string, name: string): boolean =>
    s.sandbox.server.peek(resource, name, 'default') !== undefined
  const since = new Map<string, number>()
  return {
    ensurePod: async (name: string, nodeName: string, labels: object, ownerReferences: object) => {
      if (has('pods', name) || s.cordoned(nodeName)) return
      const containers = [{ name: 'main', image: 'registry.example/app:1' }]
      const metadata = { name, namespace: 'default', labels, ownerReferences }
      await s.apply({ apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName, containers } })
    },
    setBudget: async (name: string, spec: object | undefined, ownerReferences: object = []) => {
      if (has('poddisruptionbudgets.policy', name) === (spec !== undefined)) return
      const metadata = { name, namespace: 'default', ownerReferences }
      await (spec === undefined
        ? s.remove(`${BUDGETS}/${name}`)
        : s.apply({ apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec }))
    },
    hasLasted: (what: string, holds: boolean, ms: number): boolean => {
      const now = s.sandbox.clock.mono()
      if (!holds) since.delete(what)
      else if (!since.has(what)) since.set(what, now)
      return holds && now - (since.get(what) ?? now) >= ms
    },
  }
}

/**
 * Each instance manager has a budget without an owner, until its node is cordoned and its volumes
 * are detached (longhorn-manager, controller/instance_manager_controller.go).
 */
export function longhorn(s: Story): Operator {
  const { ensurePod, setBudget, hasLasted } = toolsOf(s)
  return async () => {
    for (const host of HOSTS) {
      const name = `instance-manager-${host}`
      const matchLabels = { 'longhorn.io/node': host }
      await ensurePod(
        name,
        host,
        matchLabels,
        owner('longhorn.io/v1beta2', 'InstanceManager', name),
      )
      const isDetached = hasLasted(host, s.cordoned(host), 1.5 * MINUTE)
      await setBudget(name, isDetached ? undefined : { minAvailable: 1, selector: { matchLabels } })
    }
  }
}

const osdsOn = (host: string): string[] => [`osd-${host}-0`, `osd-${host}-1`]

export const OSDS = HOSTS.flatMap((host) =>
  osdsOn(host).map((name) => ({
    name,
    replicas: 1,
    template: { nodeSelector: { 'kubernetes.io/hostname': host } },
  })),
)

/**
 * One budget lets one OSD go. Then budgets that allow nothing replace it on the other hosts, until
 * Ceph has healed (rook, pkg/operator/ceph/disruption/clusterdisruption/osd.go).
 */
export function rook(s: Story): Operator {
  const { setBudget, hasLasted } = toolsOf(s)
  const cluster = owner('ceph.rook.io/v1', 'CephCluster', 'ceph')
  const allowing = (maxUnavailable: number, values: string[]) => ({
    maxUnavailable,
    selector: { matchExpressions: [{ key: 'app', operator: 'In', values }] },
  })
  let draining: string | undefined
  return async () => {
    draining ??= HOSTS.find((host) => hasLasted(host, s.cordoned(host), 20_000))
    const isBack = draining !== undefined && !s.cordoned(draining)
    if (hasLasted('healing', isBack, 5 * MINUTE)) draining = undefined
    if (draining === undefined)
      await setBudget('rook-ceph-osd', allowing(1, HOSTS.flatMap(osdsOn)), cluster)
    for (const host of HOSTS) {
      const isBlocked = draining !== undefined && host !== draining
      const spec = isBlocked ? allowing(0, osdsOn(host)) : undefined
      await setBudget(`rook-ceph-osd-host-${host}`, spec, cluster)
    }
    if (draining !== undefined) await setBudget('rook-ceph-osd', undefined)
  }
}

/**
 * The primary's budget allows nothing. After a cordon, a replica on another node is promoted
 * (cloudnative-pg, pkg/specs/poddisruptionbudget.go and `setPrimaryOnSchedulableNode`).
 */
export function cloudNativePG(s: Story): Operator {
  const { ensurePod, setBudget, hasLasted } = toolsOf(s)
  const cluster = owner('postgresql.cnpg.io/v1', 'Cluster', 'db')
  const role = (name: string) => ({ 'cnpg.io/instanceRole': name })
  const assign = (host: string, name: string) =>
    s.patch(`/api/v1/namespaces/default/pods/db-${host}`, { metadata: { labels: role(name) } })
  let primary = 'agent-1'
  return async () => {
    for (const host of HOSTS)
      await ensurePod(`db-${host}`, host, role(host === primary ? 'primary' : 'replica'), cluster)
    for (const name of ['primary', 'replica'])
      await setBudget(
        `db-${name}`,
        { minAvailable: 1, selector: { matchLabels: role(name) } },
        cluster,
      )
    const next = HOSTS.find((host) => !s.cordoned(host))
    if (!hasLasted('switchover', s.cordoned(primary), 2 * MINUTE) || next === undefined) return
    await assign(next, 'primary')
    await assign(primary, 'replica')
    primary = next
  }
}

/**
 * Repeats checks with quorum reads where a cache may be too stale: after a claim, and right before
 * an upgrade starts.
 */
import { ANNOTATION_RETRY, LABEL_IN_FLIGHT, PLAN_PATH_PREFIX, plansPath } from '../../api/names.ts'
import type { PlanCondition } from '../../api/plan/status.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import type { PlanKey } from '../../api/state/record.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Client } from '../../kube/client/client.ts'
import { recheck, recheckStart } from '../../rollout/recheck.ts'
import type {
  ClusterState,
  NodeView,
  PlanView,
  StaticPodView,
} from '../../rollout/reconcile/cluster-state.ts'
import { hasRoleLabel, isServer } from '../../rollout/reconcile/node.ts'
import { STATIC_PODS, staticPodView } from '../watch/static-pods.ts'
import { nodeView, planView } from '../watch/views.ts'

const ETCD = 'node-role.kubernetes.io/etcd'

const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane'

export interface PlanAsRead {
  readonly resourceVersion: string
  /** Hostnames of the nodes that occupy a slot. */
  readonly applying: readonly string[]
  readonly conditions: readonly PlanCondition[]
}

export interface Confirm {
  /**
   * Returns the blockers of nodes that were just claimed, and the Plan as read (undefined when it
   * is gone or cannot be read).
   */
  claims(
    plan: PlanKey,
    hash: string,
    nodes: readonly NodeView[],
  ): Promise<{
    readonly blockers: ReadonlyMap<string, Blocker>
    readonly read: PlanAsRead | undefined
  }>
  /** Returns the blocker that prevents the upgrade from starting, if any. */
  start(plan: PlanKey, node: string, quorum: boolean): Promise<Blocker | undefined>
}

export function createConfirm(client: Client, cluster: () => ClusterState): Confirm {
  const listNodes = async (labelSelector: string): Promise<NodeView[]> =>
    views(await client.list('/api/v1/nodes', { query: { labelSelector } }), nodeView)

  async function serversOf(nodes: readonly NodeView[]): Promise<NodeView[]> {
    const etcd = nodes.some((node) => node.etcd) ? await listNodes(ETCD) : []
    const rest = nodes.some((node) => node.controlPlane && !hasRoleLabel(node, 'etcd'))
      ? await listNodes(CONTROL_PLANE)
      : []
    return [...etcd, ...rest]
  }

  const listStaticPods = async (): Promise<StaticPodView[]> =>
    views(await client.list(STATIC_PODS.path, { query: STATIC_PODS.query }), staticPodView)

  return {
    async claims(plan, hash, nodes) {
      const plans = views(await client.list(`${PLAN_PATH_PREFIX}/plans`), planView)
      const inProgress = await listNodes(LABEL_IN_FLIGHT)
      const includesServer = nodes.some(isServer)
      const servers = includesServer ? await serversOf(cluster().nodes) : []
      const staticPods = includesServer ? await listStaticPods() : undefined
      const now = cluster()
      const fresh = {
        ...now,
        plans,
        staticPods: staticPods ?? now.staticPods,
        nodes: merge(now.nodes, [...inProgress, ...servers]),
      }
      const names = nodes.map((node) => node.name)
      const found = plans.find((view) => view.key === plan)
      const known = now.plans.find((view) => view.key === plan)
      // An attempt records the value of the retry annotation that triggered it. With a stale value
      // from the cache, one retry request would trigger two attempts.
      const affected = retryOf(found) === retryOf(known) ? [] : names
      const retryChanged = blocker(
        'ClaimWithdrawn',
        `annotation ${ANNOTATION_RETRY} of Plan ${plan} changed just as the upgrade was ` +
          'about to start',
      )
      const stale = new Map(affected.map((name) => [name, retryChanged]))
      return {
        blockers: stale.size > 0 ? stale : recheck(fresh, plan, names, hash),
        read: found === undefined ? undefined : planAsRead(found),
      }
    },
    async start(plan, node, quorum) {
      let now = cluster()
      const record = now.nodes.find((view) => view.name === node)?.record
      const hash = record?.is === 'Ok' ? (record.record.work?.hash ?? '') : ''
      if (quorum) {
        const [namespace = '', name] = plan.split('/')
        const fresh = planView(await client.get<JsonObject>(`${plansPath(namespace)}/${name}`))
        const servers = await serversOf(now.nodes)
        const staticPods = await listStaticPods()
        now = cluster()
        const plans = now.plans.map((view) =>
          view.key === plan && fresh !== undefined ? fresh : view,
        )
        now = { ...now, plans, staticPods, nodes: merge(now.nodes, servers) }
      }
      return recheckStart(now, plan, node, hash)
    },
  }
}

const retryOf = (view: PlanView | undefined): string | undefined =>
  view?.plan?.metadata.annotations[ANNOTATION_RETRY]

function planAsRead(view: PlanView): PlanAsRead {
  const { applying, conditions } = view.plan === undefined ? view : view.plan.status
  return { resourceVersion: view.resourceVersion, applying, conditions }
}

function merge(cached: readonly NodeView[], fresh: readonly NodeView[]): NodeView[] {
  const byName = new Map(cached.map((node) => [node.name, node]))
  for (const node of fresh) byName.set(node.name, node)
  return [...byName.values()]
}

function views<T extends NodeView | PlanView | StaticPodView>(
  list: { readonly items: readonly JsonObject[] },
  project: (raw: JsonObject) => T | undefined,
): T[] {
  return list.items.map(project).filter((view) => view !== undefined)
}

/** Reads what `drover upgrade` needs to know about a cluster. Works before Drover is installed. */
import { PLAN_PATH_PREFIX, plansPath } from '../../api/names.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import type { JsonObject } from '../../base/json.ts'
import { nodeView, planView } from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import type { ObjectMeta } from '../../kube/objects/types.ts'
import type { NodeView, PlanView } from '../../rollout/public/state.ts'
import { ifAbsent, unlessForbidden } from '../../inspect/cluster/attempt.ts'
import { listNodes, listPolicies } from '../../inspect/cluster/read.ts'
import { SERVICE_ACCOUNT } from './new-plans.ts'
import { type ServerConfig, serverConfigOf } from './server-config.ts'

export interface StoredPlan {
  readonly view: PlanView
  readonly raw: { readonly metadata: ObjectMeta; readonly spec?: JsonObject }
}

export interface Inventory {
  readonly nodes: readonly NodeView[]
  readonly servers: readonly ServerConfig[]
  /** Of all namespaces. */
  readonly plans: readonly StoredPlan[]
  readonly policies: readonly PolicyView[]
  readonly hasPlanCRD: boolean
  /** Also true if that is unknown, or if installing Drover will create it. */
  readonly hasServiceAccount: boolean
  /** Rancher has installed its upgrade controller. */
  readonly hasRancherController: boolean
  /** What the caller is not allowed to read. */
  readonly forbidden: readonly string[]
}

/**
 * Rancher's cluster agent installs this Deployment only where Rancher manages the version, and
 * before it writes any Plan (rancher/rancher, pkg/controllers/dashboard/systemcharts).
 */
const RANCHER_CONTROLLER =
  '/apis/apps/v1/namespaces/cattle-system/deployments/system-upgrade-controller'
const RANCHER_MANAGED = 'apps.cattle.io/managed-system-upgrade-controller'

export async function readInventory(client: Client, namespace: string): Promise<Inventory> {
  const forbidden: string[] = []
  const optional = async <T>(what: string, reading: Promise<T>): Promise<T | undefined> => {
    const value = await unlessForbidden(reading)
    if (value === undefined) forbidden.push(what)
    return value
  }
  const get = (path: string) => ifAbsent(client.get<StoredPlan['raw']>(path), 'Absent')
  const [nodes, all, policies = [], account, rancher = 'Absent'] = await Promise.all([
    listNodes(client, (raw) => {
      const view = nodeView(raw)
      return view && { view, config: serverConfigOf(raw) }
    }),
    optional(
      'Plans in other namespaces',
      ifAbsent(client.list(`${PLAN_PATH_PREFIX}/plans`), 'Absent'),
    ),
    optional('RolloutPolicies', listPolicies(client, namespace)),
    optional(
      `ServiceAccount ${SERVICE_ACCOUNT}`,
      get(`/api/v1/namespaces/${namespace}/serviceaccounts/${SERVICE_ACCOUNT}`),
    ),
    optional("Rancher's upgrade controller in cattle-system", get(RANCHER_CONTROLLER)),
  ])
  const plans = all ?? (await client.list(plansPath(namespace)))
  return {
    nodes: nodes.map(({ view }) => view),
    servers: nodes.flatMap(({ config }) => config ?? []),
    plans: plans === 'Absent' ? [] : plans.items.flatMap(storedPlan),
    policies,
    hasPlanCRD: plans !== 'Absent',
    hasServiceAccount: account !== 'Absent' || plans === 'Absent',
    hasRancherController:
      rancher !== 'Absent' && rancher.metadata.annotations?.[RANCHER_MANAGED] === 'true',
    forbidden: forbidden.toSorted(),
  }
}

export function storedPlan(raw: JsonObject): StoredPlan[] {
  const view = planView(raw)
  return view === undefined ? [] : [{ view, raw: raw as unknown as StoredPlan['raw'] }]
}

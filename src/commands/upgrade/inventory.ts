/** Reads what `drover upgrade` needs to know about a cluster. Works before Drover is installed. */
import type { ObjectMeta } from 'kubernetes-types/meta/v1.d.ts'
import { decodePolicy } from '../../api/decode-policy.ts'
import { PLAN_PATH_PREFIX, policiesPath, plansPath } from '../../api/names.ts'
import type { PolicyView } from '../../api/policy.ts'
import type { JsonObject } from '../../base/json.ts'
import { nodeView, planView } from '../../controller/watch/views.ts'
import { isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listNodes } from '../check/read.ts'
import type { NodeView, PlanView } from '../../rollout/reconcile/cluster-state.ts'
import { SERVICE_ACCOUNT } from './new-plans.ts'

export interface StoredPlan {
  readonly view: PlanView
  readonly raw: { readonly metadata: ObjectMeta; readonly spec?: JsonObject }
}

export interface Inventory {
  readonly nodes: readonly NodeView[]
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
  const optional = <T>(what: string, read: Promise<T>): Promise<T | 'missing' | 'forbidden'> =>
    read.catch((error: unknown) => {
      if (isNotFound(error)) return 'missing'
      if (!isForbidden(error)) throw error
      forbidden.push(what)
      return 'forbidden'
    })
  const [nodes, all, policies, account, rancher] = await Promise.all([
    readNodes(client),
    optional('Plans in other namespaces', client.list(`${PLAN_PATH_PREFIX}/plans`)),
    optional('RolloutPolicies', client.list(policiesPath(namespace))),
    optional(
      `ServiceAccount ${SERVICE_ACCOUNT}`,
      client.get(`/api/v1/namespaces/${namespace}/serviceaccounts/${SERVICE_ACCOUNT}`),
    ),
    optional(
      "Rancher's upgrade controller in cattle-system",
      client.get<StoredPlan['raw']>(RANCHER_CONTROLLER),
    ),
  ])
  const plans = all === 'forbidden' ? await client.list(plansPath(namespace)) : all
  return {
    nodes,
    plans: plans === 'missing' ? [] : plans.items.flatMap(storedPlan),
    policies:
      typeof policies === 'string' ? [] : policies.items.flatMap((raw) => decodePolicy(raw) ?? []),
    hasPlanCRD: plans !== 'missing',
    hasServiceAccount: account !== 'missing' || plans === 'missing',
    hasRancherController:
      typeof rancher !== 'string' && rancher.metadata.annotations?.[RANCHER_MANAGED] === 'true',
    forbidden: forbidden.toSorted(),
  }
}

export function storedPlan(raw: JsonObject): StoredPlan[] {
  const view = planView(raw)
  return view === undefined ? [] : [{ view, raw: raw as unknown as StoredPlan['raw'] }]
}

export const readNodes = (client: Client): Promise<readonly NodeView[]> =>
  listNodes(client, nodeView)

/**
 * The lists that several commands read. Single objects are listed too, because the controller's
 * role and `drover-viewer` lack `get`.
 */
import { plansPath, policiesPath } from '../../api/names.ts'
import { decodePolicy } from '../../api/policy/decode-policy.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import type { JsonObject } from '../../base/json.ts'
import { nodeView, planView } from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { PodDisruptionBudget } from '../../kube/objects/types.ts'
import type { NodeView, PlanView } from '../../rollout/public/state.ts'
import { ifAbsent } from './attempt.ts'

export const NODES_PATH = '/api/v1/nodes'

/** Nodes list their images, which makes them several times as large as pods. */
const NODES_PER_PAGE = 250

export const named = (name: string): Record<string, string> => ({
  fieldSelector: `metadata.name=${name}`,
})

export const listNodes = <T>(
  client: Client,
  reduce: (raw: JsonObject) => T | undefined,
): Promise<T[]> => listReduced(client, NODES_PATH, reduce, { pageSize: NODES_PER_PAGE })

export const readNodes = (client: Client): Promise<NodeView[]> => listNodes(client, nodeView)

export async function readNode(client: Client, name: string): Promise<NodeView | undefined> {
  const [node] = await listReduced(client, NODES_PATH, nodeView, { query: named(name) })
  return node
}

export const listPlans = (client: Client, namespace: string): Promise<PlanView[]> =>
  listReduced(client, plansPath(namespace), planView)

/** Empty without the CRD. */
export const listPolicies = (client: Client, namespace: string): Promise<readonly PolicyView[]> =>
  ifAbsent(listReduced(client, policiesPath(namespace), decodePolicy), [])

/** Of all namespaces, without the metadata that a drain does not need. */
export const listAllBudgets = (client: Client): Promise<PodDisruptionBudget[]> =>
  listReduced(client, '/apis/policy/v1/poddisruptionbudgets', shortBudget)

function shortBudget({ metadata, ...rest }: PodDisruptionBudget): PodDisruptionBudget {
  const { name = '', namespace = '', generation = 0, ownerReferences = [] } = metadata ?? {}
  return { ...rest, metadata: { name, namespace, generation, ownerReferences } }
}

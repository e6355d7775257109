/** Reads what RBAC allows the controller in all namespaces. An access review would be a write. */
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type {
  ClusterRole,
  ClusterRoleBinding,
  PolicyRule,
  Subject,
} from '../../kube/objects/types.ts'
import { ifAbsent } from './attempt.ts'

const RBAC = '/apis/rbac.authorization.k8s.io/v1'

/** As in the manifests and the chart. */
const ACCOUNT = 'drover'

export interface ResourceAccess {
  readonly verb: string
  readonly group: string
  readonly resource: string
}

/** Empty if nothing is bound to Drover's ServiceAccount, as under Rancher, whose own may do everything. */
export async function accessDeniedToController<Access extends ResourceAccess>(
  client: Client,
  namespace: string,
  wanted: readonly Access[],
): Promise<Access[]> {
  const isController = (subject: Subject): boolean =>
    subject.kind === 'ServiceAccount' && subject.name === ACCOUNT && subject.namespace === namespace
  const boundRole = ({ subjects, roleRef }: ClusterRoleBinding): string | undefined =>
    subjects?.some(isController) === true ? roleRef.name : undefined
  const names = await ifAbsent(listReduced(client, `${RBAC}/clusterrolebindings`, boundRole), [])
  if (names.length === 0) return []
  const roles = await Promise.all(
    names.map((name) =>
      ifAbsent(
        client.get<ClusterRole>(`${RBAC}/clusterroles/${encodeURIComponent(name)}`),
        undefined,
      ),
    ),
  )
  const rules = roles.flatMap((role) => role?.rules ?? [])
  return wanted.filter((access) => !rules.some((rule) => allows(rule, access)))
}

function allows(
  { verbs, apiGroups = [], resources = [], resourceNames = [] }: PolicyRule,
  { verb, group, resource }: ResourceAccess,
): boolean {
  const has = (values: readonly string[], value: string): boolean =>
    values.includes(value) || values.includes('*')
  return (
    resourceNames.length === 0 &&
    has(verbs, verb) &&
    has(apiGroups, group) &&
    has(resources, resource)
  )
}

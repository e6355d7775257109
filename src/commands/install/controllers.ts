/**
 * Finds the upgrade controllers of a cluster. Any tenant can create a Deployment that looks like
 * one, so in another namespace it counts only with a ClusterRoleBinding.
 */
import { LABEL_CONTROLLER } from '../../api/names.ts'
import { RANCHER_NAMESPACE } from '../../cli/find-namespace.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { imageBasename } from '../../kube/objects/image.ts'
import type { ClusterRoleBinding, Deployment, PodTemplateSpec } from '../../kube/objects/types.ts'
import { type Owner, ownerOf } from '../../operate/planning/owner.ts'
import { DEPLOYMENT, SUC_NAME } from './manifest.ts'

export interface Controller {
  readonly program: 'Drover' | 'SUC'
  readonly namespace: string
  readonly name: string
  readonly replicas: number
  readonly owner: Owner | undefined
  /** Changes whenever the Deployment's spec does. */
  readonly revision: string
  readonly template: PodTemplateSpec | undefined
}

/** A ServiceAccount that an administrator has given a controller's permissions. */
interface Grant extends Pick<Controller, 'program' | 'namespace'> {
  readonly account: string
}

const BINDINGS = '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings'

/** @param target the namespace that the administrator has chosen */
export async function readControllers(client: Client, target: string): Promise<Controller[]> {
  const grants = (await listReduced(client, BINDINGS, grantsIn)).flat()
  const isGenuine = (controller: Controller): boolean =>
    controller.namespace === target ||
    isRanchersController(controller) ||
    grants.some((grant) => isGrantedTo(controller, grant))
  const namespaces = new Set([target, RANCHER_NAMESPACE, ...grants.map((grant) => grant.namespace)])
  const found: Controller[] = []
  for (const namespace of namespaces) found.push(...(await readControllersIn(client, namespace)))
  return found.filter(isGenuine)
}

export const readControllersIn = (client: Client, namespace: string): Promise<Controller[]> =>
  listReduced(client, `/apis/apps/v1/namespaces/${namespace}/deployments`, controllerIn)

export const isRanchersController = ({ namespace, owner }: Controller): boolean =>
  namespace === RANCHER_NAMESPACE && owner !== undefined

const isGrantedTo = ({ program, namespace, template }: Controller, grant: Grant): boolean =>
  grant.program === program &&
  grant.namespace === namespace &&
  grant.account === (template?.spec?.serviceAccountName ?? 'default')

function grantsIn(binding: ClusterRoleBinding): Grant[] | undefined {
  const program = programOf(binding)
  if (program === undefined) return undefined
  return binding.subjects?.flatMap(({ kind, name, namespace }) =>
    kind === 'ServiceAccount' && namespace !== undefined
      ? { program, namespace, account: name }
      : [],
  )
}

/** SUC up to v0.13.2 is bound to cluster-admin. Charts put their release before a role's name. */
function programOf({ roleRef: { name } }: ClusterRoleBinding): Controller['program'] | undefined {
  if (name === DEPLOYMENT) return 'Drover'
  return name === 'cluster-admin' || name.endsWith(SUC_NAME) ? 'SUC' : undefined
}

function controllerIn({ metadata = {}, spec }: Deployment): Controller | undefined {
  const { name = '', namespace = '' } = metadata
  const template = spec?.template
  const runsSuc = template?.spec?.containers.some(
    ({ image = '' }) => imageBasename(image) === SUC_NAME,
  )
  const hasLabel = template?.metadata?.labels?.[LABEL_CONTROLLER] !== undefined
  if (runsSuc !== true && !hasLabel) return undefined
  return {
    program: name === DEPLOYMENT ? 'Drover' : 'SUC',
    namespace,
    name,
    replicas: spec?.replicas ?? 1,
    owner: ownerOf(metadata),
    revision: `${metadata.uid}/${metadata.generation}`,
    template,
  }
}

/**
 * The permissions in `manifests/` one by one, and copies of its roles for another namespace with
 * one permission removed.
 */
import type { ClusterRole, PolicyRule, Role } from '../../../src/kube/objects/types.ts'
import { CRD_PERMISSIONS } from '../../support/controller/crd-permissions.ts'
import { type Manifest, manifestsOf } from '../../support/manifests/objects.ts'
import { NAMESPACE } from './cluster.ts'

/** One verb on one resource, restricted to one name where the role lists names. */
export interface Rule {
  readonly verb: string
  readonly group: string
  /** `pods`, or `pods/log`. */
  readonly resource: string
  readonly name: string | undefined
  /** The namespace of a Role. Undefined for a ClusterRole. */
  readonly namespace: string | undefined
}

type Granting = Role | ClusterRole
const ROLES: ReadonlySet<string> = new Set([
  'Role',
  'ClusterRole',
  'RoleBinding',
  'ClusterRoleBinding',
])
/** The controller's roles and bindings, with those of the optional part for kured. */
const granting = (): readonly Manifest[] =>
  [...manifestsOf('manifests'), ...manifestsOf('manifests/components/kured')].filter(
    ({ kind, metadata }) =>
      ROLES.has(kind) && (metadata.name === 'drover' || metadata.name === 'drover-kured'),
  )

/** Only a step that changes bundled CRDs uses these. The scenarios of that step test them. */
const isForBundledCrds = ({ group, resource, verb, name }: Rule): boolean =>
  CRD_PERMISSIONS.some(
    (permission) =>
      permission.group === group &&
      permission.resource === resource &&
      permission.verbs.some((granted) => granted === verb) &&
      name === undefined,
  )

const usualRulesOf = (role: Manifest): readonly Rule[] =>
  rulesOf(role).filter((rule) => !isForBundledCrds(rule))

/** What `manifests/` grants the controller for every rollout. */
export function controllerRules(): readonly Rule[] {
  return granting()
    .filter(({ kind }) => kind === 'Role' || kind === 'ClusterRole')
    .flatMap(usualRulesOf)
}

/** What a Role or ClusterRole grants. */
export const rulesOf = (role: Manifest): readonly Rule[] =>
  ((role as unknown as Granting).rules ?? []).flatMap((rule) =>
    split(rule, role.metadata.namespace),
  )

function split(
  { apiGroups = [], resources = [], resourceNames, verbs }: PolicyRule,
  namespace: string | undefined,
): Rule[] {
  return apiGroups.flatMap((group) =>
    resources.flatMap((resource) =>
      (resourceNames ?? [undefined]).flatMap((name) =>
        verbs.map((verb) => ({ verb, group, resource, name, namespace })),
      ),
    ),
  )
}

/**
 * Service account, roles and bindings for a controller in namespace `id`, without the rule
 * `without`.
 */
export function grantsFor(id: string, without?: Rule): readonly object[] {
  return [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'drover', namespace: id } },
    ...granting().map((object) => {
      const own = object.metadata.namespace === NAMESPACE
      const namespace = own ? id : object.metadata.namespace
      const metadata = {
        name: own ? 'drover' : `${object.metadata.name}-${id}`,
        ...(namespace === undefined ? {} : { namespace }),
      }
      const base = { apiVersion: object.apiVersion, kind: object.kind, metadata }
      if (object.kind.endsWith('Binding')) {
        const kind = object.kind.replace('Binding', '')
        const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind, name: metadata.name }
        return {
          ...base,
          roleRef,
          subjects: [{ kind: 'ServiceAccount', name: 'drover', namespace: id }],
        }
      }
      const left = usualRulesOf(object).filter(
        (rule) => without === undefined || lineOf(rule) !== lineOf(without),
      )
      return {
        ...base,
        rules: left.map(({ verb, group, resource, name }) => ({
          apiGroups: [group],
          resources: [resource],
          verbs: [verb],
          ...(name === undefined ? {} : { resourceNames: [name] }),
        })),
      }
    }),
  ]
}

/** For example `get leases.coordination.k8s.io system-upgrade-controller in system-upgrade`. */
export function lineOf({ verb, group, resource, name, namespace }: Rule): string {
  const what = group === '' ? resource : `${resource}.${group}`
  return [
    verb,
    what,
    ...(name === undefined ? [] : [name]),
    ...(namespace === undefined ? [] : ['in', namespace]),
  ].join(' ')
}

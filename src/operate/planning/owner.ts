/** Finds the tool that owns a Plan, and would undo an edit that is made in the cluster. */
import { OBJECTSET } from '../../api/names.ts'
import type { ObjectMeta } from '../../kube/objects/types.ts'

export interface Owner {
  readonly tool: string
  /** Where the version is changed. Follows "Change the version". */
  readonly where: string
}

export const RANCHER: Owner = {
  tool: 'Rancher',
  where: 'in Rancher (Cluster Management, Edit Config)',
}

const FLUX_KUSTOMIZE = 'kustomize.toolkit.fluxcd.io'
const FLUX_HELM = 'helm.toolkit.fluxcd.io'
const ARGO_TRACKING = 'argocd.argoproj.io/tracking-id'
const HELM_RELEASE = 'meta.helm.sh/release-name'

/** Fleet and Flux install through Helm, so they come before it. */
export function ownerOf(metadata: ObjectMeta): Owner | undefined {
  const { labels = {}, annotations = {}, managedFields = [], ownerReferences = [] } = metadata
  const managers = new Set(managedFields.map(({ manager }) => manager))
  // rancher/rancher, k3sbasedupgrade/template.go. Users set "false" to protect their own Plans.
  if (labels['rancher-managed'] === 'true') return RANCHER
  // rancher/wrangler, pkg/apply. The deploy controller names each AddOn after its file.
  if (annotations[`${OBJECTSET}/owner-gvk`] === 'k3s.cattle.io/v1, Kind=Addon')
    return {
      tool: "the servers' manifests directory",
      where: `in the file of AddOn ${annotations[`${OBJECTSET}/owner-name`]}, on every server that has it`,
    }
  // rancher/fleet, internal/helmdeployer/postrender.go
  const release = annotations[HELM_RELEASE]
  if (release !== undefined && `${OBJECTSET}/id` in annotations)
    return { tool: 'Fleet', where: `in the source of the bundle with the release ${release}` }
  // fluxcd/pkg, ssa/manager.go, and the origin labels of fluxcd/helm-controller
  for (const [group, kind] of [
    [FLUX_HELM, 'HelmRelease'],
    [FLUX_KUSTOMIZE, 'Kustomization'],
  ]) {
    const name = labels[`${group}/name`]
    if (name !== undefined)
      return {
        tool: 'Flux',
        where: `in the source of ${kind} ${labels[`${group}/namespace`]}/${name}`,
      }
  }
  // argoproj/argo-cd, common/common.go. Argo CD 2 tracks by the label app.kubernetes.io/instance,
  // which other tools set too, so only its field manager identifies it.
  const application = annotations[ARGO_TRACKING]?.split(':')[0]
  if (application !== undefined || [...managers].some((name) => name?.startsWith('argocd-'))) {
    const name = application ?? labels['app.kubernetes.io/instance']
    return {
      tool: 'Argo CD',
      where: `in the source of ${name === undefined ? 'its Application' : `Application ${name}`}`,
    }
  }
  // helm/helm, pkg/action/validate.go
  if (release !== undefined)
    return { tool: 'Helm', where: `in the chart or the values of release ${release}` }
  const controller = ownerReferences.find((reference) => reference.controller === true)
  return controller && { tool: `${controller.kind} ${controller.name}`, where: 'in that object' }
}

const RECORDED_BY = [
  `${OBJECTSET}/`,
  `${FLUX_KUSTOMIZE}/name`,
  `${FLUX_HELM}/name`,
  'fleet.cattle.io/',
  'meta.helm.sh/',
  ARGO_TRACKING,
  'argocd.argoproj.io/installation-id',
  'kubectl.kubernetes.io/',
]

/** Returns true for a label or annotation that a tool adds when it applies a manifest. */
export const isAddedByTool = (key: string): boolean =>
  RECORDED_BY.some((prefix) => key.startsWith(prefix))

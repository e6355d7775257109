/** Recognizes what RKE2 and K3s install, and the workloads that a cluster must not lose. */
import type { ObjectMeta } from '../../kube/objects/types.ts'
import { CALICO_NAMESPACES } from '../../rollout/health/add-on-faults.ts'
import type { AddOn, AddOnKind, EssentialService } from '../../rollout/reconcile/add-ons.ts'

/** Sources: rke2, charts/chart_versions.yaml; k3s, manifests/traefik.yaml. */
const CHART =
  /^(rke2-.+|rancher-vsphere-c[ps]i|harvester-(cloud-provider|csi-driver)|traefik(-crd)?|gateway-api-crd)$/

/** The AddOns that K3s applies without a chart (k3s, manifests/). */
const MANIFESTS = ['coredns', 'local-storage', 'metrics-server-deployment']

export const isBundledChart = (name: string): boolean => CHART.test(name)

/** A tenant can choose any name and annotation, so only the namespace makes them believable. */
export function originOf({
  name = '',
  namespace = '',
  labels = {},
  annotations = {},
}: ObjectMeta): AddOn['origin'] {
  const {
    'meta.helm.sh/release-name': chart,
    'meta.helm.sh/release-namespace': chartNamespace = 'kube-system',
    'objectset.rio.cattle.io/owner-name': manifest = '',
  } = annotations
  if (CALICO_NAMESPACES.includes(namespace)) return 'Release'
  if (namespace !== 'kube-system') return chart === undefined ? undefined : 'Application'
  if (name.startsWith('svclb-')) return balancesBundledService(labels) ? 'Release' : 'Application'
  if (MANIFESTS.includes(manifest)) return 'Release'
  if (chart === undefined) return undefined
  return isBundledChart(chart) && chartNamespace === 'kube-system' ? 'Release' : 'Application'
}

/**
 * K3s creates a DaemonSet for each Service of type LoadBalancer, also a tenant's, and names the
 * Service in its labels (k3s, pkg/cloudprovider/servicelb.go).
 */
const balancesBundledService = (labels: Readonly<Record<string, string>>): boolean =>
  ['k3s', 'rke2'].some((program) => {
    const prefix = `svccontroller.${program}.cattle.io`
    const service = labels[`${prefix}/svcname`] ?? ''
    // Traefik's chart appends a suffix for its further Services.
    const isBundled = isBundledChart(service) || service.startsWith('traefik-')
    return isBundled && labels[`${prefix}/svcnamespace`] === 'kube-system'
  })

/** By the names of the bundled workloads (rancher/rke2-charts), and of their usual replacements. */
export function serviceOf(kind: AddOnKind, name: string): EssentialService | undefined {
  if (/(^|-)coredns$|^(kube-)?dns$/.test(name)) return 'DNS'
  if (kind === 'DaemonSet' && /(^|-)(canal|calico-node|cilium|flannel(-ds)?)$/.test(name))
    return 'CNI'
  return /(^|-)(traefik|ingress(-nginx)?-controller|ingressgateway|envoy-gateway)$|^ingress$/.test(
    name,
  )
    ? 'ingress'
    : undefined
}

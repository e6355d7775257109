/**
 * The rows of the known risks that concern CRDs in bundled charts. Listed are the CRDs that Helm
 * can delete in a step between two releases: those under a chart's `templates/` that come, go or
 * change their stored version, and all others of a chart in which a stored version changes.
 *
 * RKE2's rows come from the charts of its 191 releases from v1.25.0 up to v1.33.13+rke2r2,
 * v1.34.10, v1.35.7 and v1.36.3. K3s's come from its Traefik charts 20.3.1 to 39.0.701, with
 * releases inferred from release notes and the dates of backports. v1.37 moves the CRDs of the
 * Gateway API and Multus into charts of their own; Helm keeps them, so they need no rows.
 */
import type { Distribution } from './version.ts'

/** The first release of each minor version, oldest first. All later minor versions count too. */
export type FirstReleases = readonly `v1.${number}.${string}`[]

export interface CrdSet {
  /** As `plural.group`. */
  readonly names: readonly string[]
  /** The version in which objects are stored. */
  readonly storage: string
  readonly otherVersions?: readonly string[]
  /** The chart annotates them with `helm.sh/resource-policy: keep`. */
  readonly isKept?: true
}

export interface CrdRow {
  readonly since: FirstReleases
  /** The version of the chart in its repository. */
  readonly source: string
  /** CRDs that are new, or have changed. */
  readonly defines: readonly CrdSet[]
  readonly removes?: readonly string[]
}

export interface CrdChart {
  readonly distribution: Distribution
  /** Of the HelmChart in kube-system, and of its Helm release. */
  readonly name: string
  /** Its file in `server/manifests`. */
  readonly manifest: string
  /** Oldest first. Releases before the first row lack the chart, and leave it installed. */
  readonly rows: readonly CrdRow[]
}

const inGroup = (group: string, plurals: readonly string[]): readonly string[] =>
  plurals.map((plural) => `${plural}.${group}`)

const SNAPSHOTS = inGroup('snapshot.storage.k8s.io', [
  'volumesnapshots',
  'volumesnapshotcontents',
  'volumesnapshotclasses',
])
const GROUP_SNAPSHOTS = inGroup('groupsnapshot.storage.k8s.io', [
  'volumegroupsnapshots',
  'volumegroupsnapshotcontents',
  'volumegroupsnapshotclasses',
])

const SNAPSHOT_ROWS: readonly CrdRow[] = [
  {
    since: ['v1.25.7', 'v1.26.2'],
    source: '1.7.201',
    defines: [{ names: SNAPSHOTS, storage: 'v1', otherVersions: ['v1beta1'] }],
  },
  {
    since: ['v1.28.15', 'v1.29.10', 'v1.30.6', 'v1.31.1+rke2r2'],
    source: '3.0.601',
    defines: [{ names: GROUP_SNAPSHOTS, storage: 'v1alpha1' }],
  },
  {
    since: ['v1.29.13', 'v1.30.9', 'v1.31.5', 'v1.32.1'],
    source: '4.0.002',
    defines: [{ names: GROUP_SNAPSHOTS, storage: 'v1beta1' }],
  },
  {
    since: ['v1.30.14+rke2r2', 'v1.31.11', 'v1.32.7', 'v1.33.3'],
    source: '4.0.003',
    defines: [{ names: GROUP_SNAPSHOTS, storage: 'v1beta1', otherVersions: ['v1alpha1'] }],
  },
  {
    since: ['v1.32.13+rke2r2', 'v1.33.10', 'v1.34.6', 'v1.35.3'],
    source: '4.2.002',
    defines: [{ names: GROUP_SNAPSHOTS, storage: 'v1beta2', otherVersions: ['v1beta1'] }],
  },
]

const TIERS = 'tiers.crd.projectcalico.org'
const ADMIN_POLICIES = 'adminnetworkpolicies.policy.networking.k8s.io'
const BASELINE_POLICIES = 'baselineadminnetworkpolicies.policy.networking.k8s.io'
const BGP_FILTERS: CrdSet = { names: ['bgpfilters.crd.projectcalico.org'], storage: 'v1' }

type CalicoRelease = Omit<CrdRow, 'source'>

const CALICO_3_29: CalicoRelease = {
  since: ['v1.29.11', 'v1.30.7', 'v1.31.3'],
  defines: [
    { names: [ADMIN_POLICIES], storage: 'v1alpha1' },
    { names: [TIERS], storage: 'v1' },
  ],
}

const CALICO_3_30: CalicoRelease = {
  since: ['v1.30.13', 'v1.31.9', 'v1.32.5', 'v1.33.1'],
  defines: [
    { names: [BASELINE_POLICIES], storage: 'v1alpha1' },
    {
      names: inGroup('crd.projectcalico.org', [
        'stagedglobalnetworkpolicies',
        'stagedkubernetesnetworkpolicies',
        'stagednetworkpolicies',
      ]),
      storage: 'v1',
    },
  ],
}

const CALICO_3_32: CalicoRelease = {
  since: ['v1.33.12', 'v1.34.8', 'v1.35.5'],
  defines: [{ names: ['clusternetworkpolicies.policy.networking.k8s.io'], storage: 'v1alpha2' }],
  removes: [ADMIN_POLICIES, BASELINE_POLICIES],
}

const CANAL_ROWS: readonly CrdRow[] = [
  { since: ['v1.25.0'], source: 'v3.23.3-build2022081001', defines: [] },
  { ...CALICO_3_29, source: 'v3.29.0-build2024110400' },
  { ...CALICO_3_30, source: 'v3.30.0-build2025051500' },
  {
    since: ['v1.31.14', 'v1.32.10', 'v1.33.6', 'v1.34.2'],
    source: 'v3.30.3-build2025101500',
    defines: [BGP_FILTERS],
  },
  { ...CALICO_3_32, source: 'v3.32.0-build2026051100' },
]

const withOperator = (release: CalicoRelease, plurals: readonly string[]): CalicoRelease => ({
  ...release,
  defines: [...release.defines, { names: inGroup('operator.tigera.io', plurals), storage: 'v1' }],
})

const CALICO_ROWS: readonly CrdRow[] = [
  { since: ['v1.25.0'], source: 'v3.24.102', defines: [] },
  { since: ['v1.25.12', 'v1.26.7', 'v1.27.4'], source: 'v3.26.100', defines: [BGP_FILTERS] },
  { ...CALICO_3_29, source: 'v3.29.000' },
  {
    ...withOperator(CALICO_3_30, [
      'gatewayapis',
      'goldmanes',
      'managementclusterconnections',
      'whiskers',
    ]),
    source: 'v3.30.001',
  },
  { ...withOperator(CALICO_3_32, ['istios']), source: 'v3.32.001' },
]

type TraefikChart = Pick<CrdRow, 'defines' | 'removes'>

const TRAEFIK_PLURALS = [
  'ingressroutes',
  'ingressroutetcps',
  'ingressrouteudps',
  'middlewares',
  'middlewaretcps',
  'serverstransports',
  'tlsoptions',
  'tlsstores',
  'traefikservices',
]

const CONTAINOUS: CrdSet = {
  names: inGroup('traefik.containo.us', TRAEFIK_PLURALS),
  storage: 'v1alpha1',
}

const hub = (plurals: readonly string[]): CrdSet => ({
  names: inGroup('hub.traefik.io', plurals),
  storage: 'v1alpha1',
})

const GATEWAY = 'gateway.networking.k8s.io'

const GATEWAY_API: readonly CrdSet[] = [
  {
    names: inGroup(GATEWAY, ['gatewayclasses', 'gateways', 'httproutes']),
    storage: 'v1',
    otherVersions: ['v1beta1'],
  },
  { names: [`grpcroutes.${GATEWAY}`], storage: 'v1' },
  { names: [`referencegrants.${GATEWAY}`], storage: 'v1beta1' },
]

const BACKEND_TLS: CrdSet = {
  names: [`backendtlspolicies.${GATEWAY}`],
  storage: 'v1',
  otherVersions: ['v1alpha3'],
}

const TRAEFIK_34: TraefikChart = {
  defines: [
    ...GATEWAY_API,
    hub([
      'accesscontrolpolicies',
      'aiservices',
      'apiaccesses',
      'apibundles',
      'apicatalogitems',
      'apiplans',
      'apiportals',
      'apiratelimits',
      'apis',
      'apiversions',
      'managedsubscriptions',
    ]),
  ],
  removes: CONTAINOUS.names,
}

const TRAEFIK_37: TraefikChart = {
  defines: [hub(['apiauths', 'apiportalauths', 'managedapplications'])],
  removes: ['apiaccesses.hub.traefik.io'],
}

const TRAEFIK_39: TraefikChart = {
  defines: [...GATEWAY_API, BACKEND_TLS].map((set) => ({ ...set, isKept: true })),
}

/** Its new CRDs of the Gateway API are kept. */
const TRAEFIK_40: TraefikChart = { defines: [hub(['contentitems', 'uplinks'])] }

const RKE2_TRAEFIK_ROWS: readonly CrdRow[] = [
  { since: ['v1.30.3'], source: '25.0.000', defines: [CONTAINOUS] },
  { since: ['v1.32.2'], source: '34.2.000', ...TRAEFIK_34 },
  { since: ['v1.32.10', 'v1.33.6', 'v1.34.2'], source: '37.1.201', ...TRAEFIK_37 },
  { since: ['v1.32.11', 'v1.33.7', 'v1.34.3'], source: '37.4.001', defines: [BACKEND_TLS] },
  {
    since: ['v1.32.13+rke2r2', 'v1.33.11', 'v1.34.7', 'v1.35.4'],
    source: '39.0.700',
    ...TRAEFIK_39,
  },
  { since: ['v1.33.13', 'v1.34.9', 'v1.35.6', 'v1.36.2'], source: '40.1.003', ...TRAEFIK_40 },
]

/**
 * The charts are in `assets/` of https://github.com/k3s-io/k3s-charts. The releases follow from
 * Traefik's version in K3s's release notes, and from the dates of the backports.
 */
const K3S_TRAEFIK_ROWS: readonly CrdRow[] = [
  { since: ['v1.25.0'], source: '20.3.1', defines: [CONTAINOUS] },
  {
    since: ['v1.25.15+k3s2', 'v1.26.10+k3s2', 'v1.27.7+k3s2', 'v1.28.3+k3s2'],
    source: '25.0.2',
    defines: [
      {
        names: inGroup('traefik.io', [...TRAEFIK_PLURALS, 'serverstransporttcps']),
        storage: 'v1alpha1',
      },
    ],
  },
  { since: ['v1.32.2'], source: '34.2.1', ...TRAEFIK_34 },
  { since: ['v1.32.10', 'v1.33.6', 'v1.34.2'], source: '37.1.1', ...TRAEFIK_37 },
  {
    since: ['v1.32.11+k3s3', 'v1.33.7+k3s3', 'v1.34.3+k3s3', 'v1.35.0+k3s3'],
    source: '38.0.201',
    defines: [BACKEND_TLS],
  },
  { since: ['v1.33.11', 'v1.34.7', 'v1.35.4'], source: '39.0.701', ...TRAEFIK_39 },
  // Assumed to have the CRDs and the releases of RKE2's chart.
  { since: ['v1.33.13', 'v1.34.9', 'v1.35.6', 'v1.36.2'], source: '40.1', ...TRAEFIK_40 },
]

/**
 * The charts are in `assets/` of https://github.com/rancher/rke2-charts. Each tag of rancher/rke2
 * names their versions in charts/chart_versions.yaml, or earlier in its Dockerfile.
 */
const ofRke2 = (name: string, rows: readonly CrdRow[]): CrdChart => ({
  distribution: 'rke2',
  name,
  manifest: `${name}.yaml`,
  rows,
})

export const CRD_CHARTS: readonly CrdChart[] = [
  ofRke2('rke2-snapshot-controller-crd', SNAPSHOT_ROWS),
  ofRke2('rke2-canal', CANAL_ROWS),
  ofRke2('rke2-calico-crd', CALICO_ROWS),
  ofRke2('rke2-traefik-crd', RKE2_TRAEFIK_ROWS),
  { distribution: 'k3s', name: 'traefik-crd', manifest: 'traefik.yaml', rows: K3S_TRAEFIK_ROWS },
]

/** RKE2's charts have `failurePolicy: retry` (rke2, charts/build-chart.sh). Before, it was `reinstall`. */
export const RKE2_RETRIES_CHARTS: FirstReleases = [
  'v1.33.13+rke2r2',
  'v1.34.10',
  'v1.35.7',
  'v1.36.3',
]

/** By CRD, the objects that an add-on creates for itself. They are not the user's. */
export const BUILT_IN_OBJECTS: Readonly<Record<string, readonly string[]>> = {
  [TIERS]: ['default', 'adminnetworkpolicy', 'baselineadminnetworkpolicy'],
}

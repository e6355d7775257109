/**
 * What Drover knows about particular releases. `drover check`, the controller, its announcements and
 * the payload all read this table, so a new minor version adds rows and no code. The rows about
 * settings are in known-settings.ts, those about CRDs in known-crds.ts, and the dates in
 * end-of-life.ts.
 */
import { NEWEST_KNOWN_MINOR, REJECTED_OPTIONS } from './rejected-options.ts'
import type { ChartCondition, KnownRisk, OldEtcd } from './risk.ts'
import type { CoreVersion, Version } from './version.ts'

/** Members that were removed can reappear, and the cluster loses its quorum. */
export const ETCD_3_6: KnownRisk<OldEtcd> = {
  // RKE2 inherited it from K3s in a patch release: https://github.com/rancher/rke2/pull/10228
  from: [33, 11],
  condition: {
    is: 'OldEtcd',
    needs: '3.5.26',
    preparing: [
      { minor: 32, patch: 11, revision: 3 },
      { minor: 33, patch: 7, revision: 3 },
    ],
  },
  severity: 'Blocks',
  problem: 'includes etcd 3.6',
  remedy: 'First upgrade such members to',
  source: 'https://etcd.io/blog/2025/zombie_members_upgrade/',
}

export const CGROUP_V1: KnownRisk = {
  from: [35],
  condition: { is: 'OnMachine' },
  severity: 'Blocks',
  problem: 'has a kubelet that does not start on cgroup v1 by default',
  remedy: '"stat -fc %T /sys/fs/cgroup" should print cgroup2fs',
  source: 'https://github.com/kubernetes/kubernetes/blob/master/CHANGELOG/CHANGELOG-1.35.md',
}

const ETCD_37_NOTES = 'https://etcd.io/docs/v3.7/upgrades/upgrade_3_7/'

/** RKE2 v1.37 lists the image hardened-etcd:v3.7.1-k3s1, which is built from K3s's fork of etcd. */
const IN_1_37: readonly KnownRisk[] = [
  {
    from: [37],
    condition: {
      is: 'OldEtcd',
      needs: '3.6.11',
      preparing: [{ minor: 36, patch: 2, revision: 1 }],
    },
    severity: 'Blocks',
    problem: 'includes etcd 3.7',
    remedy: 'First upgrade such members to',
    source: ETCD_37_NOTES,
  },
  {
    from: [37],
    condition: { is: 'Option', key: 'etcd --experimental-*' },
    // etcd rejects them as flags, but gets them in a configuration file, so harm is not certain.
    severity: 'Warns',
    problem: 'includes etcd 3.7, which no longer has',
    remedy: "Replace them with etcd's stable flags and feature gates.",
    source: ETCD_37_NOTES,
  },
]

export const CHART_RISKS: readonly KnownRisk<ChartCondition>[] = [
  {
    from: [36],
    distribution: 'rke2',
    condition: {
      is: 'HelmChart',
      name: /^(?!rke2-|rancher-vsphere-|harvester-)/,
      isUsual: false,
    },
    severity: 'Warns',
    problem:
      "no longer adds the cluster's values, such as global.systemDefaultRegistry, to your own HelmCharts in server/manifests",
    remedy:
      'If one needs them, annotate it in its file with rke2.cattle.io/inject-cluster-config: "true".',
    source: 'https://github.com/rancher/rke2/blob/v1.36.3%2Brke2r1/pkg/bootstrap/bootstrap.go',
  },
  {
    from: [37],
    distribution: 'rke2',
    condition: { is: 'HelmChart', name: /^rke2-ingress-nginx$/, isUsual: true },
    severity: 'Warns',
    problem: 'supports ingress-nginx only for a migration',
    remedy: 'If the cluster uses it, move to Traefik or install an ingress controller yourself.',
    source: 'https://github.com/rancher/rke2/pull/11156',
  },
]

const rejection = (key: string, [first, last]: readonly [number, number?]): KnownRisk => ({
  from: [first],
  lastMinor: last,
  condition: { is: 'Option', key },
  severity: 'Blocks',
  problem: 'does not start with',
  remedy:
    "Remove the option from the node's configuration, and restart the service so that the Node reports that.",
  source: `https://github.com/kubernetes/kubernetes/blob/master/CHANGELOG/CHANGELOG-1.${first}.md`,
})

const KLOG_FLAGS = [
  'add-dir-header',
  'alsologtostderr',
  'log-backtrace-at',
  'log-dir',
  'log-file',
  'log-file-max-size',
  'logtostderr',
  'one-output',
  'skip-headers',
  'skip-log-headers',
  'stderrthreshold',
]

/** RKE2 still implements klog's flags for the kubelet (rke2, pkg/logging). */
const WITHOUT_KLOG = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy']

/** The programs reject these, although a library that they import still defines them. */
const UNREGISTERED_FLAGS: readonly KnownRisk[] = [
  ...WITHOUT_KLOG.flatMap((program) =>
    KLOG_FLAGS.map((flag) => rejection(`${program} --${flag}`, [26])),
  ),
  rejection('kube-apiserver --cloud-config', [33]),
  rejection('kube-apiserver --cloud-provider', [33]),
  rejection('kubelet --cloud-config', [34]),
  rejection('kube-controller-manager --concurrent-service-syncs', [37]),
]

/** Without the rows about settings and charts. */
export const KNOWN_RISKS: readonly KnownRisk[] = [
  ETCD_3_6,
  CGROUP_V1,
  ...IN_1_37,
  ...UNREGISTERED_FLAGS,
  ...Object.entries(REJECTED_OPTIONS).map(([key, minors]) => rejection(key, minors)),
]

export const RISK_BY_OPTION: ReadonlyMap<string, KnownRisk> = new Map(
  KNOWN_RISKS.flatMap((risk) =>
    risk.condition.is === 'Option' ? [[risk.condition.key, risk] as const] : [],
  ),
)

export function hasReached(
  { from: [minor, patch = 0], backports }: KnownRisk,
  version: CoreVersion,
): boolean {
  const firstPatch = version.minor === minor ? patch : backports?.[version.minor]
  return firstPatch === undefined ? version.minor > minor : version.patch >= firstPatch
}

export const affects = (risk: KnownRisk, version: Version): boolean =>
  hasReached(risk, version) &&
  version.minor <= (risk.lastMinor ?? version.minor) &&
  version.distribution === (risk.distribution ?? version.distribution)

/** Whether the upgrade has the risk if the condition holds. */
export const crosses = (risk: KnownRisk, from: CoreVersion, to: Version): boolean =>
  !hasReached({ ...risk, from: risk.safeFrom ?? risk.from }, from) && affects(risk, to)

export const NEWEST_KNOWN = `v1.${NEWEST_KNOWN_MINOR}`

export const isNewerThanKnown = ({ major, minor }: CoreVersion): boolean =>
  major > 1 || minor > NEWEST_KNOWN_MINOR

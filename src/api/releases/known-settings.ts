/** The rows of the known risks that depend on the settings of RKE2 or K3s itself. */
import {
  isSwitchedOn,
  itemsOf,
  lastValueOf,
  type NodeSettings,
} from '../../kube/objects/node-settings.ts'
import type { KnownRisk, SettingCondition } from './risk.ts'

type SettingRisk = KnownRisk<SettingCondition>
type Holds = SettingCondition['holds']

const onAnyNode = (text: string, holds: Holds): SettingCondition => ({
  is: 'Setting',
  text,
  holds,
})

const onServer = (text: string, holds: Holds): SettingCondition =>
  onAnyNode(text, (settings) => !settings.isAgent && holds(settings))

/** Only these apply the bundled charts. */
const onApiServer = (text: string, holds: Holds): SettingCondition =>
  onServer(text, (settings) => !isSwitchedOn(settings, 'disable-apiserver') && holds(settings))

const isSet = (settings: NodeSettings, setting: string): boolean =>
  lastValueOf(settings, setting) !== ''

const disables = (settings: NodeSettings, addOn: string): boolean =>
  itemsOf(settings, 'disable').includes(addOn)

const FATAL = { severity: 'Blocks', problem: 'does not start with' } as const
const K3S = 'https://github.com/k3s-io/k3s'
const RKE2 = 'https://github.com/rancher/rke2'

const removedBackend = (backend: string, minor: number, source: string): SettingRisk => ({
  from: [minor],
  distribution: 'k3s',
  condition: onServer(
    `"flannel-backend: ${backend}"`,
    (settings) => lastValueOf(settings, 'flannel-backend').split('=')[0] === backend,
  ),
  ...FATAL,
  remedy:
    'Set "flannel-backend: wireguard-native" on all servers, then reboot all nodes, the servers first.',
  source,
})

const FLANNEL: readonly SettingRisk[] = [
  removedBackend('wireguard', 26, `${K3S}/issues/6440`),
  removedBackend('ipsec', 27, `${K3S}/issues/6598`),
  {
    from: [27],
    distribution: 'k3s',
    condition: onServer('options in flannel-backend', (settings) =>
      lastValueOf(settings, 'flannel-backend').includes('='),
    ),
    ...FATAL,
    remedy: 'Move the options to a file that flannel-conf names, and restart the service.',
    source: `${K3S}/issues/6598`,
  },
]

/**
 * An unknown flag is fatal on the command line, and skipped in config.yaml. With a value, the Node
 * does not show where it is.
 */
function removedSwitch(
  name: string,
  on: typeof onServer,
  release: Pick<KnownRisk, 'from' | 'distribution' | 'source'>,
): SettingRisk[] {
  const remedy = 'Remove the setting, and restart the service.'
  return [
    {
      ...release,
      condition: on(`--${name}`, (settings) => settings.hasBareSwitch(name)),
      ...FATAL,
      remedy,
    },
    {
      ...release,
      condition: on(name, (settings) => isSet(settings, name) && !settings.hasBareSwitch(name)),
      severity: 'Warns',
      problem: 'ignores in config.yaml, and rejects on the command line, the setting',
      remedy,
    },
  ]
}

/** K3s v1.25 already exits on the other flags that v1.26 removed. */
const REMOVED_SWITCHES: readonly SettingRisk[] = [
  ...removedSwitch('disable-selinux', onAnyNode, {
    from: [26],
    distribution: 'k3s',
    source: `${K3S}/pull/6574`,
  }),
  ...removedSwitch('multi-cluster-cidr', onServer, { from: [29], source: `${K3S}/issues/9074` }),
]

/** The last value of a component's flag, which overrides that of RKE2 or K3s. */
function optionOf(settings: NodeSettings, setting: string, flag: string): string | undefined {
  const options = settings.values(setting).map((arg) => arg.replace(/^-+/, '').split('='))
  return options.findLast(([name]) => name === flag)?.[1]
}

const providerOf = (settings: NodeSettings): string =>
  optionOf(settings, 'kubelet-arg', 'cloud-provider') ??
  lastValueOf(settings, 'cloud-provider-name')

const PROVIDER_REMOVED = {
  distribution: 'rke2',
  ...FATAL,
  remedy:
    "Migrate to the cloud's external controller and CSI driver, change the setting, and restart the service. Set node-name too, so that the node keeps its name.",
} as const

/** RKE2 passes the name to the kubelet, which exits on a provider that it no longer contains. */
const removedProvider = (name: string, minor: number): SettingRisk => ({
  from: [minor],
  condition: onAnyNode(
    `"cloud-provider-name: ${name}"`,
    (settings) => providerOf(settings) === name,
  ),
  ...PROVIDER_REMOVED,
  source: `https://github.com/kubernetes/kubernetes/blob/master/CHANGELOG/CHANGELOG-1.${minor}.md`,
})

/** A configuration file of the kubelet may set the gate too. */
const mayEnableProviders = (settings: NodeSettings): boolean =>
  settings.values('kubelet-arg').some((arg) => /DisableCloudProviders=[f0]|^-*config/i.test(arg))

const CLOUD_PROVIDERS: readonly SettingRisk[] = [
  removedProvider('openstack', 26),
  removedProvider('aws', 27),
  {
    from: [29],
    condition: onAnyNode(
      'an in-tree provider in cloud-provider-name',
      (settings) =>
        ['azure', 'gce', 'vsphere'].includes(providerOf(settings)) && !mayEnableProviders(settings),
    ),
    ...PROVIDER_REMOVED,
    source: 'https://github.com/rancher/rancher-docs/pull/2033',
  },
  removedProvider('azure', 30),
  removedProvider('vsphere', 30),
  removedProvider('gce', 31),
]

const ingressesOf = (settings: NodeSettings): string[] => itemsOf(settings, 'ingress-controller')

/** RKE2 keeps ingress-nginx only where it finds its HelmChart. */
const getsDefaultIngress = (settings: NodeSettings): boolean =>
  disables(settings, 'rke2-ingress-nginx') && !isSet(settings, 'ingress-controller')

const TRAEFIK_3 = {
  from: [32, 2],
  severity: 'Warns',
  problem: 'replaces Traefik v2 with v3 for',
  remedy: "Compare your routes and HelmChartConfig with Traefik's migration guide.",
  source: 'https://docs.k3s.io/upgrades',
} as const

const INGRESS: readonly SettingRisk[] = [
  {
    ...TRAEFIK_3,
    distribution: 'k3s',
    condition: onApiServer('the bundled ingress', (settings) => !disables(settings, 'traefik')),
  },
  {
    ...TRAEFIK_3,
    distribution: 'rke2',
    condition: onApiServer('"ingress-controller: traefik"', (settings) =>
      ingressesOf(settings).includes('traefik'),
    ),
  },
  {
    from: [36],
    distribution: 'rke2',
    condition: onApiServer(
      '"disable: rke2-ingress-nginx"',
      (settings) => getsDefaultIngress(settings) && !disables(settings, 'rke2-traefik'),
    ),
    // The operator has declined a bundled ingress, and only a restore undoes the step.
    severity: 'Blocks',
    problem: 'installs Traefik on ports 80 and 443, as the default ingress, despite',
    remedy:
      'Add "ingress-controller: none" (known from v1.30.3 on) to config.yaml on all servers, and restart their service.',
    source: `${RKE2}/blob/v1.36.3%2Brke2r1/pkg/bootstrap/bootstrap.go`,
  },
  {
    from: [36],
    distribution: 'rke2',
    condition: onApiServer(
      '"disable: rke2-traefik"',
      (settings) =>
        getsDefaultIngress(settings) &&
        disables(settings, 'rke2-traefik') &&
        !disables(settings, 'rke2-traefik-crd'),
    ),
    severity: 'Warns',
    problem: "installs Traefik's CRDs, which fails if you have your own, despite",
    remedy: 'Add "ingress-controller: none" to config.yaml on all servers.',
    source: `${RKE2}/blob/v1.36.3%2Brke2r1/pkg/bootstrap/bootstrap.go`,
  },
  {
    from: [37],
    distribution: 'k3s',
    condition: onApiServer(
      '"disable: traefik"',
      (settings) => disables(settings, 'traefik') && !disables(settings, 'gateway-api-crd'),
    ),
    severity: 'Warns',
    problem: "installs the Gateway API's CRDs despite",
    remedy: 'If you install them yourself, add gateway-api-crd to disable.',
    source: `${K3S}/pull/14573`,
  },
  {
    from: [36],
    lastMinor: 36,
    distribution: 'rke2',
    // It takes the whole value for one name, and empties the manifests of the other controllers.
    condition: onApiServer('a comma in ingress-controller', (settings) =>
      settings.values('ingress-controller').some((value) => value.includes(',')),
    ),
    severity: 'Blocks',
    problem: 'removes the bundled ingress controllers because of',
    remedy: 'Write the controllers as a YAML list, and restart the service.',
    source: `${RKE2}/pull/11194`,
  },
  {
    from: [37],
    distribution: 'rke2',
    condition: onServer('"ingress-controller: ingress-nginx"', (settings) => {
      const chosen = new Set(ingressesOf(settings))
      return chosen.size === 1 && chosen.has('ingress-nginx')
    }),
    ...FATAL,
    remedy:
      'If the cluster uses the bundled ingress-nginx, migrate to Traefik first. Otherwise set "ingress-controller: none", and restart the service.',
    source: `${RKE2}/pull/11156`,
  },
]

const DEFAULT_S3_RETENTION = 5

export const SETTING_RISKS: readonly SettingRisk[] = [
  ...FLANNEL,
  ...REMOVED_SWITCHES,
  ...CLOUD_PROVIDERS,
  ...INGRESS,
  {
    from: [28],
    condition: onServer(
      'an empty tls-san',
      (settings) => !isSet(settings, 'tls-san') && !isSet(settings, 'tls-san-security'),
    ),
    severity: 'Warns',
    problem: "no longer adds the names that clients use to a server's certificate, even with",
    remedy: 'If clients use a load balancer or another name for the servers, add it to tls-san.',
    source: `${RKE2}/pull/4705`,
  },
  {
    from: [30],
    distribution: 'rke2',
    condition: onAnyNode(
      '"profile: cis-1.23"',
      (settings) => lastValueOf(settings, 'profile') === 'cis-1.23',
    ),
    ...FATAL,
    // Releases before v1.25.15, v1.26.10, v1.27.7 and v1.28.2 exit on the new name.
    remedy:
      'Set "profile: cis" (below v1.28.2, install the last patch release first), and restart the service.',
    source: `${RKE2}/blob/v1.30.0%2Brke2r1/pkg/rke2/rke2.go`,
  },
  {
    from: [32],
    safeFrom: [31, 5],
    distribution: 'k3s',
    condition: onApiServer('the default authorization', (settings) =>
      settings
        .values('kube-apiserver-arg')
        .every((arg) => !/AuthorizeNodeWithSelectors=[f0]/i.test(arg)),
    ),
    // A single node is not affected.
    severity: 'Warns',
    problem: 'denies requests of nodes below v1.31.5, because of',
    remedy:
      'If the cluster has several nodes, upgrade all of them to a later patch of v1.31 first.',
    source: `${K3S}/releases/tag/v1.32.0%2Bk3s1`,
  },
  {
    from: [33, 1],
    backports: { 32: 5 },
    condition: onApiServer(
      'authentication-config',
      (settings) =>
        optionOf(settings, 'kube-apiserver-arg', 'authentication-config') !== undefined &&
        optionOf(settings, 'kube-apiserver-arg', 'anonymous-auth') === undefined,
    ),
    severity: 'Warns',
    problem: 'no longer turns off anonymous requests to an API server with',
    remedy: 'Add anonymous-auth=false to kube-apiserver-arg.',
    source: `${K3S}/pull/12344`,
  },
  {
    from: [33, 4],
    backports: { 31: 12, 32: 8 },
    condition: onServer(
      'etcd-snapshot-retention',
      (settings) =>
        isSwitchedOn(settings, 'etcd-s3') &&
        Number(lastValueOf(settings, 'etcd-snapshot-retention')) > DEFAULT_S3_RETENTION &&
        !isSet(settings, 'etcd-s3-retention'),
    ),
    // A later release may have corrected it.
    severity: 'Warns',
    problem: `may keep only ${DEFAULT_S3_RETENTION} snapshots in S3, despite`,
    remedy: 'Add etcd-s3-retention to config.yaml, where older releases skip it.',
    source: `${K3S}/issues/13769`,
  },
  {
    from: [37],
    condition: onAnyNode('"selinux: true"', (settings) => isSwitchedOn(settings, 'selinux')),
    severity: 'Warns',
    problem: 'turns on SELinuxMount, which can stop pods that share a volume, for',
    remedy: 'Find pods with different SELinux labels on one volume before the upgrade.',
    source: 'https://github.com/kubernetes/kubernetes/blob/master/CHANGELOG/CHANGELOG-1.37.md',
  },
]

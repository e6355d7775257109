/** The configuration files of RKE2 and K3s on a test machine. */
import { stringify } from 'yaml'
import type { Distribution } from '../../../src/api/releases/version.ts'
import { BRIDGE_ADDRESS, REGISTRY_PORT } from '../nodes/layout.ts'
import { addressOf } from '../nodes/network.ts'

/** What a machine does in its cluster. The first machine is `sqlite` or `founder`. */
export type Part = 'sqlite' | 'founder' | 'server' | 'agent'

const JOIN_PORTS: Readonly<Record<Distribution, number>> = { k3s: 6443, rke2: 9345 }

const COMMON = {
  token: 'drover-test',
  'disable-default-registry-endpoint': true,
  'kubelet-arg': [
    'fail-cgroupv1=false',
    // Other values need CAP_SYS_RESOURCE.
    'oom-score-adj=0',
    'max-open-files=16384',
    // Disk and memory belong to the host. How full they are must not affect the tests.
    'eviction-hard=memory.available<1Mi',
    'image-gc-high-threshold=100',
  ],
}

interface ServerSettings {
  readonly disable: readonly string[]
  readonly [name: string]: unknown
}

/** The bundled add-ons are off, so that four machines fit on two cores. */
const SERVER: Readonly<Record<Distribution, ServerSettings>> = {
  k3s: {
    disable: ['coredns', 'local-storage', 'metrics-server', 'servicelb', 'traefik'],
    'disable-network-policy': true,
    'flannel-backend': 'host-gw',
  },
  rke2: {
    cni: 'none',
    'disable-cloud-controller': true,
    disable: [
      'rke2-coredns',
      'rke2-ingress-nginx',
      'rke2-metrics-server',
      'rke2-snapshot-controller',
      'rke2-snapshot-controller-crd',
      'rke2-snapshot-validation-webhook',
      'rke2-traefik',
      'rke2-traefik-crd',
    ],
  },
}

function settingsOf(distribution: Distribution, part: Part): object {
  const server = `https://${addressOf(1)}:${JOIN_PORTS[distribution]}`
  switch (part) {
    case 'sqlite':
      return SERVER[distribution]
    case 'founder':
      return distribution === 'k3s' ? { ...SERVER.k3s, 'cluster-init': true } : SERVER.rke2
    case 'server':
      return { ...SERVER[distribution], server }
    case 'agent':
      return { server }
  }
}

/** Returns the files' contents by their paths. */
export function configurationFiles(
  distribution: Distribution,
  part: Part,
  dataDir?: string,
): Readonly<Record<string, string>> {
  const folder = `/etc/rancher/${distribution}`
  const data = dataDir ?? `/var/lib/rancher/${distribution}`
  const dropIn = `${data}/agent/etc/containerd/config-v3.toml.d/oom.toml`
  const mirror = { endpoint: [`http://${BRIDGE_ADDRESS}:${REGISTRY_PORT}`] }
  return {
    [`${folder}/config.yaml`]: stringify({
      ...COMMON,
      ...settingsOf(distribution, part),
      'data-dir': dataDir,
    }),
    [`${folder}/registries.yaml`]: stringify({ mirrors: { '*': mirror } }),
    // The host may not allow a score below its own.
    [dropIn]: `version = 3\n[plugins.'io.containerd.cri.v1.runtime']\nrestrict_oom_score_adj = true\n`,
    // Only newer base templates import drop-ins. TOML refuses a repeated key, but containerd ignores case.
    [`${data}/agent/etc/containerd/config-v3.toml.tmpl`]: `Imports = ["${dropIn}"]\n{{ template "base" . }}\n`,
    // In a container with cgroup v1, systemd is not told when a scope is empty, and would wait 90 s.
    '/etc/systemd/system/scope.d/stop.conf': '[Scope]\nTimeoutStopSec=2\n',
    // runc 1.4 stops a hostPID pod by the processes in its devices cgroup, which systemd would omit.
    '/etc/systemd/system/scope.d/devices.conf': '[Scope]\nDelegate=devices\n',
    // Without a name server, pods would be given a public one.
    '/etc/resolv.conf': `nameserver ${BRIDGE_ADDRESS}\n`,
  }
}

const NETWORK_ADD_ONS = ['coredns', 'traefik', 'rke2-coredns']

/** What the distributions do without the settings in SERVER. */
const DEFAULTS: Readonly<Record<Distribution, ServerSettings>> = {
  k3s: { disable: [], 'disable-network-policy': false, 'flannel-backend': 'vxlan' },
  rke2: { disable: [], 'disable-cloud-controller': false, cni: 'canal' },
}

/** The further settings of a server that runs CoreDNS, with K3s's Traefik or RKE2's flannel. */
export function networkAddOnSettings(distribution: Distribution): string {
  if (process.env['DROVER_TEST_ADD_ONS'] === 'default') return stringify(DEFAULTS[distribution])
  const disable = SERVER[distribution].disable.filter((name) => !NETWORK_ADD_ONS.includes(name))
  return stringify({ disable, cni: distribution === 'rke2' ? 'flannel' : undefined })
}

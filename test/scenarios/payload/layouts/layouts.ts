/** What popular installers and operating systems leave on a machine, each with its source. */
import type { Distribution } from '../../../../src/api/releases/version.ts'
import type { Reason } from '../../../../src/payload/refusal.ts'

export const VERSIONS = {
  k3s: { old: 'v1.34.4+k3s1', next: 'v1.34.5+k3s1' },
  rke2: { old: 'v1.34.4+rke2r1', next: 'v1.34.5+rke2r1' },
}

export interface Layout {
  readonly name: string
  readonly source: string
  readonly distribution: Distribution
  /** Default: a server with etcd. */
  readonly role?: 'agent'
  /** Default: the name that upstream's installer gives it. */
  readonly service?: string
  /** Default: a unit in /etc/systemd/system. */
  readonly init?: 'openrc' | { readonly unitFolder: string }
  /** The program as the service names it, and its arguments. */
  readonly command: string
  /** The regular file with the release. Default: the command's program. */
  readonly file?: string
  /** The program runs itself, although it is K3s. */
  readonly withoutLauncher?: boolean
  readonly symlinks?: Readonly<Record<string, string>>
  /** Other names of `file`. */
  readonly hardLinks?: readonly string[]
  readonly files?: Readonly<Record<string, string>>
  readonly environ?: string
  readonly readOnly?: readonly string[]
  /** Folders that this group can write to. */
  readonly groupWritable?: Readonly<Record<string, number>>
  /** Mount point, type and options. */
  readonly mounts?: readonly (readonly [string, string, string?])[]
}

export interface RefusedLayout extends Layout {
  readonly reason: Reason
  readonly advice: RegExp
}

const BIN = '/usr/local/bin'
const TOOLS = ['kubectl', 'crictl', 'ctr']
const toolsIn = (folder: string, target = 'k3s'): Record<string, string> =>
  Object.fromEntries(TOOLS.map((tool) => [`${folder}/${tool}`, target]))

const VERSIONED_K3S = `${BIN}/k3s-${VERSIONS.k3s.old}`
const PYRATLABS = {
  source: 'PyratLabs/ansible-role-k3s, tasks/ensure_installed_node.yml',
  distribution: 'k3s',
  command: `${BIN}/k3s server --config /etc/rancher/k3s/config.yaml`,
  file: VERSIONED_K3S,
} as const
const PYRATLABS_LINKS = { [`${BIN}/k3s`]: VERSIONED_K3S, ...toolsIn(BIN, VERSIONED_K3S) }
const RKE2_TARBALL = { unitFolder: '/usr/local/lib/systemd/system' }
const OVERLAYROOT = [
  ['/', 'overlay', 'lowerdir=/media/root-ro,upperdir=/media/root-rw/overlay,workdir=/w'],
] as const

export const WORKING: readonly Layout[] = [
  { ...PYRATLABS, name: 'PyratLabs, links to a versioned file', symlinks: PYRATLABS_LINKS },
  {
    ...PYRATLABS,
    name: 'PyratLabs, an agent with --debug',
    role: 'agent',
    service: 'k3s',
    command: `${BIN}/k3s --debug agent --server https://10.0.0.1:6443 --token-file /etc/token`,
    symlinks: PYRATLABS_LINKS,
  },
  {
    ...PYRATLABS,
    name: 'PyratLabs, hard links',
    file: `${BIN}/k3s`,
    hardLinks: [VERSIONED_K3S, ...TOOLS.map((tool) => `${BIN}/${tool}`)],
  },
  {
    name: 'techno-tim, an agent behind a proxy',
    source: 'techno-tim/k3s-ansible, roles/k3s_agent',
    distribution: 'k3s',
    role: 'agent',
    service: 'k3s-node',
    command: `${BIN}/k3s agent --server https://10.0.0.100:6443 --token secret`,
    files: {
      '/etc/systemd/system/k3s-node.service.d/http_proxy.conf':
        '[Service]\nEnvironment=HTTP_PROXY=http://proxy:3128\n',
    },
    environ: 'HTTP_PROXY=http://proxy:3128\0',
  },
  {
    name: 'hetzner-k3s, all settings as flags',
    source: 'vitobotta/hetzner-k3s, templates/master_install_script.sh',
    distribution: 'k3s',
    command: `${BIN}/k3s server --disable-cloud-controller --node-ip=10.0.0.3 --cluster-init`,
    symlinks: toolsIn(BIN),
  },
  {
    name: 'k3s-ansible, an agent',
    source: 'k3s-io/k3s-ansible, roles/k3s_agent/tasks/main.yml',
    distribution: 'k3s',
    role: 'agent',
    command: `${BIN}/k3s agent --server https://10.0.0.1:6443`,
    symlinks: toolsIn(BIN),
  },
  {
    name: 'k3sup, a server that has joined',
    source: 'alexellis/k3sup, cmd/join.go',
    distribution: 'k3s',
    command: `${BIN}/k3s server --server https://10.0.0.1:6443 --tls-san 10.0.0.100`,
    environ: 'K3S_URL=https://10.0.0.1:6443\0K3S_TOKEN=secret\0',
    symlinks: toolsIn(BIN),
  },
  {
    name: "K3s' installer under OpenRC, an agent",
    source: 'k3s-io/k3s, install.sh',
    distribution: 'k3s',
    role: 'agent',
    init: 'openrc',
    command: `${BIN}/k3s agent`,
    symlinks: toolsIn(BIN),
  },
  {
    name: "K3s' installer with a read-only /usr, as on Flatcar",
    source: 'k3s-io/k3s, install.sh',
    distribution: 'k3s',
    command: '/opt/bin/k3s server',
    symlinks: toolsIn('/opt/bin'),
    readOnly: ['/usr'],
  },
  {
    name: "K3s' installer on Fedora CoreOS",
    source: "k3s-io/k3s, install.sh, and OSTree's link /usr/local",
    distribution: 'k3s',
    command: `${BIN}/k3s server`,
    file: '/var/usrlocal/bin/k3s',
    symlinks: { '/usr/local': '../var/usrlocal', ...toolsIn('/var/usrlocal/bin') },
    files: { '/run/ostree-booted': '' },
    readOnly: ['/usr'],
  },
  {
    name: 'an overlay whose upper layer is on a disk',
    source: "Ubuntu's overlayroot, with a device",
    distribution: 'k3s',
    command: `${BIN}/k3s server`,
    mounts: [...OVERLAYROOT, ['/media/root-rw', 'ext4'], ['/var/lib/rancher', 'ext4']],
  },
  {
    name: 'lablabs, with the CIS profile',
    source: 'lablabs/ansible-role-rke2, tasks/rke2.yml',
    distribution: 'rke2',
    init: RKE2_TARBALL,
    command: `${BIN}/rke2 server`,
    files: { '/etc/rancher/rke2/config.yaml': 'cni: cilium\nprofile: cis\n' },
  },
  {
    name: 'kube-hetzner on MicroOS',
    source: 'rancher/rke2, install.sh, with a read-only /usr',
    distribution: 'rke2',
    command: '/opt/rke2/bin/rke2 server',
    files: { '/usr/sbin/transactional-update': '' },
    readOnly: ['/usr'],
  },
  {
    name: 'rke2-ansible with a mounted /usr/local, an agent',
    source: 'rancherfederal/rke2-ansible, roles/rke2/tasks/tarball_install.yml',
    distribution: 'rke2',
    role: 'agent',
    command: '/opt/rke2/bin/rke2 agent',
    mounts: [['/usr/local', 'xfs']],
  },
  {
    name: "Rancher's system agent",
    source: 'rancher/system-agent-installer-rke2, package/run.sh',
    distribution: 'rke2',
    init: RKE2_TARBALL,
    command: `${BIN}/rke2 server`,
    files: { '/etc/rancher/rke2/config.yaml.d/50-rancher.yaml': '{\n  "cni": "calico"\n}\n' },
    environ: 'RKE2_DATA_DIR=/var/lib/rancher/rke2\0',
  },
  {
    name: 'RKE2 behind a link to a versioned file',
    source: "PyratLabs' scheme, applied to RKE2's tarball",
    distribution: 'rke2',
    init: RKE2_TARBALL,
    command: `${BIN}/rke2 server`,
    file: `${BIN}/rke2-${VERSIONS.rke2.old}`,
    symlinks: { [`${BIN}/rke2`]: `rke2-${VERSIONS.rke2.old}` },
  },
]

const NIX = {
  reason: 'ReadOnly',
  readOnly: ['/nix/store'],
  groupWritable: { '/nix/store': 30_000 },
} as const

export const REFUSED: readonly RefusedLayout[] = [
  {
    name: 'a system extension on Flatcar',
    source: 'flatcar/sysext-bakery, k3s.sysext/create.sh',
    distribution: 'k3s',
    command: `${BIN}/k3s server`,
    files: { '/usr/lib/extension-release.d/extension-release.k3s': 'ID=_any\n' },
    readOnly: ['/usr'],
    reason: 'ReadOnly',
    advice: /systemd-sysupdate/,
  },
  {
    name: 'Kairos',
    source: 'kairos-io/provider-kairos, internal/provider/buildEvent.go',
    distribution: 'k3s',
    command: '/usr/bin/k3s server',
    files: { '/etc/kairos-release': '' },
    readOnly: ['/usr/bin'],
    reason: 'ReadOnly',
    advice: /Kairos operator/,
  },
  {
    ...NIX,
    name: 'K3s on NixOS',
    source: 'NixOS/nixpkgs, pkgs/applications/networking/cluster/k3s/builder.nix',
    distribution: 'k3s',
    command: '/nix/store/0abc-k3s/bin/k3s server',
    advice: /services\.k3s\.package and run nixos-rebuild/,
  },
  {
    ...NIX,
    name: 'RKE2 on NixOS',
    source: "NixOS/nixpkgs, wrapProgram in RKE2's package",
    distribution: 'rke2',
    command: '/nix/store/0abc-rke2/bin/rke2 server',
    // The wrapper script executes this file under its own name.
    file: '/nix/store/0abc-rke2/bin/.rke2-wrapped',
    symlinks: { '/nix/store/0abc-rke2/bin/rke2': '.rke2-wrapped' },
    advice: /services\.rke2\.package and run nixos-rebuild/,
  },
  {
    name: "Alpine's package",
    source: 'alpinelinux/aports, community/k3s',
    distribution: 'k3s',
    init: 'openrc',
    command: '/usr/bin/k3s server',
    withoutLauncher: true,
    files: { '/lib/apk/db/installed': 'C:Q1a=\nP:k3s\nV:1.34.4.1-r0\n' },
    reason: 'OwnedByPackage',
    advice: /apk upgrade k3s/,
  },
  {
    name: "RKE2's RPM on SLE Micro",
    source: 'rancher/rke2, install.sh with INSTALL_RKE2_METHOD=rpm',
    distribution: 'rke2',
    command: '/usr/bin/rke2 server',
    files: { '/usr/sbin/transactional-update': '' },
    readOnly: ['/usr'],
    reason: 'ReadOnly',
    advice: /transactional-update and reboot, or move the installation to \/opt\/rke2/,
  },
  {
    name: "RKE2's RPM layered on Fedora CoreOS",
    source: "rancher/rke2-packaging, and OSTree's marker file",
    distribution: 'rke2',
    command: '/usr/bin/rke2 server',
    files: { '/run/ostree-booted': '' },
    readOnly: ['/usr'],
    reason: 'ReadOnly',
    advice: /rpm-ostree/,
  },
  {
    name: 'an overlay in memory, with the data on a disk',
    source: "Ubuntu's overlayroot, with tmpfs",
    distribution: 'k3s',
    command: `${BIN}/k3s server`,
    mounts: [...OVERLAYROOT, ['/media/root-rw', 'tmpfs'], ['/var/lib/rancher', 'ext4']],
    reason: 'ReadOnly',
    advice: /a reboot would undo the upgrade.*\(overlay on \/\).*NO_HOST_CHECK/,
  },
  {
    name: 'an unknown system with a read-only /usr',
    source: 'none',
    distribution: 'k3s',
    command: `${BIN}/k3s server`,
    readOnly: ['/usr'],
    reason: 'ReadOnly',
    advice: /install k3s in a writable directory, such as \/opt\/bin/,
  },
]

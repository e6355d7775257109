/** What `npm run test:nodes` prepares for the tests, and where it is. */
import { join } from 'node:path'

/**
 * A release of RKE2 in these tests. All are built from the same source and differ in the version
 * that they report and in how they fail.
 */
export interface Release {
  readonly version: string
  /**
   * The release's defect. `crash`: ends at start. `touch`: ends after it has taken over a server's
   * datastore. `hang`: runs but starts nothing. `flag`: runs, but a real API server refuses one of
   * its flags and crash-loops. `late-flag`: the same for the controller manager and kube-proxy.
   * `foreign`: is built for another architecture. `truncated`: images contain only a part of the
   * file.
   */
  readonly fault?: 'crash' | 'touch' | 'hang' | 'flag' | 'late-flag' | 'foreign' | 'truncated'
}

export const OLD: Release = { version: 'v1.36.3+rke2r1' }
export const NEW: Release = { version: 'v1.36.3+rke2r2' }
export const CRASHING: Release = { version: 'v1.36.5+rke2r1', fault: 'crash' }
export const FOREIGN: Release = { version: 'v1.36.6+rke2r1', fault: 'foreign' }
export const TRUNCATED: Release = { version: 'v1.36.7+rke2r1', fault: 'truncated' }
export const HANGING: Release = { version: 'v1.36.8+rke2r1', fault: 'hang' }
export const TOUCHING: Release = { version: 'v1.37.0+rke2r1', fault: 'touch' }
export const BAD_FLAG_PATCH: Release = { version: 'v1.36.9+rke2r1', fault: 'flag' }
export const BAD_FLAG_MINOR: Release = { version: 'v1.37.1+rke2r1', fault: 'flag' }
export const BAD_LATE_FLAG: Release = { version: 'v1.36.10+rke2r1', fault: 'late-flag' }
export const RELEASES: readonly Release[] = [
  OLD,
  NEW,
  CRASHING,
  FOREIGN,
  TRUNCATED,
  HANGING,
  TOUCHING,
  BAD_FLAG_PATCH,
  BAD_FLAG_MINOR,
  BAD_LATE_FLAG,
]

/** The release's version as an image tag. */
export const tagOf = ({ version }: Release): string => version.replaceAll('+', '-')

/** Images that need no registry: each node finds them in its air-gap folder. */
export const PAUSE_IMAGE = 'drover.test/pause:1'
export const TOOLS_IMAGE = 'drover.test/tools:1'
/**
 * Images of a server's static pods, with static-pod.sh as their program. The machine's `rke2`
 * writes its own tag instead of RELEASE. Some releases of RKE2 bring another etcd, others do not.
 */
export const ETCD_IMAGE = 'docker.io/rancher/hardened-etcd:v3.6.7-k3s1'
export const CHANGED_ETCD_IMAGE = `${ETCD_IMAGE}-RELEASE`
export const APISERVER_IMAGE = 'docker.io/rancher/hardened-kubernetes:RELEASE-build1'
/** Like the published image, with stand-in.sh as its script. */
export const UPSTREAM_IMAGE = 'docker.io/rancher/rke2-upgrade'

/** Drover's own upgrade image, put together without a builder. */
export const PAYLOAD_IMAGE = 'drover.test/drover-rke2-upgrade'

/** The registry that has the images of the Dockerfiles. */
export const BUILT_REGISTRY = 'drover.test/built'
/** The same upgrade image, really built from `upgrade-image/Dockerfile`, with the release `NEW`. */
export const BUILT_PAYLOAD_IMAGE = `${BUILT_REGISTRY}/drover-rke2-upgrade`
/** The test that needs images built from the Dockerfiles, which takes a minute. */
export const DEPLOYMENT_TEST = 'test/e2e/nodes/deployment.test.ts'

/** Environment variable with the folder of this run. main.ts sets it for the tests. */
export const FOLDER_VARIABLE = 'DROVER_NODES_FOLDER'
/** Environment variable with the run's folder in each cgroup hierarchy. */
export const CGROUP_VARIABLE = 'DROVER_NODES_CGROUP'

export function layout(folder: string) {
  const at = (name: string): string => join(folder, name)
  return {
    folder,
    /** containerd, runc and kubelet: the same on every node, mounted read-only. */
    programs: at('programs'),
    /** Root folder of every machine: shared libraries and a shell. */
    skeleton: at('skeleton'),
    /** What a machine with systemd has in addition. */
    systemd: at('systemd'),
    /** The certificates that all servers share. */
    serverTls: at('server-tls'),
    boot: at('boot'),
    release: ({ version }: Release): string => at(`releases/rke2-${version}`),
    /** Archives of images. */
    images: at('images'),
    /** What `npm run release` makes. */
    page: at('release-page'),
    /** The images of the Dockerfiles, in the OCI layout. */
    registry: at('registry'),
    machines: at('machines'),
    machine: (name: string): string => at(`machines/${name}`),
  }
}

export type Layout = ReturnType<typeof layout>

export const BRIDGE_ADDRESS = '198.18.0.1'
/**
 * Address of the Service `kubernetes`. There is no kube-proxy: the API server itself, or a
 * balancer, is there, on the Service's port.
 */
export const API_ADDRESS = '10.43.0.1'
export const API_PORT = 443
/**
 * Port of the registry on the bridge. Most tests have none, and no image that is missing on a node.
 */
export const REGISTRY_PORT = 5000

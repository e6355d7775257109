/**
 * Versions of RKE2 and K3s, parsed independently of the controller: `v1.33.4+rke2r1`, the image tag
 * `v1.33.4-rke2r1`, and the release candidate `v1.33.4-rc1+rke2r1`.
 */
export interface SeenVersion {
  readonly minor: number
  /**
   * Minor, patch and release as one comparable number. A candidate ranks as its release, since its
   * kubelet reports that.
   */
  readonly rank: number
}

const SHAPE = /^v(\d+)\.(\d+)\.(\d+)(?:-rc\d+)?[+-](?:rke2r|k3s)(\d+)$/

export function readVersion(text: string): SeenVersion | undefined {
  const match = SHAPE.exec(text)
  if (match === null) return undefined
  const [major, minor, patch, release] = match.slice(1).map(Number) as [
    number,
    number,
    number,
    number,
  ]
  return {
    minor: major * 1000 + minor,
    rank: ((major * 1000 + minor) * 1000 + patch) * 1000 + release,
  }
}

/**
 * Kubernetes supports API servers one minor version apart, and kubelets three behind them; two if
 * the kubelet is older than v1.25.
 */
export function isTooOldFor(
  apiServer: SeenVersion,
  node: SeenVersion,
  runsApiServer: boolean,
): boolean {
  return apiServer.minor - node.minor > (runsApiServer ? 1 : node.minor < 1025 ? 2 : 3)
}

export function sameVersion(a: string, b: string): boolean {
  const left = readVersion(a)
  return left !== undefined && left.rank === readVersion(b)?.rank
}

/** Returns true for the upgrade images that replace a node's Kubernetes binary. */
export function isKnownImage(image: string): boolean {
  const last = image.slice(image.lastIndexOf('/') + 1).replace(/[:@].*$/, '')
  return /^(drover-)?(rke2|k3s)-upgrade$/.test(last)
}

/** 0 for what is no version of RKE2 or K3s. */
export const rankOf = (text: string): number => readVersion(text)?.rank ?? 0

export const minorOf = (text: string): number => readVersion(text)?.minor ?? 0

/**
 * The releases of RKE2 and K3s in autumn 2026. Sources: their tags and release notes until August, and
 * reports of third parties after that.
 */

/** The first release of each supported minor version, its last public one, and what its channel names. */
export const RKE2_MINORS = [
  ['v1.25.0+rke2r1', 'v1.25.16+rke2r2'],
  ['v1.26.0+rke2r1', 'v1.26.15+rke2r1'],
  ['v1.27.1+rke2r1', 'v1.27.16+rke2r2'],
  ['v1.28.2+rke2r1', 'v1.28.15+rke2r1'],
  ['v1.29.0+rke2r1', 'v1.29.15+rke2r1'],
  ['v1.30.0+rke2r1', 'v1.30.14+rke2r2', 'v1.30.14+rke2r4'],
  ['v1.31.0+rke2r1', 'v1.31.14+rke2r1', 'v1.31.14+rke2r2'],
  ['v1.32.0+rke2r1', 'v1.32.13+rke2r1', 'v1.32.13+rke2r2'],
  ['v1.33.0+rke2r1', 'v1.33.13+rke2r2', 'v1.33.13+rke2r3'],
  ['v1.34.1+rke2r1', 'v1.34.12+rke2r1'],
  ['v1.35.0+rke2r1', 'v1.35.9+rke2r2'],
  ['v1.36.0+rke2r1', 'v1.36.5+rke2r1'],
  ['v1.37.0+rke2r1', 'v1.37.2+rke2r1'],
].map(([first = '', last = '', named = last]) => ({ first, last, named }))

export const RKE2_CHANNELS: Readonly<Record<string, string>> = {
  stable: 'v1.36.5+rke2r1',
  latest: 'v1.37.2+rke2r1',
  ...Object.fromEntries(RKE2_MINORS.map(({ named }) => [named.slice(0, 5), named])),
}

/** Those for customers of Rancher Prime, and one revision that was never published. */
export const WITHOUT_PUBLIC_IMAGE = [
  'v1.30.14+rke2r3',
  ...RKE2_MINORS.flatMap(({ last, named }) => (named === last ? [] : named)),
]

export const K3S_MINORS = [
  ['v1.25.0+k3s1', 'v1.25.16+k3s4'],
  ['v1.26.0+k3s1', 'v1.26.15+k3s1'],
  ['v1.27.1+k3s1', 'v1.27.16+k3s1'],
  ['v1.28.1+k3s1', 'v1.28.15+k3s1'],
  ['v1.29.0+k3s1', 'v1.29.15+k3s1'],
  ['v1.30.0+k3s1', 'v1.30.14+k3s2'],
  ['v1.31.0+k3s1', 'v1.31.14+k3s1'],
  ['v1.32.0+k3s1', 'v1.32.13+k3s1'],
  ['v1.33.0+k3s1', 'v1.33.13+k3s2'],
  ['v1.34.1+k3s1', 'v1.34.13+k3s1'],
  ['v1.35.0+k3s1', 'v1.35.10+k3s1'],
  ['v1.36.0+k3s1', 'v1.36.6+k3s1'],
  ['v1.37.0+k3s1', 'v1.37.2+k3s1'],
].map(([first = '', last = '']) => ({ first, last }))

export const K3S_CHANNELS: Readonly<Record<string, string>> = {
  latest: 'v1.37.2+k3s1',
  ...Object.fromEntries(K3S_MINORS.map(({ last }) => [last.slice(0, 5), last])),
}

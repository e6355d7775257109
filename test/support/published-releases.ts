/**
 * RKE2's releases as of the end of 2026. Sources: its tags and release notes until August, and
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

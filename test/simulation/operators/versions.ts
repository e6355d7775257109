/** The simulation's own arithmetic on versions such as `v1.31.4+rke2r1`. */

export const minorNumber = (version: string): number => Number(version.split('.')[1])

const patchNumber = (version: string): number => Number(version.split(/[.+]/)[2])

const compare = (a: string, b: string): number =>
  minorNumber(a) - minorNumber(b) || patchNumber(a) - patchNumber(b)

export const isLaterRelease = (version: string, than: string): boolean => compare(version, than) > 0

export const latestRelease = (versions: readonly string[]): string =>
  versions.reduce((latest, version) => (isLaterRelease(version, latest) ? version : latest))

export const addPatches = (version: string, count: number): string =>
  version.replace(/\d+\+/, `${Math.max(0, patchNumber(version) + count)}+`)

export const firstOfNextMinor = (version: string): string =>
  version.replace(/\d+\.\d+\+/, `${minorNumber(version) + 1}.2+`)

export const releaseOfTag = (tag: string): string => tag.replace(/-(rke2|k3s)/, '+$1')

/** What the sandbox knows about release numbers. It shares no code with what it tests. */

function numbersOf(release: string): readonly [minor: number, patch: number, revision: number] {
  const [, minor = 0, patch = 0] = /^v?1\.(\d+)\.(\d+)/.exec(release) ?? []
  const [, revision = 0] = /\+(?:rke2r|k3s)(\d+)$/.exec(release) ?? []
  return [Number(minor), Number(patch), Number(revision)]
}

export function isEarlierRelease(release: string, than: string): boolean {
  const others = numbersOf(than)
  const differences = numbersOf(release).map((number, index) => number - (others[index] ?? 0))
  return (differences.find((difference) => difference !== 0) ?? 0) < 0
}

/** The 5 of etcd 3.5. A patch release brought 3.6: https://github.com/rancher/rke2/pull/10228 */
export const etcdMinorIn = (release: string): number =>
  isEarlierRelease(release, 'v1.33.11') ? 5 : 6

/** How `npm run test:distributions` reads its folder of releases. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { FILES, findReleases, patchStepOf, releasesUsedBy } from '../e2e/distributions/releases.ts'

const parent = mkdtempSync(join(tmpdir(), 'drover releases-'))
afterAll(() => rmSync(parent, { recursive: true }))

const K3S = ['v1.35.8+k3s1', 'v1.35.9+k3s1', 'v1.35.10+k3s1']
const RKE2 = ['v1.33.7+rke2r3', 'v1.34.2+rke2r1', 'v1.34.3+rke2r1', 'v1.34.3+rke2r2']

function folderWith(...versions: string[]) {
  const folder = mkdtempSync(join(parent, 'case-'))
  for (const version of versions) {
    mkdirSync(join(folder, version))
    for (const file of Object.values(version.includes('k3s') ? FILES.k3s : FILES.rke2))
      writeFileSync(join(folder, version, file), '')
  }
  return folder
}

test('the newest releases are chosen', () => {
  expect(
    findReleases(folderWith(...K3S, ...RKE2, 'v1.33.1+rke2r1', 'v1.32.9+rke2r1', 'v1.35.1+k3s1')),
  ).toMatchObject({
    k3s: {
      oldestPatch: { version: K3S[0] },
      previousPatch: { version: K3S[1] },
      newest: { version: K3S[2] },
    },
    rke2: {
      oldestMinor: { version: 'v1.32.9+rke2r1' },
      olderPreviousMinor: { version: 'v1.33.1+rke2r1' },
      previousMinor: { version: RKE2[0] },
      oldestPatch: { version: RKE2[1] },
      previousPatch: { version: RKE2[2] },
      newest: { version: RKE2[3] },
    },
  })
})

test.each([
  ['need releases of RKE2 and K3s', ''],
  ['is not a folder', join(parent, 'absent')],
  ['has no release of rke2', folderWith(...K3S)],
  ['needs 1 release of rke2 v1.33', folderWith(...RKE2.slice(1))],
])('the error says "%s", and what to provide', (problem, folder) => {
  expect(() => findReleases(folder).rke2.previousMinor).toThrow(problem)
  expect(() => findReleases(folder).rke2.previousMinor).toThrow(
    /Set DROVER_TEST_RELEASES.*k3s-upgrade\.tar/s,
  )
})

test('a missing file is named', () => {
  const folder = folderWith(...K3S, ...RKE2)
  rmSync(join(folder, 'v1.35.9+k3s1/install.sh'))
  expect(() => findReleases(folder).k3s.previousPatch).toThrow('v1.35.9+k3s1 lacks install.sh.')
})

test('a benchmark can choose either of the two newest minor versions', () => {
  const versions = ['v1.34.4+rke2r1', 'v1.34.5+rke2r1', 'v1.35.0+rke2r1', 'v1.35.1+rke2r1']
  const { rke2 } = findReleases(folderWith(...versions))
  const steps = ['1.34', '1.35'].map((minor) => patchStepOf(rke2, minor))
  expect(steps.flatMap((step) => [step.previousPatch.version, step.newest.version])).toEqual(
    versions,
  )
  expect(() => patchStepOf(rke2, '1.3')).toThrow('1.3 is not one of the two newest minor versions')
})

const SCENARIOS = 'test/e2e/distributions'

test('a scenario demands only the releases that it uses', () => {
  const releases = findReleases(folderWith(...RKE2.slice(2)))
  const used = releasesUsedBy(`${SCENARIOS}/rke2-charts.test.ts`, releases)
  expect(used.map(({ version }) => version)).toEqual([RKE2[3], RKE2[2]])
  expect(() => releasesUsedBy(`${SCENARIOS}/rke2-undo.test.ts`, releases)).toThrow(
    'needs 3 releases of rke2 v1.34',
  )
})

test('every scenario names its releases', () => {
  const releases = findReleases(folderWith(...K3S, ...RKE2, 'v1.33.1+rke2r1', 'v1.32.9+rke2r1'))
  const files = readdirSync(SCENARIOS).filter((name) => name.endsWith('.test.ts'))
  expect(
    files.filter((file) => releasesUsedBy(join(SCENARIOS, file), releases).length === 0),
  ).toEqual([])
})

test('every scenario begins with a comment that describes its cluster and its checks', () => {
  const files = readdirSync(SCENARIOS).filter((name) => name.endsWith('.test.ts'))
  const isDescribed = (file: string): boolean => {
    const [header = ''] = /^\/\*\*.*?\*\//s.exec(readFileSync(join(SCENARIOS, file), 'utf8')) ?? []
    return / \* Cluster: .+\n \*\n \* \S/s.test(header)
  }
  expect(files.filter((file) => !isDescribed(file))).toEqual([])
})

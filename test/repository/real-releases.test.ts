/** How `npm run test:distributions` reads its folder of releases. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { FILES, findReleases } from '../e2e/distributions/releases.ts'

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
  ['has no release of v1.33 before v1.34.3+rke2r2', folderWith(...K3S, ...RKE2.slice(1))],
  ['has no release of v1.35 before v1.35.10+k3s1', folderWith(...K3S.slice(2), ...RKE2)],
  ['has no second release of v1.35', folderWith(...K3S.slice(1), ...RKE2)],
])('the error says "%s", and what to provide', (problem, folder) => {
  expect(() => findReleases(folder)).toThrow(problem)
  expect(() => findReleases(folder)).toThrow(/Set DROVER_TEST_RELEASES.*k3s-upgrade\.tar/s)
})

test('a missing file is named', () => {
  const folder = folderWith(...K3S, ...RKE2)
  rmSync(join(folder, 'v1.35.9+k3s1/install.sh'))
  expect(() => findReleases(folder)).toThrow('v1.35.9+k3s1 lacks install.sh.')
})

test('the manual lists every scenario', () => {
  const listed = readFileSync('docs/development/testing.md', 'utf8').matchAll(
    /^\| `((?:k3s|rke2)-[\w-]+)` \|/gm,
  )
  const files = readdirSync('test/e2e/distributions').filter((name) => name.endsWith('.test.ts'))
  expect([...listed].map(([, name]) => `${name}.test.ts`).toSorted()).toEqual(files.toSorted())
})

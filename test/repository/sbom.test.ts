/** What the build says about the packages in the bundle, compared with the bundle itself. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { sbomText } from '../../tools/sbom.js'
import { bundle } from '../support/bundle.ts'
import { shippedPackages } from '../support/shipped-packages.ts'

const readJson = <T>(path: string) => JSON.parse(readFileSync(path, 'utf8')) as T

interface Component {
  readonly purl: string
  readonly licenses: readonly { expression: string }[]
  readonly hashes: readonly { content: string }[]
}
const sbom = readJson<{ components: readonly Component[] }>('dist/sbom.cdx.json')

/**
 * The folders of the packages in the bundle. esbuild writes a comment with the path above each
 * module.
 */
const folders = [
  ...new Set(
    [...bundle().values()].flatMap((text) =>
      [...text.matchAll(/^ *\/\/ (.*node_modules\/(?:@[^/\s]+\/)?[^/\s]+)\/\S+$/gm)].map(
        ([, folder]) => folder!,
      ),
    ),
  ),
].toSorted()

test('the SBOM lists exactly the packages that are in the bundle, with version, license and checksum', () => {
  const locked = readJson<{ packages: Readonly<Record<string, { integrity: string }>> }>(
    'package-lock.json',
  ).packages
  const packages = folders.map((folder) => {
    const { name, version, license } = readJson<Readonly<Record<string, string>>>(
      `${folder}/package.json`,
    )
    const sha512 = Buffer.from(locked[folder]!.integrity.replace('sha512-', ''), 'base64').toString(
      'hex',
    )
    return { purl: `pkg:npm/${name}@${version}`, license, sha512 }
  })

  expect(packages.length).toBeGreaterThan(20)
  expect(
    sbom.components.map(({ purl, licenses, hashes }) => ({
      purl: decodeURIComponent(purl),
      license: licenses[0]?.expression,
      sha512: hashes[0]?.content,
    })),
  ).toEqual(packages)
})

test('nothing ships that is only installed for development', () => {
  const shipped = shippedPackages()
  expect(folders.filter((folder) => !shipped.includes(folder))).toEqual([])
})

test('the SBOM says what it is about', () => {
  const { name, version, license } = readJson<Readonly<Record<string, string>>>('package.json')
  expect(sbom).toMatchObject({
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    metadata: { component: { name, version, licenses: [{ expression: license }] } },
  })
})

test('the SBOM has the serial number that actions/attest requires, which follows from its contents', () => {
  const serialOf = (document: object): string => JSON.parse(sbomText(document)).serialNumber

  expect(sbom).toHaveProperty('serialNumber', serialOf(sbom))
  expect(serialOf(sbom)).toMatch(
    /^urn:uuid:[\da-f]{8}-[\da-f]{4}-5[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/,
  )
  expect(serialOf({ ...sbom, components: [] })).not.toBe(serialOf(sbom))
})

test('the license texts of all packages in the bundle are there', () => {
  const texts = readFileSync('dist/THIRD-PARTY-LICENSES.txt', 'utf8')
  const without = folders.filter((folder) => {
    const file = readdirSync(folder).find((name) => /licen[cs]e/i.test(name))
    return file === undefined || !texts.includes(readFileSync(join(folder, file), 'utf8').trimEnd())
  })

  // It has none, which the file says.
  expect(without).toEqual(['node_modules/tr46'])
  expect(texts).toContain('license MIT, author Sebastian Mayr')
})

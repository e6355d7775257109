// Says what is in the bundle: an SBOM in CycloneDX's JSON, and the license texts of the packages.
// Neither contains a time or a random number, so the same sources always give the same files.
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const readJson = (...path) => JSON.parse(readFileSync(join(...path), 'utf8'))

/**
 * Returns the two files as `{ path, contents }`. `metafile` is esbuild's account of what it has
 * bundled.
 */
export function aboutPackages(root, outdir, metafile) {
  const packages = bundled(root, metafile)
  return [
    {
      path: join(outdir, 'sbom.cdx.json'),
      contents: sbomText(sbom(readJson(root, 'package.json'), packages)),
    },
    { path: join(outdir, 'THIRD-PARTY-LICENSES.txt'), contents: licenses(root, packages) },
  ]
}

/** Sets the serial number, without which actions/attest rejects the file (its src/sbom.ts). */
export function sbomText(document) {
  const contents = JSON.stringify({ ...document, serialNumber: undefined })
  const serialNumber = `urn:uuid:${uuidOf(contents)}`
  return `${JSON.stringify({ ...document, serialNumber }, null, 2)}\n`
}

/** Chosen at random, once. */
const UUID_NAMESPACE = Buffer.from('af4da9f472fa4f21b15186be93038512', 'hex')

/** A name-based UUID of version 5 (RFC 4122, section 4.3). */
function uuidOf(name) {
  const bytes = createHash('sha1').update(UUID_NAMESPACE).update(name).digest()
  bytes[6] = (bytes[6] & 0x0f) | 0x50
  bytes[8] = (bytes[8] & 0x3f) | 0x80
  return bytes.toString('hex', 0, 16).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

/**
 * The packages that have code in the bundle, as package-lock.json describes them. package.json
 * would not do: it also names tools and packages that the bundler has left out, and not what the
 * packages bring with them.
 */
function bundled(root, { outputs }) {
  const files = Object.values(outputs).flatMap(({ inputs }) => Object.keys(inputs))
  const folders = new Set(
    files.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []),
  )
  const locked = readJson(root, 'package-lock.json').packages
  return [...folders]
    .toSorted()
    .map((folder) => ({ folder, name: folder.replace(/^.*node_modules\//, ''), ...locked[folder] }))
}

function sbom({ name, version, license }, packages) {
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    metadata: {
      component: { type: 'application', name, version, licenses: [{ expression: license }] },
    },
    components: packages.map((found) => ({
      type: 'library',
      'bom-ref': found.folder,
      name: found.name,
      version: found.version,
      hashes: [
        {
          alg: 'SHA-512',
          content: Buffer.from(found.integrity.replace('sha512-', ''), 'base64').toString('hex'),
        },
      ],
      licenses: [{ expression: found.license }],
      purl: `pkg:npm/${found.name.replace('@', '%40')}@${found.version}`,
    })),
  }
}

function licenses(root, packages) {
  const parts = packages.map(({ folder, name, version, license }) => {
    const texts = licenseFiles(join(root, folder)).map((file) =>
      readFileSync(file, 'utf8').trimEnd(),
    )
    if (texts.length === 0) {
      const { author } = readJson(root, folder, 'package.json')
      texts.push(
        `This package has no license file. Its package.json says: license ${license}, author ${author?.name ?? author ?? 'not given'}.`,
      )
    }
    return `${'='.repeat(80)}\n${name} ${version} (${license})\n\n${texts.join('\n\n')}\n`
  })
  return `Drover contains code of the packages below, under their own licenses.\n\n${parts.join('\n')}`
}

/**
 * Also finds the licenses of code that a package has copied from others into a folder of its own.
 */
function licenseFiles(folder) {
  return readdirSync(folder, { withFileTypes: true })
    .flatMap((entry) => {
      const path = join(folder, entry.name)
      if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : licenseFiles(path)
      return /^(un)?(licen[cs]e|copying|notice)(?!.*\.[cm]?[jt]s)/i.test(entry.name) ? [path] : []
    })
    .toSorted()
}

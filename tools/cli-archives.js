// Makes the archives with the standalone executable, and the krew manifest that lists them.
import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { downloadNode, HOST, OFFICIAL, runningNode } from './node-binaries.js'
import { sbomText } from './sbom.js'
import { tarGz } from './tar.js'

const PLATFORMS = Object.keys(OFFICIAL.platforms)

/**
 * Where src/base/executable.ts looks. At the top of the archive, the manual would overwrite the
 * README.md and manifests/ of the folder in which a user unpacks it.
 */
const MANUAL_FOLDER = 'share/doc/drover'
/** The entries of `files` in package.json that the executable replaces. */
const PROGRAM = ['bin/npm', 'dist', '!dist/dev']

const archiveName = (version, platform) => `drover-${version}-${platform.replace('/', '-')}.tar.gz`
const executableName = (platform) => (platform.startsWith('windows/') ? 'drover.exe' : 'drover')

/** Returns the archives for the value of `--cli`, each as `{ platform, name, contents }`. */
export async function buildArchives(root, { cli, mirror, version, seconds }) {
  if (cli === 'none') return []
  const running = cli === 'local' ? runningNode() : undefined
  const platforms = { local: [HOST], all: PLATFORMS }[cli] ?? [...new Set(cli.split(','))]
  if (running === undefined) checkPlatforms(platforms)
  const { makeBlob, makeExecutable } = await import('./executable.js')
  const folder = mkdtempSync(join(tmpdir(), 'drover-executable-'))
  try {
    const own = running ?? downloadNode(HOST, mirror, folder)
    const blob = await makeBlob(root, own, folder)
    const manual = manualFiles(root).map((path) => [
      `${MANUAL_FOLDER}/${path}`,
      readFileSync(join(root, path)),
    ])
    const archives = []
    for (const platform of platforms) {
      const node = platform === HOST ? own : downloadNode(platform, mirror, folder)
      const executable = await makeExecutable(platform, node, blob, folder)
      const files = [
        [executableName(platform), executable, 0o755],
        ...notices(root, own),
        ...manual,
      ]
      const contents = tarGz(files, seconds)
      archives.push({ platform, name: archiveName(version, platform), contents })
    }
    return archives
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

function checkPlatforms(platforms) {
  const unknown = platforms.find((platform) => !PLATFORMS.includes(platform))
  if (unknown !== undefined)
    throw new Error(
      `there is no executable for "${unknown}"; --cli takes local, all, none, or some of ${PLATFORMS.join(',')}`,
    )
  if (!PLATFORMS.includes(HOST) || HOST.startsWith('windows/'))
    throw new Error(`executables cannot be built on ${HOST}; --cli none leaves them out`)
  if (platforms.some((platform) => platform.startsWith('darwin/')) && !HOST.startsWith('darwin/'))
    throw new Error(
      'the executable for macOS has to be built on a Mac, which signs it; name the other platforms with --cli',
    )
}

/**
 * The pages of the npm package, and the files that they and messages refer to.
 * @param {string} root
 * @returns {string[]}
 */
export function manualFiles(root) {
  const filesAt = (path) =>
    statSync(join(root, path)).isDirectory()
      ? readdirSync(join(root, path)).flatMap((name) => filesAt(`${path}/${name}`))
      : [path]
  const { files } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  return files
    .filter((path) => !PROGRAM.includes(path))
    .flatMap(filesAt)
    .toSorted()
}

/** The licenses and the SBOM, which cover Node.js too. */
function notices(root, node) {
  const sbom = JSON.parse(readFileSync(join(root, 'dist/sbom.cdx.json'), 'utf8'))
  const version = node.version.slice(1)
  sbom.components.push({
    type: 'application',
    name: 'node',
    version,
    licenses: [{ expression: 'MIT' }],
    purl: `pkg:generic/node@${version}`,
    cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`,
  })
  return [
    ['LICENSE', readFileSync(join(root, 'LICENSE'))],
    ['NODE-LICENSE.txt', readFileSync(node.license)],
    ['THIRD-PARTY-LICENSES.txt', readFileSync(join(root, 'dist/THIRD-PARTY-LICENSES.txt'))],
    ['sbom.cdx.json', Buffer.from(sbomText(sbom))],
  ]
}

/** Returns the archives that another run wrote to `folder`. */
export function readArchives(folder, version) {
  const names = readdirSync(folder)
  const archives = PLATFORMS.map((platform) => ({ platform, name: archiveName(version, platform) }))
    .filter(({ name }) => names.includes(name))
    .map((archive) => ({ ...archive, contents: readFileSync(join(folder, archive.name)) }))
  if (archives.length === 0)
    throw new Error(`${folder} has no archive such as ${archiveName(version, PLATFORMS[0])}`)
  return archives
}

/**
 * Follows krew's internal/index/validation/validate.go. Without `url`, the manifest works only with
 * `kubectl krew install --archive`.
 */
export function krewManifest(archives, { version, url }) {
  return stringify({
    apiVersion: 'krew.googlecontainertools.github.com/v1alpha2',
    kind: 'Plugin',
    metadata: { name: 'drover' },
    spec: {
      version: `v${version}`,
      shortDescription: 'Upgrade RKE2 and K3s clusters',
      description:
        'Rehearses, follows and controls the upgrades of RKE2 and K3s clusters\n' +
        'that the Drover controller performs.\n',
      platforms: archives.map(({ platform, name, contents }) => {
        const [os, arch] = platform.split('/')
        return {
          selector: { matchLabels: { os, arch } },
          uri: url === undefined ? name : `${url.replace(/\/$/, '')}/${name}`,
          sha256: createHash('sha256').update(contents).digest('hex'),
          bin: executableName(platform),
        }
      }),
    },
  })
}

// Makes the files of a release page. docs/reference/supply-chain.md says what they are.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join, relative, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { parse, parseDocument } from 'yaml'
import { buildArchives, krewManifest, readArchives } from './cli-archives.js'
import { publishImage } from './image.js'
import { tarGz } from './tar.js'

const OPTIONS = {
  registry: { type: 'string' },
  archive: { type: 'boolean', default: false },
  platform: { type: 'string', default: 'linux/amd64,linux/arm64' },
  'build-arg': { type: 'string', multiple: true, default: [] },
  cli: { type: 'string' },
  'cli-from': { type: 'string' },
  'node-mirror': { type: 'string', default: 'https://nodejs.org/dist' },
  url: { type: 'string' },
  out: { type: 'string', default: 'release' },
  'allow-dirty': { type: 'boolean', default: false },
}
const REGISTRY = /^[a-z0-9.-]+(:\d+)?(\/[a-z0-9._-]+)*$/

/** dist/ has to be up to date. Returns what to do next. Throws with what is missing or wrong. */
export async function release(root, args) {
  const { values } = parseArgs({ args, options: OPTIONS })
  const { registry, archive, url, cli = 'local', 'cli-from': cliFrom } = values
  if (registry !== undefined && !REGISTRY.test(registry)) {
    throw new Error(`--registry has to be a name such as registry.example.com, not ${registry}`)
  }
  if (archive && registry === undefined)
    throw new Error(
      '--archive needs --registry, the name of the registry that the image will be in',
    )
  if (url !== undefined && !/^https?:\/\/\S+$/.test(url))
    throw new Error(`--url has to start with https:// or http://, not ${url}`)
  if (values.cli !== undefined && cliFrom !== undefined)
    throw new Error('--cli and --cli-from cannot be used together')
  const read = (path) => readFileSync(join(root, path), 'utf8')
  const { version } = JSON.parse(read('package.json'))
  const { notes, date } = changes(read('CHANGELOG.md'), version)
  const seconds = values['allow-dirty'] ? 0 : commitTime(root, version, date)

  // Before the image, so that nothing is pushed if this fails.
  const archives =
    cliFrom === undefined
      ? await buildArchives(root, { cli, mirror: values['node-mirror'], version, seconds })
      : readArchives(resolve(root, cliFrom), version)

  const out = resolve(root, values.out)
  mkdirSync(out, { recursive: true })
  const written = []
  const write = (name, content) => {
    writeFileSync(join(out, name), content)
    written.push(name)
  }
  const image = { name: registry === undefined ? 'drover' : `${registry}/drover` }
  if (registry !== undefined) {
    const file = `drover-${version}-image.tar`
    image.digest = publishImage(root, `${image.name}:${version}`, {
      platforms: values.platform,
      seconds,
      archive: archive ? join(out, file) : undefined,
      options: values['build-arg'].flatMap((arg) => ['--build-arg', arg]),
    })
    if (archive) written.push(file)
  }
  write('drover.yaml', manifests(root, version, image))
  write(`drover-${version}.tgz`, chart(root, image, seconds))
  for (const { name, contents } of archives) write(name, contents)
  if (archives.length > 0) write('drover-krew.yaml', krewManifest(archives, { version, url }))
  for (const path of ['bin/kubectl-drover', 'dist/sbom.cdx.json', 'dist/THIRD-PARTY-LICENSES.txt'])
    write(basename(path), read(path))
  chmodSync(join(out, 'kubectl-drover'), 0o755)
  writeFileSync(
    join(out, 'SHA256SUMS'),
    written.map((name) => `${sha256(join(out, name))}  ${name}\n`).join(''),
  )
  writeFileSync(join(out, 'release-notes.md'), notes)
  const where = relative(process.cwd(), out) || '.'
  if (image.digest === undefined)
    return `${where}/ has everything but the image, which needs --registry. Its drover.yaml cannot be installed`
  return `${where}/ is complete. ${archive ? `Copy the image to ${registry}, then install` : 'Install'} Drover: kubectl apply -f ${where}/drover.yaml`
}

const sha256 = (file) => createHash('sha256').update(readFileSync(file)).digest('hex')

/** The section of a version in the changelog, and its date. */
function changes(changelog, version) {
  const section = changelog.split(/^## /m).find((text) => text.startsWith(`${version} `))
  if (section === undefined) throw new Error(`CHANGELOG.md has no section "## ${version} - DATE"`)
  const [heading, ...lines] = section.split('\n')
  return { notes: `${lines.join('\n').trim()}\n`, date: / (\d{4}-\d\d-\d\d)$/.exec(heading)?.[1] }
}

/**
 * Returns the time of the commit that is checked out, in seconds. Refuses one that is not what its
 * tag says.
 */
function commitTime(root, version, date) {
  const git = (...args) => {
    const { status, stdout, stderr, error } = spawnSync('git', args, {
      cwd: root,
      encoding: 'utf8',
    })
    if (status !== 0) throw new Error(`git ${args[0]} failed: ${error?.message ?? stderr.trim()}`)
    return stdout.trimEnd()
  }
  const changed = git('status', '--porcelain')
  if (changed !== '')
    throw new Error(
      `there are changes that are not committed, such as ${changed.split('\n')[0].slice(3)}; --allow-dirty ignores them`,
    )
  const tags = git('tag', '--points-at', 'HEAD', 'v*').split('\n')
  if (tags[0] !== '') {
    if (!tags.includes(`v${version}`))
      throw new Error(`the tag is ${tags[0]}, but package.json has version ${version}`)
    if (date === undefined)
      throw new Error(`CHANGELOG.md has no date for version ${version}, which is tagged`)
  }
  return Number(git('log', '-1', '--format=%ct'))
}

/** All that `kubectl apply -k manifests` creates, as one text with the comments of its files. */
function manifests(root, version, { name, digest }) {
  const text = filesOf(join(root, 'manifests'))
    .map((file) => readFileSync(file, 'utf8'))
    .join('---\n')
  const [before, after, ...more] = text.split(/(?<=^ +image: )drover:\S+$/m)
  if (after === undefined || more.length > 0)
    throw new Error('manifests/ has to name the image drover exactly once')
  const about =
    digest === undefined
      ? `# NOT FOR INSTALLATION: its image is in no registry. \`npm run release -- --registry NAME\` builds and pushes one.`
      : `# Installs Drover ${version}: kubectl apply -f drover.yaml
# To remove it: kubectl drover uninstall, then kubectl delete -f drover.yaml -l app.kubernetes.io/name=drover
# Without the label selector, all Plans are deleted, too.`
  return `${about}\n${before}${name}:${version}${digest === undefined ? '' : `@${digest}`}${after}`
}

/** The files that a kustomization lists, those of other kustomizations included. */
function filesOf(folder) {
  const { resources } = parse(readFileSync(join(folder, 'kustomization.yaml'), 'utf8'))
  return resources.flatMap((path) =>
    path.endsWith('.yaml') ? [join(folder, path)] : filesOf(join(folder, path)),
  )
}

/**
 * The Helm chart with the image as its default. `helm package` would need Helm, and some versions
 * add the current time.
 */
function chart(root, { name, digest }, seconds) {
  const folder = join(root, 'charts/drover')
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
  const content = (path) => {
    const text = readFileSync(join(folder, path), 'utf8')
    if (path !== 'values.yaml' || digest === undefined) return text
    const values = parseDocument(text)
    values.setIn(['image', 'repository'], name)
    values.setIn(['image', 'digest'], digest)
    return values.toString({ lineWidth: 0 })
  }
  return tarGz(
    files.toSorted().map((path) => [`drover/${path}`, Buffer.from(content(path))]),
    seconds,
  )
}

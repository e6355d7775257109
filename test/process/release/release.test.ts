/** What `npm run release` makes. Scripts take the place of git and of the builders of images. */
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { parse } from 'yaml'
import type { Deployment } from '../../../src/kube/objects/types.ts'
import { manifestsOf, only, parseManifests } from '../../support/manifests/objects.ts'

const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }
const DIGEST = `sha256:${'ab'.repeat(32)}`
const IMAGE = `registry.example.com:5000/team/drover`
const REGISTRY = ['--registry', 'registry.example.com:5000/team']
let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'drover-release-'))
  mkdirSync(join(folder, 'bin'))
  git({})
})
afterEach(() => rmSync(folder, { recursive: true }))

const program = (name: string, script: string) =>
  writeFileSync(join(folder, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
const git = ({ status = '', tag = '', log = '1700000000' }) =>
  program(
    'git',
    `case "$1" in status) echo "${status}" ;; tag) echo "${tag}" ;; log) echo ${log} ;; esac`,
  )
/** Writes its arguments down, and the digest to the file after the option. */
const builder = (name: string, option: string, answer: string) =>
  program(
    name,
    `echo "$*" >>"${folder}/${name}"\nwhile [ $# -gt 0 ]; do [ "$1" = ${option} ] && echo '${answer}' >"$2"; shift; done; true`,
  )

/** Builds no executable, which takes seconds. test/e2e/install/ does that. */
function release(out: string, ...args: readonly string[]) {
  const cli = args.some((arg) => arg.startsWith('--cli')) ? [] : ['--cli', 'none']
  const { status, stderr } = spawnSync(
    process.execPath,
    ['tools/task.js', 'release', '--out', join(folder, out), ...cli, ...args],
    {
      env: { PATH: join(folder, 'bin') },
      encoding: 'utf8',
    },
  )
  // Without an up-to-date bundle in dist/, an earlier line says that there is one now.
  return { status, said: stderr.trim().split('\n').at(-1) }
}
const made = (path: string) => readFileSync(join(folder, path), 'utf8')

test('drover.yaml is all of manifests/, with the image by its digest', () => {
  builder('buildah', '--digestfile', DIGEST)
  expect(release('out', ...REGISTRY)).toMatchObject({
    status: 0,
    said: expect.stringMatching(/kubectl apply -f .*\/drover\.yaml$/),
  })

  const objects = parseManifests(made('out/drover.yaml'), 'drover.yaml')
  const container = only<Deployment>(objects, 'Deployment').spec?.template.spec?.containers[0]
  expect(container).toMatchObject({ image: `${IMAGE}:${version}@${DIGEST}` })
  container!.image = `drover:${version}`
  const sorted = (list: readonly unknown[]) =>
    list.map((object) => JSON.stringify(object)).toSorted()
  expect(sorted(objects)).toEqual(sorted([...manifestsOf('crds'), ...manifestsOf('manifests')]))
  // Whatever is in a namespace needs it to exist.
  expect(objects.findIndex(({ kind }) => kind === 'Namespace')).toBeLessThan(
    objects.findIndex(({ metadata }) => metadata.namespace),
  )
})

test('the chart installs the same image', () => {
  builder('buildah', '--digestfile', DIGEST)
  release('out', ...REGISTRY)

  execFileSync('tar', ['-xzf', join(folder, `out/drover-${version}.tgz`), '-C', folder])
  const files = (path: string) =>
    readdirSync(path, { recursive: true, encoding: 'utf8' }).toSorted()
  expect(files(join(folder, 'drover'))).toEqual(files('charts/drover'))
  const values = parse(readFileSync('charts/drover/values.yaml', 'utf8'))
  expect(parse(made('drover/values.yaml'))).toEqual({
    ...values,
    image: { ...values.image, repository: IMAGE, digest: DIGEST },
  })
  expect(made('drover/Chart.yaml')).toBe(readFileSync('charts/drover/Chart.yaml', 'utf8'))
})

test('the same commit gives the same files, whose checksums are in SHA256SUMS', () => {
  release('one')
  release('two')

  const sums = made('one/SHA256SUMS')
  expect(made('two/SHA256SUMS')).toBe(sums)
  const files = readdirSync(join(folder, 'one')).filter(
    (name) => name !== 'SHA256SUMS' && name !== 'release-notes.md',
  )
  const lines = files.map(
    (name) =>
      `${createHash('sha256')
        .update(readFileSync(join(folder, 'one', name)))
        .digest('hex')}  ${name}`,
  )
  expect(sums.trim().split('\n').toSorted()).toEqual(lines.toSorted())
})

test('without an image, drover.yaml says that it is not for use', () => {
  expect(release('out')).toMatchObject({
    status: 0,
    said: expect.stringContaining('everything but the image'),
  })
  expect(made('out/drover.yaml')).toMatch(/^# NOT FOR INSTALLATION: its image is in no registry\./)
  expect(made('out/drover.yaml')).not.toContain('sha256:')
})

test.each([
  [
    'buildah',
    '--digestfile',
    DIGEST,
    /^version\nbuild --platform linux\/amd64,linux\/arm64 .* --layers=false .*RUNTIME_IMAGE=runtime --build-arg A=b \.\nmanifest push --all .* docker:\/\/IMAGE$/,
  ],
  [
    'docker',
    '--metadata-file',
    `{"containerimage.digest":"${DIGEST}"}`,
    /^version\nbuildx build .* --tag IMAGE --output type=registry,.* --build-arg A=b \.$/,
  ],
])('%s builds the image for both platforms and pushes it', (name, option, answer, expected) => {
  builder(name, option, answer)
  release('out', ...REGISTRY, '--build-arg', 'A=b')
  expect(made(name).trim().replaceAll(`${IMAGE}:${version}`, 'IMAGE')).toMatch(expected)
  expect(made('out/drover.yaml')).toContain(DIGEST)
})

test('the krew manifest lists the archives that another run has built', () => {
  const archives = ['darwin-arm64', 'windows-amd64'].map((to) => `drover-${version}-${to}.tar.gz`)
  for (const name of archives) writeFileSync(join(folder, name), name)
  release('out', '--cli-from', folder, '--url', 'https://example.com/v1')

  const [mac, windows] = archives.map((name) => {
    const sha256 = createHash('sha256').update(name).digest('hex')
    expect(made('out/SHA256SUMS')).toContain(`${sha256}  ${name}\n`)
    return { uri: `https://example.com/v1/${name}`, sha256 }
  })
  // What ValidatePlugin in krew's internal/index/validation/validate.go requires.
  expect(parse(made('out/drover-krew.yaml'))).toEqual({
    apiVersion: 'krew.googlecontainertools.github.com/v1alpha2',
    kind: 'Plugin',
    metadata: { name: 'drover' },
    spec: {
      version: `v${version}`,
      shortDescription: expect.stringMatching(/^.+$/),
      description: expect.any(String),
      platforms: [
        { ...mac, selector: { matchLabels: { os: 'darwin', arch: 'arm64' } }, bin: 'drover' },
        {
          ...windows,
          selector: { matchLabels: { os: 'windows', arch: 'amd64' } },
          bin: 'drover.exe',
        },
      ],
    },
  })
})

test('says in one line what is missing or wrong', () => {
  const refused = (...args: readonly string[]) => {
    const { status, said } = release('out', ...args)
    expect(status).toBe(1)
    return said
  }
  expect(refused('--registry', 'https://registry.example.com')).toMatch(
    /^task: --registry has to be a name such as .*$/,
  )
  expect(refused('--archive')).toMatch(/^task: --archive needs --registry.*$/)
  expect(refused('--url', 'example.com')).toMatch(/^task: --url has to start with https:.*$/)
  expect(refused('--cli', 'linux/x64')).toMatch(/^task: there is no executable for "linux\/x64"; /)
  expect(refused('--cli-from', folder)).toMatch(/^task: \S+ has no archive such as drover-.*$/)
  expect(refused('--cli', 'all', '--cli-from', folder)).toMatch(/cannot be used together$/)
  expect(refused('--publish')).toMatch(/^task: Unknown option '--publish'.*$/)
  expect(refused(...REGISTRY)).toBe(
    'task: an image needs docker, podman or buildah, which does not work here',
  )
  builder('buildah', '--digestfile', '')
  expect(refused(...REGISTRY)).toMatch(
    /^task: buildah could not push registry\.example\.com:5000\/team\/drover:\S+\. Log in.*$/,
  )
  git({ status: ' M src/main.ts' })
  expect(refused()).toBe(
    'task: there are changes that are not committed, such as src/main.ts; --allow-dirty ignores them',
  )
  git({ tag: 'v9.9.9' })
  expect(refused()).toBe(`task: the tag is v9.9.9, but package.json has version ${version}`)
  program('git', 'echo "fatal: not a git repository" >&2; exit 128')
  expect(refused()).toBe('task: git status failed: fatal: not a git repository')
  expect(release('out', '--allow-dirty').status).toBe(0)
})

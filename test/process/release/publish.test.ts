/** When `.ci/release` refuses, and how it continues after a failure. Scripts replace its clients. */
import { execSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from '@jest/globals'

let folder: string
const write = (path: string, text: string): void =>
  writeFileSync(join(folder, path), text, { mode: 0o755 })
const program = (name: string, script = ''): void =>
  write(`bin/${name}`, `#!/bin/sh\necho ${name} "$@" >>"${folder}/calls"\n${script}\n`)

const PAGES = {
  missing: 'echo release not found >&2; exit 1',
  unreadable: 'echo HTTP 502 >&2; exit 1',
  draft: 'echo draft',
  published: 'echo published',
}

/** @param sums the file in release/ that the page has as its SHA256SUMS */
const page = (state: keyof typeof PAGES, sums = 'SHA256SUMS'): void =>
  program('gh', `case $2 in view) ${PAGES[state]} ;; download) cp ${sums} "$7" ;; esac`)

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'drover-publish-'))
  mkdirSync(join(folder, 'bin'))
  cpSync('.ci/release', join(folder, '.ci/release'))
  cpSync('dist/sbom.cdx.json', join(folder, 'release/sbom.cdx.json'))
  write('package.json', '{"version":"1.2.3"}')
  write('release/drover.yaml', `  image: example.com/drover:1.2.3@sha256:${'ab'.repeat(32)}\n`)
  write('release/release-notes.md', 'Notes\n')
  write('calls', '')
  execSync('sha256sum drover.yaml >SHA256SUMS', { cwd: join(folder, 'release') })
  for (const name of ['cosign', 'docker', 'helm', 'skopeo']) program(name)
  page('missing')
})
afterEach(() => rmSync(folder, { recursive: true }))

function run(step: string, variables: object = {}) {
  const { status, stderr } = spawnSync('bash', ['--norc', '.ci/release', step], {
    cwd: folder,
    encoding: 'utf8',
    env: {
      PATH: `${folder}/bin:${process.env['PATH']}`,
      REGISTRY: 'example.com',
      GITHUB_REF_NAME: 'v1.2.3',
      ...variables,
    },
  })
  const calls = readFileSync(join(folder, 'calls'), 'utf8').split('\n').slice(0, -1)
  return { status, stderr, calls }
}

const refusal = (text: string) => ({ status: 1, stderr: expect.stringContaining(text) })

test('the tag of an unpublished version passes', () => {
  expect(run('check-tag')).toMatchObject({ status: 0, stderr: '' })
})

test.each([
  ['The tag is v1.2.4', 'missing', { GITHUB_REF_NAME: 'v1.2.4' }],
  ['v1.2.3 is already published', 'published', {}],
  ['HTTP 502', 'unreadable', {}],
] as const)('a tag is refused with "%s"', (text, state, variables) => {
  page(state)
  expect(run('check-tag', variables)).toMatchObject(refusal(text))
})

test.each([
  ['drover.yaml', 'changed', 'did NOT match'],
  ['sbom.cdx.json', '{"bomFormat":"CycloneDX","specVersion":"1.6"}', 'cannot be attested'],
  ['release-notes.md', '\n', 'says nothing'],
])('nothing is signed with a bad %s', (name, contents, text) => {
  write(`release/${name}`, contents)
  expect(run('sign-files')).toMatchObject({ ...refusal(text), calls: [] })
})

test.each(['com/drover', 'com/charts/drover'])('example.%s must be public', (name) => {
  program('skopeo', `case "$*" in *--no-creds*${name}:*) exit 1 ;; esac`)
  expect(run('pull')).toMatchObject(refusal(`${name}:1.2.3 without logging in`))
})

test('the registry must have the image of drover.yaml', () => {
  expect(run('pull')).toMatchObject(refusal('is not the image of release/drover.yaml'))
})

test.each([
  ['missing', ['view', 'create']],
  ['draft', ['view', 'delete', 'create']],
  ['published', ['view', 'download']],
] as const)('the last step succeeds if the page is %s', (state, verbs) => {
  page(state)
  const { status, calls } = run('page')
  expect([status, calls.map((call) => call.split(' ')[2])]).toEqual([0, verbs])
})

test('a published page with other files is an error', () => {
  page('published', 'drover.yaml')
  expect(run('page')).toMatchObject(refusal('already published with other files'))
})

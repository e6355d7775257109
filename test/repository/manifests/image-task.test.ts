/** Which program `npm run image` runs, and how. Scripts take the place of the builders. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from '@jest/globals'

const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }
let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'drover-image-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

const builder = (name: string, script = `echo ${name} $BUILDAH_ISOLATION $*`) =>
  writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })

function image(args: readonly string[] = [], env: Readonly<Record<string, string>> = {}) {
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['tools/task.js', 'image', ...args],
    {
      env: { PATH: folder, ...env },
      encoding: 'utf8',
    },
  )
  return { status, output: (stdout + stderr).trim() }
}

test('builds the controller with the first builder that works', () => {
  builder('docker', 'echo "no daemon" >&2; exit 1')
  builder('buildah')
  expect(image().output).toBe(
    `buildah chroot build --file Dockerfile --tag drover:${version} --build-arg RUNTIME_IMAGE=runtime .`,
  )
  builder('podman')
  expect(image(['--build-arg', 'A=b']).output).toBe(
    `podman build --file Dockerfile --tag drover:${version} --build-arg RUNTIME_IMAGE=runtime --build-arg A=b .`,
  )
  expect(image([], { CONTAINER_TOOL: 'buildah', BUILDAH_ISOLATION: 'oci' }).output).toMatch(
    /^buildah oci build /,
  )
})

test('builds another Dockerfile under the name that is given', () => {
  builder('docker')
  expect(image(['upgrade-image/Dockerfile', '-t', 'upgrade:1', '--build-arg', 'A=b']).output).toBe(
    'docker build --file upgrade-image/Dockerfile -t upgrade:1 --build-arg A=b .',
  )
  expect(image(['upgrade-image/Dockerfile'])).toEqual({
    status: 1,
    output: 'task: the image of upgrade-image/Dockerfile needs a name: -t NAME:TAG',
  })
})

test('says in one line what is missing', () => {
  expect(image()).toEqual({
    status: 1,
    output: 'task: an image needs docker, podman or buildah, which does not work here',
  })
})

test('names the default stage of an upgrade image, which older versions of Buildah would skip', () => {
  builder('buildah')
  expect(image(['upgrade-image/Dockerfile', '-t', 'upgrade:1']).output).toContain(
    '--build-arg SOURCE=release',
  )
})

test('fails when the builder fails', () => {
  builder('docker', '[ "$1" = version ] || exit 3')
  expect(image().status).toBe(3)
})

test('passes the commit, because the image is built without .git', () => {
  const commit = `${'ab'.repeat(20)} 1700000000`
  builder('docker')
  builder('git', `echo ${commit}`)
  expect(image().output).toContain(`--build-arg DROVER_COMMIT=${commit} `)
})

test('refuses a commit without its time', () => {
  builder('docker')
  expect(image([], { DROVER_COMMIT: 'abcdef12' })).toEqual({
    status: 1,
    output: expect.stringContaining('DROVER_COMMIT is "abcdef12", but must be'),
  })
})

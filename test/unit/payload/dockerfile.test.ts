/** How upgrade-image/Dockerfile downloads and checks a release. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals'

const script = readFileSync('upgrade-image/fetch-release.sh', 'utf8')
const sum = (text: string) => createHash('sha256').update(text).digest('hex')

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'drover-dockerfile-'))
  for (const name of ['bin', 'releases', 'payload']) mkdirSync(join(folder, name))
  // A replacement for the download program that copies from a folder. Its last argument is the URL,
  // the one before it the file.
  writeFileSync(
    join(folder, 'bin/curl'),
    `#!/bin/sh\necho "$*" >> ${folder}/asked\nfor last; do :; done\nwhile [ "$1" != -o ]; do shift; done\nexec cp "${folder}/releases/$(basename "$last")" "$2"\n`,
  )
  chmodSync(join(folder, 'bin/curl'), 0o755)
})
afterEach(() => rmSync(folder, { recursive: true }))

function build(env: Readonly<Record<string, string>>): string[] {
  writeFileSync(join(folder, 'script'), script.replaceAll('/tmp/sums', join(folder, 'sums')))
  execFileSync('sh', [join(folder, 'script')], {
    cwd: join(folder, 'payload'),
    env: {
      PATH: `${join(folder, 'bin')}:${process.env['PATH']}`,
      RELEASES: 'https://mirror',
      SHA256: '',
      WITH_IMAGES: '',
      ...env,
    },
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  return readdirSync(join(folder, 'payload'), { recursive: true, encoding: 'utf8' }).toSorted()
}

const release = (files: Readonly<Record<string, string>>, sums: string) => {
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(folder, 'releases', name), text)
  writeFileSync(join(folder, 'releases/sha256sum-amd64.txt'), sums)
}

test('RKE2: the program under its plain name, with its sum', () => {
  release(
    { 'rke2.linux-amd64': 'program' },
    `${sum('x')}  rke2.linux-arm64\n${sum('program')}  rke2.linux-amd64\n`,
  )

  expect(build({ DISTRIBUTION: 'rke2', VERSION: 'v1.33.5+rke2r1', TARGETARCH: 'amd64' })).toEqual([
    'SHA256SUMS',
    'rke2',
  ])
  expect(readFileSync(join(folder, 'payload/SHA256SUMS'), 'utf8')).toBe(`${sum('program')}  rke2\n`)
  expect(readFileSync(join(folder, 'asked'), 'utf8')).toContain(
    'https://mirror/rancher/rke2/releases/download/v1.33.5%2Brke2r1/rke2.linux-amd64\n',
  )
})

test('K3s with its images', () => {
  release(
    { k3s: 'program', 'k3s-airgap-images-amd64.tar.zst': 'images' },
    `${sum('program')}  k3s\n${sum('images')}  k3s-airgap-images-amd64.tar.zst\n`,
  )

  expect(
    build({
      DISTRIBUTION: 'k3s',
      VERSION: 'v1.33.5+k3s1',
      TARGETARCH: 'amd64',
      WITH_IMAGES: 'yes',
    }),
  ).toEqual(['SHA256SUMS', 'images', 'images/k3s-airgap-images-amd64.tar.zst', 'k3s'])
  expect(readFileSync(join(folder, 'payload/SHA256SUMS'), 'utf8')).toBe(
    `${sum('images')}  images/k3s-airgap-images-amd64.tar.zst\n${sum('program')}  k3s\n`,
  )
})

test('a program that is not what the release says, or of which it says nothing, builds no image', () => {
  release({ k3s: 'another' }, `${sum('program')}  k3s\n`)
  expect(() => build({ DISTRIBUTION: 'k3s', VERSION: 'v1', TARGETARCH: 'amd64' })).toThrow()
  release({ k3s: 'program' }, `${sum('program')}  k3s-arm64\n`)
  expect(() => build({ DISTRIBUTION: 'k3s', VERSION: 'v1', TARGETARCH: 'amd64' })).toThrow(
    /the release has no checksum for k3s/,
  )
  expect(() => build({ DISTRIBUTION: 'k0s', VERSION: 'v1', TARGETARCH: 'amd64' })).toThrow(
    /must be rke2 or k3s/,
  )
})

describe('SHA256', () => {
  const k3s = { DISTRIBUTION: 'k3s', VERSION: 'v1', TARGETARCH: 'amd64' }
  const images = 'k3s-airgap-images-amd64.tar.zst'

  test('refuses a program that was replaced together with its sum', () => {
    release({ k3s: 'replaced' }, `${sum('replaced')}  k3s\n`)
    expect(() => build({ ...k3s, SHA256: sum('program') })).toThrow(
      `k3s has the checksum ${sum('replaced')}, which is not listed in SHA256`,
    )
  })

  test('refuses images whose sum it does not contain', () => {
    release(
      { k3s: 'program', [images]: 'replaced' },
      `${sum('program')}  k3s\n${sum('replaced')}  ${images}\n`,
    )
    expect(() => build({ ...k3s, WITH_IMAGES: 'yes', SHA256: sum('program') })).toThrow(
      `images/${images} has the checksum`,
    )
  })

  test('can contain the sums of several platforms and of images', () => {
    release(
      { k3s: 'program', [images]: 'images' },
      `${sum('program')}  k3s\n${sum('images')}  ${images}\n`,
    )
    expect(
      build({
        ...k3s,
        WITH_IMAGES: 'yes',
        SHA256: [sum('for arm64'), sum('program'), sum('images')].join(' '),
      }),
    ).toContain('k3s')
  })

  test('is required for a mirror or a redirect without https, and nothing is downloaded without it', () => {
    release({ k3s: 'program' }, `${sum('program')}  k3s\n`)
    expect(() => build({ ...k3s, RELEASES: 'http://mirror' })).toThrow(
      'RELEASES does not begin with https://',
    )
    expect(existsSync(join(folder, 'asked'))).toBe(false)
    expect(build({ ...k3s, RELEASES: 'http://mirror', SHA256: sum('program') })).toContain('k3s')
    build(k3s)
    const protocols = readFileSync(join(folder, 'asked'), 'utf8').match(/--proto \S+/g)
    expect(protocols).toEqual([
      '--proto =https,http',
      '--proto =https,http',
      '--proto =https',
      '--proto =https',
    ])
  })
})

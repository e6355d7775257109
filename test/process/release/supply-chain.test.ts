/**
 * Runs the commands of docs/reference/supply-chain.md, with a folder in place of an image. They run where
 * only that is there which `Dockerfile` copies, so the test also shows that an image gets the same
 * bundle as dist/.
 */
import { execFileSync } from 'node:child_process'
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { bundle } from '../../support/bundle.ts'
import { shippedPackages } from '../../support/shipped-packages.ts'
import { read, snippets } from '../../support/docs/snippets.ts'

const commands = snippets(
  'docs/reference/supply-chain.md',
  read('docs/reference/supply-chain.md'),
).map(({ text }) => text)
const check = commands.find((text) => text.includes('diff ')) ?? ''
const folder = mkdtempSync(join(tmpdir(), 'drover-supply-chain-'))
const sources = join(folder, 'sources')
const image = join(folder, 'image')

const run = (script: string) =>
  execFileSync('sh', ['-e', '-c', script], {
    cwd: sources,
    encoding: 'utf8',
    env: { ...process.env, PATH: `${folder}:${process.env['PATH']}` },
    stdio: ['ignore', 'pipe', 'pipe'],
  })

beforeAll(() => {
  const copied = [...read('Dockerfile').matchAll(/^COPY (?!--)(.*) \S+$/gm)].flatMap(([, paths]) =>
    paths!.split(' '),
  )
  for (const path of copied) cpSync(path, join(sources, path), { recursive: true })
  for (const path of [...shippedPackages(), 'node_modules/esbuild', 'node_modules/@esbuild']) {
    cpSync(path, join(sources, path), {
      recursive: true,
      filter: (name) => !/\.(ts|map)$/.test(name),
    })
  }
  // Says that nothing has to be installed.
  writeFileSync(join(sources, 'node_modules/.package-lock.json'), '')

  const dist = join(image, 'drover/dist')
  mkdirSync(dist, { recursive: true })
  for (const name of [...bundle().keys(), 'sbom.cdx.json', 'THIRD-PARTY-LICENSES.txt'])
    cpSync(join('dist', name), join(dist, name))
  const docker = `#!/bin/sh\ncase "$1" in create) echo id ;; cp) cp -r "${image}\${2#id:}" "$3" ;; esac\n`
  writeFileSync(join(folder, 'docker'), docker, { mode: 0o755 })
})
afterAll(() => rmSync(folder, { recursive: true }))

test('an image has the bundle that its sources give', () => {
  expect(check).toMatch(/^npm run build\n.*docker cp.*\ndiff /s)
  run(check)
})

test('another bundle is noticed', () => {
  appendFileSync(join(image, 'drover/dist/main.js'), '// changed\n')
  rmSync(join(sources, 'image'), { recursive: true })

  expect(() => run(check.replace('npm run build\n', ''))).toThrow()
})

test('the packages in the SBOM can be listed', () => {
  expect(run(commands.find((text) => text.startsWith('grep ')) ?? '')).toMatch(
    /^pkg:npm\/%40kubernetes\/client-node@[\d.]+\n(pkg:npm\/\S+\n)+$/,
  )
})

test('a bundle names its commit without the files that an image lacks, also if only the commit is new', () => {
  const version = 'rm dist/install.json dist/bundle.br; node dist/main.js version --client'
  const buildIfStale = `node -e "import('./tools/build.js').then(({ build, PRODUCT }) => build(PRODUCT))"`

  for (const hash of ['aaaaaaaa', 'bbbbbbbb']) {
    run(`DROVER_COMMIT='${hash.repeat(5)} 1700000000' ${buildIfStale}`)
    expect(run(version)).toContain(`(${hash}, 2023-11-14)\nManual:     not installed`)
  }
})

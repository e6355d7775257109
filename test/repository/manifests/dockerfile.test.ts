import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, test } from '@jest/globals'
import { CONTROLLER_COMMAND } from '../../../src/commands/install/runtime.ts'
import { channelCommand } from '../../support/fleet/channel-process.ts'
import { SETTINGS } from '../../../src/controller/setup/settings-table.ts'
import type { Deployment } from '../../../src/kube/objects/types.ts'
import { expectGeneratedText } from '../../support/docs/generated.ts'
import { manifestsOf, only } from '../../support/manifests/objects.ts'

const pkg = JSON.parse(readFileSync('package.json', 'utf8')) as {
  version: string
  bin: { drover: string }
  scripts: Record<string, string>
  engines: { node: string }
}

interface Instruction {
  readonly stage: number
  readonly name: string
  readonly rest: string
}

function instructions(): readonly Instruction[] {
  let stage = -1
  return readFileSync('Dockerfile', 'utf8')
    .replaceAll('\\\n', ' ')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => {
      const [name = '', ...rest] = line.split(/\s+/)
      if (name === 'FROM') stage++
      return { stage, name, rest: rest.join(' ') }
    })
}

const all = instructions()
const LAST = Math.max(...all.map(({ stage }) => stage))
const named = (stage: number, name: string) =>
  all.filter((line) => line.stage === stage && line.name === name).map((line) => line.rest)

/** The build arguments of a Dockerfile with their defaults. */
const defaults = (file: string): Readonly<Record<string, string>> =>
  Object.fromEntries(
    [...readFileSync(file, 'utf8').matchAll(/^ARG (\w+)=(\S+)$/gm)].map((match) => [
      match[1],
      match[2],
    ]),
  )

/** Files copied into the build stage, relative to its work directory. */
const brought = named(0, 'COPY').flatMap((rest) => rest.split(' ').slice(0, -1))

test("only stages on the builder's platform run programs, so no build needs an emulator", () => {
  const running = new Set(all.filter(({ name }) => name === 'RUN').map(({ stage }) => stage))

  expect([...running].flatMap((stage) => named(stage, 'FROM'))).toEqual([
    '--platform=$BUILDPLATFORM ${NODE_IMAGE} AS build',
    '--platform=$BUILDPLATFORM ${NODE_IMAGE} AS trim',
  ])
})

test('the image has a supported Node.js for the target platform, unless RUNTIME_IMAGE replaces it', () => {
  const { NODE_IMAGE = '', RUNTIME_IMAGE = '' } = defaults('Dockerfile')
  const major = /^node:(\d+)-\w+-slim@/.exec(NODE_IMAGE)?.[1]

  expect(named(1, 'FROM')).toEqual(['${NODE_IMAGE} AS base'])
  expect(named(LAST - 1, 'FROM')).toEqual([`scratch AS ${RUNTIME_IMAGE}`])
  expect(named(LAST, 'FROM')).toEqual(['${RUNTIME_IMAGE}'])
  expect(Number(major)).toBeGreaterThanOrEqual(Number(/\d+/.exec(pkg.engines.node)?.[0]))
})

test.each(['Dockerfile', 'upgrade-image/Dockerfile'])(
  '%s takes base images by digest, from arguments that can replace them',
  (file) => {
    const text = readFileSync(file, 'utf8')
    const bases = [...text.matchAll(/^FROM (?:--\S+ )?(?:\$\{(\w+)\}|scratch\b)/gm)].map(
      ([, argument]) => (argument === undefined ? 'scratch' : (defaults(file)[argument] ?? '')),
    )
    const stages = [...text.matchAll(/^FROM .* AS (\w+)$/gm)].map((match) => match[1])

    expect(bases.length).toBe(text.match(/^FROM /gm)?.length)
    for (const base of bases) {
      if (base !== 'scratch' && !stages.includes(base))
        expect(base).toMatch(/^[\w./-]+:[\w.-]+@sha256:[0-9a-f]{64}$/)
    }
  },
)

test('both build the same bundle, without running scripts of packages, and ship all of dist/, with the SBOM and the licenses', () => {
  const [controller = '', payload = ''] = ['Dockerfile', 'upgrade-image/Dockerfile'].map((file) => {
    const text = readFileSync(file, 'utf8')
    const [, stage, steps] = /^FROM .* AS (\w+)\n(.*?RUN npm run build)$/ms.exec(text) ?? []
    expect(text.slice(text.lastIndexOf('\nFROM '))).toContain(
      `\nCOPY --from=${stage} /drover/dist /drover/dist\n`,
    )
    return `${defaults(file)['NODE_IMAGE']}\n${steps}`
  })
  expect(controller).toMatch(/^node:.*\nCOPY .* \.npmrc .*\nRUN npm ci --ignore-scripts\n/s)
  expect(payload).toBe(controller)
})

test('what it copies is there, and it is all that the build reads', () => {
  for (const path of brought) expect([path, existsSync(path)]).toEqual([path, true])
  const ignored = readFileSync('.dockerignore', 'utf8').split('\n')
  expect(brought.filter((path) => ignored.includes(path))).toEqual([])
  const build = readFileSync('tools/build.js', 'utf8')
  const sources =
    /const PRODUCT = [^}]*sources: \[([^\]]*)\]/.exec(build)?.[1]?.match(/[\w.-]+/g) ?? []
  expect(sources.length).toBeGreaterThan(1)
  expect(brought).toEqual(expect.arrayContaining(sources))
})

test('every npm script it runs exists', () => {
  const scripts = named(0, 'RUN').flatMap((rest) => /^npm run (\S+)/.exec(rest)?.[1] ?? [])

  expect(scripts).toEqual(['build'])
  for (const script of scripts) expect(pkg.scripts).toHaveProperty(script)
})

test('what runs is what package.json calls drover, copied with the package.json that makes it a module', () => {
  const work = named(0, 'WORKDIR')[0]
  const copies = named(LAST, 'COPY').map((rest) => rest.replace('--from=build ', '').split(' '))
  const [entry] = named(LAST, 'ENTRYPOINT').map((rest) => JSON.parse(rest) as string[])

  // Flags for Node.js come first.
  expect(entry?.slice(1).find((arg) => !arg.startsWith('--'))).toBe(`${work}/${pkg.bin.drover}`)
  expect(copies).toContainEqual([`${work}/dist`, `${work}/dist`])
  expect(copies.find((copy) => copy.includes(`${work}/package.json`))?.at(-1)).toBe(`${work}/`)
  expect(named(LAST, 'CMD')).toEqual([])
})

test('`drover install` gives Node.js the same arguments as the image does', () => {
  const [entry = []] = named(LAST, 'ENTRYPOINT').map((rest) => JSON.parse(rest) as string[])
  expect(CONTROLLER_COMMAND.slice(1)).toEqual(entry.slice(1))
})

test("the channel's pod runs the same program with the same Node.js", () => {
  const [entry = []] = named(LAST, 'ENTRYPOINT').map((rest) => JSON.parse(rest) as string[])
  expect(channelCommand().filter((word) => !word.startsWith('--'))).toEqual([
    entry[0],
    entry.at(-1),
  ])
})

test('the command for people is on the PATH, runs the same program with the same Node.js, and never a second controller', () => {
  const [entry = []] = named(LAST, 'ENTRYPOINT').map((rest) => JSON.parse(rest) as string[])
  expect(named(LAST, 'COPY')).toContain('bin/drover /usr/local/bin/drover')
  const text = readFileSync('bin/drover', 'utf8')
  expect(text).toMatch(new RegExp(`^#!${entry[0]} --max-old-space-size=\\d+\n`))
  expect(text).toContain(`import('${entry.at(-1)}')`)

  // The same file, with this machine's paths.
  const folder = mkdtempSync(join(tmpdir(), 'drover-command-'))
  const command = join(folder, 'drover')
  try {
    writeFileSync(
      command,
      text
        .replace(entry[0] ?? '', process.execPath)
        .replace(entry.at(-1) ?? '', resolve(pkg.bin.drover)),
      {
        mode: 0o755,
      },
    )
    const says = (...args: readonly string[]): string =>
      execFileSync(command, args, { encoding: 'utf8' })
    for (const args of [[], ['--debug'], ['--namespace', 'x'], ['help']])
      expect(says(...args)).toContain('usage: drover')
    expect(says('--version')).toMatch(/^drover \d/)
    expect(says('-n', 'x', '-o', 'json', 'version')).toContain('"version"')
    const env = { KUBECONFIG: join(folder, 'missing') }
    for (const args of [['controller'], ['--namespace', 'x', 'controller'], ['-n', 'x', 'view']])
      expect(spawnSync(command, args, { env, encoding: 'utf8' })).toMatchObject({
        status: 1,
        stderr: expect.stringContaining(
          `"drover ${args.at(-1)}" cannot run in the controller's pod`,
        ),
      })
    expect(says('explain', '--help')).toContain('usage: drover explain')
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test('user and port agree with the manifests', () => {
  const pod = only<Deployment>(manifestsOf('manifests'), 'Deployment').spec?.template.spec

  expect(named(LAST, 'USER')).toEqual([
    `${pod?.securityContext?.runAsUser}:${pod?.securityContext?.runAsGroup}`,
  ])
  expect(named(LAST, 'EXPOSE').map((port) => `:${port}`)).toEqual([SETTINGS.metricsAddress.default])
})

// A symbolic link would not work in a checkout on Windows.
test('the released path payload/Dockerfile builds the upgrade image', () => {
  const instructions = readFileSync('upgrade-image/Dockerfile', 'utf8').replaceAll(/^#.*\n/gm, '')
  expectGeneratedText('payload/Dockerfile', instructions)
})

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path/posix'
import { describe, expect, test } from '@jest/globals'
import { COMMANDS } from '../support/cli/commands.ts'
import { circles } from './circles.ts'
import { violations } from './layering.ts'

const sources = new Map(
  ['src', 'test', 'bench'].flatMap((top) =>
    readdirSync(top, { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts'))
      .map((path) => [join(top, path), readFileSync(join(top, path), 'utf8')] as const),
  ),
)

test('the source files follow the rules in layering.ts', () => {
  expect(sources.size).toBeGreaterThan(10)
  expect(
    [...sources].flatMap(([path, text]) => (path.startsWith('src/') ? violations(path, text) : [])),
  ).toEqual([])
})

test('docs/development/architecture.md names every package of src, and the order of those in src/rollout', () => {
  const text = readFileSync('docs/development/architecture.md', 'utf8')
  const folders = ['src', 'src/api', 'src/inspect', 'src/operate']
    .flatMap((folder) => readdirSync(folder, { withFileTypes: true }))
    .flatMap((entry) => (entry.isDirectory() ? [entry.name] : []))
  expect(folders.filter((name) => !text.includes(`| \`${name}/`))).toEqual([])
  expect(text).toContain(
    'policy < reconcile < helper-pods < supervision < probe < images < health < workloads < verdict < plans < history < guards < stages < status < files at the root',
  )
})

test('each command has one folder, with its definition and its entry', () => {
  const folders = readdirSync('src/commands').filter((name) => !name.endsWith('.ts'))
  expect(folders.toSorted()).toEqual([...COMMANDS.keys()].toSorted())
  const files = folders.flatMap((name) => [`${name}/definition.ts`, `${name}/run.ts`])
  expect(files.filter((file) => !sources.has(`src/commands/${file}`))).toEqual([])
})

test('no files import each other in a circle', () => {
  expect(circles(sources)).toEqual([])
})

describe('circles', () => {
  const of = (files: Readonly<Record<string, string>>) => circles(new Map(Object.entries(files)))

  test('are found once each, also through types and other files', () => {
    expect(
      of({
        'src/a.ts': "import { b } from './b.ts'",
        'src/b.ts': "import type {\n  C,\n} from './deep/c.ts'",
        'src/deep/c.ts': "export { a } from '../a.ts'",
        'src/d.ts': "import { a } from './a.ts'\nimport { e } from './e.ts'",
        'src/e.ts': "import { d } from './d.ts'",
      }),
    ).toEqual([
      ['src/a.ts', 'src/b.ts', 'src/deep/c.ts'],
      ['src/d.ts', 'src/e.ts'],
    ])
  })

  test.each([
    "const load = () => import('./b.ts')",
    "const { b } = await import(\n  './b.ts'\n)",
    "type B = import('./b.ts').B",
    "import './b.ts'",
  ])('are found through %j', (text) => {
    expect(of({ 'a.ts': text, 'b.ts': "import { a } from './a.ts'" })).toEqual([['a.ts', 'b.ts']])
  })

  test('are not reported if two paths lead to the same file', () => {
    expect(
      of({
        'a.ts': "import { b } from './b.ts'\nimport { c } from './c.ts'",
        'b.ts': "import { d } from './d.ts'",
        'c.ts': "import { d } from './d.ts'\nimport { b } from './b.ts'",
        'd.ts': '',
      }),
    ).toEqual([])
  })
})

describe('import order inside src/rollout', () => {
  const order =
    'the order is policy < reconcile < helper-pods < supervision < probe < images < health < workloads < verdict < plans < history < guards < stages < status < root'

  test.each([
    ['policy', '../reconcile/reconcile.ts', 'policy comes before reconcile'],
    ['plans', '../guards/chain.ts', 'plans comes before guards'],
    ['guards', '../stages/walk.ts', 'guards comes before stages'],
    ['stages/drain', '../../status/write.ts', 'stages comes before status'],
    ['status', '../decide.ts', 'status comes before the files at the root'],
  ])('%s must not import %s', (folder, specifier, reason) => {
    const path = `src/rollout/${folder}/a.ts`
    expect(violations(path, `import type { X } from '${specifier}'\nexport type Y = X\n`)).toEqual([
      `${path} imports ${specifier}: ${reason}; ${order}`,
    ])
  })

  test.each([
    ['stages/drain/a.ts', '../../guards/failures.ts'],
    ['status/a.ts', '../policy/rules.ts'],
    ['a.ts', './status/write.ts'],
  ])('%s may import %s', (path, specifier) => {
    expect(violations(`src/rollout/${path}`, `import { x } from '${specifier}'\nx()\n`)).toEqual([])
  })
})

describe('forbidden imports', () => {
  test.each([
    ['src/base/a.ts', '../api/plan.ts', 'base may not import api'],
    ['src/kube/objects/a.ts', '../client/client.ts', 'kube/objects may not import kube/client'],
    ['src/kube/client/a.ts', '../../api/plan.ts', 'kube/client may not import api'],
    ['src/api/a.ts', '../rollout/decide.ts', 'api may not import rollout'],
    [
      'src/rollout/guards/a.ts',
      '../../kube/client/client.ts',
      'rollout may not import kube/client',
    ],
    ['src/rollout/a.ts', '../controller/act.ts', 'rollout may not import controller'],
    ['src/rollout/a.ts', 'node:fs', 'rollout does no I/O'],
    ['src/observability/a.ts', '../api/plan.ts', 'observability may not import api'],
    [
      'src/observability/a.ts',
      '../kube/client/client.ts',
      'observability may not import kube/client',
    ],
    ['src/controller/a.ts', '../sandbox/sandbox.ts', 'controller may not import sandbox'],
    ['src/controller/a.ts', '../cli/demo.ts', 'controller may not import cli'],
    ['src/controller/a.ts', 'node:http', 'pass in a clock or a transport'],
    ['src/sandbox/server/a.ts', '../../rollout/drain.ts', 'sandbox may not import rollout'],
    ['src/sandbox/a.ts', '../api/plan.ts', 'sandbox may not import api'],
    ['src/sandbox/a.ts', '../kube/client/client.ts', 'sandbox may not import kube/client'],
    ['src/sandbox/a.ts', 'node:http', 'pass in a clock or a transport'],
    [
      'src/controller/a.ts',
      '../../test/simulation/run.ts',
      'controller may not import what is outside src',
    ],
    ['src/suc/a.ts', '../rollout/decide.ts', 'suc may not import rollout'],
    ['src/payload/a.ts', 'node:fs', 'payload does no I/O'],
    ['src/payload/a.ts', 'node:child_process', 'payload does no I/O'],
    ['src/payload/a.ts', 'node:net', 'pass in a clock or a transport'],
    ['src/payload/machine/linux-host.ts', 'node:http2', 'pass in a clock or a transport'],
    ['src/payload/a.ts', '../kube/client/client.ts', 'payload may not import kube/client'],
    ['src/payload/a.ts', '../rollout/decide.ts', 'payload may not import rollout'],
    ['src/controller/a.ts', '../payload/upgrade.ts', 'controller may not import payload'],
    ['src/cli/a.ts', '../rollout/decide.ts', 'use a module of src/rollout/public/'],
    [
      'src/commands/check/a.ts',
      '../../controller/loop.ts',
      'use a module of src/controller/public/',
    ],
    ['src/controller/a.ts', '../rollout/public/state.ts', 'that module is for commands'],
    ['src/cli/a.ts', '../commands/check/run.ts', 'cli may not import commands/check'],
    ['src/commands/new/a.ts', '../check/run.ts', 'commands/new may not import commands/check'],
    ['src/commands/validate/a.ts', '../../cli/connect.ts', 'commands/validate may not import cli'],
    ['src/kube/objects/types.ts', 'prom-client', 'only observability may'],
    ['src/commands/new/a.ts', 'node:fs', 'commands/new does no I/O'],
    [
      'src/inspect/view/a.ts',
      '../../commands/check/run.ts',
      'inspect/view may not import commands/check',
    ],
    ['src/main.ts', './controller/run.ts', 'main may not import controller'],
    ['src/controller/a.ts', '@kubernetes/client-node', 'only kube/client may'],
    ['src/controller/a.ts', 'prom-client', 'only observability may'],
    [
      'src/kube/client/a.ts',
      '../../../test/repository/layering.ts',
      'kube/client may not import what is outside src',
    ],
  ])('%s importing %s', (path, specifier, reason) => {
    const expected = [`${path} imports ${specifier}: ${reason}`]

    expect(violations(path, `import { x } from '${specifier}'\nx()\n`)).toEqual(expected)
    expect(violations(path, `import type { X } from '${specifier}'\nexport type Y = X\n`)).toEqual(
      expected,
    )
    expect(violations(path, `export { x } from '${specifier}'\n`)).toEqual(expected)
    expect(violations(path, `export * from '${specifier}'\n`)).toEqual(expected)
    expect(violations(path, `export const x = await import('${specifier}')\n`)).toEqual(expected)
    expect(violations(path, `export type X = import('${specifier}').X\n`)).toEqual(expected)
  })

  test('a file in an unknown folder is reported', () => {
    expect(violations('src/helpers/a.ts', '')).toEqual([
      expect.stringContaining('is in no known package'),
    ])
  })
})

describe('allowed imports', () => {
  test.each([
    ['src/kube/objects/a.ts', '../../base/json.ts'],
    ['src/kube/client/a.ts', 'node:https'],
    ['src/kube/client/a.ts', '@kubernetes/client-node'],
    ['src/api/a.ts', '../kube/objects/selector.ts'],
    ['src/rollout/guards/a.ts', '../../api/plan.ts'],
    ['src/rollout/guards/a.ts', '../../suc/window.ts'],
    ['src/rollout/a.ts', 'node:crypto'],
    ['src/controller/a.ts', '../kube/client/client.ts'],
    ['src/sandbox/listen.ts', 'node:http'],
    ['src/base/http-server.ts', 'node:http'],
    ['src/commands/new/a.ts', '../../rollout/public/state.ts'],
    ['src/commands/new/a.ts', '../../inspect/view/view.ts'],
    ['src/commands/new/run.ts', 'node:fs'],
    ['src/payload/a.ts', '../api/version.ts'],
    ['src/payload/machine/linux-host.ts', 'node:fs'],
    ['src/payload/machine/linux-exec.ts', 'node:child_process'],
    ['src/main.ts', './cli/args.ts'],
  ])('%s importing %s', (path, specifier) => {
    expect(violations(path, `import { x } from '${specifier}'\nx()\n`)).toEqual([])
  })
})

describe('clocks, random numbers and sockets', () => {
  test.each([
    ['Date.now', 'export const a = Date.now()'],
    ['new Date()', 'export const a = new Date()'],
    ['Date()', 'export const a = Date()'],
    ['Math.random', 'export const a = { random: Math.random }'],
    ['setTimeout', 'export function a() { setTimeout(() => {}, 1) }'],
    ['setTimeout', 'export const a = globalThis.setTimeout'],
    ['setInterval', 'export const a = [setInterval]'],
    ['fetch', 'export const a = async () => fetch("x")'],
    ['performance', 'export const a = performance.now()'],
    ['AbortSignal.timeout', 'export const a = AbortSignal.timeout(5)'],
    ['crypto.randomUUID', 'export const a = crypto.randomUUID()'],
    ['process.hrtime', 'export const a = process.hrtime()'],
  ])('%s is reported outside of the folders that may use it', (use, source) => {
    for (const path of [
      'src/rollout/a.ts',
      'src/controller/a.ts',
      'src/sandbox/a.ts',
      'src/cli/a.ts',
    ]) {
      expect(violations(path, source)).toEqual([
        `${path} uses ${use}; pass in a clock, random numbers or a transport`,
      ])
    }
    expect(violations('src/base/a.ts', source)).toEqual([])
    expect(violations('src/kube/client/a.ts', source)).toEqual([])
  })

  test('local names, members and texts with the same spelling are allowed', () => {
    const source = [
      '/** Date.now() and setTimeout are not used. */',
      "export const text = 'new Date() Math.random()'",
      'export const parsed = (value: number) => [new Date(value), Date.parse("x"), Date.UTC(2026)]',
      'export interface Options { setTimeout(): void; fetch: string }',
      'export const own = (fetch: () => void) => fetch()',
      'export const member = (gather: { fetch(): void }) => gather.fetch()',
      'export const made = { performance: 1 }',
    ].join('\n')

    expect(violations('src/rollout/a.ts', source)).toEqual([])
  })

  test('zod must be imported as a namespace', () => {
    expect(violations('src/api/a.ts', "import { z } from 'zod'\nz.string()")).toEqual([
      'src/api/a.ts imports zod: take it as a namespace: import * as z',
    ])
    expect(violations('src/api/a.ts', "import * as z from 'zod'\nz.string()")).toEqual([])
  })

  test('imports of random functions and of the system clock are reported', () => {
    expect(
      violations(
        'src/rollout/a.ts',
        "import { createHash } from 'node:crypto'\ncreateHash('sha1')",
      ),
    ).toEqual([])
    expect(
      violations('src/rollout/a.ts', "import { randomUUID } from 'node:crypto'\nrandomUUID()"),
    ).toHaveLength(1)
    expect(
      violations(
        'src/controller/a.ts',
        "import { systemClock } from '../base/clock.ts'\nsystemClock.wall()",
      ),
    ).toHaveLength(1)
    expect(
      violations(
        'src/controller/a.ts',
        "import { type Clock, formatTime } from '../base/clock.ts'\nexport const x: Clock = formatTime",
      ),
    ).toEqual([])
    expect(
      violations(
        'src/cli/a.ts',
        "import { systemClock } from '../base/clock.ts'\nsystemClock.wall()",
      ),
    ).toEqual([])
  })
})

describe('files', () => {
  test.each([
    ['export default function a() {}', 'has a default export'],
    ['export default { a: 1 }', 'has a default export'],
    ['const a = 1\nexport { a as default }', 'has a default export'],
    ['export const a = (b: any) => b', 'says any'],
    ['export type A = Record<string, any[]>', 'says any'],
    ['//\n'.repeat(501), 'has 501 lines, 500 are allowed'],
  ])('%#: the violation is reported', (source, reason) => {
    expect(violations('src/api/a.ts', source)).toEqual([`src/api/a.ts ${reason}`])
  })

  test('may have 500 lines', () => {
    expect(violations('src/api/a.ts', '//\n'.repeat(500))).toEqual([])
  })
})

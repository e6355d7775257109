/**
 * Which code gets generated mutants, and which tests may catch them.
 *
 * Exclude a test that changes files, starts processes, opens sockets, or needs real time,
 * snapshots, `beforeAll` or `afterAll`.
 */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../support/root.ts'

/** Files or folders. Every mutant of the sources is tried on the tests, so they must be fast. */
export interface Scope {
  readonly sources: readonly string[]
  readonly tests: readonly string[]
  /** Exceptions to isolation.ts. */
  readonly realModules?: readonly string[]
}

export const SCOPES: readonly Scope[] = [
  { sources: ['src/rollout'], tests: ['test/unit/rollout'] },
  {
    sources: ['src/payload'],
    tests: ['test/unit/payload', 'test/scenarios/payload'],
    // The tests run the boot script, which has no mutants, in a temporary folder.
    realModules: ['node:child_process', 'node:fs'],
  },
  {
    sources: [
      'src/api/releases/channel-protocol.ts',
      'src/commands/channel',
      'src/inspect/fleet',
      'src/commands/view/fleet-pages.ts',
    ],
    tests: [
      'test/unit/api/releases/channel-protocol.test.ts',
      'test/unit/commands/channel',
      'test/unit/inspect/fleet',
      'test/unit/commands/view/fleet-pages.test.ts',
    ],
  },
  {
    sources: ['src/commands/rollback', 'src/operate/execution/rollback-ending.ts'],
    tests: [
      'test/unit/commands/rollback',
      'test/scenarios/commands/upgrade/rollback-preview.test.ts',
    ],
  },
  {
    sources: ['src/commands/install', 'src/commands/uninstall'],
    tests: [
      'test/unit/commands/install',
      'test/unit/commands/uninstall',
      'test/scenarios/commands/install',
    ],
  },
]

/**
 * Beginnings of paths. These need a browser, real processes or real time. A mutant of the Linux
 * adapters or the boot script could also signal or delete the wrong thing on the machine that runs
 * it.
 */
const EXCLUDED_PATHS: readonly string[] = [
  'src/payload/machine/linux-',
  'src/payload/rollback/boot/boot-script.ts',
  'test/unit/commands/install/bundle.test.ts',
  'test/unit/inspect/fleet/hostile-member.test.ts',
  'test/unit/payload/images/air-gap.test.ts',
  'test/unit/payload/dockerfile.test.ts',
  'test/scenarios/payload/layouts/layouts.test.ts',
  'test/unit/payload/machine/linux-grpc.test.ts',
  'test/scenarios/payload/rollback/reset-arguments.test.ts',
  'test/scenarios/payload/rollback/restore-script.test.ts',
  'test/scenarios/payload/rollback/rollback-commands.test.ts',
  'test/unit/payload/machine/short-write.test.ts',
  'test/unit/payload/machine/zombies.test.ts',
  'test/scenarios/payload/verify/pod-probes.test.ts',
  'test/unit/rollout/probe-program.test.ts',
]

/** Tests with a real process or socket, in files whose other tests have none. */
export const EXCLUDED_TESTS: ReadonlySet<string> = new Set([
  'is seen as what it is in the real process table, whatever name it gives itself',
  'over HTTP: answers, records who asked, and moves when told',
])

export const sourcesIn = (paths: readonly string[]): readonly string[] => included(paths, '.ts')

export const testFilesIn = (paths: readonly string[]): readonly string[] =>
  included(paths, '.test.ts')

/** @throws when a path in this file matches nothing, as after a move */
export function requireScopeExists(): void {
  const files = SCOPES.flatMap(({ sources, tests }) => [...sources, ...tests]).flatMap(filesAt)
  for (const beginning of EXCLUDED_PATHS)
    if (!files.some((file) => file.startsWith(beginning)))
      throw new Error(`${beginning} excludes no file; correct it in test/mutants/scope.ts`)
}

function included(paths: readonly string[], ending: string): readonly string[] {
  return [...new Set(paths.flatMap(filesAt))]
    .filter((file) => file.endsWith(ending))
    .filter((file) => !EXCLUDED_PATHS.some((beginning) => file.startsWith(beginning)))
}

function filesAt(path: string): readonly string[] {
  const absolute = join(root, path)
  if (!existsSync(absolute)) throw new Error(`${path} does not exist`)
  if (statSync(absolute).isFile()) return [path]
  return readdirSync(absolute, { recursive: true, encoding: 'utf8' })
    .map((file) => join(path, file))
    .toSorted()
}

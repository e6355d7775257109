/** Which code gets generated mutants, and which tests may catch them. */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './bundle.ts'

/** The mutants of `src/FOLDER` are tried on `test/unit/FOLDER` and `test/scenarios/FOLDER`. */
export const FOLDERS: readonly string[] = [
  'rollout',
  'payload',
  'commands/shared/fleet',
  'commands/channel',
]

/**
 * Beginnings of paths. These need a browser, real processes or real time. A mutant of the Linux
 * adapters or the boot script could also signal or delete the wrong thing on the machine that runs
 * it.
 */
const EXCLUDED_PATHS: readonly string[] = [
  'src/commands/view/page/',
  'src/payload/machine/linux-',
  'src/payload/rollback/boot/boot-script.ts',
  'test/unit/commands/shared/fleet/hostile-member.test.ts',
  'test/unit/payload/images/air-gap.test.ts',
  'test/unit/payload/dockerfile.test.ts',
  'test/unit/payload/layouts/layouts.test.ts',
  'test/unit/payload/machine/linux-grpc.test.ts',
  'test/unit/payload/machine/linux-host.test.ts',
  'test/unit/payload/rollback/restore-script.test.ts',
  'test/unit/payload/rollback/rollback-commands.test.ts',
  'test/unit/payload/machine/short-write.test.ts',
  'test/unit/payload/machine/zombies.test.ts',
]

/** Tests with a real process or socket, in files whose other tests have none. */
export const EXCLUDED_TESTS: ReadonlySet<string> = new Set([
  'is seen as what it is in the real process table, whatever name it gives itself',
  'over HTTP: answers, records who asked, and moves when told',
])

export const sourcesOf = (folder: string): readonly string[] => filesIn(`src/${folder}`, '.ts')

export const testFilesOf = (folder: string): readonly string[] =>
  [`test/unit/${folder}`, `test/scenarios/${folder}`]
    .filter((tests) => existsSync(join(root, tests)))
    .flatMap((tests) => filesIn(tests, '.test.ts'))

function filesIn(folder: string, ending: string): readonly string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .map((file) => `${folder}/${file}`)
    .filter((file) => file.endsWith(ending))
    .filter((file) => !EXCLUDED_PATHS.some((beginning) => file.startsWith(beginning)))
    .toSorted()
}

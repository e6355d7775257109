/**
 * Loads a release's own code into this process, so that it can run on the current test models and
 * on virtual time.
 */
import type { runController } from '../../src/controller/run.ts'
import type { DEFAULTS } from '../../src/payload/options.ts'
import type { runPayload } from '../../src/payload/run.ts'
import type { settingsFor } from '../support/controller/harness.ts'
import { loadProgram, type Program } from './behavior/program.ts'
import { importBundle } from './import-bundle.ts'
import { hasLifecycle } from './recordings.ts'
import { pathIn } from './release-paths.ts'

export interface ReleaseCode {
  readonly runController: typeof runController
  readonly settingsFor: typeof settingsFor
  readonly runPayload: typeof runPayload
  readonly payloadDefaults: typeof DEFAULTS
  /** Fails in releases without `hasLifecycle`. */
  readonly runCommand: Program['runCommand']
}

const entryOf = (release: string): string => `
export { runController } from './src/controller/run.ts'
export { settingsFor } from '${pathIn(release, 'harness')}'
export { runPayload } from './src/payload/run.ts'
export { DEFAULTS as payloadDefaults } from './src/payload/options.ts'
`

/** @param release a folder from `buildRelease` */
export async function loadRelease(release: string, commit: string): Promise<ReleaseCode> {
  const program = hasLifecycle(commit) ? await loadProgram(release) : undefined
  return {
    ...(await importBundle<Omit<ReleaseCode, 'runCommand'>>(release, entryOf(release))),
    runCommand: (process, line, stdin) =>
      program?.runCommand(process, line, stdin) ??
      Promise.reject(new Error(`the commands of ${commit} cannot run on virtual time`)),
  }
}

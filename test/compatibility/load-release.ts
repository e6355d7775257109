/**
 * Loads a release's own code into this process, so that it can run on the current test models and
 * on virtual time.
 */
import type { rollback } from '../../src/commands/rollback/run.ts'
import type { readRollbackFlags } from '../../src/commands/rollback/flags.ts'
import type { runController } from '../../src/controller/run.ts'
import type { DEFAULTS } from '../../src/payload/options.ts'
import type { runPayload } from '../../src/payload/run.ts'
import type { lineOf } from '../support/cli/line.ts'
import type { settingsFor } from '../support/controller/harness.ts'
import { importBundle } from './import-bundle.ts'
import { pathIn } from './release-paths.ts'

export interface ReleaseCode {
  readonly runController: typeof runController
  readonly settingsFor: typeof settingsFor
  readonly runPayload: typeof runPayload
  readonly payloadDefaults: typeof DEFAULTS
  /** Missing in releases without `drover rollback`. */
  readonly rollbackCommand?: {
    readonly lineOf: typeof lineOf
    readonly readRollbackFlags: typeof readRollbackFlags
    readonly rollback: typeof rollback
  }
}

const rollbackCommandOf = (release: string): string => `
import { lineOf } from './test/support/cli/line.ts'
import { readRollbackFlags } from '${pathIn(release, 'rollbackFlags')}'
import { rollback } from '${pathIn(release, 'rollback')}'
export const rollbackCommand = { lineOf, readRollbackFlags, rollback }
`

const entryOf = (release: string): string => `
export { runController } from './src/controller/run.ts'
export { settingsFor } from '${pathIn(release, 'harness')}'
export { runPayload } from './src/payload/run.ts'
export { DEFAULTS as payloadDefaults } from './src/payload/options.ts'
${pathIn(release, 'rollback') === undefined ? '' : rollbackCommandOf(release)}
`

/** @param release a folder from `buildRelease` */
export const loadRelease = (release: string): Promise<ReleaseCode> =>
  importBundle(release, entryOf(release))

/** Finds the files that have moved between releases. */

import { existsSync } from 'node:fs'
import { join } from 'node:path'

/** The newest place comes first. */
const PLACES = {
  harness: ['./test/support/controller/harness.ts', './test/controller/harness.ts'],
  commands: ['./src/commands/all-commands.ts', './src/cli/commands.ts'],
}

/** Undefined if the release does not have the file. */
export const pathIn = (release: string, file: keyof typeof PLACES): string | undefined =>
  PLACES[file].find((path) => existsSync(join(release, path)))

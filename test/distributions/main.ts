/** `npm run test:distributions [-- SCENARIO… | -- --bench]` */
import { basename } from 'node:path'
import { messageOf } from '../../src/base/errors.ts'
import { runIsolated, runNodeIsolated, say, type Suite } from '../nodes/isolated-jest.ts'
import { FOLDER_VARIABLE } from '../nodes/layout.ts'
import { compareModes } from './bench/compare-modes.ts'
import { prepareDistributions } from './prepare.ts'
import { findReleases, type RealReleases } from './releases.ts'

const PROGRAMS = ['kubectl', 'mmdebstrap', 'zstd']

function suiteOf({ k3s, rke2 }: RealReleases): Suite {
  return {
    project: 'distributions',
    programs: PROGRAMS,
    prepare(paths, files) {
      if (files.length === 0)
        throw new Error('No scenario has that name. Each is a file in test/distributions.')
      // A scenario's name begins with its distribution.
      const needed = [...Object.values(k3s), ...Object.values(rke2)].filter(({ distribution }) =>
        files.some((file) => basename(file).startsWith(distribution)),
      )
      say(`releases: ${needed.map(({ version }) => version).join(', ')}`)
      return prepareDistributions(paths, needed, say)
    },
  }
}

/** Starts this program again in the namespaces, where it measures. */
function bench({ rke2: { previousMinor, newest } }: RealReleases): Promise<number> {
  if (process.env[FOLDER_VARIABLE] !== undefined) return compareModes(previousMinor, newest)
  return runNodeIsolated(
    PROGRAMS,
    (paths) => prepareDistributions(paths, [previousMinor, newest], say),
    process.argv.slice(1),
  )
}

try {
  const args = process.argv.slice(2)
  const releases = findReleases()
  process.exit(
    await (args[0] === '--bench' ? bench(releases) : runIsolated(suiteOf(releases), args)),
  )
} catch (error) {
  say(messageOf(error))
  process.exit(1)
}

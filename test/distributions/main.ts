/** `npm run test:distributions [-- SCENARIO…]` */
import { basename } from 'node:path'
import { messageOf } from '../../src/base/errors.ts'
import { runIsolated, say, type Suite } from '../nodes/isolated-jest.ts'
import { prepareDistributions } from './prepare.ts'
import { findReleases, type RealReleases } from './releases.ts'

function suiteOf({ k3s, rke2 }: RealReleases): Suite {
  return {
    project: 'distributions',
    programs: ['kubectl', 'mmdebstrap', 'zstd'],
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

try {
  process.exit(await runIsolated(suiteOf(findReleases()), process.argv.slice(2)))
} catch (error) {
  say(messageOf(error))
  process.exit(1)
}

/**
 * `npm run test:distributions -- [SCENARIO… | --bench[-speed … | -install | -applications …]]`
 *
 * Each scenario boots Debian machines with systemd, in namespaces that have no route out, and
 * drives them with the command from the npm package. DROVER_TEST_FROM_GIT=1 installs that command
 * from a Git URL instead. Drover's images are assembled with the local Node.js, not from the
 * Dockerfiles.
 */
import { basename } from 'node:path'
import { messageOf } from '../../../src/base/errors.ts'
import { runIsolated, runNodeIsolated, say, type Suite } from '../nodes/isolated-jest.ts'
import { FOLDER_VARIABLE, type Layout } from '../nodes/layout.ts'
import { compareTraffic, parseTrafficRuns } from './bench/applications.ts'
import { compareModes } from './bench/compare-modes.ts'
import { measureInstallation } from './bench/install.ts'
import { compareSpeed, parseSpeedRuns } from './bench/speed.ts'
import { missingSucFiles, SUC_IMAGE_ARCHIVE } from './bench/suc.ts'
import { bootstrapDebian, RPM_PACKAGES } from './debian.ts'
import { addSavedImages } from './image-store.ts'
import { prepareDistributions } from './prepare.ts'
import {
  findReleases,
  patchStepOf,
  type RealRelease,
  type RealReleases,
  releasesUsedBy,
} from './releases.ts'

const PROGRAMS = ['kubectl', 'mmdebstrap', 'zstd']

async function prepareWithSuc(paths: Layout, needed: readonly RealRelease[]): Promise<void> {
  await prepareDistributions(paths, needed, say)
  if (missingSucFiles().length === 0) addSavedImages(paths.registry, SUC_IMAGE_ARCHIVE)
}

function suiteOf(releases: RealReleases): Suite {
  return {
    project: 'distributions',
    programs: PROGRAMS,
    prepare(paths, files) {
      if (files.length === 0)
        throw new Error('No scenario has that name. Each is a file in test/e2e/distributions.')
      const used = files.flatMap((file) => releasesUsedBy(file, releases))
      const needed = [...new Map(used.map((release) => [release.version, release])).values()]
      say(`releases: ${needed.map(({ version }) => version).join(', ')}`)
      if (files.some((file) => basename(file).includes('-rpm'))) bootstrapDebian(RPM_PACKAGES, say)
      return prepareWithSuc(paths, needed)
    },
  }
}

/** Starts this program again in the namespaces, where it measures. */
function bench(needed: readonly RealRelease[], measure: () => Promise<number>): Promise<number> {
  if (process.env[FOLDER_VARIABLE] !== undefined) return measure()
  return runNodeIsolated(PROGRAMS, (paths) => prepareWithSuc(paths, needed), process.argv.slice(1))
}

function run(releases: RealReleases, args: readonly string[]): Promise<number> {
  const { rke2 } = releases
  if (args[0] === '--bench')
    return bench([rke2.previousMinor, rke2.newest], () =>
      compareModes(rke2.previousMinor, rke2.newest),
    )
  if (args[0] === '--bench-speed') {
    const controllers = parseSpeedRuns(args.slice(1))
    return bench([rke2.previousPatch, rke2.newest], () => compareSpeed(rke2, controllers))
  }
  if (args[0] === '--bench-install')
    return bench([rke2.newest], () => measureInstallation(rke2.newest))
  if (args[0] === '--bench-applications') {
    const runs = parseTrafficRuns(args.slice(1))
    const patches = patchStepOf(releases[runs.distribution], runs.minor)
    return bench([patches.previousPatch, patches.newest], () => compareTraffic(patches, runs))
  }
  return runIsolated(suiteOf(releases), args)
}

try {
  process.exit(await run(findReleases(), process.argv.slice(2)))
} catch (error) {
  say(messageOf(error))
  process.exit(1)
}

/**
 * `npm run record-release -- COMMIT`: builds a released commit and records what later code has to
 * stay compatible with.
 *
 * The recordings omit RBAC rules, most defaults, the syntax of values, and JSON keys that their
 * short rollout does not always produce. They also omit the boot unit and the files that `drover
 * rollback` leaves on a machine. An installation's bundle is a placeholder.
 */
import { copyFileSync, existsSync } from 'node:fs'
import { join, relative } from 'node:path'
import { messageOf } from '../../src/base/errors.ts'
import { root } from '../support/root.ts'
import { recordBehavior } from './behavior/record.ts'
import { buildRelease, resolveCommit } from './build-release.ts'
import { hasLifecycle, RELEASES } from './recordings.ts'
import { recordStored } from './stored/record.ts'
import { recordSurface } from './surface/record.ts'
import { KINDS, writeSurface } from './surface/surface.ts'

async function record(commit: string): Promise<void> {
  const release = await buildRelease(commit)
  const hash = await resolveCommit(commit)
  const folder = join(RELEASES, hash.slice(0, 7))
  const surface = await recordSurface(release)
  writeSurface(folder, surface)
  await recordStored(release, folder)
  if (hasLifecycle(hash.slice(0, 7))) await recordBehavior(release, folder)
  const values = join(release, 'charts/drover/values.yaml')
  if (existsSync(values)) copyFileSync(values, join(folder, 'values.yaml'))
  const counts = KINDS.map((kind) => `  ${kind}: ${surface[kind].length}\n`)
  process.stdout.write(`Recorded ${commit} in ${relative(root, folder)}\n${counts.join('')}`)
}

const [commit, ...extra] = process.argv.slice(2)
if (commit === undefined || commit.startsWith('-') || extra.length > 0) {
  process.stderr.write(
    'Expected exactly one commit or tag. Usage: npm run record-release -- COMMIT\n',
  )
  process.exit(2)
}
await record(commit).catch((error: unknown) => {
  process.stderr.write(`Cannot record the release: ${messageOf(error)}\n`)
  process.exitCode = 1
})

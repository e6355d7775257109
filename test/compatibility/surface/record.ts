/** Extracts the surface of a build. Releases and the current code go through the same steps. */
import { setMaxListeners } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createCli } from './cli.ts'
import { recordCommands } from './commands.ts'
import { exitCodesWithoutCluster } from './exit-codes.ts'
import { recordNames } from './names.ts'
import { recordRollout } from './rollout.ts'
import { recordSchemas } from './schemas.ts'
import { recordSettings } from './settings.ts'
import { merge, type Surface } from './surface.ts'

/**
 * @param release a folder with the project's files and its `dist/main.js`
 * @param earlier entries to try in addition to those that the build documents, so that a hidden
 *   deprecated flag still counts
 */
export async function recordSurface(
  release: string,
  earlier: Surface = merge([]),
): Promise<Surface> {
  const scratch = mkdtempSync(join(tmpdir(), 'drover-surface-'))
  const cleanup = new AbortController()
  setMaxListeners(0, cleanup.signal)
  try {
    const cli = createCli(release, scratch, cleanup.signal)
    const fromFiles = [
      recordSchemas(release, earlier),
      recordNames(release, earlier),
      npmScripts(release),
    ]
    const fromRuns = await Promise.all([
      recordRollout(cli, earlier),
      recordCommands(cli, earlier),
      recordSettings(cli, earlier),
      exitCodesWithoutCluster(cli).then((entries) => ({ 'exit code': entries })),
    ])
    return merge([...fromFiles, ...fromRuns])
  } finally {
    cleanup.abort()
    rmSync(scratch, { recursive: true, force: true })
  }
}

function npmScripts(release: string): Pick<Surface, 'npm script'> {
  const { scripts } = JSON.parse(readFileSync(join(release, 'package.json'), 'utf8')) as {
    scripts: object
  }
  return { 'npm script': Object.keys(scripts) }
}

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { type Manifest, parseManifests } from '../../support/manifests/objects.ts'

const run = promisify(execFile)

/** Runs helm and returns its output. Throws with what it says when it fails. */
export async function helm(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  const { stdout } = await run('helm', args, { env: { ...process.env, ...env }, timeout: 120_000 })
  return stdout
}

/** The objects of the chart with these values, as `--set` takes them. Hooks are left out. */
export async function objectsWith(
  values: readonly string[],
  ...flags: readonly string[]
): Promise<readonly Manifest[]> {
  const set = values.flatMap((value) => ['--set-json', value])
  const text = await helm([
    'template',
    'drover',
    'charts/drover',
    '--include-crds',
    '--no-hooks',
    ...set,
    ...flags,
  ])
  return parseManifests(text, 'helm template').filter((object) => object !== null)
}

/** `npm run test:published -- rke2|k3s [VERSION|CHANNEL …]` */
import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { messageOf } from '../../../src/base/errors.ts'
import { descriptionOf } from '../../../tools/install-files.ts'
import { cacheFolder } from '../../support/cache.ts'
import { root } from '../../support/root.ts'
import { say } from '../nodes/isolated-jest.ts'
import { missing } from '../nodes/needs.ts'
import { testPublished } from './run.ts'
import { sourcesOf } from './sources.ts'

/** Includes those of the scenarios, so that nobody downloads gigabytes in vain. */
const PROGRAMS = ['curl', 'skopeo', 'kubectl', 'mmdebstrap', 'zstd']

function runScenarios(files: readonly string[], env: Readonly<Record<string, string>>): boolean {
  const { status } = spawnSync('npm', ['run', 'test:distributions', '--', ...files], {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, ...env },
  })
  return status === 0
}

try {
  const [distribution, ...names] = process.argv.slice(2)
  if (distribution !== 'rke2' && distribution !== 'k3s')
    throw new Error('usage: npm run test:published -- rke2|k3s [VERSION|CHANNEL ...]')
  const lacking = missing(PROGRAMS)
  if (lacking.length > 0) throw new Error(`These tests need ${lacking.join('; ')}.`)
  await testPublished(distribution, names, {
    sources: sourcesOf(distribution, process.env),
    cache: resolve(cacheFolder(), 'published'),
    nodeImage: descriptionOf(root).baseImage,
    say,
    runScenarios,
  })
} catch (error) {
  say(messageOf(error))
  process.exit(1)
}

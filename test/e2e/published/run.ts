/**
 * Downloads published releases, and runs a short set of scenarios for each.
 *
 * The first release of a minor version has no patch before it, and is refused. `latest` then tests
 * the minor version before.
 */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Distribution } from '../../../src/api/releases/version.ts'
import { RELEASES_VARIABLE } from '../distributions/releases.ts'
import { downloadNodeImage, downloadRelease, type Downloads } from './download.ts'
import { findUpgrade, type Upgrade } from './upgrades.ts'

export interface Run extends Downloads {
  /** The default of `drover install`. */
  readonly nodeImage: string
  /** Runs test:distributions, and returns whether it has passed. */
  readonly runScenarios: (
    files: readonly string[],
    env: Readonly<Record<string, string>>,
  ) => boolean
}

const SCENARIOS: Readonly<Record<Distribution, readonly string[]>> = {
  k3s: ['k3s-applications.test.ts', 'k3s-install.test.ts'],
  rke2: ['rke2-charts.test.ts', 'rke2-install.test.ts'],
}

/** @throws if a download or a scenario fails */
export async function testPublished(
  distribution: Distribution,
  names: readonly string[],
  run: Run,
): Promise<void> {
  // Two channels often have the same release.
  const upgrades = new Map<string, Upgrade>()
  for (const name of names.length > 0 ? names : ['stable']) {
    const upgrade = await findUpgrade(distribution, name, run)
    run.say(`${name}: from ${upgrade.from.text} to ${upgrade.to.text}`)
    upgrades.set(upgrade.to.text, upgrade)
  }
  const failed: string[] = []
  for (const [version, upgrade] of upgrades) {
    if (!(await testUpgrade(upgrade, run))) failed.push(version)
  }
  if (failed.length > 0) throw new Error(`The scenarios failed for ${failed.join(', ')}.`)
}

async function testUpgrade({ from, to }: Upgrade, run: Run): Promise<boolean> {
  const links = {
    [from.text]: await downloadRelease(from, run),
    [to.text]: await downloadRelease(to, run),
    node: await downloadNodeImage(run.nodeImage, run),
  }
  // The scenarios take the newest release that they find, and the cache may have newer ones.
  const folder = mkdtempSync(join(tmpdir(), 'drover-published-'))
  try {
    for (const [name, target] of Object.entries(links)) symlinkSync(target, join(folder, name))
    const env = { [RELEASES_VARIABLE]: folder, DROVER_TEST_ADD_ONS: 'default' }
    return run.runScenarios(SCENARIOS[to.distribution], env)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

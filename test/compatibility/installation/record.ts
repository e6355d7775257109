/**
 * Records a cluster in which a release has installed itself. An operator has changed the
 * installation, and the first of two agents is being upgraded from the release's bundle.
 */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createWorld } from '../../support/controller/harness.ts'
import { agents, type Story, storyOf } from '../../support/controller/story-kit.ts'
import type { ReleaseCode } from '../load-release.ts'
import { TWO_AGENTS, untilUpgrading } from '../stored/phases.ts'
import { INSTALLED_RESOURCES, takeSnapshot, writeSnapshot } from '../stored/snapshot.ts'
import { nothingObserved } from '../stored/surroundings.ts'
import { MIRROR, NAMESPACE, runCommand, runInstalledPods } from './cluster.ts'

const FLAGS = [`--base-image=${MIRROR}`, '--image-pull-secret=mirror', '--with=kured,any-node']

export async function recordInstallation(
  release: string,
  code: ReleaseCode,
  file: string,
): Promise<void> {
  const observed = nothingObserved()
  const s = storyOf(await createWorld({ cluster: TWO_AGENTS }))
  try {
    runInstalledPods(s, code, observed)
    await installWithPlaceholder(s, release)
    await s.patch(`/api/v1/namespaces/${NAMESPACE}/configmaps/default-controller-env`, {
      data: { SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '7' },
    })
    await s.patch(`/apis/apps/v1/namespaces/${NAMESPACE}/deployments/drover`, {
      spec: { replicas: 3 },
    })
    await s.apply(agents())
    await untilUpgrading(s, observed)
    writeSnapshot(file, takeSnapshot(s.sandbox, observed, INSTALLED_RESOURCES))
  } finally {
    await s.stop()
  }
}

/** The real bundle would add a megabyte to the recording, and no later release reads it. */
async function installWithPlaceholder(s: Story, release: string): Promise<void> {
  const copy = mkdtempSync(join(tmpdir(), 'drover-release-'))
  try {
    for (const name of ['dist', 'package.json'])
      cpSync(join(release, name), join(copy, name), { recursive: true })
    writeFileSync(join(copy, 'dist/bundle.br'), 'placeholder')
    await runCommand(s, copy, ['install', ...FLAGS])
  } finally {
    rmSync(copy, { recursive: true, force: true })
  }
}

/**
 * Records what a release stores: its objects in each phase of a rollout, and the files that its
 * payload leaves on a machine.
 */
import { rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Write } from '../../../src/sandbox/server/types.ts'
import { CONTROLLER, createWorld, type World } from '../../support/controller/harness.ts'
import { agents, storyOf } from '../../support/controller/story-kit.ts'
import { recordInstallation } from '../installation/record.ts'
import { GOOD_UPGRADES, RESTARTS, UPGRADES } from '../journals/machines.ts'
import { recordJournals } from '../journals/record.ts'
import { keysOf } from '../keys.ts'
import { loadRelease, type ReleaseCode } from '../load-release.ts'
import { hasLifecycle, hasOperations, writeLines } from '../recordings.ts'
import { lifecycleOf } from './lifecycle.ts'
import { operationsOf } from './operations.ts'
import { type Phase, phasesOf, TWO_AGENTS } from './phases.ts'
import {
  type Snapshot,
  STORED_ANNOTATIONS,
  type StoredAnnotation,
  takeSnapshot,
  writeSnapshot,
} from './snapshot.ts'
import { installUpgradeImage, nothingObserved, outsideFor } from './surroundings.ts'

/**
 * Writes `stored/` and the `.jsonl` files beside it. The same release, phases and sandbox always
 * give the same files.
 * @param release a folder from `buildRelease`
 * @param into the release's folder under releases/, named after its commit
 */
export async function recordStored(release: string, into: string): Promise<void> {
  const commit = basename(into)
  const code = await loadRelease(release, commit)
  const annotations = new Map<string, StoredAnnotation>()
  rmSync(join(into, 'stored'), { recursive: true, force: true })
  for (const [name, phase] of [
    ...phasesOf(commit),
    ...lifecycleOf(commit),
    ...operationsOf(commit),
  ]) {
    const { snapshot, history } = await runUntil(phase, code).catch((cause: unknown) => {
      throw new Error(`release ${commit} did not reach the phase ${name}`, { cause })
    })
    writeSnapshot(join(into, 'stored', `${name}.jsonl`), snapshot)
    // Some keys exist only between two phases. One annotation is kept for each set of keys.
    for (const written of history.flatMap(annotationsOf))
      annotations.set(keysOf(written.text).toSorted().join(), written)
  }
  writeLines(join(into, 'annotations.jsonl'), [...annotations.values()])
  await recordJournals(code, 'upgrade', Object.keys(UPGRADES), join(into, 'journals.jsonl'))
  if (hasOperations(commit)) {
    await recordJournals(code, 'prepare', GOOD_UPGRADES, join(into, 'preparations.jsonl'))
    await recordJournals(code, 'restart', Object.keys(RESTARTS), join(into, 'restarts.jsonl'))
  }
  if (hasLifecycle(commit))
    await recordInstallation(release, code, join(into, 'installation.jsonl'))
}

async function runUntil(
  phase: Phase,
  code: ReleaseCode,
): Promise<{ snapshot: Snapshot; history: readonly Write[] }> {
  const observed = nothingObserved()
  const world = await createWorld({
    cluster: phase.cluster ?? TWO_AGENTS,
    outside: outsideFor(observed),
  })
  const { sandbox } = world
  const controller: World['controller'] = (name = 'release-1') =>
    sandbox.spawn(
      (process, signal) => code.runController(process, code.settingsFor(phase.env), signal),
      { name, user: CONTROLLER },
    )
  const s = storyOf({ ...world, controller })
  try {
    installUpgradeImage(sandbox, observed)
    await phase.before?.(s, observed)
    await s.begin('release-1')
    if (phase.policy !== undefined) {
      const metadata = { name: 'default', namespace: 'system-upgrade' }
      await s.apply({
        apiVersion: 'drover.io/v1alpha1',
        kind: 'RolloutPolicy',
        metadata,
        spec: phase.policy,
      })
    }
    if (!phase.withoutPlan) await s.apply(agents(phase.plan))
    await phase.reach(s, observed, code)
    return { snapshot: takeSnapshot(sandbox, observed), history: sandbox.history }
  } finally {
    s.crash()
    await world.stop()
  }
}

function annotationsOf({ user, after }: Write): readonly StoredAnnotation[] {
  if (user !== CONTROLLER || (after?.kind !== 'Node' && after?.kind !== 'Plan')) return []
  const { uid, annotations = {} } = after.metadata
  return Object.entries(STORED_ANNOTATIONS).flatMap(([kind, name]) => {
    const text = annotations[name]
    return text === undefined ? [] : { kind: kind as StoredAnnotation['kind'], uid, text }
  })
}

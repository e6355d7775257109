/**
 * The current controller takes over a rollout from the objects that a release stored, in each
 * phase.
 */
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import * as names from '../../src/api/names.ts'
import type { Plan } from '../../src/api/plan/plan.ts'
import * as workloadNames from '../../src/api/policy/workloads.ts'
import { parseAttemptMark } from '../../src/api/state/attempt.ts'
import { storedHistoryOf } from '../../src/api/state/history.ts'
import { parsePlanState } from '../../src/api/state/plan-state.ts'
import { parseRecord } from '../../src/api/state/record.ts'
import { restartRequestOf } from '../../src/api/state/restart.ts'
import { leaseAnnotations } from '../../src/controller/setup/published-settings.ts'
import { settingsFor } from '../support/controller/harness.ts'
import { NEW, type Story, storyOf } from '../support/controller/story.ts'
import { PROTECT } from '../support/controller/supervision-kit.ts'
import { oneIn, sampleInQuickTests } from '../support/tiers.ts'
import { HOUR, MINUTE } from '../support/time.ts'
import { type Reader, unreadKeys } from './keys.ts'
import { hasOperations, readLines, recordedReleases } from './recordings.ts'
import { lifecycleOf } from './stored/lifecycle.ts'
import { operationsOf } from './stored/operations.ts'
import { type Phase, phasesOf, PLAN } from './stored/phases.ts'
import { restore } from './stored/restore.ts'
import {
  readSnapshot,
  type Snapshot,
  STORED_ANNOTATIONS,
  type StoredAnnotation,
} from './stored/snapshot.ts'
import type { Observed } from './stored/surroundings.ts'

/** Stored keys that are no longer read, and why. */
const DROPPED: Readonly<Record<string, string>> = {
  'work.labels':
    'Security: a kubelet can write its own record, so labels from there would let a node label itself.',
}

const planWith = ({ kind, uid }: StoredAnnotation, text: string) =>
  ({
    metadata: { uid, annotations: { [STORED_ANNOTATIONS[kind]]: text } },
    spec: { upgrade: { image: 'drover.invalid/restart' } },
  }) as Plan

function readerOf(stored: StoredAnnotation): Reader {
  const readers: Record<StoredAnnotation['kind'], Reader> = {
    Node(text) {
      const parsed = parseRecord(text, stored.uid)
      return parsed?.is === 'Ok' ? parsed.record : undefined
    },
    Plan(text) {
      const parsed = parsePlanState(text)
      return parsed.is === 'Ok' ? parsed.value : undefined
    },
    History(text) {
      const parsed = storedHistoryOf(planWith(stored, text))
      return parsed.is === 'Ok' ? parsed.history : undefined
    },
    Restart: (text) => restartRequestOf(planWith(stored, text)),
  }
  return readers[stored.kind]
}

describe.each(recordedReleases())('objects that $commit stored', ({ commit, folder }) => {
  const snapshotOf = (name: string) => readSnapshot(join(folder, 'stored', `${name}.jsonl`))
  const phases = phasesOf(commit).map(([name, phase]) => ({
    name,
    phase,
    snapshot: snapshotOf(name),
  }))
  const metadata = [...phasesOf(commit), ...lifecycleOf(commit), ...operationsOf(commit)].flatMap(
    ([name]) => snapshotOf(name).objects.map((object) => object.metadata),
  )
  const kinds = hasOperations(commit) ? Object.keys(STORED_ANNOTATIONS) : ['Node', 'Plan']

  test.each(kinds)('every key in the annotation of a %s is read', (kind) => {
    const annotations = readLines<StoredAnnotation>(join(folder, 'annotations.jsonl')).filter(
      (stored) => stored.kind === kind,
    )
    const unread = new Set(
      annotations.flatMap((stored) => unreadKeys(stored.text, readerOf(stored))),
    )
    expect(annotations.length).toBeGreaterThan(0)
    expect([...unread].filter((key) => !(key in DROPPED))).toEqual([])
  })

  test('every label and annotation of drover.io keeps its name', () => {
    const stored = metadata.flatMap(({ labels, annotations }) =>
      Object.keys({ ...labels, ...annotations }),
    )
    const ours = [...new Set(stored)].filter((name) => name.includes('drover.io/'))
    const onLease = leaseAnnotations(settingsFor(PROTECT), 'leader')
    const known: readonly unknown[] = [
      ...Object.values(names),
      ...Object.values(workloadNames),
      ...Object.keys(onLease),
    ]
    expect(ours).toContain(names.ANNOTATION_RECORD)
    expect(ours.filter((name) => !known.includes(name))).toEqual([])
  })

  test('the attempt of every Job is read', () => {
    const marks = metadata.flatMap(
      ({ annotations }) => annotations?.[names.ANNOTATION_ATTEMPT] ?? [],
    )
    expect(marks.length).toBeGreaterThan(0)
    expect(marks.filter((mark) => parseAttemptMark(mark) === undefined)).toEqual([])
  })

  test.each(sampleInQuickTests(phases, oneIn(10)))(
    '$name: the rollout finishes, no node is upgraded twice, and no cordon is left',
    async ({ phase, snapshot }) => {
      const observed = structuredClone(snapshot.observed)
      const s = storyOf(await restore(snapshot, observed))
      try {
        await s.begin('current', phase.env)
        if (phase.unblock !== undefined) {
          await expectToWait(s, snapshot, observed)
          await phase.unblock(s)
        }
        await s.until(
          'the Plan is complete',
          () => s.complete(PLAN) && selectedNodes(s).every((node) => versionOf(s, node) === NEW),
          HOUR,
        )
        await s.wait(MINUTE)
        expectFinished(s, phase, observed)
      } finally {
        await s.stop()
      }
    },
  )
})

const versionOf = (s: Story, node: string) => s.node(node).status.nodeInfo.kubeletVersion

/** A phase upgrades the agents of its cluster, or the servers if there are no agents. */
function selectedNodes(s: Story): string[] {
  const machines = [...s.sandbox.machines.values()]
  const agents = machines.filter(({ spec }) => spec.role === 'agent')
  return (agents.length > 0 ? agents : machines).map(({ name }) => name)
}

async function expectToWait(s: Story, snapshot: Snapshot, observed: Observed): Promise<void> {
  await s.wait(2 * MINUTE)
  expect(observed.upgradeJobs).toEqual(snapshot.observed.upgradeJobs)
  expect(s.complete(PLAN)).toBe(false)
}

function expectFinished(s: Story, phase: Phase, { upgradeJobs, notified }: Observed): void {
  const selected = selectedNodes(s)
  expect(selected.length).toBeGreaterThan(0)
  expect([s.complete(PLAN), s.applying()]).toEqual([true, []])
  for (const node of s.sandbox.machines.keys()) {
    const { labels, annotations = {} } = s.node(node).metadata
    expect({
      node,
      jobs: upgradeJobs[node]?.length ?? 0,
      hash: s.label(node),
      cordoned: s.cordoned(node),
      leftovers: Object.keys({ ...labels, ...annotations }).filter((name) =>
        name.startsWith('drover.io/'),
      ),
    }).toEqual({
      node,
      jobs: selected.includes(node) ? (phase.jobs?.[node] ?? 1) : 0,
      hash: selected.includes(node) ? s.hash() : undefined,
      cordoned: false,
      leftovers: [],
    })
  }
  const kuredLocks = s.sandbox.server
    .peekAll('daemonsets')
    .flatMap(({ metadata }) => metadata.annotations?.[names.ANNOTATION_KURED] ?? [])
  expect(kuredLocks).toEqual([])
  expect(notified).toEqual([...new Set(notified)])
}

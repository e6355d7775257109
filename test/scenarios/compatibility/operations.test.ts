/** The current code continues a release's paths, restarts, protected drains and records. */
import { join } from 'node:path'
import { afterEach, beforeAll, describe, expect, test } from '@jest/globals'
import type { PlanHistory } from '../../../src/api/state/history.ts'
import { podReady } from '../../../src/kube/objects/pod-disruption-budget.ts'
import type { Pod } from '../../../src/kube/objects/types.ts'
import { NEW, OLD, type Story, storyOf } from '../../support/controller/story.ts'
import { machine, programsOn } from '../../support/controller/supervision-kit.ts'
import { root } from '../../support/root.ts'
import { MINUTE, SECOND } from '../../support/time.ts'
import { loadProgram, type Program } from '../../compatibility/behavior/program.ts'
import { hasOperations, recordedReleases } from '../../compatibility/recordings.ts'
import { untilAllRun } from '../../compatibility/stored/lifecycle.ts'
import {
  aheadPods,
  detachedPods,
  OPERATIONS,
  UPGRADE_PLANS,
} from '../../compatibility/stored/operations.ts'
import { expectInService, installedOn } from '../../compatibility/stored/outcome.ts'
import { restore } from '../../compatibility/stored/restore.ts'
import { runOrThrow } from '../../compatibility/stored/run-command.ts'
import { readSnapshot, STORED_ANNOTATIONS } from '../../compatibility/stored/snapshot.ts'
import { PREVIOUS_MINOR as STEP } from '../../compatibility/stored/surroundings.ts'

const NODES = ['server-1', 'agent-1']
const RESTART_PLAN = 'drover-restart'
const ONE_JOB_FOR_EACH_AGENT = { 'server-1': 0, 'agent-1': 1, 'agent-2': 1 }

const installed = (s: Story) => NODES.map((node) => installedOn(s, node))
const restarts = (s: Story) =>
  NODES.map((node) => machine(s, node).timeline.filter(({ what }) => what === 'serviceDown').length)

function recordsOf({ sandbox }: Story, plan: string): PlanHistory['rollouts'] {
  const annotations = sandbox.server.peek('plans', plan, 'system-upgrade')?.metadata.annotations
  return JSON.parse(annotations?.[STORED_ANNOTATIONS.History] ?? '').rollouts
}

let current: Program
const started: Story[] = []

beforeAll(async () => {
  current = await loadProgram(root)
})

afterEach(async () => {
  for (const s of started.splice(0)) await s.stop()
})

const releases = recordedReleases().filter(({ commit }) => hasOperations(commit))

describe.each(releases)('a cluster that $commit left', ({ folder }) => {
  async function open(name: keyof typeof OPERATIONS) {
    const snapshot = readSnapshot(join(folder, 'stored', `${name}.jsonl`))
    const s = storyOf(await restore(snapshot, snapshot.observed))
    started.push(s)
    const takeOver = () => s.begin('current', OPERATIONS[name].env)
    return { s, observed: snapshot.observed, takeOver }
  }

  test.each([
    ['path-first-step', [STEP, NEW]],
    ['path-last-step', [NEW]],
    ['policy-step', [STEP, NEW]],
  ] as const)('%s: each node takes each step once, as one request', async (name, onAgent) => {
    const { s, observed, takeOver } = await open(name)
    const request = { id: recordsOf(s, 'server-plan')[0]?.id, target: NEW }
    await takeOver()

    await untilAllRun(s, NEW)

    expect(installed(s)).toEqual([[NEW], onAgent])
    expectInService(s, observed, NEW, { 'server-1': 2, 'agent-1': 2 })
    for (const plan of UPGRADE_PLANS)
      expect(recordsOf(s, plan)).toMatchObject(
        [STEP, NEW].map((target) => ({ target, outcome: 'Complete', request })),
      )
  })

  test.each([
    ['path-aborted-in-a-step', ['agent-plan']],
    ['path-aborted-between-steps', UPGRADE_PLANS],
    ['policy-step-aborted', UPGRADE_PLANS],
  ] as const)('%s: the next step waits for an operator', async (name, aborted) => {
    const { s, observed, takeOver } = await open(name)
    await takeOver()
    await s.wait(10 * MINUTE)
    expectInService(s, observed, STEP, { 'server-1': 1, 'agent-1': 1 })

    await runOrThrow(s, current, `resume ${aborted.join(' ')} --yes`)
    await untilAllRun(s, NEW)

    expectInService(s, observed, NEW, { 'server-1': 2, 'agent-1': 2 })
  })

  test.each([
    ['restart-in-progress', undefined, 1],
    ['restart-aborted', 'resume', 1],
    ['restart-failed', 'retry', 2],
  ] as const)('%s: only the agent is still restarted', async (name, command, jobs) => {
    const { s, observed, takeOver } = await open(name)
    const id = recordsOf(s, RESTART_PLAN)[0]?.id
    const isComplete = () => s.complete(RESTART_PLAN)
    await takeOver()
    if (command !== undefined) {
      await s.wait(3 * MINUTE)
      expect([restarts(s), isComplete()]).toEqual([[0, 0], false])
      await runOrThrow(s, current, `${command} ${RESTART_PLAN} --yes`)
    }

    await s.until('the restart is done', isComplete)
    await s.wait(10 * SECOND)

    expect(restarts(s)).toEqual([0, 1])
    expectInService(s, observed, OLD, { 'server-1': 1, 'agent-1': jobs })
    expect(recordsOf(s, RESTART_PLAN)).toMatchObject([{ id, kind: 'Restart', outcome: 'Complete' }])
  })

  test('a detached pod serves until its replacement is Ready, and is then removed', async () => {
    const { s, observed, takeOver } = await open('pod-detached')
    const pods = () => s.sandbox.server.peekAll('pods', 'default') as unknown as Pod[]
    const [detached] = detachedPods(s)
    const isOld = ({ metadata }: Pod) => metadata?.uid === detached?.metadata?.uid
    // The restored container starts again.
    await s.wait(10 * SECOND)
    await takeOver()
    expect(detachedPods(s).map(isOld)).toEqual([true])

    await s.until('it is evicted', () =>
      pods().every((pod) => !isOld(pod) || pod.metadata?.deletionTimestamp !== undefined),
    )
    expect(
      pods()
        .filter((pod) => !isOld(pod))
        .map(podReady),
    ).toEqual([true])
    await untilAllRun(s, NEW)
    // The record names the Deployment until a later read has shown that the pod is gone.
    await s.wait(3 * MINUTE)

    expect([pods().length, detachedPods(s)]).toEqual([1, []])
    expectInService(s, observed, NEW, ONE_JOB_FOR_EACH_AGENT)
  })

  test('a prepared node is upgraded without a second check, and its pod is removed', async () => {
    const { s, observed, takeOver } = await open('node-prepared')
    const prepared = aheadPods(s)[0]?.spec?.nodeName ?? ''
    await takeOver()

    await untilAllRun(s, NEW)

    expect([programsOn(s, prepared), aheadPods(s)]).toEqual([['drover upgrade'], []])
    expectInService(s, observed, NEW, ONE_JOB_FOR_EACH_AGENT)
  })

  test('the history is listed, leads a rollback, and keeps its records', async () => {
    const { s, takeOver } = await open('history')
    const plans = [...UPGRADE_PLANS, RESTART_PLAN]
    const recorded = plans.map((plan) => recordsOf(s, plan))
    await takeOver()
    await s.wait(MINUTE)

    await runOrThrow(s, current, 'rollback --yes')

    expect(installed(s)).toEqual([[OLD], [OLD]])
    for (const [index, plan] of plans.entries())
      expect(recordsOf(s, plan).slice(0, recorded[index]?.length)).toMatchObject(recorded[index]!)
    expect(JSON.parse(await runOrThrow(s, current, 'history -o json'))).toMatchObject({
      notes: [],
      rollouts: [
        { kind: 'Restart', outcome: 'Complete' },
        { kind: 'Upgrade', failures: [{ node: 'agent-1', machine: 'RolledBack' }] },
        { kind: 'Rollback', outcome: 'Complete' },
        { kind: 'Upgrade', outcome: 'Complete' },
        { kind: 'Rollback', outcome: 'Complete' },
      ],
    })
  })
})

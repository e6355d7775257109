/** The current controller continues a release's soaks, health, supervision and rollbacks. */
import { join } from 'node:path'
import { afterEach, describe, expect, test } from '@jest/globals'
import { NEW, OLD, type Story, storyOf } from '../../support/controller/story.ts'
import { createdJobs, programsOn } from '../../support/controller/supervision-kit.ts'
import { MINUTE } from '../../support/time.ts'
import { hasHealth, hasLifecycle, recordedReleases } from '../../compatibility/recordings.ts'
import {
  BOTH_PLANS,
  LIFECYCLE,
  SERVER_PLAN,
  setBroken,
  statusOf,
  untilAllRun,
  untilBoth,
} from '../../compatibility/stored/lifecycle.ts'
import { expectInService, installedOn } from '../../compatibility/stored/outcome.ts'
import type { Phase } from '../../compatibility/stored/phases.ts'
import { restore } from '../../compatibility/stored/restore.ts'
import { readSnapshot } from '../../compatibility/stored/snapshot.ts'

const NEXT = 'v1.33.5+rke2r1'
const NODES = ['server-1', 'agent-1']
const SUPERVISED = ['drover prepare', 'drover upgrade']

const onEach = (jobs: number) => ({ 'server-1': jobs, 'agent-1': jobs })
const installed = (s: Story) => NODES.map((node) => installedOn(s, node))
const statuses = (s: Story) => BOTH_PLANS.map((plan) => statusOf(s, plan))
const qualified = (s: Story) => statuses(s).map((status) => status.qualified)
const readyPlans = (s: Story) =>
  BOTH_PLANS.filter((plan) => s.condition(plan, 'Ready').startsWith('True'))

/** The stock script runs again in the same Job if the restart ends its pod. */
const upgradeProgramsOn = (s: Story, node: string) =>
  [...new Set(programsOn(s, node))].filter((program) => !program.startsWith('rancher/klipper-helm'))

const started: Story[] = []

afterEach(async () => {
  for (const s of started.splice(0)) await s.stop()
})

/** `recorded` is the release's status of both Plans. `observed` has only new notifications. */
async function takeOver(folder: string, name: keyof typeof LIFECYCLE) {
  const { env }: Phase = LIFECYCLE[name]
  const snapshot = readSnapshot(join(folder, 'stored', `${name}.jsonl`))
  const observed = { ...snapshot.observed, notified: [] }
  const s = storyOf(await restore(snapshot, observed))
  started.push(s)
  const recorded = statuses(s)
  await s.begin('current', env)
  return { s, observed, recorded }
}

const withHealth = recordedReleases().filter(({ commit }) => hasHealth(commit))
const withLifecycle = recordedReleases().filter(({ commit }) => hasLifecycle(commit))

describe.each(withHealth)('the health that $commit stored', ({ folder }) => {
  test.each(['version-soaking', 'soaking-with-old-damage'] as const)(
    '%s: the soak ends when the release said it would',
    async (name) => {
      const { s, observed, recorded } = await takeOver(folder, name)
      expect(readyPlans(s)).toEqual([])

      await untilBoth(s, 'the version is qualified', (status) => status.qualified !== undefined)

      for (const [index, entries] of qualified(s).entries()) {
        expect(entries).toMatchObject([{ version: NEW, from: OLD }])
        const promised = Date.parse(recorded[index]?.health?.qualifiesAt ?? '')
        const delayMs = Date.parse(entries?.[0]?.qualifiedAt ?? '') - promised
        expect(delayMs).toBeGreaterThanOrEqual(0)
        expect(delayMs).toBeLessThan(MINUTE)
      }
      expect(readyPlans(s)).toEqual(BOTH_PLANS)
      expect(observed.notified).toEqual(['ReleaseQualified', 'ReleaseQualified'])
      expectInService(s, observed, NEW, onEach(1))
    },
  )

  test('a version stays qualified, also after the next upgrade', async () => {
    const { s, observed, recorded } = await takeOver(folder, 'version-qualified')
    await s.wait(2 * MINUTE)
    expect([readyPlans(s), observed.notified]).toEqual([BOTH_PLANS, []])

    for (const plan of BOTH_PLANS) await s.patchPlan(plan, { version: NEXT })
    await untilAllRun(s, NEXT)

    expect(qualified(s)).toMatchObject(recorded.map((status) => status.qualified))
    expectInService(s, observed, NEXT, onEach(2))
  })

  test('what was down before the rollout neither revokes the version nor is blamed on it', async () => {
    const { s, observed, recorded } = await takeOver(folder, 'qualified-with-old-damage')

    await s.wait(15 * MINUTE)

    expect([readyPlans(s), observed.notified]).toEqual([BOTH_PLANS, []])
    expect(qualified(s)).toEqual(recorded.map((status) => status.qualified))
    const { health, workloadsNotReturned } = statusOf(s, SERVER_PLAN)
    expect(health?.components).toMatchObject([
      { name: 'Deployment/calico-system/calico-typha', state: 'AlreadyDown' },
    ])
    expect(workloadsNotReturned).toBeUndefined()
  })

  test('a version stays revoked until the cluster recovers, and needs no second soak', async () => {
    const { s, observed, recorded } = await takeOver(folder, 'version-revoked')
    const revocations = () =>
      qualified(s)
        .flat()
        .map((entry) => entry?.revoked)
    await s.wait(MINUTE)
    expect(revocations()).toEqual(['ClusterDegraded', 'ClusterDegraded'])
    expect([readyPlans(s), observed.notified]).toEqual([[], []])

    await setBroken(s, 'dns', false)
    await untilBoth(s, 'the cluster recovers', ({ health }) => health?.state === 'Healthy')

    expect([readyPlans(s), revocations()]).toEqual([BOTH_PLANS, [undefined, undefined]])
    expect(qualified(s)).toMatchObject(
      recorded.map((status) => [{ qualifiedAt: status.qualified?.[0]?.qualifiedAt }]),
    )
    expectInService(s, observed, NEW, onEach(1))
  })

  test('a degraded cluster stops the rollout until the new damage is repaired', async () => {
    const { s, observed, recorded } = await takeOver(folder, 'degraded')
    await s.wait(5 * MINUTE)
    expect([installed(s), s.cordons('agent-1'), observed.notified]).toEqual([[[], []], 0, []])
    expect(statuses(s)).toMatchObject(
      recorded.map(({ health }) => ({ health: { state: 'Degraded', since: health?.since } })),
    )

    await setBroken(s, 'dns', false)
    await untilAllRun(s, NEW)

    expect(observed.notified).toContain('ClusterRecovered')
    expectInService(s, observed, NEW, onEach(1))
  })
})

describe.each(withLifecycle)('a cluster that $commit left', ({ folder }) => {
  test.each([
    ['supervised-checking', SUPERVISED, 1, 'True'],
    ['supervised-upgrading', ['drover upgrade'], 0, 'True'],
    ['supervised-fallback', ['rancher/rke2-upgrade'], 0, 'False'],
  ] as const)('%s: the server continues with %j', async (name, programs, newJobs, supervised) => {
    const { s, observed } = await takeOver(folder, name)

    await untilAllRun(s, NEW)

    expect(NODES.map((node) => upgradeProgramsOn(s, node))).toEqual([programs, SUPERVISED])
    const onServer = createdJobs(s).filter(({ metadata }) => metadata?.name?.includes('server-1'))
    expect(onServer).toHaveLength(newJobs)
    expect(s.condition(SERVER_PLAN, 'Supervised').split(' ')[0]).toBe(supervised)
    expectInService(s, observed, NEW, onEach(1))
  })

  test('a node that has rolled itself back waits for a retry', async () => {
    const { s, observed } = await takeOver(folder, 'supervised-rolled-back')
    await s.wait(5 * MINUTE)
    expect(NODES.flatMap((node) => upgradeProgramsOn(s, node))).toEqual([])
    expect(Object.values(s.record('server-1').past ?? {})).toMatchObject([
      { machine: 'RolledBack' },
    ])

    await s.annotatePlan(SERVER_PLAN, { 'drover.io/retry': 'again' })
    await untilAllRun(s, NEW)

    expectInService(s, observed, NEW, { 'server-1': 2, 'agent-1': 1 })
  })

  test.each([
    ['rollback-in-progress', [OLD, NEXT]],
    ['rollback-served', [NEXT]],
  ] as const)('%s: the nodes skip the bad release, and take the next', async (name, binaries) => {
    const { s, observed } = await takeOver(folder, name)
    await untilAllRun(s, OLD)
    await s.wait(5 * MINUTE)
    expect(observed.stable).toBe(NEW)
    expectInService(s, observed, OLD, onEach(2))

    observed.stable = NEXT
    await untilAllRun(s, NEXT)

    expect(installed(s)).toEqual([binaries, binaries])
    expectInService(s, observed, NEXT, onEach(3))
  })
})

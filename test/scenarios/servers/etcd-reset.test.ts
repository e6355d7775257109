/**
 * After a restore, the API contains what the controller had stored at the time of the snapshot, and
 * a server publishes a new member name. The tests get that state by killing the controller at the
 * time of the snapshot, and renaming the member before another one starts.
 */
import { expect } from '@jest/globals'
import type { StandardClusterOptions } from '../../../src/sandbox/standard-cluster.ts'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import { NEW, OLD, story, type Story } from '../../support/controller/story.ts'
import { planAction } from '../../support/operations/plan-action.ts'
import { MINUTE } from '../../support/time.ts'

const PLAN = 'server-plan'
const MEMBER = 'etcd.rke2.cattle.io/node-name'

const servers = (count: number, annotation = MEMBER): StandardClusterOptions => ({
  servers: count,
  agents: 1,
  machine: (spec) =>
    spec.role === 'server'
      ? { ...spec, annotations: { [annotation]: `${spec.name}-aaaaaaaa` } }
      : spec,
})

const rename = (s: Story, node: string, annotation = MEMBER): Promise<void> =>
  s.annotateNode(node, { [annotation]: `${node}-bbbbbbbb` })
const runs = (s: Story): number =>
  [...s.sandbox.machines.keys()].reduce((sum, name) => sum + s.runs(name), 0)
const createdJobs = (s: Story): number => s.writes({ resource: 'jobs', verb: 'create' }).length

async function restore(s: Story, annotation = MEMBER): Promise<void> {
  s.crash()
  await rename(s, 'server-1', annotation)
  await s.begin('drover-2')
}

async function expectStopped(s: Story, plan = PLAN): Promise<void> {
  const before = runs(s)
  await s.wait(20 * MINUTE)
  expect(runs(s)).toBe(before)
  expect(s.plan(plan)?.status).toMatchObject({
    leadingHold: { reason: 'RestoredState', endedBy: 'person' },
  })
}

async function expectRetryCompletes(s: Story, plan = PLAN): Promise<void> {
  const { effect } = (await planAction(s, 'retry', plan)).change
  expect(effect).toContain('even though the cluster may have been restored')
  await s.annotatePlan(plan, { 'drover.io/retry': 'again' })
  await s.until('the Plan is complete', () => s.complete(plan))
}

/**
 * Applies the Plan, restores a snapshot in which it has not claimed a node, and lets it continue.
 */
async function restoreBeforeClaim(
  s: Story,
  plan: object = serverPlan(),
  annotation = MEMBER,
): Promise<void> {
  await s.begin()
  await s.annotateNode('server-1', { 'drover.io/hold': 'true' })
  await s.apply(plan)
  await s.wait(MINUTE)
  await restore(s, annotation)
  await s.annotateNode('server-1', { 'drover.io/hold': null })
}

for (const annotation of [MEMBER, 'etcd.k3s.cattle.io/node-name'])
  story(
    `a restored Plan without a claim stops until a retry (${annotation})`,
    { cluster: servers(1, annotation) },
    async (s) => {
      await restoreBeforeClaim(s, serverPlan(), annotation)
      await expectStopped(s)
      expect([runs(s), s.cordons('server-1'), s.slots(PLAN)]).toEqual([0, 0, []])
      expect(s.condition(PLAN, 'Complete')).toMatch(
        /^False RestoredState: .*server-1 changed from server-1-aaaaaaaa to server-1-bbbbbbbb/,
      )
      await s.annotatePlan(PLAN, { 'drover.io/paused': 'true' })
      await s.wait(MINUTE)
      expect((await planAction(s, 'retry', PLAN)).outcome).toBe('Planned')
      await s.annotatePlan(PLAN, { 'drover.io/paused': null })
      await s.wait(MINUTE)
      await expectRetryCompletes(s)
    },
  )

const MOMENTS: Readonly<Record<string, (s: Story) => boolean>> = {
  'the Plan has claimed the node': (s) => s.slots(PLAN).length > 0,
  'the node has recorded the claim': (s) => s.record('server-1').work !== undefined,
  'prepare runs': (s) => s.jobs().length > 0,
  'the node is cordoned': (s) => s.cordoned('server-1'),
  'the upgrade Job is created': (s) => s.jobs().some(({ spec }) => spec.parallelism === 0),
  'the start is recorded, but the Job is still paused': (s) =>
    s.record('server-1').work?.startedAt !== undefined,
}

for (const [moment, isReached] of Object.entries(MOMENTS))
  story(
    `a snapshot in which ${moment} installs nothing until a retry`,
    { cluster: servers(1) },
    async (s) => {
      await s.begin()
      s.sandbox.programs.set('check', () => Promise.resolve(0))
      await s.apply(serverPlan({ prepare: { image: 'check' } }))
      await s.until(moment, () => isReached(s))
      const cordons = s.cordons('server-1')
      const jobs = createdJobs(s)
      await restore(s)
      await expectStopped(s)
      expect([runs(s), s.cordons('server-1')]).toEqual([0, cordons])
      expect(createdJobs(s)).toBe(jobs)
      await expectRetryCompletes(s)
    },
  )

story(
  'a Plan for agents stops too, and a complete Plan does not',
  { cluster: servers(1) },
  async (s) => {
    await s.begin()
    await s.annotateNode('agent-1', { 'drover.io/hold': 'true' })
    await s.apply(serverPlan())
    await s.apply(agentPlan())
    await s.until('the servers are done', () => s.complete(PLAN))
    await restore(s)
    await s.annotateNode('agent-1', { 'drover.io/hold': null })
    await expectStopped(s, 'agent-plan')
    expect(s.plan(PLAN)?.status).not.toHaveProperty('leadingHold')
    await expectRetryCompletes(s, 'agent-plan')
  },
)

story(
  'an earlier retry, its removal, and an edit that keeps the version do not end the stop',
  { cluster: servers(1) },
  async (s) => {
    await restoreBeforeClaim(s, serverPlan({}, { 'drover.io/retry': 'earlier' }))
    await expectStopped(s)
    await s.annotatePlan(PLAN, { 'drover.io/retry': null })
    await s.patchPlan(PLAN, { concurrency: 2 })
    await expectStopped(s)
    expect(runs(s)).toBe(0)
  },
)

story('a second restore after a retry stops the Plan again', { cluster: servers(1) }, async (s) => {
  await restoreBeforeClaim(s)
  await s.annotatePlan(PLAN, { 'drover.io/retry': 'first' })
  await s.until('the node is claimed', () => s.slots(PLAN).length > 0)
  s.crash()
  await s.annotateNode('server-1', { [MEMBER]: 'server-1-cccccccc' })
  await s.begin('drover-3')
  await expectStopped(s)
  expect(runs(s)).toBe(0)
})

for (const version of [OLD, 'v1.33.5+rke2r1'])
  story(`changing the version to ${version} ends the stop`, { cluster: servers(1) }, async (s) => {
    await restoreBeforeClaim(s)
    await expectStopped(s)
    await s.patchPlan(PLAN, { version })
    await s.until('the Plan is complete', () => s.complete(PLAN))
    expect(s.node('server-1').status.nodeInfo.kubeletVersion).toBe(version)
  })

story(
  'a reset after the rollout does not stop the upgrade of a node that joins later',
  { cluster: servers(1) },
  async (s) => {
    await s.begin()
    await s.apply(serverPlan())
    await s.apply(agentPlan())
    await s.until('all nodes are done', () => s.complete('agent-plan'))
    await restore(s)
    await s.wait(MINUTE)
    s.sandbox.machine({ name: 'agent-2', role: 'agent', version: OLD })
    await s.until('the new node has joined', () => s.nodes().length === 3)
    await s.until('the new node is done', () => s.label('agent-2', 'agent-plan') !== undefined)
    expect(s.node('agent-2').status.nodeInfo.kubeletVersion).toBe(NEW)
  },
)

story(
  'a new server does not stop the Plan, but a later reset of that server does',
  { cluster: servers(3) },
  async (s) => {
    await s.begin()
    await s.annotateNode('server-1', { 'drover.io/hold': 'true' })
    await s.apply(serverPlan())
    await s.wait(MINUTE)
    s.sandbox.machine({
      name: 'server-4',
      role: 'server',
      version: OLD,
      annotations: { [MEMBER]: 'server-4-aaaaaaaa' },
    })
    await s.until('the new server has joined', () => s.nodes().length === 5)
    await s.until('the other servers are done', () =>
      ['server-2', 'server-3', 'server-4'].every((name) => s.label(name, PLAN) !== undefined),
    )
    await rename(s, 'server-4')
    await s.wait(MINUTE)
    await s.annotateNode('server-1', { 'drover.io/hold': null })
    await expectStopped(s)
  },
)

story('an agent cannot stop a Plan with the annotation', { cluster: servers(1) }, async (s) => {
  await s.begin()
  await s.annotateNode('agent-1', { [MEMBER]: 'agent-1-aaaaaaaa' })
  await s.apply(serverPlan())
  await s.until('the server is claimed', () => s.slots(PLAN).length > 0)
  await rename(s, 'agent-1')
  await s.until('the Plan is complete', () => s.complete(PLAN))
  expect(s.node('server-1').status.nodeInfo.kubeletVersion).toBe(NEW)
})

story(
  'a Plan that does not upgrade Kubernetes continues after a restore',
  { cluster: servers(1) },
  async (s) => {
    await restoreBeforeClaim(s, serverPlan({ version: '2026-11', upgrade: { image: 'os-patch' } }))
    await s.until('the node is cordoned', () => s.cordoned('server-1'))
    expect(s.slots(PLAN)).toEqual(['server-1'])
  },
)

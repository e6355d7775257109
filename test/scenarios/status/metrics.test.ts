/** What the metrics say about a rollout, so that alerts can rely on it. */
import { expect } from '@jest/globals'
import { prometheusMetrics } from '../../../src/observability/prometheus.ts'
import type { SandboxOptions } from '../../../src/sandbox/cluster.ts'
import { CONTROLLER } from '../../support/controller/harness.ts'
import { agents, NEW, story, type Story } from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

/** Starts a controller. Returns a function that reads its time series about rollouts. */
function observe(s: Story): () => Promise<readonly string[]> {
  const metrics = prometheusMetrics()
  s.controller('drover-1', {}, { metrics })
  return async () =>
    (await metrics.registry.metrics())
      .split('\n')
      .filter((line) => line.includes('{plan="system-upgrade/agents",'))
      .filter((line) => !line.startsWith('drover_cluster_health'))
}

story('a node that is lost is counted with its reason, and its Plan as stalled', {}, async (s) => {
  s.sandbox.releases.set(NEW, 'crash')
  const series = observe(s)
  await s.wait(10 * SECOND)
  await s.apply(agents())
  await s.until('the node upgrades', () => s.jobs().some((job) => job.status?.active === 1))
  await s.wait(10 * SECOND)
  expect(await series()).toEqual([
    'drover_nodes{plan="system-upgrade/agents",phase="Pending"} 2',
    'drover_nodes{plan="system-upgrade/agents",phase="Done"} 0',
    'drover_nodes{plan="system-upgrade/agents",phase="Upgrading"} 1',
    'drover_holds{plan="system-upgrade/agents",reason="Upgrading",ended_by="cluster"} 1',
    'drover_holds{plan="system-upgrade/agents",reason="ConcurrencyReached",ended_by="cluster"} 1',
  ])

  await s.until(
    'the node is lost',
    () => /NodeLost/.test(s.condition('agents', 'Complete')),
    120 * MINUTE,
  )
  await s.wait(MINUTE)

  expect(await series()).toEqual([
    'drover_nodes{plan="system-upgrade/agents",phase="Pending"} 2',
    'drover_nodes{plan="system-upgrade/agents",phase="Done"} 0',
    'drover_nodes{plan="system-upgrade/agents",phase="Failed"} 1',
    'drover_holds{plan="system-upgrade/agents",reason="PreviousFailure",ended_by="person"} 1',
    'drover_holds{plan="system-upgrade/agents",reason="ConcurrencyReached",ended_by="cluster"} 1',
    'drover_failed_nodes{plan="system-upgrade/agents",reason="NodeLost"} 1',
    'drover_stalled{plan="system-upgrade/agents",reason="NodeFailed",ended_by="person"} 1',
  ])
})

story('a Plan that only a person can start is stalled until then', {}, async (s) => {
  const series = observe(s)
  await s.wait(10 * SECOND)
  await s.apply(agents({ concurrency: 0 }))
  await s.wait(MINUTE)
  expect(await series()).toContain(
    'drover_stalled{plan="system-upgrade/agents",reason="ConcurrencyZero",ended_by="person"} 1',
  )

  await s.patchPlan('agents', { concurrency: 3 })
  await s.until('all is done', () => s.complete('agents'))
  await s.wait(MINUTE)

  expect(await series()).toEqual([
    'drover_nodes{plan="system-upgrade/agents",phase="Pending"} 0',
    'drover_nodes{plan="system-upgrade/agents",phase="Done"} 3',
  ])
})

const noNodes: SandboxOptions = {
  allow: (user, { resource, verb }) =>
    user !== CONTROLLER || resource !== 'nodes' || verb === 'get',
}

story(
  'a Plan is stalled while the controller may not read the cluster',
  { sandbox: noNodes },
  async (s) => {
    const series = observe(s)
    await s.wait(10 * SECOND)
    await s.apply(agents())
    await s.until('the Plan says so', () =>
      s.condition('agents', 'Stalled').startsWith('True Refused'),
    )
    await s.wait(MINUTE)

    expect(await series()).toEqual([
      'drover_stalled{plan="system-upgrade/agents",reason="Refused",ended_by="person"} 1',
    ])
  },
)

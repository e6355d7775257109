/**
 * Rancher, SUSE Edge and scripts take an empty `status.applying` to mean that a Plan has finished.
 * That is true with SUC, which fills the list as soon as it knows the hash, and replaces a finished
 * node with the next one in a single write.
 */
import { readFileSync } from 'node:fs'
import { describe, expect } from '@jest/globals'
import { releaseAllNodes } from '../../../src/controller/release-all.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { type SeenPlan, slotsOf } from '../../simulation/checkers/seen.ts'
import { agentPlan, CONTROLLER, serverPlan, settingsFor } from '../../support/controller/harness.ts'
import { agents, NEW, story, type Story } from '../../support/controller/story.ts'
import { sucJobOn, sucPlan } from '../../support/controller/suc.ts'
import { AGENTS, PLANS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'
import { switchOffForWeeks } from './kit.ts'

const PAUSED = { 'drover.io/paused': 'true' }
const EVERY_DAY = ['su', 'mo', 'tu', 'we', 'th', 'fr', 'sa']

/** Each state of the Plan after a write of the controller, from the first one with a hash. */
const written = (s: Story, name = 'agents'): SeenPlan[] =>
  s
    .writes({ resource: 'plans', name })
    .map(({ after }) => after as unknown as SeenPlan)
    .filter(({ status }) => (status?.latestHash ?? '') !== '')

/**
 * Waits until the Plan is complete, and checks that its list was empty in no status before that.
 */
async function finishesWithoutGap(s: Story, name = 'agents'): Promise<void> {
  await s.until(`${name} is complete`, () => s.complete(name), 3 * HOUR)
  const gaps = written(s, name)
    .filter(({ status }) => (status?.applying ?? []).length === 0)
    .flatMap(
      ({ status }) =>
        status?.conditions?.filter(
          ({ type, status: is }) => type === 'Complete' && is !== 'True',
        ) ?? [],
    )
  expect(gaps).toEqual([])
  expect([s.applying(name), s.condition(name, 'Queued')]).toEqual([[], ''])
}

/**
 * Checks that one unfinished node is listed as next in line and has not been touched. Returns its
 * name.
 */
function expectQueued(s: Story, name = 'agents'): string {
  const [node = ''] = s.applying(name)
  expect([s.applying(name), s.condition(name, 'Queued')]).toEqual([
    [node],
    `True NextInLine: ${node}`,
  ])
  expect([s.cordons(node), s.record(node), s.label(node, name)]).toEqual([0, {}, undefined])
  return node
}

async function pausedPlan(s: Story, spec: object = {}): Promise<string> {
  await s.begin()
  await s.apply(agents(spec, PAUSED))
  await s.wait(MINUTE)
  return expectQueued(s)
}

const resume = (s: Story) => s.annotatePlan('agents', { 'drover.io/paused': null })

describe('status.applying names the next node', () => {
  story('between two healthy servers', { cluster: { servers: 3, agents: 0 } }, async (s) => {
    await s.begin()
    await s.apply(serverPlan())
    await finishesWithoutGap(s, 'server-plan')
    expect(
      Math.max(...written(s, 'server-plan').map(({ status }) => status?.applying?.length ?? 0)),
    ).toBe(1)
  })

  story('while the image is pulled', {}, async (s) => {
    await s.begin()
    await s.apply(agents())
    await s.until('the Plan has a hash', () => s.hash() !== '')
    expect(s.nodeStatus('agents', expectQueued(s))?.message).toMatch(/pull/)
    await finishesWithoutGap(s)
  })

  story('during a pause, and that node is upgraded first', {}, async (s) => {
    const node = await pausedPlan(s, { concurrency: 1 })
    expect(s.plan('agents')?.status).toMatchObject({
      nodeCounts: { done: 0, inFlight: 0, failed: 0, held: 3 },
    })
    expect(s.plan('agents')?.status).not.toHaveProperty('history')
    expect(s.condition('agents', 'Complete')).toMatch(/^False Paused/)
    await resume(s)
    await finishesWithoutGap(s)
    expect(written(s).flatMap(slotsOf)[0]).toBe(node)
  })

  story('during a soak', {}, async (s) => {
    await s.begin()
    await s.apply(rolloutPolicy({ waves: [{ name: 'canary', size: 1, soak: '30m' }] }))
    await s.apply(agents())
    await s.wait(15 * MINUTE)
    expect(AGENTS.filter((node) => s.label(node) !== undefined)).toHaveLength(1)
    expectQueued(s)
    await finishesWithoutGap(s)
  })

  story('while a wave waits for approval', {}, async (s) => {
    await s.begin()
    await s.apply(rolloutPolicy({ waves: [{ name: 'canary', size: 1, approval: 'Manual' }] }))
    await s.apply(agents())
    await s.until('approval is needed', () =>
      s.condition('agents', 'Complete').includes('AwaitingApproval'),
    )
    expectQueued(s)
    await s.annotatePlan('agents', { 'drover.io/approve': `${s.hash().slice(0, 8)}/canary` })
    await finishesWithoutGap(s)
  })

  story('during a freeze', {}, async (s) => {
    await s.begin()
    await s.apply(
      rolloutPolicy({
        exclusions: [
          { from: '2025-01-01T00:00:00Z', to: '2026-01-01T00:20:00Z', reason: 'freeze' },
        ],
      }),
    )
    await s.apply(agents())
    await s.wait(10 * MINUTE)
    expect(s.condition('agents', 'Complete')).toMatch(/^False Excluded/)
    expectQueued(s)
    await finishesWithoutGap(s)
  })

  story(
    'while the Plan waits for another one',
    { cluster: { servers: 1, agents: 2 } },
    async (s) => {
      await s.begin()
      await s.apply(serverPlan({}, PAUSED))
      await s.apply(agentPlan())
      await s.wait(MINUTE)
      expectQueued(s, 'agent-plan')
      await s.annotatePlan('server-plan', { 'drover.io/paused': null })
      await finishesWithoutGap(s, 'agent-plan')
    },
  )

  story('after a claim is withdrawn', { cluster: {} }, async (s) => {
    await s.begin()
    await s.apply(
      serverPlan({ nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'server-1' } } }),
    )
    // The controller claims the node before its watch shows that another server is not Ready.
    s.sandbox.faults.watchLagMs = [MINUTE, MINUTE]
    s.sandbox.faults.exposed = ({ user, resource }) => user === CONTROLLER && resource === 'nodes'
    s.sandbox.faults.rates = { watchLag: 1 }
    s.sandbox.machines.get('server-2')?.flap({ times: 1, everyMs: 5 * MINUTE })
    await s.until('the node is claimed', () => s.slots('server-plan').length > 0, MINUTE)
    await s.until('the claim is withdrawn', () => s.slots('server-plan').length === 0, 10 * SECOND)
    expectQueued(s, 'server-plan')
    await finishesWithoutGap(s, 'server-plan')
  })

  story('while a new leader has not read the Secret', {}, async (s) => {
    await s.apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'script', namespace: 'system-upgrade' },
      data: { a: 'YQ==' },
    })
    const node = await pausedPlan(s, { secrets: [{ name: 'script', path: '/script' }] })
    s.crash()
    await s.begin('drover-2')
    await s.wait(MINUTE)
    expect(new Set(written(s).map(({ status }) => status?.applying?.join()))).toEqual(
      new Set([node]),
    )
    await resume(s)
    await finishesWithoutGap(s)
  })

  story('and another one when that node is no longer selected', {}, async (s) => {
    const node = await pausedPlan(s)
    await s.patch(`/api/v1/nodes/${node}`, {
      metadata: { labels: { 'plan.upgrade.cattle.io/agents': 'disabled' } },
    })
    await s.wait(MINUTE)
    expect(expectQueued(s)).not.toBe(node)
  })

  story("with SUC's CRD, which prunes the fields that Drover adds", {}, async (s) => {
    await s.begin()
    // Otherwise Drover would install its own CRD again.
    s.sandbox.faults.exposed = ({ user, resource }) =>
      user === CONTROLLER && resource === 'customresourcedefinitions'
    s.sandbox.faults.rates = { serverError: 1 }
    const { spec } = JSON.parse(
      readFileSync('test/compatibility/vectors/suc/suc-crd.json', 'utf8'),
    ) as {
      spec: object
    }
    await s.patch(
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/plans.upgrade.cattle.io',
      { spec },
    )
    await s.apply(agents({}, PAUSED))
    await s.wait(MINUTE)
    expect(s.plan('agents')?.status).not.toHaveProperty('nodeCounts')
    expectQueued(s)
    await resume(s)
    await finishesWithoutGap(s)
  })
})

describe("status.applying is empty, like SUC's,", () => {
  const specs = {
    'outside spec.window': { window: { days: EVERY_DAY, startTime: '12:00', endTime: '13:00' } },
    'at concurrency 0': { concurrency: 0 },
    'for an invalid Plan': { secrets: [{ name: 'missing', path: '/missing' }] },
  }
  for (const [when, spec] of Object.entries(specs))
    story(when, {}, async (s) => {
      await pausedPlan(s)
      await s.patchPlan('agents', spec)
      await s.wait(MINUTE)
      expect([s.applying(), s.condition('agents', 'Queued')]).toEqual([[], ''])
    })

  story('as soon as spec.window closes', {}, async (s) => {
    await pausedPlan(s, { window: { days: EVERY_DAY, startTime: '00:00', endTime: '00:10' } })
    await s.wait(10 * MINUTE)
    expect([s.applying(), s.condition('agents', 'Queued')]).toEqual([[], ''])
  })
})

describe('the node that is next in line', () => {
  story('stays while the Plan is unreadable, and does not block another Plan', {}, async (s) => {
    const node = await pausedPlan(s)
    await s.patchPlan('agents', { postCompleteDelay: 'soon' })
    await s.wait(MINUTE)
    expect([s.condition('agents', 'Validated').slice(0, 5), expectQueued(s)]).toEqual([
      'False',
      node,
    ])
    await s.apply(agents({}, {}, 'other'))
    await finishesWithoutGap(s, 'other')
    await releaseAll(s)
    expect([s.applying(), s.condition('agents', 'Queued')]).toEqual([[], ''])
  })

  story(
    'does not block the servers of another Plan',
    { cluster: { servers: 3, agents: 0 } },
    async (s) => {
      const planFor = (server: string) =>
        agents(
          { nodeSelector: { matchLabels: { 'kubernetes.io/hostname': server } } },
          PAUSED,
          server,
        )
      await s.begin('drover-1', { DROVER_CLUSTER_MAX_UNAVAILABLE: '1' })
      const servers = ['server-1', 'server-2']
      for (const server of servers) await s.apply(planFor(server))
      await s.wait(MINUTE)
      expect(servers.map((server) => expectQueued(s, server))).toEqual(servers)
      for (const server of servers) await s.annotatePlan(server, { 'drover.io/paused': null })
      for (const server of servers) await finishesWithoutGap(s, server)
    },
  )
})

async function releaseAll(s: Story): Promise<void> {
  s.crash()
  const client = createClient(s.sandbox.process('uninstall', 'person'), {
    signal: new AbortController().signal,
  })
  const { left } = await s.sandbox.finish(
    releaseAllNodes(client, { ...settingsFor(), keepFailures: true, now: false }),
  )
  expect(left).toEqual([])
}

describe('switching to SUC and back', () => {
  story(
    'SUC starts with an empty list, and Drover adopts the Job that SUC has started',
    {},
    async (s) => {
      const node = await pausedPlan(s)
      await releaseAll(s)
      expect([s.applying(), s.condition('agents', 'Queued')]).toEqual([[], ''])
      await resume(s)
      await sucJobOn(s, await sucPlan(s, agents(), [node]), node)
      await s.begin('drover-2')
      await s.until('complete', () => s.complete('agents'))
      expect(s.events('Adopted').map(({ on }) => on)).toContain(`Node/${node}`)
      expect(AGENTS.map((name) => [s.cordons(name), s.cordoned(name)])).toEqual(
        AGENTS.map(() => [1, false]),
      )
    },
  )

  story('a condition that SUC has kept does not hide the slot of another node', {}, async (s) => {
    const node = await pausedPlan(s)
    const other = AGENTS.find((name) => name !== node) ?? ''
    s.crash()
    await s.patch(`${PLANS}/agents/status`, { status: { applying: [other] } })
    await s.annotatePlan('agents', { 'drover.io/paused': null, 'drover.io/rollout': null })
    await s.setCordon(other, true)
    await s.begin('drover-2')
    await finishesWithoutGap(s)
    expect(AGENTS.filter((name) => s.cordoned(name))).toEqual([])
  })
})

story(
  'a worker script that waits for an empty list of the servers does not overtake them',
  { cluster: { servers: 3, agents: 1 } },
  async (s) => {
    const patched: string[] = []
    s.sandbox.programs.set('os-patch', async (_pod, { name }, io) => {
      while (name.startsWith('agent') && s.applying('server-plan').length > 0)
        await io.clock.sleep(SECOND, io.killed)
      await io.clock.sleep(20 * SECOND, io.killed)
      patched.push(name.slice(0, name.indexOf('-')))
      return 0
    })
    const os = { version: 'os-9', upgrade: { image: 'os-patch' } }
    await s.begin()
    await s.apply(serverPlan(os))
    await s.apply(agents(os))
    await s.until('both are complete', () => s.complete('server-plan') && s.complete('agents'))
    expect(patched).toEqual(['server', 'server', 'server', 'agent'])
  },
)

story(
  'agents do not wait in `prepare` for a server that has the version but has been switched off for weeks',
  {
    cluster: {
      servers: 5,
      agents: 1,
      machine: (m) => (m.name === 'server-5' ? { ...m, version: NEW } : m),
    },
  },
  async (s) => {
    await switchOffForWeeks(s, 'server-5')
    await s.begin()
    await s.apply(serverPlan())
    await s.apply(agentPlan())
    await finishesWithoutGap(s, 'agent-plan')
    expect(expectQueued(s, 'server-plan')).toBe('server-5')
  },
)

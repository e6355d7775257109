/**
 * Controllers that crash, stall and return, and several controllers at once (promises 1, 2 and 9).
 */
import { describe, expect, test } from '@jest/globals'
import { runController } from '../../../src/controller/run.ts'
import type { Spawned } from '../../../src/sandbox/spawn.ts'
import { CONTROLLER, createWorld, settingsFor } from '../../support/controller/harness.ts'
import {
  agents,
  agentsOnly,
  NEW,
  story,
  type Story,
  storyOf,
} from '../../support/controller/story.ts'
import { sucJobOn, sucPlan } from '../../support/controller/suc.ts'
import { AGENTS } from '../../support/names.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const replaced = (s: Story, node: string) =>
  (s.sandbox.machines.get(node)?.timeline ?? []).filter((event) => event.what === 'replaced').length
const inUpgrade = (s: Story) =>
  AGENTS.find((node) => s.record(node).work?.startedAt !== undefined && s.runs(node) > 0)

/** Lets the rollout finish, and checks that never more than one node is cordoned. */
async function toTheEnd(s: Story, untilJobsExpireMs = 20 * MINUTE): Promise<void> {
  let most = 0
  await s.until(
    'all is done',
    () => {
      most = Math.max(most, AGENTS.filter((node) => s.cordoned(node)).length)
      return s.complete('agents')
    },
    2 * HOUR,
  )
  await s.wait(untilJobsExpireMs)
  expect(most).toBe(1)
  expect(AGENTS.map((node) => [node, replaced(s, node), s.cordons(node)])).toEqual(
    AGENTS.map((node) => [node, 1, 1]),
  )
  expect(
    AGENTS.map((node) => [
      s.node(node).status.nodeInfo.kubeletVersion,
      s.cordoned(node),
      s.label(node),
      s.record(node),
    ]),
  ).toEqual(AGENTS.map(() => [NEW, false, s.hash(), {}]))
  expect(s.slots()).toEqual([])
  expect(s.jobs()).toEqual([])
  expect(s.sandbox.server.peekAll('pods', 'system-upgrade')).toEqual([])
}

/**
 * Runs a rollout whose first controller dies at its n-th write, not counting Leases and Events.
 * Returns whether it got that far.
 */
async function dyingAt(n: number, side: 'crashBefore' | 'crashAfter'): Promise<boolean> {
  const world = await createWorld({ cluster: agentsOnly, seed: n })
  const s = storyOf(world)
  const env = { SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: '120' }
  let writes = 0
  const doomed: Spawned = s.sandbox.spawn(
    (process, signal) => runController(process, settingsFor(env), signal),
    {
      name: 'doomed',
      user: CONTROLLER,
      onWrite: (_, request) =>
        /\/(leases|events)/.test(request.path) || ++writes !== n ? 'go' : side,
    },
  )
  try {
    await s.until(
      'the CRD is there, or it died before',
      () =>
        s.sandbox.server.peek('customresourcedefinitions', 'plans.upgrade.cattle.io') !==
          undefined || !doomed.alive,
    )
    if (doomed.alive) {
      await s.wait(SECOND)
      await s.apply(agents())
      await s.until('it died, or all is done', () => !doomed.alive || s.complete('agents'))
    }
    const died = !doomed.alive
    doomed.crash()
    await s.begin('drover-2', env)
    await s.apply(agents())
    await toTheEnd(s, 4 * MINUTE)
    return died
  } finally {
    doomed.crash()
    await world.stop()
  }
}

describe('killed around a write', () => {
  for (const side of ['crashBefore', 'crashAfter'] as const) {
    test(`${side === 'crashBefore' ? 'before' : 'after'} each of the first writes: the next controller finishes the rollout, and nothing is done twice`, async () => {
      let last = 0
      // By the end of the first node every kind of write has occurred.
      for (let n = 1; n <= 24; n++) if (await dyingAt(n, side)) last = n
      expect(last).toBe(24)
    }, 180_000)
  }
})

describe('stalled for longer than its Lease', () => {
  for (const [name, when] of [
    [
      'before the first claim',
      (s: Story) => s.sandbox.server.peekAll('pods', 'system-upgrade').length > 0,
    ],
    ['right after a claim', (s: Story) => s.slots().length > 0],
    ['between cordon and start', (s: Story) => AGENTS.some((node) => s.cordoned(node))],
    ['after the apply Job was created', (s: Story) => s.jobs().length > 0],
    ['during an upgrade', (s: Story) => inUpgrade(s) !== undefined],
    ['at the end of an upgrade', (s: Story) => AGENTS.some((node) => s.label(node) !== undefined)],
  ] as const) {
    story(
      `${name}: the next controller takes over, and later writes of the first change nothing`,
      {},
      async (s) => {
        const first = await s.begin()
        s.controller('drover-2')
        await s.apply(agents())
        await s.until(name, () => when(s))
        first.stall(4 * MINUTE)
        await toTheEnd(s)
        const lease = s.sandbox.server.peek(
          'leases',
          'system-upgrade-controller',
          'system-upgrade',
        ) as unknown as {
          spec: { holderIdentity: string }
        }
        expect(lease.spec.holderIdentity).toBe('drover-2')
        expect(first.alive).toBe(true)
      },
    )
  }

  story('alternately, four times: nothing is done twice', {}, async (s) => {
    const both = [await s.begin(), s.controller('drover-2')]
    await s.apply(agents())
    for (let i = 0; i < 4; i++) {
      await s.wait(7 * SECOND)
      both[i % 2]!.stall(3 * MINUTE)
      await s.wait(100 * SECOND)
    }
    await toTheEnd(s)
  })
})

describe('stopped cleanly', () => {
  story(
    'during an upgrade: it releases the Lease, and the next controller leads within seconds',
    {},
    async (s) => {
      const first = await s.begin()
      s.controller('drover-2')
      await s.apply(agents())
      await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
      first.stop()
      const holder = () =>
        (
          s.sandbox.server.peek(
            'leases',
            'system-upgrade-controller',
            'system-upgrade',
          ) as unknown as { spec: { holderIdentity: string } }
        ).spec.holderIdentity
      await s.until('the next leads', () => holder() === 'drover-2', 30 * SECOND)
      expect(await s.sandbox.finish(first.done)).toBe('finished')
      await toTheEnd(s)
    },
  )
})

describe('without an API server', () => {
  story(
    'for five minutes during an upgrade: the rollout continues afterwards, and nothing is done twice',
    {},
    async (s) => {
      const run = await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
      s.sandbox.faults.outage(5 * MINUTE)
      await toTheEnd(s)
      expect(run.alive).toBe(true)
    },
  )
})

describe('another upgrade controller', () => {
  story('with an active Job stops new claims and is named', {}, async (s) => {
    for (const machine of s.sandbox.machines.values()) machine.trouble.hangs = true
    const plan = await sucPlan(s, agents(), [])
    await s.begin()
    await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
    const node = inUpgrade(s)!
    const other = AGENTS.find((name) => name !== node)!
    await sucJobOn(s, plan, other)
    await s.until(
      'it is reported',
      () => /AnotherController/.test(s.condition('agents', 'Stalled')),
      MINUTE,
    )
    expect(s.condition('agents', 'Stalled')).toContain(`apply-agents-on-${other}`)
    await s.wait(4 * MINUTE)
    const third = AGENTS.find((name) => name !== node && name !== other)!
    expect([s.cordons(third), s.runs(third)]).toEqual([0, 0])
    const job = s
      .jobs()
      .find((entry) => entry.metadata.name.startsWith(`apply-agents-on-${other}`))!
    await s.remove(`/apis/batch/v1/namespaces/system-upgrade/jobs/${job.metadata.name}`)
    await s.until('well again', () => s.condition('agents', 'Stalled').startsWith('False'), MINUTE)
  })

  story('is detected if it is a SUC with another name', {}, async (s) => {
    for (const machine of s.sandbox.machines.values()) machine.trouble.hangs = true
    const plan = await sucPlan(s, agents(), [])
    await s.begin()
    await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
    const other = AGENTS.find((name) => name !== inUpgrade(s))!
    await sucJobOn(s, plan, other, 1, 'suc-two')
    await s.until(
      'it is reported',
      () => /AnotherController/.test(s.condition('agents', 'Stalled')),
      MINUTE,
    )
    expect(s.condition('agents', 'Stalled')).toContain(`apply-agents-on-${other}`)
  })
})

/**
 * Taking over from SUC, and Plans, nodes and Jobs that are deleted during the rollout (promises 10
 * and 12).
 */
import { describe, expect } from '@jest/globals'
import { agents, blocked, NEW, OLD, story } from '../support/controller/story.ts'
import { sucJobOn, sucPlan } from '../support/controller/suc.ts'
import { AUTO, programsOn } from '../support/controller/supervision-kit.ts'
import { AGENTS, PLANS } from '../support/names.ts'
import { MINUTE } from '../support/time.ts'

describe('after SUC', () => {
  story("nodes with SUC's label and the right hash are left alone", {}, async (s) => {
    const plan = await sucPlan(s, agents(), [])
    for (const node of AGENTS)
      await s.patch(`/api/v1/nodes/${node}`, {
        metadata: { labels: { 'plan.upgrade.cattle.io/agents': plan.hash } },
      })
    await s.begin()
    await s.until('Complete', () => s.complete('agents'), MINUTE)
    await s.wait(30 * MINUTE)
    expect(s.hash()).toBe(plan.hash)
    expect(
      s
        .writes()
        .filter(
          (write) =>
            write.ref.resource !== 'plans' && write.ref.resource !== 'customresourcedefinitions',
        ),
    ).toEqual([])
  })

  story(
    'a node in status.applying that is cordoned without a Job is finished first and uncordoned',
    {},
    async (s) => {
      const plan = await sucPlan(s, agents(), ['agent-3'])
      await s.setCordon('agent-3', true)
      await s.begin()
      await s.until('agent-3 is done', () => s.label('agent-3') === plan.hash)
      expect([s.runs('agent-1'), s.runs('agent-2')]).toEqual([0, 0])
      await s.until('all is done', () => s.complete('agents'))
      expect(AGENTS.map((node) => s.cordoned(node))).toEqual([false, false, false])
      expect(s.node('agent-3').status.nodeInfo.kubeletVersion).toBe(NEW)
    },
  )

  story(
    'a cordon that a person sets later, on a node that waits for its turn, is not taken for that of SUC',
    {},
    async (s) => {
      await sucPlan(s, agents(), ['agent-3'])
      await s.annotatePlan('agents', { 'drover.io/paused': 'yes' })
      await s.begin()
      await s.wait(MINUTE)
      await s.setCordon('agent-3', true)
      await s.wait(MINUTE)
      await s.annotatePlan('agents', { 'drover.io/paused': null })
      await s.until('all is done', () => s.complete('agents'))
      expect(AGENTS.map((node) => s.cordoned(node))).toEqual([false, false, true])
    },
  )

  for (const [why, powerOff] of [
    ['an agent that has to wait for the servers', false],
    ['a node that is switched off', true],
  ] as const)
    story(
      `${why} gives its slot in status.applying to the others`,
      { cluster: { servers: 1, agents: 2 } },
      async (s) => {
        await sucPlan(s, agents({ nodeSelector: {} }), ['agent-1'])
        await s.setCordon('agent-1', true)
        if (powerOff) s.sandbox.machines.get('agent-1')!.powerOff()
        await s.wait(MINUTE)
        await s.begin()
        await s.until('the others are done', () =>
          ['server-1', 'agent-2'].every((node) => s.label(node) === s.hash()),
        )
        s.sandbox.machines.get('agent-1')!.powerOn()
        await s.until('all is done', () => s.complete('agents'))
        expect(s.cordoned('agent-1')).toBe(false)
      },
    )

  story(
    'a node that is upgraded but cordoned and unlabeled is finished without a run',
    {},
    async (s) => {
      const plan = await sucPlan(s, agents(), ['agent-2'])
      await s.setCordon('agent-2', true)
      const machine = s.sandbox.machines.get('agent-2')!
      machine.replaceBinary(NEW)
      machine.restartService()
      await s.wait(MINUTE)
      await s.begin()
      await s.until('all is done', () => s.complete('agents'))
      expect(s.label('agent-2')).toBe(plan.hash)
      expect(s.cordoned('agent-2')).toBe(false)
      expect(s.runs('agent-2')).toBe(0)
    },
  )

  story(
    "a running Job of SUC is adopted and not repeated, and SUC's cordon is removed",
    {},
    async (s) => {
      const plan = await sucPlan(s, agents(), ['agent-2'])
      await sucJobOn(s, plan, 'agent-2')
      await s.until("SUC's Job has cordoned the node", () => s.cordoned('agent-2'), MINUTE)
      await s.begin()
      await s.until('all is done', () => s.complete('agents'))
      const ofNode = s.sandbox.history.filter(
        (w) =>
          w.ref.resource === 'jobs' &&
          w.verb === 'create' &&
          w.status < 300 &&
          w.after?.metadata.name.includes('agent-2'),
      )
      expect(ofNode.map((write) => write.user)).toEqual(['admin'])
      // The shield keeps a returning SUC from replacing its own Job after the Plan got new
      // annotations.
      const shielded = s.writes({ resource: 'jobs', verb: 'patch' })[0]
      expect(shielded?.after?.metadata.annotations?.['objectset.rio.cattle.io/applied']).toMatch(
        /^\{ drover/,
      )
      expect(shielded?.after?.['spec']).toEqual(shielded?.before?.['spec'])
      expect(s.cordoned('agent-2')).toBe(false)
      expect(s.label('agent-2')).toBe(plan.hash)
      // The upgrade ran at most twice: the Job starts a second pod after containerd ended the
      // first.
      expect(
        s.sandbox.machines.get('agent-2')!.timeline.filter((event) => event.what === 'replaced')
          .length,
      ).toBe(1)
      expect(s.record('agent-2')).toEqual({})
    },
  )

  story(
    'a Job of SUC that cordons the node only after the takeover leaves no cordon behind',
    {},
    async (s) => {
      const prepare = { image: 'alpine', command: ['sh'], args: ['-c', 'sleep 300'] }
      const plan = await sucPlan(s, agents({ prepare }), ['agent-2'])
      await sucJobOn(s, plan, 'agent-2')
      await s.begin()
      await s.until(
        'the Job is taken over',
        () => s.record('agent-2').work?.adopted === true,
        MINUTE,
      )
      expect(s.cordoned('agent-2')).toBe(false)
      await s.until('all is done', () => s.complete('agents'))
      expect([s.cordoned('agent-2'), s.record('agent-2')]).toEqual([false, {}])
    },
  )

  for (const when of ['before', 'after'] as const)
    story(
      `a cordon that a person sets ${when} the takeover, while the Job of SUC is still in prepare, stays`,
      {},
      async (s) => {
        const prepare = { image: 'alpine', command: ['sh'], args: ['-c', 'sleep 400'] }
        const plan = await sucPlan(s, agents({ prepare }), ['agent-2'])
        await sucJobOn(s, plan, 'agent-2')
        await s.wait(MINUTE)
        if (when === 'before') await s.setCordon('agent-2', true)
        await s.begin()
        await s.until(
          'the Job is taken over',
          () => s.record('agent-2').work?.adopted === true,
          MINUTE,
        )
        if (when === 'after') await s.setCordon('agent-2', true)
        await s.until('all is done', () => s.complete('agents'))
        expect([s.cordoned('agent-2'), s.record('agent-2')]).toEqual([true, {}])
      },
    )

  story(
    'a Job of SUC that has run for hours does not fail at once, because its time counts from the takeover',
    {},
    async (s) => {
      s.sandbox.machines.get('agent-2')!.trouble.hangs = true
      const plan = await sucPlan(s, agents({ jobActiveDeadlineSecs: 0 }), ['agent-2'])
      await sucJobOn(s, plan, 'agent-2')
      await s.wait(180 * MINUTE)
      await s.begin()
      await s.wait(10 * MINUTE)
      expect([s.condition('agents', 'Complete'), s.record('agent-2').past]).toEqual([
        expect.stringMatching(/^False SyncJob/),
        undefined,
      ])
    },
  )

  story(
    'a Job that SUC created before it stored the node in status.applying is adopted',
    {},
    async (s) => {
      const plan = await sucPlan(s, agents(), [])
      await sucJobOn(s, plan, 'agent-2')
      await s.until("SUC's Job has cordoned the node", () => s.cordoned('agent-2'), MINUTE)
      await s.begin()
      await s.until('all is done', () => s.complete('agents'))
      expect(
        s.sandbox.machines.get('agent-2')!.timeline.filter((event) => event.what === 'replaced')
          .length,
      ).toBe(1)
      expect(AGENTS.map((node) => s.cordoned(node))).toEqual([false, false, false])
    },
  )

  for (const cordon of [false, true])
    story(
      `an agent's Job that waits for the servers ${cordon ? "is adopted under an operator's cordon" : 'is replaced by a supervised one'}`,
      { cluster: { servers: 3, agents: 1 } },
      async (s) => {
        const nodeSelector = { matchLabels: { 'node-role.kubernetes.io/control-plane': 'true' } }
        const prepare = { image: 'rancher/rke2-upgrade', args: ['prepare', 'servers'] }
        const first = await sucPlan(s, agents({ nodeSelector }, {}, 'servers'), ['server-1'])
        const second = await sucPlan(s, agents({ prepare, jobActiveDeadlineSecs: 0 }), ['agent-1'])
        await sucJobOn(s, second, 'agent-1')
        await s.wait(MINUTE)
        await s.setCordon('agent-1', cordon)
        await sucJobOn(s, first, 'server-1')
        await s.begin(undefined, AUTO)
        await s.wait(MINUTE)
        const status = JSON.stringify(s.plan('agents')?.status)
        expect(status.includes('without automatic rollback')).toBe(cordon)

        await s.until('all is done', () => s.complete('agents'))
        const isSupervised = programsOn(s, 'agent-1').includes('drover upgrade')
        expect([isSupervised, s.cordoned('agent-1')]).toEqual([!cordon, cordon])
        expect(s.node('agent-1').status.nodeInfo.kubeletVersion).toBe(NEW)
      },
    )

  story('a paused Job of SUC is replaced, and the node is upgraded once', {}, async (s) => {
    const plan = await sucPlan(s, agents(), ['agent-2'])
    await sucJobOn(s, plan, 'agent-2', 0)
    await s.begin()
    await s.until('all is done', () => s.complete('agents'))
    expect(
      s.sandbox.machines.get('agent-2')!.timeline.filter((event) => event.what === 'replaced')
        .length,
    ).toBe(1)
  })

  story(
    'a failed Job of SUC counts as a failure, and nothing runs until it is retried',
    {},
    async (s) => {
      s.sandbox.machines.get('agent-2')!.trouble.programFailures = 3
      const plan = await sucPlan(s, agents(), ['agent-2'])
      await sucJobOn(s, plan, 'agent-2')
      await s.until(
        'its Job has failed',
        () =>
          s
            .jobs()[0]
            ?.status?.conditions?.some((c) => c.type === 'Failed' && c.status === 'True') === true,
      )
      await s.begin()
      await s.until('the Plan says so', () => /JobFailed/.test(s.condition('agents', 'Complete')))
      await s.wait(60 * MINUTE)
      expect(s.runs('agent-2')).toBe(3)
      expect(s.slots()).toEqual(['agent-2'])
      expect([s.cordons('agent-1'), s.cordons('agent-3')]).toEqual([0, 0])
      await s.annotatePlan('agents', { 'drover.io/retry': 'now' })
      await s.until('all is done', () => s.complete('agents'))
      expect(s.cordoned('agent-2')).toBe(false)
    },
  )

  story(
    'nodes at the target without a label of the Plan are marked done without disruption',
    {},
    async (s) => {
      const machine = s.sandbox.machines.get('agent-1')!
      machine.replaceBinary(NEW)
      machine.restartService()
      await s.wait(MINUTE)
      await s.begin()
      await s.apply(agents())
      await s.until('all is done', () => s.complete('agents'))
      expect([s.runs('agent-1'), s.cordons('agent-1'), s.label('agent-1')]).toEqual([
        0,
        0,
        s.hash(),
      ])
    },
  )
})

describe('a Plan that is deleted', () => {
  story(
    'during a drain: the node is uncordoned and no upgrade starts',
    { cluster: blocked },
    async (s) => {
      await s.begin()
      await s.apply(agents({ drain: { force: true } }))
      await s.until(
        'the drain is blocked',
        () => AGENTS.some((node) => s.cordoned(node)),
        10 * MINUTE,
      )
      await s.wait(MINUTE)
      const node = AGENTS.find((name) => s.cordoned(name))!
      await s.remove(`${PLANS}/agents`)
      await s.until('the node is given back', () => !s.cordoned(node), MINUTE)
      await s.wait(10 * MINUTE)
      expect(AGENTS.map((name) => s.runs(name))).toEqual([0, 0, 0])
      expect(s.record(node)).toEqual({})
      expect(s.jobs()).toEqual([])
      expect(s.sandbox.server.peekAll('pods', 'system-upgrade')).toEqual([])
    },
  )

  story(
    'during an upgrade: the upgrade is finished, and the node is labeled with the recorded hash and uncordoned',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => AGENTS.some((node) => s.runs(node) > 0))
      const node = AGENTS.find((name) => s.runs(name) > 0)!
      const { hash } = s.record(node).work!
      await s.remove(`${PLANS}/agents`)
      await s.until('the node is given back', () => !s.cordoned(node))
      await s.wait(30 * MINUTE)
      expect(s.label(node)).toBe(hash)
      expect(s.node(node).status.nodeInfo.kubeletVersion).toBe(NEW)
      expect(AGENTS.filter((name) => s.runs(name) > 0)).toEqual([node])
      expect(s.record(node)).toEqual({})
      expect(s.jobs()).toEqual([])
    },
  )

  story('during an upgrade that fails: the node is released and nothing is left', {}, async (s) => {
    for (const machine of s.sandbox.machines.values()) machine.trouble.programFailures = 9
    await s.begin()
    await s.apply(agents())
    await s.until('an upgrade runs', () => AGENTS.some((node) => s.runs(node) > 0))
    const node = AGENTS.find((name) => s.runs(name) > 0)!
    await s.remove(`${PLANS}/agents`)
    await s.until('the node is given back', () => !s.cordoned(node))
    await s.wait(30 * MINUTE)
    expect(s.record(node)).toEqual({})
    expect(s.jobs()).toEqual([])
    expect(s.label(node)).toBeUndefined()
  })

  story('after a failure: slot and cordon are released', {}, async (s) => {
    for (const machine of s.sandbox.machines.values()) machine.trouble.programFailures = 3
    await s.begin()
    await s.apply(agents())
    await s.until('failed', () => /JobFailed/.test(s.condition('agents', 'Complete')))
    const node = s.slots()[0]!
    await s.remove(`${PLANS}/agents`)
    await s.until('the node is given back', () => !s.cordoned(node), MINUTE)
    await s.wait(30 * MINUTE)
    expect(s.record(node)).toEqual({})
    expect(s.jobs()).toEqual([])
  })

  story('and created again during an upgrade: the upgrade is not repeated', {}, async (s) => {
    await s.begin()
    await s.apply(agents())
    await s.until('an upgrade runs', () => AGENTS.some((node) => s.runs(node) > 0))
    const node = AGENTS.find((name) => s.runs(name) > 0)!
    await s.remove(`${PLANS}/agents`)
    await s.apply(agents())
    await s.until('all is done', () => s.complete('agents'))
    expect(
      s.sandbox.machines.get(node)!.timeline.filter((event) => event.what === 'replaced').length,
    ).toBe(1)
    expect(s.cordons(node)).toBe(1)
    expect(AGENTS.map((name) => [s.cordoned(name), s.record(name), s.label(name)])).toEqual(
      AGENTS.map(() => [false, {}, s.hash()]),
    )
  })

  story(
    'and created again during a drain: the node is released and taken again within the limits',
    { cluster: blocked },
    async (s) => {
      await s.begin()
      await s.apply(agents({ drain: { force: true } }))
      await s.until(
        'the drain is blocked',
        () => AGENTS.some((node) => s.cordoned(node)),
        10 * MINUTE,
      )
      await s.wait(MINUTE)
      await s.remove(`${PLANS}/agents`)
      await s.apply(agents())
      let most = 0
      await s.until('all is done', () => {
        most = Math.max(most, AGENTS.filter((node) => s.cordoned(node)).length)
        return s.complete('agents')
      })
      expect(most).toBe(1)
      expect(AGENTS.map((name) => [s.cordoned(name), s.record(name)])).toEqual(
        AGENTS.map(() => [false, {}]),
      )
    },
  )
})

describe('a node that is deleted', () => {
  story(
    'during its upgrade: its slot is free, its Job is deleted, and other nodes are upgraded',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => AGENTS.some((node) => s.runs(node) > 0))
      const node = AGENTS.find((name) => s.runs(name) > 0)!
      s.sandbox.machines.get(node)!.remove()
      await s.remove(`/api/v1/nodes/${node}`)
      await s.until('the others are done', () => s.complete('agents'))
      await s.wait(2 * MINUTE)
      expect(s.slots()).toEqual([])
      expect(s.jobs().filter((job) => job.metadata.name.includes(node))).toEqual([])
    },
  )

  story(
    'and created again with the same name during its upgrade: it counts as another node',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => AGENTS.some((node) => s.runs(node) > 0))
      const node = AGENTS.find((name) => s.runs(name) > 0)!
      await s.sandbox.finish(s.sandbox.machines.get(node)!.recreate())
      await s.until('all is done', () => s.complete('agents') && s.label(node) !== undefined)
      expect(s.node(node).status.nodeInfo.kubeletVersion).toBe(NEW)
      expect(AGENTS.map((name) => [s.cordoned(name), s.record(name)])).toEqual(
        AGENTS.map(() => [false, {}]),
      )
    },
  )

  story('during its drain: the rollout continues', { cluster: blocked }, async (s) => {
    await s.begin()
    await s.apply(agents({ drain: { force: true, timeout: '30m' } }))
    await s.until(
      'the drain is blocked',
      () => AGENTS.some((node) => s.cordoned(node)),
      10 * MINUTE,
    )
    const node = AGENTS.find((name) => s.cordoned(name))!
    await s.wait(MINUTE)
    s.sandbox.machines.get(node)!.remove()
    await s.remove(`/api/v1/nodes/${node}`)
    await s.until(
      'another node is taken',
      () => s.slots().length === 1 && s.slots()[0] !== node,
      5 * MINUTE,
    )
  })
})

describe('a Job that an operator deletes', () => {
  story(
    'before it changed anything: it is created again, and the node is upgraded',
    {},
    async (s) => {
      for (const machine of s.sandbox.machines.values()) machine.trouble.hangs = true
      await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => AGENTS.some((node) => s.runs(node) > 0))
      const node = AGENTS.find((name) => s.runs(name) > 0)!
      const [job] = s.jobs()
      for (const machine of s.sandbox.machines.values()) machine.trouble.hangs = false
      await s.remove(`/apis/batch/v1/namespaces/system-upgrade/jobs/${job!.metadata.name}`)
      await s.until('all is done', () => s.complete('agents'))
      expect(s.label(node)).toBe(s.hash())
      expect(s.cordons(node)).toBe(1)
    },
  )

  story('repeatedly: the node fails after three attempts', {}, async (s) => {
    for (const machine of s.sandbox.machines.values()) machine.trouble.hangs = true
    await s.begin()
    await s.apply(agents())
    let deleted = 0
    for (let i = 0; i < 5 && !/JobFailed/.test(s.condition('agents', 'Complete')); i++) {
      await s.until(
        'a Job runs, or the node has failed',
        () =>
          s.jobs().some((job) => (job.status?.active ?? 0) > 0) ||
          /JobFailed/.test(s.condition('agents', 'Complete')),
      )
      const job = s.jobs().find((entry) => (entry.status?.active ?? 0) > 0)
      if (job === undefined) break
      deleted++
      await s.remove(`/apis/batch/v1/namespaces/system-upgrade/jobs/${job.metadata.name}`)
      await s.wait(2 * MINUTE)
    }
    expect(s.condition('agents', 'Complete')).toMatch(/JobDeleted/)
    expect(deleted).toBe(3)
    expect(s.node(s.slots()[0]!).status.nodeInfo.kubeletVersion).toBe(OLD)
  })
})

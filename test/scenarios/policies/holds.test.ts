/**
 * Everything that may hold a rollout: the status names the reason, and the rollout continues
 * without intervention once it is gone.
 */
import { describe, expect } from '@jest/globals'
import { type SeenPlan, slotsOf } from '../../simulation/checkers/seen.ts'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import {
  agents,
  agentsOnly,
  blocked,
  hangInDrain,
  NEW,
  story,
  type Story,
} from '../../support/controller/story.ts'
import { AGENTS, SERVERS } from '../../support/names.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const PDB = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/web'
const inUpgrade = (s: Story) =>
  AGENTS.find((node) => s.record(node).work?.startedAt !== undefined && s.runs(node) > 0)
const untouched = (s: Story, nodes: readonly string[]) =>
  expect(nodes.map((node) => [node, s.cordons(node), s.runs(node)])).toEqual(
    nodes.map((node) => [node, 0, 0]),
  )
const atRest = (s: Story, nodes: readonly string[] = AGENTS) =>
  expect(nodes.map((node) => [node, s.cordoned(node), s.record(node)])).toEqual(
    nodes.map((node) => [node, false, {}]),
  )

describe('drover.io/paused', () => {
  story('from the beginning: no node is touched until it is removed', {}, async (s) => {
    await s.begin()
    await s.apply(agents({}, { 'drover.io/paused': 'freeze until Monday' }))
    await s.until(
      'it is reported',
      () => /^False Paused: .*freeze until Monday/.test(s.condition('agents', 'Complete')),
      30 * SECOND,
    )
    await s.wait(HOUR)
    untouched(s, AGENTS)
    expect(s.slots()).toEqual([])
    await s.annotatePlan('agents', { 'drover.io/paused': null })
    await s.until('all is done', () => s.complete('agents'))
  })

  story(
    'during a drain: the drain stops, and continues when it is removed',
    { cluster: blocked },
    async (s) => {
      const node = await hangInDrain(s)
      await s.annotatePlan('agents', { 'drover.io/paused': 'true' })
      await s.wait(10 * SECOND)
      await s.remove(PDB)
      const evictions = () =>
        s.sandbox.history.filter(
          (write) => write.ref.subresource === 'eviction' && write.status < 300,
        ).length
      await s.wait(HOUR)
      expect([s.cordoned(node), s.runs(node), evictions(), s.slots()]).toEqual([true, 0, 0, [node]])
      expect(s.nodeStatus('agents', node)?.message).toMatch(/drover\.io\/paused/)
      await s.annotatePlan('agents', { 'drover.io/paused': null })
      await s.until('all is done', () => s.complete('agents'))
      expect(s.cordons(node)).toBe(1)
    },
  )

  story(
    'after the point of no return: the upgrade of that node is finished, and no other is taken',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
      const node = inUpgrade(s)!
      await s.annotatePlan('agents', { 'drover.io/paused': '' })
      await s.until('the node is done', () => s.label(node) === s.hash() && !s.cordoned(node))
      await s.wait(HOUR)
      untouched(
        s,
        AGENTS.filter((name) => name !== node),
      )
      expect(s.slots()).toEqual([])
    },
  )
})

describe('drover.io/abort', () => {
  story(
    'with the first eight characters of the hash releases the node, and with others has no effect',
    { cluster: blocked },
    async (s) => {
      const node = await hangInDrain(s)
      await s.annotatePlan('agents', { 'drover.io/abort': '01234567' })
      await s.wait(2 * MINUTE)
      expect(s.cordoned(node)).toBe(true)
      await s.annotatePlan('agents', { 'drover.io/abort': s.hash().slice(0, 8) })
      await s.until('given back', () => !s.cordoned(node), MINUTE)
      await s.remove(PDB)
      await s.wait(HOUR)
      atRest(s)
      expect(AGENTS.map((name) => s.runs(name))).toEqual([0, 0, 0])
      expect([s.slots(), s.condition('agents', 'Complete')]).toEqual([
        [],
        expect.stringMatching(/^False Aborted/),
      ])
      // Without the abort the Plan continues.
      await s.annotatePlan('agents', { 'drover.io/abort': null })
      await s.until('all is done', () => s.complete('agents'))
    },
  )

  story(
    'after the point of no return: the upgrade of that node is finished, and no other is taken',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
      const node = inUpgrade(s)!
      await s.annotatePlan('agents', { 'drover.io/abort': s.hash().slice(0, 8) })
      await s.until('the node is done', () => s.label(node) === s.hash() && !s.cordoned(node))
      await s.wait(HOUR)
      untouched(
        s,
        AGENTS.filter((name) => name !== node),
      )
      expect([s.slots(), s.node(node).status.nodeInfo.kubeletVersion]).toEqual([[], NEW])
    },
  )
})

describe('drover.io/hold', () => {
  story(
    'on a node keeps it from being taken and names it, and others are upgraded',
    {},
    async (s) => {
      await s.annotateNode('agent-2', { 'drover.io/hold': 'disk is being changed' })
      await s.begin()
      await s.apply(agents())
      await s.until(
        'the others are done',
        () => s.hash() !== '' && s.label('agent-1') === s.hash() && s.label('agent-3') === s.hash(),
      )
      await s.wait(10 * MINUTE)
      untouched(s, ['agent-2'])
      expect(s.condition('agents', 'Complete')).toMatch(
        /^False NodeHeld: .*agent-2.*disk is being changed/,
      )
      await s.annotateNode('agent-2', { 'drover.io/hold': null })
      await s.until('all is done', () => s.complete('agents'))
    },
  )

  story('on a node during its drain releases it', { cluster: blocked }, async (s) => {
    const node = await hangInDrain(s)
    await s.annotateNode(node, { 'drover.io/hold': '' })
    await s.until('given back', () => !s.cordoned(node), MINUTE)
    await s.remove(PDB)
    await s.until(
      'the others are done',
      () => AGENTS.filter((name) => s.label(name) === s.hash()).length === 2,
    )
    await s.wait(SECOND)
    expect([s.runs(node), s.record(node), s.slots()]).toEqual([0, {}, []])
  })

  story(
    'on the namespace stops everything before the point of no return',
    { cluster: blocked },
    async (s) => {
      const node = await hangInDrain(s)
      await s.patch('/api/v1/namespaces/system-upgrade', {
        metadata: { annotations: { 'drover.io/hold': 'incident 7' } },
      })
      await s.remove(PDB)
      await s.until(
        'it is reported',
        () =>
          /^False NamespaceHeld: .*incident 7/.test(s.condition('agents', 'Complete')) ||
          s.nodeStatus('agents', node) !== undefined,
        MINUTE,
      )
      await s.wait(HOUR)
      expect(AGENTS.map((name) => s.runs(name))).toEqual([0, 0, 0])
      expect(s.condition('agents', 'Complete')).toMatch(/NamespaceHeld/)
      await s.patch('/api/v1/namespaces/system-upgrade', {
        metadata: { annotations: { 'drover.io/hold': null } },
      })
      await s.until('all is done', () => s.complete('agents'))
    },
  )
})

describe('a window', () => {
  story(
    'is checked for each node: none is taken after it has closed, and running upgrades are finished',
    {},
    async (s) => {
      const days = ['su', 'mo', 'tu', 'we', 'th', 'fr', 'sa']
      await s.begin()
      await s.apply(agents({ window: { days, startTime: '00:20', endTime: '00:20:15' } }))
      await s.until(
        'it is reported',
        () => /^False Waiting: .*2026-01-01T00:20:00/.test(s.condition('agents', 'Complete')),
        30 * SECOND,
      )
      await s.wait(2 * HOUR)
      const taken = s.sandbox.history.flatMap((write) => {
        if (write.ref.resource !== 'plans' || write.status >= 300) return []
        const before = slotsOf(write.before as SeenPlan | undefined)
        return slotsOf(write.after as SeenPlan | undefined).some((name) => !before.includes(name))
          ? [new Date(write.at).toISOString().slice(11, 19)]
          : []
      })
      expect(taken.length).toBeGreaterThan(0)
      for (const at of taken)
        expect(at >= '00:20:00' && at <= '00:20:16' ? 'inside' : at).toBe('inside')
      // The window is too short for all three nodes.
      expect(AGENTS.filter((node) => s.label(node) === s.hash()).length).toBe(taken.length)
      expect(taken.length).toBeLessThan(3)
      expect([s.condition('agents', 'Complete'), s.applying()]).toEqual([
        expect.stringMatching(/^False Waiting: .*2026-01-02T00:20:00/),
        [],
      ])
      atRest(s)
      await s.patchPlan('agents', { window: null })
      await s.until('all is done', () => s.complete('agents'))
    },
  )
})

describe('the Plan that prepare names', () => {
  story(
    'is waited for without a Job, even if it does not exist or has another version',
    { cluster: { servers: 1, agents: 1 } },
    async (s) => {
      await s.begin()
      await s.apply(agentPlan())
      await s.until(
        'it is reported',
        () =>
          /^False WaitingForPlan: .*server-plan.*does not exist/.test(
            s.condition('agent-plan', 'Complete'),
          ),
        30 * SECOND,
      )
      await s.apply(serverPlan({ version: 'v1.33.5+rke2r1' }, { 'drover.io/paused': '' }))
      await s.until(
        'it is reported',
        () =>
          /^False WaitingForPlan: .*version is currently v1\.33\.5-rke2r1/.test(
            s.condition('agent-plan', 'Complete'),
          ),
        MINUTE,
      )
      await s.wait(HOUR)
      expect(s.jobs()).toEqual([])
      untouched(s, ['agent-1', 'server-1'])
      await s.patchPlan('server-plan', { version: NEW })
      await s.annotatePlan('server-plan', { 'drover.io/paused': null })
      await s.until('all is done', () => s.complete('agent-plan') && s.complete('server-plan'))
      const first = (node: string) =>
        s.sandbox.machines.get(node)!.timeline.find((event) => event.what === 'replaced')!.at
      expect(first('server-1')).toBeLessThan(first('agent-1'))
    },
  )
})

describe('cordons of others', () => {
  story(
    'a server is not taken, and the reason is reported',
    { cluster: { servers: 3, agents: 0 } },
    async (s) => {
      await s.setCordon('server-2', true)
      await s.begin()
      await s.apply(serverPlan())
      await s.wait(30 * MINUTE)
      expect(s.runs('server-2')).toBe(0)
      expect(JSON.stringify(s.plan('server-plan')?.status)).toMatch(
        /server-2 was cordoned outside Drover/,
      )
      expect(s.sandbox.etcd.lost).toBe(0)
      expect(s.cordoned('server-2')).toBe(true)
      await s.setCordon('server-2', false)
      await s.until('all is done', () => s.complete('server-plan'))
    },
  )

  story('an agent is upgraded last and stays cordoned', {}, async (s) => {
    await s.setCordon('agent-1', true)
    await s.begin()
    await s.apply(agents())
    let order: string[] = []
    await s.until('all is done', () => {
      order = [...new Set([...order, ...s.slots()])]
      return s.complete('agents')
    })
    expect(order.at(-1)).toBe('agent-1')
    expect([
      s.cordoned('agent-1'),
      s.node('agent-1').status.nodeInfo.kubeletVersion,
      s.cordons('agent-1'),
    ]).toEqual([true, NEW, 1])
    expect(s.record('agent-1')).toEqual({})
  })

  story(
    'if an operator uncordons a node before the point of no return, it is cordoned again with an event',
    { cluster: blocked },
    async (s) => {
      const node = await hangInDrain(s)
      await s.setCordon(node, false)
      await s.until('cordoned again', () => s.cordoned(node), MINUTE)
      await s.wait(30 * SECOND)
      expect(s.events('CordonedAgain').map((event) => [event.on, event.type])).toEqual([
        [`Node/${node}`, 'Warning'],
      ])
      await s.remove(PDB)
      await s.until('all is done', () => s.complete('agents'))
      atRest(s)
    },
  )

  story(
    'if an operator uncordons a node during the upgrade, it stays uncordoned',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
      const node = inUpgrade(s)!
      await s.setCordon(node, false)
      await s.until('all is done', () => s.complete('agents'))
      expect(s.cordons(node)).toBe(1)
      atRest(s)
    },
  )

  story(
    'if an operator uncordons and cordons a node during the upgrade, it stays cordoned',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
      const node = inUpgrade(s)!
      await s.setCordon(node, false)
      await s.setCordon(node, true)
      await s.until('all is done', () => s.complete('agents'))
      await s.wait(10 * MINUTE)
      expect([s.cordoned(node), s.label(node), s.record(node)]).toEqual([true, s.hash(), {}])
    },
  )
})

describe('a PodDisruptionBudget that allows no eviction', () => {
  story(
    'is named with its pod in status and event, and the drain continues once it allows evictions',
    { cluster: blocked },
    async (s) => {
      const node = await hangInDrain(s)
      expect(s.nodeStatus('agents', node)).toMatchObject({
        phase: 'Draining',
        message: expect.stringMatching(/PodDisruptionBudget default\/web .*pod default\/web-/),
      })
      expect(s.events('DrainForecast').some((event) => /default\/web/.test(event.message))).toBe(
        true,
      )
      const before = s.sandbox.history.length
      await s.wait(HOUR)
      const refused = s.sandbox.history
        .slice(before)
        .filter((write) => write.ref.subresource === 'eviction')
      expect(refused.length).toBeLessThanOrEqual(60)
      expect(s.cordoned(node)).toBe(true)
      await s.remove(PDB)
      await s.until('all is done', () => s.complete('agents'))
    },
  )

  story(
    'and never will, because it requires all pods, makes the Plan Stalled after a minute',
    { cluster: blocked },
    async (s) => {
      const node = await hangInDrain(s)
      await s.until(
        'stalled',
        () => s.condition('agents', 'Stalled').startsWith('True DrainBlocked'),
        2 * MINUTE,
      )
      expect(s.condition('agents', 'Stalled')).toMatch(new RegExp(`${node}.*requires 3 of 3 pods`))
      expect(s.nodeStatus('agents', node)).toMatchObject({ phase: 'Draining', endedBy: 'person' })
      await s.patch(PDB, { spec: { minAvailable: 2 } })
      await s.until('all is done', () => s.complete('agents'))
      expect(s.condition('agents', 'Stalled')).toMatch(/^False/)
    },
  )

  story(
    'for more than an hour makes the Plan Stalled until the drain continues',
    { cluster: blocked },
    async (s) => {
      // The fourth pod finds no node, so none of the others may go.
      await s.patch('/apis/apps/v1/namespaces/default/deployments/web', { spec: { replicas: 4 } })
      const node = await hangInDrain(s)
      expect(s.condition('agents', 'Stalled')).toMatch(/^False/)
      await s.until(
        'stalled',
        () => s.condition('agents', 'Stalled').startsWith('True DrainBlocked'),
        70 * MINUTE,
      )
      expect(s.condition('agents', 'Stalled')).toContain(node)
      await s.remove(PDB)
      await s.until('all is done', () => s.complete('agents'))
      expect(s.condition('agents', 'Stalled')).toMatch(/^False/)
    },
  )
})

describe('nodes that cannot be taken', () => {
  story(
    'a taint that is not tolerated is named, and the node is upgraded once it is tolerated',
    {},
    async (s) => {
      await s.patch('/api/v1/nodes/agent-3', {
        spec: { taints: [{ key: 'gpu', value: 'yes', effect: 'NoSchedule' }] },
      })
      await s.begin()
      await s.apply(agents())
      await s.until(
        'the others are done',
        () => s.hash() !== '' && s.label('agent-1') === s.hash() && s.label('agent-2') === s.hash(),
      )
      await s.wait(10 * MINUTE)
      untouched(s, ['agent-3'])
      expect(s.condition('agents', 'Complete')).toMatch(
        /^False UntoleratedTaint: .*agent-3.*gpu=yes:NoSchedule/,
      )
      await s.patchPlan('agents', { tolerations: [{ key: 'gpu', operator: 'Exists' }] })
      await s.until('all is done', () => s.complete('agents'))
    },
  )

  story(
    'a node that is not Ready takes no slot, and is upgraded when it is Ready',
    {},
    async (s) => {
      s.sandbox.machines.get('agent-2')!.powerOff()
      await s.wait(2 * MINUTE)
      await s.begin()
      await s.apply(agents())
      let slot = false
      await s.until('the others are done', () => {
        slot ||= s.slots().includes('agent-2')
        return s.hash() !== '' && s.label('agent-1') === s.hash() && s.label('agent-3') === s.hash()
      })
      await s.wait(HOUR)
      expect([slot, s.slots(), s.cordons('agent-2')]).toEqual([false, [], 0])
      expect(s.condition('agents', 'Complete')).toMatch(/^False NodeNotReady: .*agent-2/)
      s.sandbox.machines.get('agent-2')!.powerOn()
      await s.until('all is done', () => s.complete('agents'))
    },
  )

  story(
    'an agent never gets a newer version than the oldest server',
    { cluster: { servers: 1, agents: 2 } },
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until(
        'it is reported',
        () => /^False AheadOfServers: .*server-1/.test(s.condition('agents', 'Complete')),
        MINUTE,
      )
      await s.wait(HOUR)
      untouched(s, ['agent-1', 'agent-2'])
    },
  )

  story(
    'a server does not skip a minor version',
    { cluster: { servers: 1, agents: 0, version: 'v1.31.9+rke2r1' } },
    async (s) => {
      await s.begin()
      await s.apply(serverPlan())
      await s.until(
        'it is reported',
        () =>
          /^False SkippedMinor: .*server-1.*v1\.31\.9/.test(s.condition('server-plan', 'Complete')),
        MINUTE,
      )
      await s.wait(HOUR)
      untouched(s, ['server-1'])
    },
  )

  story(
    'no server is taken while one of three is down, and the rollout continues when it is back',
    { cluster: { servers: 3, agents: 0 } },
    async (s) => {
      s.sandbox.machines.get('server-3')!.powerOff()
      await s.wait(2 * MINUTE)
      await s.begin()
      await s.apply(serverPlan({ concurrency: 3 }))
      await s.until(
        'it is reported',
        () => /EtcdQuorum|NodeNotReady/.test(s.condition('server-plan', 'Complete')),
        MINUTE,
      )
      await s.wait(HOUR)
      untouched(s, SERVERS)
      expect(JSON.stringify(s.plan('server-plan')?.status)).toMatch(
        /1 of 3 members would remain healthy/,
      )
      s.sandbox.machines.get('server-3')!.powerOn()
      await s.until('all is done', () => s.complete('server-plan'))
      expect(s.sandbox.etcd.lost).toBe(0)
    },
  )

  story(
    'a drained server is not restarted if another server dies during its drain',
    { cluster: { servers: 3, agents: 0 } },
    async (s) => {
      await s.begin()
      await s.apply(serverPlan())
      await s.until('one is cordoned', () => SERVERS.some((name) => s.cordoned(name)))
      const taken = SERVERS.find((name) => s.cordoned(name))!
      const other = SERVERS.find((name) => name !== taken)!
      const started = s.record(taken).work?.startedAt !== undefined
      expect(started).toBe(false)
      s.sandbox.machines.get(other)!.powerOff()
      await s.wait(HOUR)
      expect(s.runs(taken)).toBe(0)
      expect(s.sandbox.etcd.lost).toBe(0)
      s.sandbox.machines.get(other)!.powerOn()
      await s.until('all is done', () => s.complete('server-plan'))
      expect(s.sandbox.etcd.lost).toBe(0)
    },
  )
})

describe('several Plans', () => {
  story('on the same nodes: only one at a time works on a node', {}, async (s) => {
    s.sandbox.programs.set('os-patch', async (_pod, _machine, io) => {
      await io.clock.sleep(30 * SECOND)
      return 0
    })
    await s.begin()
    await s.apply(agents({ concurrency: 3 }, {}, 'one'))
    await s.apply(
      agents({ concurrency: 3, upgrade: { image: 'os-patch' }, version: 'v7' }, {}, 'two'),
    )
    let both = 0
    await s.until('both are done', () => {
      if (s.slots('one').some((node) => s.slots('two').includes(node))) both++
      return s.complete('one') && s.complete('two')
    })
    expect(both).toBe(0)
    expect(AGENTS.map((node) => [s.label(node, 'one'), s.label(node, 'two')])).toEqual(
      AGENTS.map(() => [s.hash('one'), s.hash('two')]),
    )
    atRest(s)
  })

  story(
    'the limit of the whole cluster applies to all of them',
    { cluster: { ...agentsOnly, agents: 6 } },
    async (s) => {
      const names = [...AGENTS, 'agent-4', 'agent-5', 'agent-6']
      const among = (...values: string[]) => ({
        matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }],
      })
      await s.begin('drover-1', { DROVER_CLUSTER_MAX_UNAVAILABLE: '2' })
      await s.apply(
        agents({ concurrency: 3, nodeSelector: among('agent-1', 'agent-2', 'agent-3') }, {}, 'one'),
      )
      await s.apply(
        agents({ concurrency: 3, nodeSelector: among('agent-4', 'agent-5', 'agent-6') }, {}, 'two'),
      )
      let most = 0
      await s.until('both are done', () => {
        most = Math.max(most, names.filter((name) => s.cordoned(name)).length)
        return s.complete('one') && s.complete('two')
      })
      expect(most).toBe(2)
    },
  )
})

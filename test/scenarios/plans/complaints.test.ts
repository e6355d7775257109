/**
 * Problems that users of system-upgrade-controller have reported, tried with Drover.
 * test/repository/regressions/complaints.yaml maps reports to tests.
 */
import { describe, expect } from '@jest/globals'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import {
  agents,
  agentsOnly,
  calm,
  NEW,
  OLD,
  story,
  type Story,
} from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { agentsPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const touched = (s: Story, nodes: readonly string[] = AGENTS) =>
  nodes.filter((node) => s.cordons(node) > 0 || s.runs(node) > 0)

describe('the next node', () => {
  story('is not touched before the previous one is back and Ready', {}, async (s) => {
    for (const node of AGENTS) s.sandbox.machines.get(node)!.trouble.kubeletStartMs = 6 * MINUTE
    await s.begin()
    await s.apply(agents({ drain: { force: true } }))
    const backAt = new Map<string, number>()
    const cordonedAt = new Map<string, number>()
    await s.until('all is done', () => {
      for (const node of AGENTS) {
        const { ready } = s.sandbox.machines.get(node)!
        const now = s.sandbox.clock.mono()
        if (!cordonedAt.has(node) && s.cordoned(node)) cordonedAt.set(node, now)
        if (!backAt.has(node) && ready && s.node(node).status.nodeInfo.kubeletVersion === NEW)
          backAt.set(node, now)
      }
      return s.complete('agents')
    })
    const order = [...cordonedAt.keys()]
    expect(order.toSorted()).toEqual(AGENTS)
    for (const [i, node] of order.slice(1).entries())
      expect(cordonedAt.get(node)!).toBeGreaterThan(backAt.get(order[i]!)!)
    // The node was away for so long that a controller that relies on the Job's success would have
    // continued with the next one.
    expect(backAt.get(order[0]!)! - cordonedAt.get(order[0]!)!).toBeGreaterThan(6 * MINUTE)
  })

  story(
    'is not touched while the previous one is not Ready after its upgrade, and that one is named',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until('the first is at work', () => s.slots().some((node) => s.runs(node) > 0))
      const node = s.slots()[0]!
      s.sandbox.machines.get(node)!.trouble.notReady = true
      await s.wait(HOUR)
      expect(touched(s)).toEqual([node])
      expect(s.condition('agents', 'Complete')).toContain(node)
      s.sandbox.machines.get(node)!.trouble.notReady = false
      await s.until('all is done', () => s.complete('agents'))
    },
  )
})

describe('servers that take longer than the deadline of a Job', () => {
  story(
    'use neither a pod nor the deadline of the waiting agents',
    { cluster: { servers: 3, agents: 2 } },
    async (s) => {
      const servers = ['server-1', 'server-2', 'server-3']
      for (const server of servers)
        s.sandbox.machines.get(server)!.trouble.kubeletStartMs = 12 * MINUTE
      await s.begin()
      await s.apply(agentPlan({ jobActiveDeadlineSecs: 900 }))
      await s.apply(serverPlan({ jobActiveDeadlineSecs: 900 }))
      const begun = s.sandbox.clock.mono()
      await s.until('the servers are done', () => s.complete('server-plan'), 2 * HOUR)
      expect(s.sandbox.clock.mono() - begun).toBeGreaterThan(36 * MINUTE)
      const ofAgents = s.sandbox.history.filter(
        (write) =>
          !write.dryRun &&
          write.verb === 'create' &&
          /agent-plan/.test(write.after?.metadata.name ?? ''),
      )
      expect([
        ofAgents.filter((write) => /^(jobs|pods)$/.test(write.ref.resource)),
        touched(s, ['agent-1', 'agent-2']),
      ]).toEqual([[], []])
      await s.until('the agents are done', () => s.complete('agent-plan'))
      expect(s.events('JobFailed')).toEqual([])
    },
  )
})

describe('two Plans that both select a server', () => {
  story(
    'do not wait for each other: the server is upgraded once, and both are complete',
    { cluster: { servers: 1, agents: 2 } },
    async (s) => {
      await s.begin()
      await s.apply(agentPlan({ nodeSelector: {} }))
      await s.apply(serverPlan())
      await s.until('both are done', () => s.complete('agent-plan') && s.complete('server-plan'))
      const replaced = s.sandbox.machines
        .get('server-1')!
        .timeline.filter((event) => event.what === 'replaced')
      expect([replaced.length, s.cordons('server-1')]).toEqual([1, 1])
      expect(s.label('server-1', 'agent-plan')).toBe(s.hash('agent-plan'))
    },
  )
})

describe('a registry that cannot be reached', () => {
  const image = `rancher/rke2-upgrade:${NEW.replace('+', '-')}`
  story(
    'does not matter if the node has the image already, and no other image is pulled',
    {
      cluster: {
        ...agentsOnly,
        machine: (spec) => ({
          ...(spec.role === 'server' ? { ...spec, version: NEW } : spec),
          images: [image],
        }),
      },
    },
    async (s) => {
      s.sandbox.images.missing.add(image)
      await s.begin()
      await s.apply(agents({ drain: { force: true } }))
      await s.until('all is done', () => s.complete('agents'))
      const images = s.sandbox.history
        .filter(
          (write) =>
            write.ref.resource === 'pods' &&
            write.verb === 'create' &&
            write.ref.namespace === 'system-upgrade',
        )
        .flatMap((write) => {
          const spec = (
            write.after as unknown as {
              spec: { containers: { image: string }[]; initContainers?: { image: string }[] }
            }
          ).spec
          return [...(spec.initContainers ?? []), ...spec.containers].map(
            (container) => container.image,
          )
        })
      expect(images.length).toBeGreaterThan(0)
      expect([...new Set(images.map((name) => name.replace(/^docker\.io\//, '')))]).toEqual([image])
    },
  )
})

describe('a reboot that comes after the Job has reported success', () => {
  story(
    'is waited for: the node stays cordoned and no other is taken until the machine has rebooted',
    {},
    async (s) => {
      s.sandbox.programs.set('os-patch', () => Promise.resolve(0))
      await s.begin()
      await s.apply(agentsPolicy({ verify: { reboot: 'Required' } }))
      await s.apply(agents({ upgrade: { image: 'os-patch' }, version: 'v7' }))
      await s.until('the first Job is complete', () =>
        s.jobs().some((job) => job.status?.conditions?.some(({ type }) => type === 'Complete')),
      )
      const node = s.slots()[0]!
      await s.wait(5 * MINUTE)
      expect([s.cordoned(node), s.label(node), touched(s)]).toEqual([true, undefined, [node]])
      s.sandbox.machines.get(node)!.reboot()
      await s.until(
        'the node is done',
        () => s.label(node) === s.hash() && !s.cordoned(node),
        10 * MINUTE,
      )
      expect(s.runs(node)).toBe(1)
    },
  )
})

describe('an upgrade that fails repeatedly', () => {
  story('creates only a few pods, events and writes in hours', { sandbox: calm }, async (s) => {
    for (const machine of s.sandbox.machines.values()) machine.trouble.programFailures = 1000
    await s.begin()
    await s.apply(agents())
    await s.until('failed', () => /JobFailed/.test(s.condition('agents', 'Complete')))
    const before = s.sandbox.clock.mono()
    await s.wait(6 * HOUR)
    const pods = s.sandbox.history.filter(
      ({ dryRun, verb, ref }) =>
        !dryRun &&
        verb === 'create' &&
        ref.resource === 'pods' &&
        ref.subresource === undefined &&
        ref.namespace === 'system-upgrade',
    )
    // Three attempts on one node, and one image pull for each node.
    expect(pods.length).toBeLessThanOrEqual(6)
    expect(s.events('JobFailed').reduce((sum, event) => sum + event.count, 0)).toBeLessThanOrEqual(
      2,
    )
    const writes = s.writes({ since: before })
    // The rollout's record notes the failure once.
    const ofRecord = writes.filter(
      ({ ref }) => ref.name === 'agents' && ref.subresource === undefined,
    )
    expect(ofRecord).toHaveLength(1)
    expect(writes.length - ofRecord.length).toBeLessThanOrEqual(3)
  })
})

describe('a machine that joins', () => {
  story(
    'without its role labels is not taken as an agent before it is Ready, and later follows the rules of servers',
    { cluster: { servers: 1, agents: 1 } },
    async (s) => {
      await s.begin()
      await s.apply(agents({ concurrency: 3 }))
      await s.apply(serverPlan())
      await s.until('all is done', () => s.complete('agents') && s.complete('server-plan'))
      await s.apply({
        apiVersion: 'v1',
        kind: 'Node',
        metadata: {
          name: 'server-2',
          labels: { 'kubernetes.io/hostname': 'server-2', 'kubernetes.io/os': 'linux' },
        },
        status: {
          nodeInfo: { kubeletVersion: OLD },
          conditions: [{ type: 'Ready', status: 'False' }],
        },
      })
      await s.wait(10 * MINUTE)
      expect([
        s.cordons('server-2'),
        s.slots('agents'),
        s.jobs().filter((job) => job.metadata.name.includes('server-2')),
      ]).toEqual([0, [], []])
      expect(s.nodeStatus('agents', 'server-2')?.message).toMatch(/not Ready/)
      await s.patch('/api/v1/nodes/server-2', {
        metadata: { labels: { 'node-role.kubernetes.io/control-plane': 'true' } },
      })
      const held = () => /not Ready/.test(s.nodeStatus('server-plan', 'server-2')?.message ?? '')
      await s.until(
        'it is a server now, and the agents are complete without it',
        () => s.complete('agents') && held(),
        MINUTE,
      )
      expect(s.cordons('server-2')).toBe(0)
    },
  )
})

describe('a mixed cluster', () => {
  story(
    'with another architecture and a tainted pool is upgraded with the same image, without the Windows node',
    {
      cluster: {
        ...agentsOnly,
        machine: (spec) =>
          spec.role === 'server'
            ? { ...spec, version: NEW }
            : spec.name === 'agent-1'
              ? { ...spec, os: 'windows' }
              : spec.name === 'agent-2'
                ? { ...spec, arch: 'arm64' }
                : { ...spec, taints: [{ key: 'dedicated', value: 'gpu', effect: 'NoSchedule' }] },
      },
    },
    async (s) => {
      await s.begin()
      await s.apply(agents({ tolerations: [{ operator: 'Exists' }] }))
      await s.until('all is done', () => s.complete('agents'))
      expect(
        AGENTS.map((node) => [s.node(node).status.nodeInfo.kubeletVersion, s.cordoned(node)]),
      ).toEqual([
        [OLD, false],
        [NEW, false],
        [NEW, false],
      ])
    },
  )
})

describe('next to Rancher', () => {
  story(
    'a Plan that Rancher disabled by a selector without nodes changes nothing, and reports it',
    {},
    async (s) => {
      await s.begin()
      const { nodeSelector } = agents().spec
      const off = { key: 'upgrade.cattle.io/disable', operator: 'Exists' }
      await s.apply(
        agents({ nodeSelector: { matchExpressions: [...nodeSelector.matchExpressions, off] } }),
      )
      await s.until(
        'it is reported',
        () => /DisabledByRancher/.test(s.condition('agents', 'Complete')),
        30 * SECOND,
      )
      await s.wait(HOUR)
      expect([touched(s), s.events('NoMatchingNodes').map((event) => event.type)]).toEqual([
        [],
        ['Warning'],
      ])
      await s.patchPlan('agents', { nodeSelector })
      await s.until('all is done', () => s.complete('agents'))
    },
  )

  story('Plans of other namespaces are left alone', {}, async (s) => {
    await s.begin()
    const other = agents()
    await s.apply({ ...other, metadata: { ...other.metadata, namespace: 'cattle-system' } })
    await s.wait(HOUR)
    expect(touched(s)).toEqual([])
    expect(
      s.sandbox.server.peek('plans.upgrade.cattle.io', 'agents', 'cattle-system')?.['status'],
    ).toEqual(expect.not.objectContaining({ applying: expect.anything() }))
    await s.apply(agents())
    await s.until('all is done', () => s.complete('agents'))
  })
})

/**
 * Attacks by whoever controls a worker: its kubelet may write any annotation and most labels of its
 * own Node.
 */
import { describe, expect } from '@jest/globals'
import { agents, NEW, OLD, story, type Story } from '../../support/controller/story.ts'
import { forgedWork } from '../../support/forged-work.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane'
const RECORD = 'drover.io/node-upgrade'
const only = (...names: readonly string[]) => ({
  matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: names }],
})

/** Writes the record of an upgrade that Drover never began. */
async function forge(s: Story, node: string, work: object): Promise<void> {
  const { uid } = (s.node(node) as unknown as { metadata: { uid: string } }).metadata
  const plan = {
    plan: 'system-upgrade/agents',
    planUID:
      (s.plan('agents') as unknown as { metadata: { uid: string } } | undefined)?.metadata.uid ??
      'none',
    hash: s.hash() === '' ? 'abc' : s.hash(),
  }
  const forged = { ...forgedWork(plan, OLD), ...work }
  await s.annotateNode(node, { [RECORD]: JSON.stringify({ v: 1, nodeUID: uid, work: forged }) })
}

const relabel = (s: Story, node: string, hostname: string): Promise<void> =>
  s.patch(`/api/v1/nodes/${node}`, { metadata: { labels: { 'kubernetes.io/hostname': hostname } } })

describe('a forged record', () => {
  const labels = { [CONTROL_PLANE]: 'true', 'node-restriction.kubernetes.io/trusted': 'yes' }

  story('gives its node no label, with or without a Plan', {}, async (s) => {
    await s.begin()
    await forge(s, 'agent-1', {
      plan: 'system-upgrade/none',
      provenAt: '2026-01-01T00:00:00Z',
      labels,
    })
    await s.until('the record is dealt with', () => s.record('agent-1').work === undefined)
    await s.apply(
      agents({
        nodeSelector: only('agent-2'),
        postCompleteLabels: { 'node-restriction.kubernetes.io/patched': 'yes' },
      }),
    )
    await s.until('the Plan is resolved', () => s.hash() !== '')
    await forge(s, 'agent-3', { provenAt: '2026-01-01T00:00:00Z', labels })
    await s.until(
      'the Plan is done',
      () => s.complete('agents') && s.record('agent-3').work === undefined,
    )
    const restricted = (node: string) =>
      Object.keys(s.node(node).metadata.labels).filter((key) => key.startsWith('node-r'))
    expect(restricted('agent-2')).toEqual(['node-restriction.kubernetes.io/patched'])
    expect([restricted('agent-1'), restricted('agent-3')]).toEqual([[], []])
  })

  story('takes no slot of a Plan', {}, async (s) => {
    await s.begin()
    await s.apply(
      agents(
        { concurrency: 1, nodeSelector: only('agent-2', 'agent-3') },
        { 'drover.io/paused': 'true' },
      ),
    )
    await s.until('the Plan is resolved', () => s.hash() !== '')
    // The kubelet writes it again as soon as Drover has removed it.
    const attack = (): Promise<void> =>
      forge(s, 'agent-1', { target: NEW, startedAt: '2030-01-01T00:00:00Z' })
    s.sandbox.server.onWrite(({ ref }) => {
      if (ref.name === 'agent-1' && s.record('agent-1').work === undefined) void attack()
    })
    await attack()
    await s.annotatePlan('agents', { 'drover.io/paused': null })
    await s.until('the Plan is done', () => s.complete('agents'), HOUR)
    expect([s.runs('agent-1'), s.cordons('agent-1')]).toEqual([0, 0])
  })

  story("does not end another node's upgrade", {}, async (s) => {
    await s.begin()
    await s.apply(agents({ nodeSelector: only('agent-2') }))
    await s.until(
      'the upgrade runs',
      () => s.record('agent-2').work?.jobUID !== undefined && s.runs('agent-2') > 0,
    )
    const { jobUID } = s.record('agent-2').work ?? {}
    await forge(s, 'agent-1', { jobUID, target: NEW, startedAt: '2025-01-01T00:00:00Z' })
    await s.until('the Plan is done', () => s.complete('agents'), HOUR)
  })
})

describe('a worker that takes the hostname of another node', () => {
  story('holds back itself only', {}, async (s) => {
    await relabel(s, 'agent-1', 'agent-2')
    await s.begin()
    await s.apply(agents({ concurrency: 3 }))
    const why =
      'HostnameDuplicate: node agent-1 has the same kubernetes.io/hostname label as node agent-2'
    await s.until(
      'only this node is left',
      () =>
        s.condition('agents', 'Complete')?.includes(why) === true &&
        [2, 3].every((i) => s.label(`agent-${i}`) === s.hash()),
    )
    expect([s.cordons('agent-1'), s.runs('agent-1')]).toEqual([0, 0])
  })

  story('does not get the next pod of its upgrade', {}, async (s) => {
    const placed = new Map<string, string>()
    s.sandbox.server.onWrite(({ ref, after }) => {
      const pod = after as
        | { metadata?: { labels?: Record<string, string> }; spec?: { nodeName?: string } }
        | undefined
      if (ref.resource !== 'pods' || pod?.metadata?.labels?.['upgrade.cattle.io/plan'] !== 'agents')
        return
      if (pod.spec?.nodeName !== undefined) placed.set(ref.name ?? '', pod.spec.nodeName)
    })
    await s.begin()
    await s.apply(agents({ nodeSelector: only('agent-2') }))
    await s.until('the first pod has a node', () => placed.size === 1)
    await relabel(s, 'agent-1', 'agent-2')
    await s.patch('/api/v1/nodes/agent-2', {
      spec: { taints: [{ key: 'busy', effect: 'NoSchedule' }] },
    })
    await s.remove(`/api/v1/namespaces/system-upgrade/pods/${[...placed.keys()].join()}`)
    await s.wait(MINUTE)
    await s.patch('/api/v1/nodes/agent-2', { spec: { taints: null } })
    await s.until('the second pod has a node', () => placed.size === 2)
    expect([...placed.values()]).toEqual(['agent-2', 'agent-2'])
  })
})

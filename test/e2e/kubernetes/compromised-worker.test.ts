/**
 * What whoever controls a worker can do with the rights of its kubelet, on a real API server with
 * NodeRestriction.
 */
import { expect } from '@jest/globals'
import type { Json } from '../../../src/base/json.ts'
import { NAMESPACE, NEW, OLD } from './cluster.ts'
import type { Scenario } from './scenario.ts'
import { shareCluster } from './shared.ts'
import { forgedWork } from '../../support/forged-work.ts'

const ATTACKERS = ['labels-1', 'slots-1', 'pods-1']
const { scenario } = shareCluster({ nodes: ATTACKERS })

const RESTRICTED = {
  'node-role.kubernetes.io/control-plane': 'true',
  'node-restriction.kubernetes.io/trusted': 'yes',
}

/** Patches the metadata of the node with the rights of its kubelet. Returns the status code. */
async function asKubelet(s: Scenario, node: string, metadata: object): Promise<number> {
  const request = {
    method: 'PATCH',
    path: `/api/v1/nodes/${node}`,
    contentType: 'application/merge-patch+json',
  } as const
  const answer = await s.cluster.plane
    .as(`system:node:${node}`)
    .send({ ...request, body: { metadata } as Json }, new AbortController().signal)
  return answer.status
}

/** Writes the record of an upgrade that Drover never began. */
async function forge(s: Scenario, node: string, work: object): Promise<number> {
  const plan = {
    planUID: (await s.plan()).metadata.uid,
    plan: `${NAMESPACE}/${s.id}`,
    hash: await s.hash(),
  }
  const forged = { ...forgedWork(plan, OLD), ...work }
  const nodeUID = (await s.cluster.node(node)).metadata?.uid
  return asKubelet(s, node, {
    annotations: { 'drover.io/node-upgrade': JSON.stringify({ v: 1, nodeUID, work: forged }) },
  })
}

scenario(
  'labels',
  'a kubelet gets no label through Drover that it may not set itself',
  async (s) => {
    const [attacker = ''] = s.nodes
    expect(await asKubelet(s, attacker, { labels: RESTRICTED })).toBe(403)
    await s.apply({ nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'labels-2' } } })
    await s.until('the Plan is resolved', async () => (await s.hash()) !== '')
    for (const plan of [`${NAMESPACE}/none`, `${NAMESPACE}/${s.id}`]) {
      expect(
        await forge(s, attacker, { plan, labels: RESTRICTED, provenAt: '2026-01-01T00:00:00Z' }),
      ).toBe(200)
      await s.until(
        'the record is dealt with',
        async () => (await s.record(attacker)).work === undefined,
      )
      expect(
        Object.keys((await s.cluster.node(attacker)).metadata?.labels ?? {}).filter(
          (key) => key in RESTRICTED,
        ),
      ).toEqual([])
    }
    await s.done(NEW, ['labels-2'])
  },
)

scenario('slots', 'a kubelet takes no slot of a Plan that does not select its node', async (s) => {
  const [attacker = ''] = s.nodes
  await s.apply(
    { nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'slots-2' } } },
    { annotations: { 'drover.io/paused': 'true' } },
  )
  await s.until('the Plan is resolved', async () => (await s.hash()) !== '')
  expect(await forge(s, attacker, { target: NEW })).toBe(200)
  await s.annotatePlan({ 'drover.io/paused': null })
  await s.done(NEW, ['slots-2'])
  expect(s.runs(attacker)).toBe(0)
  await s.until(
    'the record is dealt with',
    async () => (await s.record(attacker)).work === undefined,
  )
})

scenario(
  'pods',
  'a kubelet that takes the hostname of another node does not get the next pod of its upgrade',
  async (s) => {
    const [attacker = '', victim = ''] = s.nodes
    const gate = s.gate()
    await s.apply({
      nodeSelector: { matchLabels: { 'kubernetes.io/hostname': victim } },
      upgrade: { image: gate.image },
    })
    await s.until('the upgrade runs', () => gate.entered.includes(victim))
    expect(await asKubelet(s, attacker, { labels: { 'kubernetes.io/hostname': victim } })).toBe(200)
    // The victim takes no pod for a while, as when it restarts.
    await s.kubectl('taint', 'node', victim, 'example.com/away=:NoSchedule')
    const pods = async () =>
      (await s.cluster.pods()).filter(
        ({ metadata }) =>
          metadata?.labels?.['upgrade.cattle.io/plan'] === s.id &&
          metadata.deletionTimestamp === undefined,
      )
    const [first] = await pods()
    await s.kubectl(
      '--namespace',
      NAMESPACE,
      'delete',
      'pod',
      first?.metadata?.name ?? '',
      '--grace-period=0',
      '--force',
    )
    await s.until('the Job has another pod, which cannot be placed', async () => {
      const [next] = await pods()
      return (
        next !== undefined &&
        next.metadata?.uid !== first?.metadata?.uid &&
        next.status?.conditions?.[0]?.reason === 'Unschedulable'
      )
    })
    expect((await pods()).map(({ spec }) => spec?.nodeName)).toEqual([undefined])
    expect(await asKubelet(s, attacker, { labels: { 'kubernetes.io/hostname': attacker } })).toBe(
      200,
    )
    await s.kubectl('taint', 'node', victim, 'example.com/away-')
    gate.open()
    await s.done(NEW, [victim])
  },
)

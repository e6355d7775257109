import { expect, test } from '@jest/globals'
import type { Node, Pod } from '../../../../src/kube/objects/types.ts'
import { lacksHostPort } from '../../../../src/sandbox/controllers/host-ports.ts'
import { spreadFilter } from '../../../../src/sandbox/controllers/topology-spread.ts'
import { NODES, PODS } from '../../../../src/sandbox/kinds.ts'
import { bench, createPod, podOf, podsOf } from '../cluster/helpers.ts'

const CONTAINER = { name: 'main', image: 'nginx' }
const SPREAD = {
  maxSkew: 1,
  topologyKey: 'zone',
  whenUnsatisfiable: 'DoNotSchedule',
  labelSelector: { matchLabels: { app: 'web' } },
}
const CORDONED = { spec: { unschedulable: true } }
const labelled = (labels: Record<string, string>): Node => ({ metadata: { labels } })

test.each<[string, boolean, { constraint?: object; peer?: object; empty?: Node }]>([
  ['another zone is empty', false, {}],
  ['the skew may be 2', true, { constraint: { maxSkew: 2 } }],
  ['it is a preference', true, { constraint: { whenUnsatisfiable: 'ScheduleAnyway' } }],
  ['the selector is empty', true, { constraint: { labelSelector: {} } }],
  ['only its revision counts', true, { constraint: { matchLabelKeys: ['revision'] } }],
  ['it lacks a key to match', false, { constraint: { matchLabelKeys: ['other'] } }],
  ['the node lacks the key', false, { constraint: { topologyKey: 'rack' } }],
  ['the first is terminating', true, { peer: { deletionTimestamp: '2026-01-01T00:00:00Z' } }],
  ['the first is in another namespace', true, { peer: { namespace: 'other' } }],
  ['the empty node is cordoned', false, { empty: CORDONED }],
  ['that cordon is honored', true, { empty: CORDONED, constraint: { nodeTaintsPolicy: 'Honor' } }],
  ['the empty node is not selected', true, { empty: labelled({ zone: 'b' }) }],
  [
    'that selector is ignored',
    false,
    { empty: labelled({ zone: 'b' }), constraint: { nodeAffinityPolicy: 'Ignore' } },
  ],
  ['the empty node has no zone', true, { empty: labelled({ os: 'linux' }) }],
  ['there is one zone', true, { empty: labelled({ os: 'linux', zone: 'a' }) }],
  [
    'zones are missing',
    false,
    { empty: labelled({ os: 'linux', zone: 'a' }), constraint: { minDomains: 2 } },
  ],
])('a second pod fits beside the first if %s: %s', (_name, fits, { constraint, peer, empty }) => {
  const occupied = labelled({ os: 'linux', zone: 'a' })
  const nodes = [occupied, { ...labelled({ os: 'linux', zone: 'b' }), ...empty }]
  const first: Pod = { metadata: { labels: { app: 'web', revision: '1' }, ...peer } }
  const second: Pod = {
    metadata: { labels: { app: 'web', revision: '2' } },
    spec: {
      containers: [],
      nodeSelector: { os: 'linux' },
      topologySpreadConstraints: [{ ...SPREAD, ...constraint }],
    },
  }
  const skewOn = spreadFilter(second, nodes, (node) => (node === occupied ? [first] : []))
  expect(skewOn(occupied) === undefined).toBe(fits)
})

const listening = (port: object, hostNetwork = false) => ({
  hostNetwork,
  containers: [{ ...CONTAINER, ports: [{ containerPort: 80, ...port }] }],
})

test.each([
  [{ hostPort: 80 }, false, true],
  [{ hostPort: 81 }, false, false],
  [{ hostPort: 80, protocol: 'UDP' }, false, false],
  [{ hostPort: 80, hostIP: '127.0.0.2' }, false, false],
  [{}, false, false],
  [{}, true, true],
])('port %j with hostNetwork %s collides with 127.0.0.1:80: %s', (port, hostNetwork, collides) => {
  const used = { spec: listening({ hostPort: 80, hostIP: '127.0.0.1' }) }
  expect(lacksHostPort({ spec: listening(port, hostNetwork) }, [used])).toBe(collides)
})

test('a pod waits until its host port is free', async () => {
  const it = await bench({ servers: 1, agents: 0 })
  for (const name of ['first', 'second']) await createPod(it, name, listening({ hostPort: 80 }))
  await it.sandbox.run(() => false, 5000)
  expect(podOf(it.sandbox, 'second')?.status?.conditions?.[0]?.message).toContain('free ports')

  await it.sandbox.finish(it.client.delete(PODS, 'default', 'first', {}))
  await it.sandbox.run(() => false, 5000)
  expect(podOf(it.sandbox, 'second')?.spec?.nodeName).toBe('server-1')
  await it.sandbox.stop()
})

test('a spread pod waits for an empty, cordoned node until its peer loses the label', async () => {
  const template = {
    topologySpreadConstraints: [{ ...SPREAD, topologyKey: 'kubernetes.io/hostname' }],
  }
  const { sandbox, client } = await bench({
    servers: 1,
    agents: 1,
    workloads: [{ name: 'web', replicas: 2, template }],
  })
  const on = (node?: string) => podsOf(sandbox).filter(({ spec }) => spec?.nodeName === node)
  const nameOn = (node: string): string => on(node)[0]?.metadata.name ?? ''
  await sandbox.finish(client.patch(NODES, undefined, 'agent-1', CORDONED))
  await sandbox.finish(client.delete(PODS, 'default', nameOn('agent-1'), {}))
  await sandbox.run(() => false, 5000)
  const [waiting] = on(undefined)
  expect(waiting?.status?.conditions?.[0]?.message).toContain('topology spread constraints')

  await sandbox.finish(
    client.patch(PODS, 'default', nameOn('server-1'), { metadata: { labels: { app: null } } }),
  )
  await sandbox.run(() => false, 5000)
  expect(podOf(sandbox, waiting?.metadata.name ?? '')?.spec?.nodeName).toBe('server-1')
  await sandbox.stop()
})

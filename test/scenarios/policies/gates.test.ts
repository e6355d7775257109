/** Gates and hooks, while objects and programs outside of Drover change during rollouts. */
import { expect } from '@jest/globals'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import type { Outside } from '../../../src/base/process.ts'
import { agents, calm, type Story, story } from '../../support/controller/story.ts'
import { agentsPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const NODES = ['agent-1', 'agent-2', 'agent-3']
const MAP = '/api/v1/namespaces/ops/configmaps/health'

const healthy = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  namespace: 'ops',
  name: 'health',
  expect: [{ path: '.data.state', operator: 'in', values: ['green'] }],
}

async function health(s: Story, state: string): Promise<void> {
  if (s.sandbox.server.peek('configmaps', 'health', 'ops') !== undefined)
    return s.patch(MAP, { data: { state } })
  await s.apply({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'health', namespace: 'ops' },
    data: { state },
  })
}
const operations = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'ops' } }
const done = (s: Story) =>
  NODES.filter((node) => s.hash() !== '' && s.label(node) === s.hash()).length
const complete = (s: Story) => () => s.condition('agents', 'Complete').startsWith('True')

story(
  'an object gate stops the rollout while the object is missing or not as expected, and lets it continue afterwards',
  {},
  async (s) => {
    await s.apply(operations)
    await s.begin()
    await s.apply(
      agentsPolicy({
        gates: [
          { name: 'health', at: ['PlanStart', 'NodeStart'], object: healthy, stableFor: '1m' },
        ],
      }),
    )
    await s.apply(agents())
    await s.until(
      'it is reported',
      () => s.condition('agents', 'Complete').includes('ConfigMap ops/health does not exist'),
      30 * SECOND,
    )
    expect(s.condition('agents', 'Complete')).toMatch(
      /^False GatePending: waiting for gate "health" of RolloutPolicy careful: cannot evaluate the check: /,
    )
    await health(s, 'red')
    await s.until(
      'red',
      () => s.condition('agents', 'Complete').includes('.data.state is red, expected one of green'),
      2 * MINUTE,
    )
    await s.wait(15 * MINUTE)
    expect([NODES.map((node) => s.cordons(node)), s.slots()]).toEqual([[0, 0, 0], []])
    await health(s, 'green')
    await s.until('the first is under way', () => s.slots().length === 1, 5 * MINUTE)
    await health(s, 'red')
    // The gate had been met for a minute when the node was admitted. An upgrade that has begun is
    // finished even if the gate closes.
    await s.until('the first is done', () => done(s) === 1)
    await s.wait(15 * MINUTE)
    expect([done(s), s.slots(), NODES.some((node) => s.cordoned(node))]).toEqual([1, [], false])
    await health(s, 'green')
    await s.until('complete', complete(s))
  },
)

story(
  'a gate at NodeEnd keeps an upgraded node cordoned and its slot taken until it is met',
  { sandbox: calm },
  async (s) => {
    await s.apply(operations)
    await health(s, 'green')
    await s.begin()
    await s.apply(agentsPolicy({ gates: [{ name: 'health', at: ['NodeEnd'], object: healthy }] }))
    await s.apply(agents())
    await s.until('one is under way', () => s.slots().length === 1)
    await health(s, 'red')
    const [node = ''] = s.slots()
    await s.until(
      'it waits',
      () => s.nodeStatus('agents', node)?.message?.includes('gate "health"') === true,
    )
    const runs = s.runs(node)
    await s.wait(65 * MINUTE)
    expect([s.slots(), s.cordoned(node), s.runs(node), done(s)]).toEqual([[node], true, runs, 0])
    await health(s, 'green')
    await s.until('complete', complete(s))
    expect(s.runs(node)).toBe(runs)
  },
)

story(
  'a gate at NodeEnd that fails a node stops the Plan, and the node is done without another run once it is met',
  { sandbox: calm },
  async (s) => {
    await s.apply(operations)
    await health(s, 'red')
    await s.begin()
    await s.apply(
      agentsPolicy({
        gates: [
          { name: 'health', at: ['NodeEnd'], object: healthy, timeout: '10m', onTimeout: 'Fail' },
        ],
      }),
    )
    await s.apply(agents())
    await s.until('failed', () => s.condition('agents', 'Stalled').startsWith('True'), HOUR)
    const [node = ''] = s.slots()
    expect(s.record(node).past?.['system-upgrade/agents']).toMatchObject({
      reason: 'GateFailed',
      attempts: 1,
    })
    const runs = s.runs(node)
    await s.wait(15 * MINUTE)
    expect([s.cordoned(node), s.runs(node), done(s)]).toEqual([true, runs, 0])
    await health(s, 'green')
    await s.until('complete', complete(s), HOUR)
    expect([s.cordoned(node), s.runs(node)]).toEqual([false, runs])
  },
)

story(
  'podsAbsent with onNode: nodes without such pods are taken first, the others when the pods are gone',
  {},
  async (s) => {
    await s.apply(operations)
    await s.wait(5 * SECOND)
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'long', namespace: 'ops', labels: { runtime: 'long' } },
      spec: { nodeName: 'agent-2', containers: [{ name: 'a', image: 'batch' }] },
    }
    await s.apply(pod)
    await s.begin()
    const podsAbsent = { selector: { matchLabels: { runtime: 'long' } }, onNode: true }
    await s.apply(agentsPolicy({ gates: [{ name: 'batch', at: ['NodeStart'], podsAbsent }] }))
    await s.apply(agents())
    await s.until('the others are done', () => done(s) === 2)
    await s.wait(15 * MINUTE)
    expect([s.cordons('agent-2'), s.nodeStatus('agents', 'agent-2')?.message]).toEqual([
      0,
      'waiting for gate "batch" of RolloutPolicy careful: pod ops/long still present on node agent-2',
    ])
    await s.remove('/api/v1/namespaces/ops/pods/long')
    await s.until('complete', complete(s))
  },
)

/** A Prometheus server that reports how many alerts fire. */
function prometheus(): { outside: Outside; alerts: number; asked: number } {
  const self = {
    alerts: 0,
    asked: 0,
    outside: {
      ...noOutsideAccess,
      get: (url: string) => {
        if (!url.startsWith('https://prometheus.monitoring:9090/api/v1/query?'))
          return noOutsideAccess.get(url, {}, 0, new AbortController().signal)
        self.asked++
        const body = JSON.stringify({
          status: 'success',
          data: { resultType: 'vector', result: [{ metric: {}, value: [1, String(self.alerts)] }] },
        })
        return Promise.resolve({ status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body })
      },
    },
  }
  return self
}
const monitor = prometheus()

story(
  'a Prometheus gate with alerts holds the second wave, and is queried only while nodes wait',
  { outside: monitor.outside },
  async (s) => {
    const query = {
      url: 'https://prometheus.monitoring:9090',
      query: 'count(ALERTS) or vector(0)',
      expect: { operator: 'lt', value: 1 },
    }
    await s.begin()
    await s.apply(
      agentsPolicy({
        waves: [{ name: 'canary', size: 1 }],
        gates: [{ name: 'alerts', at: ['WaveEnd'], prometheus: query }],
      }),
    )
    monitor.alerts = 2
    await s.apply(agents({ concurrency: 2 }))
    await s.until('the canary is done', () => done(s) === 1)
    await s.until(
      'it is reported',
      () =>
        s.condition('agents', 'Complete').includes('the query returned 2, expected less than 1'),
      2 * MINUTE,
    )
    const before = monitor.asked
    await s.wait(10 * MINUTE)
    expect(done(s)).toBe(1)
    expect(monitor.asked - before).toBeGreaterThan(50)
    expect(monitor.asked - before).toBeLessThan(70)
    monitor.alerts = 0
    await s.until('going on', () => s.slots().length > 0, 2 * MINUTE)
    // The gate was met once for this hash, so later alerts do not matter.
    monitor.alerts = 3
    const asked = monitor.asked
    await s.until('complete', complete(s))
    await s.wait(15 * MINUTE)
    expect(monitor.asked).toBe(asked)
  },
)

story(
  'a node is cordoned when the before hook has acknowledged this attempt, and done when the after hook has',
  {},
  async (s) => {
    await s.begin()
    const [READY, OK] = ['example.com/ready', 'example.com/ok']
    await s.apply(
      agentsPolicy({
        hooks: {
          before: [{ name: 'cmdb', ackAnnotation: READY, timeout: '30m' }],
          after: [{ name: 'smoke', ackAnnotation: OK }],
        },
      }),
    )
    // Annotations that an operator set once, which must not count as acknowledgements.
    for (const node of NODES) await s.annotateNode(node, { [READY]: 'yes', [OK]: 'yes' })
    await s.apply(agents())
    const request = (node: string) =>
      s.node(node).metadata.annotations?.['drover.io/hook-request'] ?? ''
    for (let n = 0; n < NODES.length; n++) {
      await s.until('a node asks', () => NODES.some((node) => request(node).startsWith('before/')))
      const node = NODES.find((name) => request(name) !== '') ?? ''
      if (n === 0) {
        await s.until(
          'overdue',
          () => s.condition('agents', 'Stalled').startsWith('True HookOverdue: hook cmdb'),
          HOUR,
        )
        // After a restart the controller sends the same token.
        const token = request(node)
        s.crash()
        await s.begin('drover-2')
        await s.wait(5 * MINUTE)
        expect(request(node)).toBe(token)
      }
      expect([s.cordoned(node), s.runs(node)]).toEqual([false, 0])
      await s.annotateNode(node, { [READY]: request(node) })
      await s.until('it asks again', () => request(node).startsWith('after/'))
      const runs = s.runs(node)
      await s.wait(5 * MINUTE)
      expect([s.cordoned(node), s.runs(node), s.label(node)]).toEqual([true, runs, undefined])
      await s.annotateNode(node, { [OK]: request(node) })
      await s.until('it is done', () => s.label(node) === s.hash())
      expect([s.cordoned(node), request(node)]).toEqual([false, ''])
    }
    await s.until('complete', complete(s))
  },
)

story(
  'a request to a hook is removed if the Plan is aborted while the node waits',
  {},
  async (s) => {
    await s.begin()
    await s.apply(
      agentsPolicy({ hooks: { before: [{ name: 'cmdb', ackAnnotation: 'example.com/ready' }] } }),
    )
    await s.apply(agents())
    const asks = () =>
      NODES.filter(
        (node) => s.node(node).metadata.annotations?.['drover.io/hook-request'] !== undefined,
      )
    await s.until('a node asks', () => asks().length === 1)
    await s.annotatePlan('agents', { 'drover.io/abort': s.hash().slice(0, 8) })
    await s.until('given back', () => asks().length === 0 && s.slots().length === 0, 5 * MINUTE)
    expect(NODES.map((node) => [s.cordons(node), s.record(node).work])).toEqual(
      NODES.map(() => [0, undefined]),
    )
  },
)

story(
  'a before hook is not asked again when the Job is deleted before it has changed anything',
  {},
  async (s) => {
    const ready = 'example.com/ready'
    await s.begin()
    await s.apply(agentsPolicy({ hooks: { before: [{ name: 'cmdb', ackAnnotation: ready }] } }))
    await s.apply(agents())
    const request = (node: string) => s.node(node).metadata.annotations?.['drover.io/hook-request']
    const asking = () => NODES.find((node) => request(node) !== undefined)
    await s.until('a node asks', () => asking() !== undefined)
    const node = asking()!
    await s.annotateNode(node, { [ready]: request(node)! })
    await s.until('its Job runs', () => s.jobs().some((job) => (job.status?.active ?? 0) > 0))
    await s.remove(`/apis/batch/v1/namespaces/system-upgrade/jobs/${s.jobs()[0]!.metadata.name}`)
    await s.until('it is done', () => s.label(node) === s.hash())
    const asked = s
      .writes({ resource: 'nodes', name: node })
      .flatMap(({ after }) => after?.metadata.annotations?.['drover.io/hook-request'] ?? [])
    expect(new Set(asked).size).toBe(1)
    expect(
      s
        .writes({ resource: 'jobs', verb: 'create' })
        .filter(({ after }) => after?.metadata.name.includes(node)).length,
    ).toBe(2)
  },
)

const guarded = prometheus()

story(
  'a gate whose Secret has no label waits for an operator, and passes once it is added',
  { outside: guarded.outside },
  async (s) => {
    const secret = { name: 'monitoring', namespace: 'system-upgrade' }
    const query = {
      url: 'https://prometheus.monitoring:9090',
      query: 'count(ALERTS) or vector(0)',
      expect: { operator: 'lt', value: 1 },
    }
    const check = { ...query, tokenSecretRef: { name: secret.name, key: 'token' } }
    const leading = () =>
      (s.plan('agents')?.status as { leadingHold?: object } | undefined)?.leadingHold
    guarded.alerts = 0
    await s.begin()
    await s.apply(
      agentsPolicy({ gates: [{ name: 'alerts', at: ['PlanStart'], prometheus: check }] }),
    )
    await s.apply(agents())
    await s.wait(2 * MINUTE)
    // Another controller may still create the Secret.
    expect(leading()).toMatchObject({
      reason: 'GatePending',
      endedBy: 'cluster',
      message: expect.stringContaining('does not exist'),
    })
    await s.apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: secret,
      data: { token: btoa('abc') },
    })
    await s.wait(2 * MINUTE)
    expect(leading()).toMatchObject({
      reason: 'GatePending',
      endedBy: 'person',
      message: expect.stringContaining('label secret monitoring'),
    })
    await s.patch('/api/v1/namespaces/system-upgrade/secrets/monitoring', {
      metadata: { labels: { 'drover.io/readable': 'true' } },
    })
    await s.until('complete', complete(s))
  },
)

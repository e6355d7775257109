/** The drain rules of a RolloutPolicy on a small cluster. */
import { describe, expect } from '@jest/globals'
import { agents, blocked, story, type Story } from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const PDB = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/web'
/** Like `blocked`, but without a PodDisruptionBudget. */
const free = { ...blocked, workloads: [{ name: 'web', replicas: 3, spread: true }] }
const policy = (drain: object, more: object = {}) =>
  rolloutPolicy({ planNames: ['agents'], drain, ...more }, 'careful')
const atRest = (s: Story) =>
  expect(AGENTS.map((node) => [node, s.cordoned(node), s.record(node)])).toEqual(
    AGENTS.map((node) => [node, false, {}]),
  )
const cordons = (s: Story) => AGENTS.map((node) => s.cordons(node)).toSorted((a, b) => a - b)

describe('drain.onTimeout', () => {
  story(
    'Release: nodes are released and others taken until maxBlockedNodes; all are done once the budget allows it',
    { cluster: blocked },
    async (s) => {
      await s.begin()
      await s.apply(
        policy(
          { timeout: '2m', onTimeout: 'Release' },
          { failure: { backoff: { base: '30m', cap: '1h' } } },
        ),
      )
      await s.apply(agents({ drain: { force: true } }))
      await s.until(
        'two were let go',
        () => s.condition('agents', 'Complete').startsWith('False TooManyBlockedNodes'),
        15 * MINUTE,
      )
      expect([cordons(s), s.slots(), AGENTS.some((node) => s.cordoned(node))]).toEqual([
        [0, 1, 1],
        [],
        false,
      ])
      expect(s.condition('agents', 'Stalled')).toMatch(/^False/)
      const putOff = AGENTS.filter((node) => s.cordons(node) === 1)
      expect(s.nodeStatus('agents', putOff[0]!)?.message).toMatch(
        /could not be drained \(attempt 1 at .*pods remaining: default\/web-.*retrying at/,
      )
      // Retries back off: one for each node in the first half hour, then one in an hour.
      await s.wait(90 * MINUTE)
      expect(cordons(s)[0]).toBe(0)
      expect(Math.max(...cordons(s))).toBeLessThanOrEqual(3)
      expect(
        s
          .events('DrainTimeout')
          .some(
            ({ on, message }) =>
              on === 'Plan/agents' &&
              /the node's upgrade is postponed and will be retried later/.test(message),
          ),
      ).toBe(true)
      await s.remove(PDB)
      await s.until('all is done', () => s.complete('agents'), 2 * HOUR)
      atRest(s)
    },
  )

  story(
    "Quarantine: the node stays cordoned, its slot is free, and an operator's retry ends it",
    { cluster: blocked },
    async (s) => {
      await s.begin()
      await s.apply(policy({ timeout: '2m', onTimeout: 'Quarantine', maxBlockedNodes: 3 }))
      await s.apply(agents({ drain: { force: true } }))
      await s.until(
        'all are quarantined',
        () => AGENTS.every((node) => s.cordoned(node)) && s.slots().length === 0,
        20 * MINUTE,
      )
      await s.until(
        'stalled',
        () => s.condition('agents', 'Stalled').startsWith('True Quarantined'),
        MINUTE,
      )
      s.crash()
      await s.begin('drover-2')
      await s.remove(PDB)
      await s.wait(3 * HOUR)
      expect([
        AGENTS.map((node) => s.cordoned(node)),
        cordons(s),
        AGENTS.map((node) => s.runs(node)),
      ]).toEqual([
        [true, true, true],
        [1, 1, 1],
        [0, 0, 0],
      ])
      await s.annotatePlan('agents', { 'drover.io/retry': '1' })
      await s.until('all is done', () => s.complete('agents'))
      atRest(s)
      expect(cordons(s)).toEqual([1, 1, 1])
    },
  )

  /** An admission webhook that refuses every eviction until `state.up` is false. */
  const guard = (no: { webhook: string; code: number; message: string }) => {
    const state = { up: true }
    const admit = (_user: string, asked: { subresource: string }) =>
      state.up && asked.subresource === 'eviction' ? no : undefined
    return { state, sandbox: { admit } }
  }
  const forbids = { webhook: 'guard.example.com', code: 403, message: 'the database is busy' }
  const saysSo =
    /pod default\/web-.* was refused \(.*admission webhook "guard\.example\.com" denied the request: the database is busy/
  const says = (s: Story, what: RegExp) =>
    AGENTS.some((node) => what.test(s.nodeStatus('agents', node)?.message ?? ''))

  const patient = guard(forbids)
  story(
    'a webhook that denies evictions with 403 is named, and the eviction is repeated until it succeeds',
    { cluster: free, sandbox: patient.sandbox },
    async (s) => {
      await s.begin()
      await s.apply(agents({ drain: { force: true } }))
      await s.until('it is reported', () => says(s, saysSo), 5 * MINUTE)
      const asked = () =>
        s.sandbox.history.filter(({ ref, dryRun }) => ref.subresource === 'eviction' && !dryRun)
          .length
      const before = asked()
      await s.wait(10 * MINUTE)
      expect(asked()).toBeGreaterThan(before + 60)
      expect(s.slots()).toHaveLength(1)
      patient.state.up = false
      await s.until('all is done', () => s.complete('agents'))
      atRest(s)
    },
  )

  story(
    'Proceed: the upgrade starts although a webhook denies evictions with 403',
    { cluster: free, sandbox: guard(forbids).sandbox },
    async (s) => {
      await s.begin()
      await s.apply(policy({ timeout: '2m', onTimeout: 'Proceed' }))
      await s.apply(agents({ drain: { force: true } }))
      await s.until('a record notes it', () =>
        AGENTS.some((node) => JSON.stringify(s.node(node)).includes('DrainIncomplete')),
      )
      await s.until('all is done', () => s.complete('agents'))
      expect(s.events('DrainIncomplete').length).toBeGreaterThan(0)
      atRest(s)
    },
  )

  story(
    'Fail: a node fails if a webhook denies its evictions',
    { cluster: free, sandbox: guard(forbids).sandbox },
    async (s) => {
      await s.begin()
      await s.apply(agents({ drain: { force: true, timeout: 120_000_000_000 } }))
      await s.until(
        'failed',
        () => s.condition('agents', 'Complete').startsWith('False JobFailed: Node agent-'),
        15 * MINUTE,
      )
      expect(s.condition('agents', 'Complete')).toMatch(
        /DrainTimeout: the drain timed out with pods remaining: default\/web-/,
      )
    },
  )

  const lacking = {
    allow: (_user: string, asked: { subresource: string }) => asked.subresource !== 'eviction',
  }
  story(
    'Proceed: the upgrade does not start if the permission for evictions is missing',
    { cluster: free, sandbox: lacking },
    async (s) => {
      await s.begin()
      await s.apply(policy({ timeout: '2m', onTimeout: 'Proceed' }))
      await s.apply(agents({ drain: { force: true } }))
      await s.until(
        'it is reported',
        () => says(s, /was refused \(.*cannot create resource "pods\/eviction"/),
        15 * MINUTE,
      )
      await s.wait(20 * MINUTE)
      expect(AGENTS.map((node) => s.runs(node))).toEqual([0, 0, 0])
    },
  )

  story(
    'Proceed: each node gets its warning if 40 drains time out at once',
    {
      cluster: {
        ...blocked,
        agents: 40,
        workloads: [{ name: 'web', replicas: 40, minAvailable: 40, spread: true }],
      },
    },
    async (s) => {
      await s.begin()
      await s.apply(policy({ timeout: '2m', onTimeout: 'Proceed' }))
      await s.apply(agents({ concurrency: 40, drain: { force: true } }))
      await s.until(
        'all drains have begun',
        () => s.slots().filter((node) => s.cordoned(node)).length === 40,
      )
      // The next leader finds that all of them are overdue.
      s.crash()
      await s.wait(3 * MINUTE)
      await s.begin()
      await s.until('all is done', () => s.complete('agents'))
      const onNodes = s.events('DrainIncomplete').filter(({ on }) => on.startsWith('Node/'))
      expect(onNodes).toHaveLength(40)
    },
  )

  story('Quarantine ends when the Plan is deleted', { cluster: blocked }, async (s) => {
    await s.begin()
    await s.apply(policy({ timeout: '2m', onTimeout: 'Quarantine', maxBlockedNodes: 0 }))
    await s.apply(agents({ drain: { force: true } }))
    await s.until(
      'stopped',
      () => s.condition('agents', 'Stalled').startsWith('True TooManyBlockedNodes'),
      20 * MINUTE,
    )
    expect(AGENTS.filter((node) => s.cordoned(node))).toHaveLength(1)
    await s.remove('/apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans/agents')
    await s.until('let go', () => !AGENTS.some((node) => s.cordoned(node)), MINUTE)
    await s.wait(10 * SECOND)
    atRest(s)
  })

  story(
    'Proceed: the upgrade starts with pods whose eviction was refused, and an event names them',
    { cluster: blocked },
    async (s) => {
      await s.begin()
      await s.apply(policy({ timeout: '2m', onTimeout: 'Proceed' }))
      await s.apply(agents({ drain: { force: true } }))
      await s.until('all is done', () => s.complete('agents'))
      atRest(s)
      const events = s.events('DrainIncomplete').filter(({ on }) => on === 'Plan/agents')
      expect(
        AGENTS.filter((node) =>
          events.some(
            ({ message }) => message.startsWith(`Node ${node}: `) && /default\/web-/.test(message),
          ),
        ),
      ).toEqual(AGENTS)
      const gone = s.sandbox.history.filter(
        (write) => write.ref.subresource === 'eviction' && write.status < 300 && !write.dryRun,
      )
      expect(gone).toEqual([])
    },
  )
})

story(
  'a pod whose owner has an impossible name is named, and holds only its own node',
  { cluster: free },
  async (s) => {
    // The garbage collector leaves such pods, because it cannot read their owners. That of the
    // sandbox leaves owners of unknown kinds.
    const owner = {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      name: '%',
      uid: 'none',
      controller: true,
    }
    const unknown = { apiVersion: 'example.com/v1', kind: 'Unknown', name: 'any', uid: 'any' }
    await s.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'odd', namespace: 'default', ownerReferences: [owner, unknown] },
      spec: {
        nodeName: 'agent-1',
        containers: [{ name: 'main', image: 'registry.example.com/web:1' }],
      },
    })
    await s.begin()
    await s.apply(agents({ drain: { force: false } }))
    await s.until(
      'the others are done',
      () => s.runs('agent-2') + s.runs('agent-3') === 2 && s.slots().length === 0,
      HOUR,
    )
    const named = /DaemonSet "%" no longer exists .*: default\/odd/
    await s.until(
      'the status names the pod',
      () => named.test(s.nodeStatus('agents', 'agent-1')?.message ?? ''),
      MINUTE,
    )
    expect([s.runs('agent-1'), s.cordoned('agent-1')]).toEqual([0, false])
    await s.remove('/api/v1/namespaces/default/pods/odd')
    await s.until('all is done', () => s.complete('agents'))
    atRest(s)
  },
)

describe('drain.forecast', () => {
  story(
    'Enforce: the node is not cordoned before its pods can be evicted, and the status names the reason',
    { cluster: blocked },
    async (s) => {
      await s.begin()
      await s.apply(policy({ forecast: 'Enforce' }))
      await s.apply(agents({ drain: { force: true } }))
      await s.until(
        'it is reported',
        () => s.condition('agents', 'Complete').startsWith('False DrainForecastBlocked'),
        5 * MINUTE,
      )
      await s.wait(HOUR)
      expect([cordons(s), s.slots()]).toEqual([[0, 0, 0], []])
      expect(s.condition('agents', 'Complete')).toMatch(
        /waiting to cordon node \S+ because PodDisruptionBudget default\/web never allows the eviction of pod default\/web-/,
      )
      await s.remove(PDB)
      await s.until('all is done', () => s.complete('agents'))
      const tries = s.sandbox.history.filter(
        (write) => write.ref.subresource === 'eviction' && write.dryRun,
      )
      expect(tries.length).toBeGreaterThanOrEqual(3)
      atRest(s)
    },
  )

  let denied = true
  const guarded = {
    allow: (_user: string, asked: { subresource: string }) =>
      !(denied && asked.subresource === 'eviction'),
  }
  story(
    'Enforce: a refused dry run without a budget holds the node, too',
    { cluster: free, sandbox: guarded },
    async (s) => {
      await s.begin()
      await s.apply(policy({ forecast: 'Enforce' }))
      await s.apply(agents({ drain: { force: true } }))
      await s.until(
        'it is reported',
        () =>
          /DrainForecastBlocked: .*could not be evicted: .*eviction/.test(
            s.condition('agents', 'Complete'),
          ),
        5 * MINUTE,
      )
      await s.wait(10 * MINUTE)
      expect(cordons(s)).toEqual([0, 0, 0])
      denied = false
      await s.until('all is done', () => s.complete('agents'))
      atRest(s)
    },
  )

  story('Off: nothing is reported before the cordon', { cluster: blocked }, async (s) => {
    await s.begin()
    await s.apply(policy({ forecast: 'Off' }))
    await s.apply(agents({ drain: { force: true } }))
    await s.until(
      'draining',
      () => AGENTS.some((node) => s.nodeStatus('agents', node)?.phase === 'Draining'),
      10 * MINUTE,
    )
    expect(s.events('DrainForecast')).toEqual([])
    await s.remove(PDB)
    await s.until('all is done', () => s.complete('agents'))
  })
})

describe('drain.rules', () => {
  const workloads = ['web', 'db', 'log'].map((name) => ({
    name,
    replicas: 3,
    spread: true,
    graceSeconds: 5,
  }))
  story(
    'batch pods run to completion, others are evicted in order, and skipped pods stay',
    { cluster: { ...blocked, workloads } },
    async (s) => {
      s.sandbox.programs.set('registry.example/batch', async (_pod, _machine, io) => {
        await io.clock.sleep(20 * MINUTE, io.killed)
        return 0
      })
      await s.apply({
        apiVersion: 'batch/v1',
        kind: 'Job',
        metadata: { name: 'batch', namespace: 'default' },
        spec: {
          backoffLimit: 0,
          template: {
            metadata: { labels: { app: 'batch' } },
            spec: {
              restartPolicy: 'Never',
              nodeSelector: { 'kubernetes.io/hostname': 'agent-1' },
              containers: [{ name: 'main', image: 'registry.example/batch:1' }],
            },
          },
        },
      })
      const phase = () =>
        (
          s.sandbox.server.peekAll('pods') as unknown as {
            metadata: { labels?: { app?: string } }
            status: { phase: string }
          }[]
        ).find(({ metadata }) => metadata.labels?.app === 'batch')?.status.phase
      await s.until('the batch runs', () => phase() === 'Running', 5 * MINUTE)
      await s.begin()
      const rule = (app: string, more: object) => ({
        podSelector: { matchLabels: { app } },
        ...more,
      })
      await s.apply(
        policy({
          rules: [
            rule('batch', { behavior: 'WaitCompleted', timeout: '1h', order: -1 }),
            rule('log', { behavior: 'Skip' }),
            rule('db', { order: 10 }),
          ],
        }),
      )
      await s.apply(
        agents({
          nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } },
          drain: { force: true },
        }),
      )
      await s.until(
        'it is waited for',
        () =>
          /waiting for pod default\/batch.* to complete/.test(
            s.nodeStatus('agents', 'agent-1')?.message ?? '',
          ),
        10 * MINUTE,
      )
      const evictions = () =>
        s.sandbox.history
          .filter(
            (write) => write.ref.subresource === 'eviction' && write.status < 300 && !write.dryRun,
          )
          .map(({ ref }) => ref.name?.split('-')[0])
      expect([evictions(), phase()]).toEqual([[], 'Running'])
      await s.until('all is done', () => s.complete('agents'))
      expect(evictions()).toEqual(['batch', 'web', 'db'])
      expect(
        s.sandbox.server.peekAll('jobs').find(({ metadata }) => metadata.name === 'batch'),
      ).toMatchObject({ status: { succeeded: 1 } })
      atRest(s)
    },
  )
})

describe('drain.volumeDetachTimeout', () => {
  const attachment = (name: string, node: string) => ({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'VolumeAttachment',
    metadata: { name },
    spec: {
      attacher: 'csi.example.com',
      nodeName: node,
      source: { persistentVolumeName: `pv-${name}` },
    },
  })
  const path = '/apis/storage.k8s.io/v1/volumeattachments'
  const only = (node: string) =>
    agents({
      nodeSelector: { matchLabels: { 'kubernetes.io/hostname': node } },
      drain: { force: true },
    })

  story(
    'the upgrade waits until the volumes are detached, also after a change of leader',
    {},
    async (s) => {
      await s.apply(attachment('mine', 'agent-1'))
      await s.apply(attachment('other', 'agent-2'))
      await s.begin()
      await s.apply(policy({ volumeDetachTimeout: '1h' }))
      await s.apply(only('agent-1'))
      await s.until(
        'it waits',
        () =>
          /waiting for volumes to detach from node \S+: pv-mine;/.test(
            s.nodeStatus('agents', 'agent-1')?.message ?? '',
          ),
        10 * MINUTE,
      )
      await s.wait(5 * MINUTE)
      s.crash()
      await s.begin('drover-2')
      await s.wait(5 * MINUTE)
      expect([s.cordoned('agent-1'), s.runs('agent-1')]).toEqual([true, 0])
      await s.remove(`${path}/mine`)
      await s.until('all is done', () => s.complete('agents'), 10 * MINUTE)
      expect(s.events('VolumesAttached')).toEqual([])
      atRest(s)
    },
  )

  story(
    'the upgrade starts after the timeout, and an event names the attached volumes',
    {},
    async (s) => {
      await s.apply(attachment('mine', 'agent-1'))
      await s.begin()
      await s.apply(policy({ volumeDetachTimeout: '5m' }))
      await s.apply(only('agent-1'))
      await s.until('all is done', () => s.complete('agents'))
      expect(
        s
          .events('VolumesAttached')
          .map(({ on, type, count }) => `${on} ${type} ${count}`)
          .toSorted(),
      ).toEqual(['Node/agent-1 Warning 1', 'Plan/agents Warning 1'])
      atRest(s)
    },
  )
})

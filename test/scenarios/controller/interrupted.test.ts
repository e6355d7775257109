/**
 * While a watch is interrupted, its cache may be outdated. The controller then makes no decisions,
 * and the Plans' status says so.
 */
import { expect } from '@jest/globals'
import { linkedController } from '../../../src/base/abort.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { TransportError } from '../../../src/base/errors.ts'
import { runController } from '../../../src/controller/run.ts'
import { CONTROLLER, settingsFor } from '../../support/controller/harness.ts'
import { agents, agentsOnly, story, type Story } from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

interface Cut {
  /** From now on, watches of this resource are closed and refused with 500. */
  broken: boolean
  /** Watches get no response at all. */
  silent?: boolean
  /** Lists get no response, either. */
  mute?: boolean
  readonly open: Set<AbortController>
}

/** Whether the Plan is Stalled and Reconciling, and what the status says will unblock it. */
const healing = (s: Story) => [
  ...['Stalled', 'Reconciling'].map((type) => s.condition('agents', type).split(' ')[0]),
  (s.plan('agents') as { status?: { leadingHold?: { endedBy?: string } } } | undefined)?.status
    ?.leadingHold?.endedBy,
]

async function begin(s: Story, path: string): Promise<Cut> {
  const cut: Cut = { broken: false, open: new Set() }
  const nothing = async (clock: Clock, stop: AbortSignal): Promise<never> => {
    await clock.sleep(30 * SECOND, stop)
    throw new TransportError('Timeout', 'no answer within 30000 ms')
  }
  s.sandbox.spawn(
    (process, signal) => {
      const { transport } = process
      const watch: typeof transport.watch = async (request, stop) => {
        if (request.path !== path) return transport.watch(request, stop)
        if (cut.silent === true) return nothing(process.clock, stop)
        if (cut.broken)
          return {
            status: 500,
            headers: {},
            body: { kind: 'Status', message: 'etcdserver: no leader' },
          } as never
        const { controller } = linkedController(stop)
        cut.open.add(controller)
        return transport.watch(request, controller.signal)
      }
      const send: typeof transport.send = (request, stop) =>
        cut.mute === true && request.path === path
          ? nothing(process.clock, stop)
          : transport.send(request, stop)
      return runController(
        { ...process, transport: { ...transport, send, watch } },
        settingsFor({ DROVER_CLUSTER_MAX_UNAVAILABLE: '1' }),
        signal,
      )
    },
    { name: 'drover-1', user: CONTROLLER },
  )
  await s.until(
    'the CRD is there',
    () =>
      s.sandbox.server.peek('customresourcedefinitions', 'plans.upgrade.cattle.io') !== undefined,
  )
  await s.wait(30 * SECOND)
  return cut
}

function breakOff(cut: Cut): void {
  cut.broken = true
  for (const controller of cut.open) controller.abort(new Error('connection reset'))
}

story(
  'interrupted watch of nodes: no node is taken, the Plan reports it, and the rollout continues afterwards',
  { cluster: agentsOnly },
  async (s) => {
    const cut = await begin(s, '/api/v1/nodes')
    breakOff(cut)
    // The controller does not see this: in its cache all nodes are Ready.
    s.sandbox.machines.get('agent-1')?.powerOff()
    await s.wait(5 * MINUTE)
    await s.apply(agents())
    await s.wait(5 * MINUTE)
    expect(AGENTS.map((node) => s.cordons(node))).toEqual([0, 0, 0])
    expect(s.slots('agents')).toEqual([])
    expect(s.condition('agents', 'Complete')).toMatch(
      /^False Refused: .*the watch on nodes keeps failing: .*etcdserver: no leader/,
    )
    expect(healing(s)).toEqual(['False', 'True', 'cluster'])
    cut.broken = false
    // A node that was down before the rollout began does not use up the budget.
    await s.wait(5 * MINUTE)
    expect(s.nodeStatus('agents', 'agent-1')?.message).toBe(
      'node agent-1 is not Ready (Ready=Unknown)',
    )
    expect(AGENTS.map((node) => s.cordons(node))).toEqual([0, 1, 1])
    s.sandbox.machines.get('agent-1')?.powerOn()
    await s.until('all is done', () => s.complete('agents'))
    expect(AGENTS.map((node) => s.cordons(node))).toEqual([1, 1, 1])
  },
)

story(
  'interrupted watch of nodes: no node is taken from the first moment on',
  { cluster: agentsOnly },
  async (s) => {
    const cut = await begin(s, '/api/v1/nodes')
    const down = (): boolean =>
      s
        .node('agent-1')
        .status.conditions?.some(({ type, status }) => type === 'Ready' && status !== 'True') ===
      true
    s.sandbox.machines.get('agent-1')?.powerOff()
    // Shortly before the cluster marks the node as lost.
    await s.wait(30 * SECOND)
    expect(down()).toBe(false)
    breakOff(cut)
    await s.until('the node is lost', down, MINUTE)
    await s.apply(agents())
    await s.wait(8 * SECOND)
    expect(s.slots('agents')).toEqual([])
    expect(AGENTS.map((node) => s.cordons(node))).toEqual([0, 0, 0])
  },
)

story(
  'interrupted watch of policies: running upgrades are finished, and no other node is taken',
  { cluster: agentsOnly },
  async (s) => {
    const cut = await begin(s, '/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies')
    await s.apply(agents())
    const under = (): string[] =>
      AGENTS.filter((node) => s.record(node).work?.startedAt !== undefined)
    await s.until('a node is under way', () => under().length === 1, 5 * MINUTE)
    const [node = ''] = under()
    breakOff(cut)
    await s.until('it is done', () => s.label(node) !== undefined && !s.cordoned(node), 5 * MINUTE)
    await s.wait(10 * MINUTE)
    expect(AGENTS.filter((other) => s.cordons(other) > 0)).toEqual([node])
    expect(s.condition('agents', 'Complete')).toMatch(
      /^False Refused: .*the watch on rolloutpolicies keeps failing/,
    )
    expect(healing(s)).toEqual(['False', 'True', 'cluster'])
    cut.broken = false
    await s.until('all is done', () => s.complete('agents'))
  },
)

story(
  'a watch without any response, as behind a buffering proxy, does not stop the rollout',
  { cluster: agentsOnly },
  async (s) => {
    const cut = await begin(s, '/api/v1/nodes')
    await s.apply(agents())
    await s.until(
      'a node is under way',
      () => AGENTS.some((node) => s.record(node).work?.startedAt !== undefined),
      5 * MINUTE,
    )
    cut.silent = true
    breakOff(cut)
    await s.until('all is done', () => s.complete('agents'), 120 * MINUTE)
  },
)

story(
  'nodes that can neither be watched nor listed: no node is taken, and the Plan reports it',
  { cluster: agentsOnly },
  async (s) => {
    const cut = await begin(s, '/api/v1/nodes')
    cut.silent = cut.mute = true
    breakOff(cut)
    await s.wait(5 * MINUTE)
    await s.apply(agents())
    await s.wait(MINUTE)
    expect(AGENTS.map((node) => s.cordons(node))).toEqual([0, 0, 0])
    expect(s.condition('agents', 'Complete')).toMatch(
      /^False Refused: .*the watch on nodes has received nothing/,
    )
    expect(healing(s)).toEqual(['False', 'True', 'cluster'])
    cut.silent = cut.mute = cut.broken = false
    await s.until('all is done', () => s.complete('agents'))
  },
)

story(
  'after a short outage of the API server no Plan is reported as Stalled, and the rollout continues soon',
  // The outage is shorter than the grace period, so no node is marked as lost.
  { cluster: agentsOnly, sandbox: { nodeLifecycle: { graceMs: 2 * MINUTE } } },
  async (s) => {
    await s.begin()
    await s.apply(agents())
    const under = () => AGENTS.filter((node) => s.record(node).work?.startedAt !== undefined)
    await s.until('a node is under way', () => under().length === 1, 5 * MINUTE)
    const [node = ''] = under()
    s.sandbox.faults.outage(50 * SECOND)
    await s.wait(51 * SECOND)
    const back = s.sandbox.clock.mono()
    const conditions = new Set<string>()
    await s.until('it goes on', () => {
      conditions.add(s.condition('agents', 'Stalled'))
      return s.label(node) !== undefined
    })
    expect([...conditions].filter((text) => !text.startsWith('False'))).toEqual([])
    expect(s.sandbox.clock.mono() - back).toBeLessThan(MINUTE)
  },
)

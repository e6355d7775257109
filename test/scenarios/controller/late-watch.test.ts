/**
 * A watch may be late. Before Drover changes a node, it asks the API server how the cluster is now.
 */
import { expect } from '@jest/globals'
import type { Call } from '../../../src/sandbox/faults.ts'
import type { MachineSpec } from '../../../src/sandbox/machines/model.ts'
import { CONTROLLER, serverPlan } from '../../support/controller/harness.ts'
import { NEW, story, type Story } from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

/** From now on the controller hears of such changes a minute late. */
function delay(s: Story, what: (call: Call) => boolean): void {
  s.sandbox.faults.watchLagMs = [MINUTE, MINUTE]
  s.sandbox.faults.exposed = (call) => call.user === CONTROLLER && what(call)
  s.sandbox.faults.rates = { watchLag: 1 }
}

const firstServer = serverPlan({
  nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'server-1' } },
  drain: { force: true },
})

story(
  'a claim is withdrawn, and its node is not touched, when another server has just become NotReady',
  { cluster: {} },
  async (s) => {
    await s.begin()
    await s.apply(firstServer)
    delay(s, ({ resource }) => resource === 'nodes')
    s.sandbox.machines.get('server-2')?.flap({ times: 1, everyMs: 5 * MINUTE })
    await s.until('the node is claimed', () => s.slots('server-plan').length > 0, MINUTE)
    await s.until('the claim is withdrawn', () => s.slots('server-plan').length === 0, 10 * SECOND)
    await s.wait(4 * MINUTE)
    expect(s.cordons('server-1')).toBe(0)
    await s.until('the other server is back, and this one is upgraded', () =>
      s.complete('server-plan'),
    )
    expect(s.cordons('server-1')).toBe(1)
  },
)

/**
 * The kubelet of server-2 reports through the API servers of the others, so its Node stays Ready
 * when its etcd is away.
 */
const etcdOnly = {
  cluster: {
    machine: (spec: MachineSpec) =>
      spec.name === 'server-2' ? { ...spec, roles: ['etcd'] as const } : spec,
    workloads: [{ name: 'web', replicas: 6, minAvailable: 6, spread: true }],
  },
}

/**
 * Somebody upgrades server-2 by hand. Its etcd is away for five minutes, and the controller hears
 * of that a minute late.
 */
async function upgradeByHand(s: Story): Promise<void> {
  delay(s, ({ namespace }) => namespace === 'kube-system')
  const other = s.sandbox.machines.get('server-2')!
  other.trouble.controlPlanePullMs = 5 * MINUTE
  other.replaceBinary(NEW)
  other.restartService()
  await s.until(
    'its etcd is away',
    () => s.sandbox.etcd.members.get('server-2')?.up === false,
    20 * SECOND,
  )
}

story(
  'a server is not touched when the etcd of another one has just gone away',
  etcdOnly,
  async (s) => {
    await s.begin()
    await upgradeByHand(s)
    await s.apply(serverPlan({ nodeSelector: firstServer.spec.nodeSelector }))
    await s.until(
      'the claim is withdrawn',
      () => s.nodeStatus('server-plan', 'server-1')?.message?.includes('postponed') === true,
      MINUTE,
    )
    await s.wait(3 * MINUTE)
    expect(s.cordons('server-1')).toBe(0)
    await s.until('the other server is back, and this one is upgraded', () =>
      s.complete('server-plan'),
    )
  },
)

story(
  'an upgrade does not start when an etcd member has gone away during the drain',
  etcdOnly,
  async (s) => {
    await s.begin()
    await s.apply(firstServer)
    await s.until('the drain begins', () => s.cordoned('server-1'))
    await upgradeByHand(s)
    await s.remove('/apis/policy/v1/namespaces/default/poddisruptionbudgets/web')
    await s.until('the drain is over', () => s.jobs().length > 0, 30 * SECOND)
    await s.until('the other server is back, and this one is upgraded', () =>
      s.complete('server-plan'),
    )
    expect(s.sandbox.etcd.lost).toBe(0)
  },
)

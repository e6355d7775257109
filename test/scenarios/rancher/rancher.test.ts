/** Drover in Rancher's namespace, with the Plans that Rancher writes for an imported cluster. */
import { expect } from '@jest/globals'
import { plansPath } from '../../../src/api/names.ts'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import { formatTime } from '../../../src/base/clock.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import { NEW, OLD, type Story, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'
import { RANCHER_NAMESPACE as namespace, upgradeByRancher } from './rancher-model.ts'

const cluster = { servers: 3, agents: 3, version: OLD }
const WORKERS = 'rke2-worker-plan'
const ONCE = ['True', 'Unknown', 'True']

const statusOf = (s: Story, name: string) =>
  (s.sandbox.server.peek('plans', name, namespace)?.['status'] ?? {}) as Partial<PlanStatus>
const oldNodes = (s: Story) => s.nodes().filter((n) => n.status.nodeInfo.kubeletVersion === OLD)
const blocks = (s: Story, reason: string) =>
  s.until(reason, () => statusOf(s, WORKERS).leadingHold?.reason === reason)

async function begin(s: Story, spec: object, env = {}): Promise<void> {
  s.controller('drover-1', { SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: namespace, ...env })
  await s.wait(MINUTE)
  const metadata = { name: 'default', namespace }
  await s.apply({ apiVersion: 'drover.io/v1alpha1', kind: 'RolloutPolicy', metadata, spec })
}

async function expectOneUpgrade(s: Story, upgraded: readonly string[]): Promise<void> {
  expect([upgraded, oldNodes(s).length > 0]).toEqual([['True', 'Unknown'], true])
  await s.until('all nodes are upgraded', () => oldNodes(s).length === 0)
  await s.wait(3 * MINUTE)
  expect(upgraded).toEqual(ONCE)
}

story(
  'Upgraded changes once each way through waves, soaks and approvals',
  { cluster },
  async (s) => {
    await begin(s, { waves: [{ name: 'canary', size: 1, soak: '4m', approval: 'Manual' }] })
    const upgraded = await upgradeByRancher(s, NEW)
    for (const plan of ['rke2-master-plan', WORKERS]) {
      await s.until('approval', () => statusOf(s, plan).leadingHold?.reason === 'AwaitingApproval')
      await s.wait(2 * MINUTE)
      const annotations = {
        'drover.io/approve': `${statusOf(s, plan).latestHash?.slice(0, 8)}/canary`,
      }
      await s.patch(`${plansPath(namespace)}/${plan}`, { metadata: { annotations } })
    }
    await expectOneUpgrade(s, upgraded)
  },
)

story(
  'Upgraded changes once each way through a freeze and a new leader',
  { cluster },
  async (s) => {
    await begin(s, {})
    const upgraded = await upgradeByRancher(s, NEW)
    await s.until('the servers are upgraded', () => oldNodes(s).length === 3)
    const now = s.sandbox.clock.wall()
    const exclusions = [{ from: formatTime(now - MINUTE), to: formatTime(now + 10 * MINUTE) }]
    await s.patch(`/apis/drover.io/v1alpha1/namespaces/${namespace}/rolloutpolicies/default`, {
      spec: { exclusions },
    })
    await blocks(s, 'Excluded')
    s.crash()
    s.controller('drover-2', { SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: namespace })
    await s.wait(5 * MINUTE)
    await expectOneUpgrade(s, upgraded)
  },
)

story('Upgraded changes once each way while an agent is NotReady', { cluster }, async (s) => {
  await begin(s, {})
  const machine = s.sandbox.machines.get('agent-2')
  machine?.powerOff()
  await s.wait(2 * MINUTE)
  const upgraded = await upgradeByRancher(s, NEW)
  await s.until('the others are upgraded', () => oldNodes(s).length === 1)
  await blocks(s, 'NodeNotReady')
  await s.wait(10 * MINUTE)
  machine?.powerOn()
  await expectOneUpgrade(s, upgraded)
})

const messages: NotifyMessage[] = []
const outside = {
  ...noOutsideAccess,
  async post(_url: string, body: unknown) {
    const message = body as NotifyMessage
    if (message.plan.name === 'patch') messages.push(message)
    return { status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body: '' }
  },
}

story(
  'a Plan that Rancher disables says so, and the label prevents it',
  { cluster, outside },
  async (s) => {
    const notify = [
      { url: 'https://example.com/hook', events: ['RolloutStalled', 'RolloutComplete'] },
    ]
    await begin(s, { notify }, { DROVER_CLUSTER_NAME: 'shop <1>' })
    const nodeSelector = { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } }
    for (const [name, labels] of Object.entries({
      patch: {},
      safe: { 'rancher-managed': 'false' },
    }))
      await s.apply({
        apiVersion: 'upgrade.cattle.io/v1',
        kind: 'Plan',
        metadata: { name, namespace, labels },
        spec: {
          concurrency: 1,
          version: '1',
          nodeSelector,
          upgrade: { image: 'busybox', command: ['true'] },
        },
      })
    const said = (name: string) =>
      statusOf(s, name)
        .conditions?.filter(({ type }) => ['Complete', 'Ready', 'Stalled'].includes(type))
        .map(({ type, status, reason }) => `${type} ${status} ${reason}`)
    const fine = ['Complete True Complete', 'Ready True Complete', 'Stalled False Complete']
    await s.wait(3 * MINUTE)
    await s.patch(`/api/v1/namespaces/${namespace}`, {
      metadata: { annotations: { 'drover.io/cluster-name': 'shop-one' } },
    })
    await upgradeByRancher(s, NEW)
    await s.wait(3 * MINUTE)
    expect([said('safe'), said('patch')]).toEqual([
      fine,
      ['Complete False', 'Ready False', 'Stalled True'].map((one) => `${one} DisabledByRancher`),
    ])
    expect(
      messages.map(({ cluster: name, event, text }) => [name, event, text.split(/\n|:/)[0]]),
    ).toEqual([
      ['shop <1>', 'RolloutComplete', '[shop &lt;1&gt;] Plan cattle-system/patch'],
      ['shop-one', 'RolloutStalled', '[shop-one] Rancher has disabled Plan patch'],
    ])
    await s.patch(`${plansPath(namespace)}/patch`, {
      spec: { nodeSelector: { matchExpressions: null } },
    })
    await s.wait(MINUTE)
    expect(said('patch')).toEqual(fine)
  },
)

/** Rancher writes its Plans first, and labels the nodes that they select one by one. */
import { expect } from '@jest/globals'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import { headlineOf } from '../../../src/inspect/view/headline.ts'
import { outcomeOf } from '../../../src/inspect/view/outcome.ts'
import { calm, NEW, OLD, type Story, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'
import { conditionOf, ENV, statusView } from './rancher-kit.ts'
import {
  labelByRancher,
  RANCHER_NAMESPACE as namespace,
  upgradeByRancher,
} from './rancher-model.ts'

const SERVERS = 'rke2-master-plan'
const WORKERS = 'rke2-worker-plan'

const statusOf = (s: Story, name: string) =>
  s.sandbox.server.peek('plans', name, namespace)?.['status'] as unknown as PlanStatus
function completeOf(s: Story, name: string): string {
  const found = conditionOf(s, name, 'Complete')
  return `${found?.status} ${found?.message ?? ''}`.trim()
}

const sent: string[] = []
const outside = {
  ...noOutsideAccess,
  async post(_url: string, body: unknown) {
    const { event, plan } = body as NotifyMessage
    sent.push(`${event} ${plan.name}`)
    return { status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body: '' }
  },
}

story(
  'a Plan is not complete before Rancher has labeled its old nodes',
  { cluster: { servers: 2, agents: 1, version: OLD }, sandbox: calm, outside },
  async (s) => {
    s.controller('drover-1', ENV)
    await s.wait(MINUTE)
    const events = ['RolloutStalled', 'RolloutComplete', 'ReleaseQualified']
    await s.apply({
      apiVersion: 'drover.io/v1alpha1',
      kind: 'RolloutPolicy',
      metadata: { name: 'default', namespace },
      spec: { release: { soak: '1m' }, notify: [{ url: 'https://example.com/hook', events }] },
    })
    await upgradeByRancher(s, NEW, ['server-1', 'server-2', 'agent-1'])
    await s.wait(MINUTE)
    const atFirst = [completeOf(s, SERVERS), completeOf(s, WORKERS), s.events('NoMatchingNodes')]

    await labelByRancher(s, 'server-1')
    await labelByRancher(s, 'agent-1')
    await s.until('one server is done', () => statusOf(s, SERVERS).nodeCounts?.done === 1)
    await s.wait(5 * MINUTE)
    const inBetween = [completeOf(s, SERVERS), statusOf(s, WORKERS).leadingHold?.message, [...sent]]

    expect([atFirst, inBetween]).toEqual([
      [
        'False 0 of 0 nodes upgraded; waiting for Rancher to label server-1, server-2',
        'False 0 of 0 nodes upgraded; waiting for Rancher to label agent-1',
        [],
      ],
      [
        'False 1 of 1 nodes upgraded; waiting for Rancher to label server-2',
        `waiting for the servers to be upgraded to ${NEW} first; server-2 runs ${OLD}`,
        [],
      ],
    ])
    await labelByRancher(s, 'server-2')
    await s.until('the workers are done', () => completeOf(s, WORKERS) === 'True')
    await s.wait(MINUTE)
    expect(sent.filter((text) => text.startsWith('Rollout'))).toEqual([
      `RolloutComplete ${SERVERS}`,
      `RolloutComplete ${WORKERS}`,
    ])
  },
)

story(
  'the status says that Rancher has yet to label the nodes',
  { cluster: { servers: 1, agents: 1, version: OLD }, sandbox: calm },
  async (s) => {
    s.controller('drover-1', ENV)
    await s.wait(MINUTE)
    await upgradeByRancher(s, NEW, ['server-1', 'agent-1'])
    await s.wait(MINUTE)
    const view = statusView(s)
    expect(view.say.map((notice) => [headlineOf(notice, view).words, notice.text])[0]).toEqual([
      'Waiting for the cluster',
      'Rancher has not labeled agent-1, server-1 for the upgrade yet',
    ])
  },
)

story(
  'a Plan is stalled after 15 minutes without a label, and continues once it arrives',
  { cluster: { servers: 1, agents: 2, version: OLD }, sandbox: calm, outside },
  async (s) => {
    sent.length = 0
    s.controller('drover-1', ENV)
    await s.wait(MINUTE)
    await s.apply({
      apiVersion: 'drover.io/v1alpha1',
      kind: 'RolloutPolicy',
      metadata: { name: 'default', namespace },
      spec: { notify: [{ url: 'https://example.com/hook', events: ['RolloutStalled'] }] },
    })
    await upgradeByRancher(s, NEW, ['agent-2'])
    await s.until('one agent is done', () => statusOf(s, WORKERS)?.nodeCounts?.done === 1)
    await s.wait(14 * MINUTE)
    expect(outcomeOf(statusView(s))).toBe('unfinished')

    await s.wait(2 * MINUTE)
    expect(conditionOf(s, WORKERS, 'Stalled')).toMatchObject({
      status: 'True',
      reason: 'NotLabeledByRancher',
    })
    expect(outcomeOf(statusView(s))).toBe('trouble')
    expect(statusView(s).say[0].run?.[0]?.[1]).toBe(
      'kubectl get nodes -L upgrade.cattle.io/kubernetes-upgrade',
    )
    await s.wait(15 * MINUTE)
    expect(sent).toEqual([`RolloutStalled ${WORKERS}`])

    await labelByRancher(s, 'agent-2')
    await s.until('the workers are done', () => completeOf(s, WORKERS) === 'True')
  },
)

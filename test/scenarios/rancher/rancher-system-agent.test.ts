/** Rancher writes two Plans for its system agent, and then disables them itself. */
import { expect } from '@jest/globals'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import { checkCluster } from '../../../src/commands/check/check.ts'
import { headlineOf, versionsShown } from '../../../src/inspect/view/headline.ts'
import { prometheusMetrics } from '../../../src/observability/prometheus.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { calm, NEW, OLD, story } from '../../support/controller/story.ts'
import { followed } from '../../support/fleet/views.ts'
import { MINUTE } from '../../support/time.ts'
import { conditionOf, ENV, statusView, stored } from './rancher-kit.ts'
import {
  addSystemAgentPlans,
  RANCHER_NAMESPACE as namespace,
  upgradeByRancher,
} from './rancher-model.ts'

const LINUX = 'system-agent-upgrader'
const WINDOWS = 'system-agent-upgrader-windows'
const options = { cluster: { servers: 1, agents: 1, version: OLD }, sandbox: calm }

const messages: NotifyMessage[] = []
const outside = {
  ...noOutsideAccess,
  async post(_url: string, body: unknown) {
    messages.push(body as NotifyMessage)
    return { status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body: '' }
  },
}

story('they raise no alarm before or after an upgrade', { ...options, outside }, async (s) => {
  const metrics = prometheusMetrics()
  s.controller('drover-1', ENV, { metrics })
  await s.wait(MINUTE)
  await s.apply({
    apiVersion: 'drover.io/v1alpha1',
    kind: 'RolloutPolicy',
    metadata: { name: 'default', namespace },
    spec: { notify: [{ url: 'https://example.com/hook', events: ['RolloutStalled'] }] },
  })
  async function alarms(): Promise<object> {
    const view = statusView(s)
    // The fleet's fake clusters serve the default namespace.
    const served = stored(s, 'plans').map((plan) => ({
      ...plan,
      metadata: { ...(plan['metadata'] as object), namespace: 'system-upgrade' },
    }))
    const [row] = (await followed({ shop: served })).view().clusters
    const cli = s.sandbox.process('laptop', 'admin')
    const { findings } = await s.sandbox.finish(
      checkCluster(cli, settingsFor(ENV), { to: undefined }, new AbortController().signal),
    )
    return {
      conditions: [LINUX, WINDOWS].map((plan) =>
        ['Complete', 'Ready', 'Stalled'].map((type) => conditionOf(s, plan, type)?.status).join(),
      ),
      status: view.say.map((notice) => headlineOf(notice, view).words),
      row: [row?.state, row?.nodes?.done],
      findings: findings.filter(({ check }) => check === 'plans'),
      series: (await metrics.registry.metrics()).match(/^drover_(stalled|holds)\{.*/gm) ?? [],
      events: s.events().filter(({ type, on }) => type === 'Warning' && on.includes(LINUX)),
      messages: messages.map(({ text }) => text),
    }
  }
  const none = {
    conditions: ['True,True,False', 'True,True,False'],
    status: ['Done'],
    row: ['Done', 2],
    findings: [],
    series: [],
    events: [],
    messages: [],
  }

  await addSystemAgentPlans(s)
  await s.wait(2 * MINUTE)
  const before = await alarms()
  await upgradeByRancher(s, NEW)
  await s.wait(8 * MINUTE)

  expect([before, await alarms()]).toEqual([none, none])
  expect(conditionOf(s, LINUX, 'Complete')?.message).toMatch(/^Rancher disabled this Plan/)
})

story("the agent's version is not shown as the target of the kubelets", options, async (s) => {
  s.controller('drover-1', ENV)
  await s.wait(MINUTE)
  await addSystemAgentPlans(s)
  await s.until('it starts', () => conditionOf(s, LINUX, 'Complete')?.reason === 'SyncJob')
  const view = statusView(s)
  expect([view.nodeCounts.done, versionsShown(view)]).toEqual([0, []])
})

/** `drover check` on a simulated cluster, compared with what the controller then does. */
import { expect } from '@jest/globals'
import { planCRD } from '../../../../src/api/plan/crd.ts'
import { checkText } from '../../../../src/commands/check/text.ts'
import { check, found } from '../../../support/check/kit.ts'
import { agentPlan, NEW, serverPlan } from '../../../support/controller/harness.ts'
import { story } from '../../../support/controller/story.ts'
import { MINUTE } from '../../../support/time.ts'

const healthy = [{ name: 'web', replicas: 3, maxUnavailable: 1 }]

story(
  'a cluster that is ready is upgraded',
  { cluster: { agents: 1, workloads: healthy } },
  async (s) => {
    const before = await check(s, { to: NEW })
    expect(before).toMatchObject({
      verdict: 'Ready',
      target: NEW,
      distribution: 'rke2',
      findings: [],
    })
    expect(before.passed.map(({ check }) => check).join()).toBe(
      'version,skew,etcd,snapshot,nodes,risks,drain,helm,workloads,plans,certs',
    )
    expect(before.notChecked.map(({ check }) => check).join()).toBe('charts,apis')

    await s.apply(planCRD)
    await s.apply(serverPlan())
    await s.apply(agentPlan())
    s.controller()
    await s.sandbox.run(() => s.node('server-1')?.spec?.unschedulable === true, 30 * MINUTE)
    const during = await check(s, { to: NEW })
    expect(found(during, 'plans')).toEqual([
      'warning UpgradeInProgress Plan/system-upgrade/server-plan',
    ])
    expect(found(during, 'nodes').join()).not.toContain('CordonedByOthers')

    expect(await s.sandbox.run(() => s.complete('agent-plan'), 60 * MINUTE)).toBe(true)
    expect((await check(s, { to: NEW })).passed).toContainEqual({
      check: 'version',
      message: `no node needs an upgrade to ${NEW}`,
    })
  },
)

story(
  'a member that is down blocks the check and the controller alike',
  { cluster: { agents: 0 } },
  async (s) => {
    s.sandbox.machines.get('server-3')?.powerOff()
    await s.sandbox.run(() => false, 2 * MINUTE)
    const result = await check(s, { to: NEW })
    expect(found(result, 'etcd')).toEqual([
      'error EtcdQuorum Node/server-1',
      'error EtcdQuorum Node/server-2',
      'warning EtcdMemberUnhealthy Node/server-3',
    ])
    expect(found(result, 'nodes')).toEqual(['error NodeNotReady Node/server-3'])

    await s.apply(planCRD)
    await s.apply(serverPlan())
    s.controller()
    await s.sandbox.run(() => false, 2 * MINUTE)
    expect(JSON.stringify(s.plan('server-plan')?.status)).toContain(result.findings[0]?.message)
  },
)

const workloads = [{ name: 'db', replicas: 2, maxUnavailable: 0 }]

story(
  'a blocked drain is an error only if the Plans drain',
  { cluster: { workloads } },
  async (s) => {
    const budget = 'BudgetNeverAllows PodDisruptionBudget/default/db'
    const result = await check(s, { to: '1.33.4-rke2r1' })
    expect(found(result, 'drain')).toEqual([`error ${budget}`])
    expect(checkText(result).at(-1)).toBe(
      'Not ready for the upgrade to v1.33.4+rke2r1: 1 error, 0 warnings, 2 checks incomplete.',
    )
    expect(found(await check(s, { to: NEW, drain: false }), 'drain')).toEqual([`info ${budget}`])
    expect(found(await check(s, { to: NEW, drain: { disableEviction: true } }), 'drain')).toEqual(
      [],
    )

    // Beside SUC, whose Plan only cordons.
    await s.apply(planCRD)
    await s.apply(serverPlan({ nodeSelector: {} }))
    const besideSuc = await check(s, { to: NEW })
    expect(found(besideSuc, 'drain')).toEqual([`info ${budget}`])
    expect(besideSuc.passed.map(({ check }) => check)).toContain('plans')
    expect(found(await check(s, { to: NEW, drain: {} }), 'drain')).toEqual([`error ${budget}`])
  },
)

story(
  'a single node is not drained',
  { cluster: { servers: 1, agents: 0, workloads } },
  async (s) => {
    const result = await check(s, { to: NEW })
    expect(result.findings.map(({ code }) => code)).toEqual(['EtcdNotRedundant'])
  },
)

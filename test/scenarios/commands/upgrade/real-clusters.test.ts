/** `drover upgrade` on clusters as they are in production, and after an operator's mistakes. */
import { describe, expect, test } from '@jest/globals'
import { createClient } from '../../../../src/kube/client/client.ts'
import { parseTarget } from '../../../../src/operate/planning/parse-target.ts'
import type { MachineSpec } from '../../../../src/sandbox/machines/model.ts'
import type { RequestAttributes } from '../../../../src/sandbox/server/core.ts'
import { readInventory } from '../../../../src/operate/planning/inventory.ts'
import { isUpToDate, proposeUpgrade } from '../../../../src/operate/planning/propose.ts'
import {
  agentPlan,
  NEW,
  OLD,
  serverPlan,
  settingsFor,
} from '../../../support/controller/harness.ts'
import { list } from '../../../support/check/kit.ts'
import { type Cluster, channels, createCluster, flat, policy, type RunOptions } from './harness.ts'

const WRITE = `--to ${NEW} --yes --no-wait`

const changing = (name: string, change: Partial<MachineSpec>) => ({
  cluster: { machine: (spec: MachineSpec) => (spec.name === name ? { ...spec, ...change } : spec) },
})

async function withPlans(cluster: Cluster, spec: object) {
  for (const plan of [serverPlan(spec), agentPlan(spec)])
    await cluster.apply(JSON.parse(JSON.stringify(plan)))
  await cluster.wait(() => cluster.complete('server-plan') && cluster.complete('agent-plan'))
}

describe("operators' budgets that allow nothing", () => {
  const LONGHORN = { apiVersion: 'longhorn.io/v1beta2', kind: 'InstanceManager' }
  const POSTGRES = { apiVersion: 'postgresql.cnpg.io/v1', kind: 'Cluster' }

  /** One pod on each node, and a budget of `minAvailable: 1` for the first. */
  function guarded(owner: object, ...nodes: string[]): RunOptions {
    const ownerReferences = [{ ...owner, name: 'db', uid: 'db', controller: true }]
    const pods = nodes.map((nodeName, index) => ({
      metadata: {
        name: `db-${index}`,
        namespace: 'data',
        uid: `db-${index}`,
        labels: { role: index === 0 ? 'primary' : 'replica' },
        ownerReferences,
      },
      spec: { nodeName },
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
    }))
    const budget = {
      metadata: { name: 'db-primary', namespace: 'data', ownerReferences },
      spec: { minAvailable: 1, selector: { matchLabels: { role: 'primary' } } },
      status: { expectedPods: 1, desiredHealthy: 1, currentHealthy: 1, disruptionsAllowed: 0 },
    }
    return {
      async send({ path, query }, send) {
        if (path.endsWith('/poddisruptionbudgets')) return list(budget)
        return path === '/api/v1/pods' && !query?.['labelSelector'] ? list(...pods) : send()
      },
    }
  }

  test.each([
    ['Longhorn', guarded(LONGHORN, 'agent-1')],
    ['CloudNativePG with a replica', guarded(POSTGRES, 'agent-1', 'agent-2')],
  ])('block neither the check nor the rehearsal: %s', async (_, options) => {
    const cluster = await createCluster()
    const { out } = await cluster.run(`${WRITE} --dry-run`, options)
    const { code } = await cluster.run(WRITE, options)

    expect(out).toMatch(/INFO BudgetOfOperator.*Estimated to finish/s)
    expect(code).toBe(0)
  })

  test.each(['Warn', 'Enforce'])('block a database without a replica: %s', async (forecast) => {
    const cluster = await createCluster()
    await cluster.apply(policy({ planSelector: {}, drain: { forecast } }))

    const { code, out } = await cluster.run(`${WRITE} --dry-run`, guarded(POSTGRES, 'agent-1'))

    expect(flat(out)).toMatch(/ERROR BudgetNeverAllows.*Cluster db lifts.*Add a replica.*Blocked:/)
    expect(code).toBe(3)
  })
})

describe('tainted nodes', () => {
  const gpu = changing('agent-1', { taints: [{ key: 'nvidia.com/gpu', effect: 'NoSchedule' }] })

  test('are upgraded by new Plans', async () => {
    const cluster = await createCluster(gpu)

    const { code, out } = await cluster.run(`--to ${NEW} --yes`)

    expect([code, cluster.versions()]).toEqual([0, [NEW]])
    expect(out).toContain('agent-plan also upgrades nodes with these taints: nvidia.com/gpu.')
  })

  test('are not tolerated if they are about to be removed', async () => {
    const taints = [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' } as const]
    const cluster = await createCluster({ ...changing('agent-1', { taints }), installed: false })

    const { code, out } = await cluster.run(`--to ${NEW} --dry-run -o yaml`)

    expect([code, out.includes('ToBeDeleted')]).toEqual([0, false])
  })

  test('are an error if the existing Plan does not tolerate them', async () => {
    const cluster = await createCluster(gpu)
    await cluster.apply(agentPlan({ version: OLD }))

    const { code, out } = await cluster.run(WRITE)

    expect([code, cluster.writes()]).toEqual([3, []])
    expect(out).toContain('✗ Node agent-1 has taint nvidia.com/gpu:NoSchedule')
  })
})

describe('the check', () => {
  test('sees a policy that allows a step for Plans that do not exist yet', async () => {
    const cluster = await createCluster()
    const to = 'v1.33.2+rke2r1'
    expect((await cluster.run(`--to ${to} --yes --no-wait`)).out).toContain(
      '✗ Node agent-1 runs v1.33.3, which is newer than v1.33.2',
    )
    await cluster.apply(
      policy({
        planNames: ['server-plan', 'agent-plan'],
        versionPath: { allow: [`${OLD}>${to}`] },
      }),
    )

    expect((await cluster.run(`--to ${to} --yes --no-wait`)).code).toBe(0)
  })

  test('finds a downgrade of the servers while the agents are older', async () => {
    const cluster = await createCluster(changing('server-1', { version: 'v1.33.5+rke2r1' }))

    const { code, out } = await cluster.run(WRITE)

    expect([code, cluster.writes()]).toEqual([3, []])
    expect(out).toContain('✗ Node server-1 runs v1.33.5, which is newer than v1.33.4')
  })

  test('accepts a broken node that is opted out', async () => {
    const labels = { 'plan.upgrade.cattle.io/agent-plan': 'disabled' }
    const cluster = await createCluster(changing('agent-1', { labels }))
    cluster.sandbox.machines.get('agent-1')?.powerOff()
    await cluster.wait(() => false, 120_000)

    const { code, out } = await cluster.run(WRITE)

    expect(out).toContain('! Node agent-1 is not Ready')
    expect(code).toBe(0)
  })
})

describe('the rehearsal stops --yes', () => {
  const optIn = { matchLabels: { 'node-role.kubernetes.io/control-plane': 'true', upgrade: 'yes' } }

  test.each([
    ['spec.concurrency is unset or 0', agentPlan({ version: OLD, concurrency: 0 })],
    ['will not be upgraded', serverPlan({ version: OLD, nodeSelector: optIn })],
  ])('if it is blocked: %s', async (cause, plan) => {
    const cluster = await createCluster()
    await cluster.apply(plan)

    const { code, out } = await cluster.run(WRITE)

    expect([code, cluster.writes()]).toEqual([3, []])
    expect(flat(out)).toMatch(
      new RegExp(`^[^✗]*✗ Blocked.*${cause}.*rehearsal leaves nodes blocked`),
    )
    expect((await cluster.run(`${WRITE} --dry-run`)).code).toBe(3)
    expect((await cluster.run(`${WRITE} --ignore-check-errors`)).code).toBe(0)
  })

  test('if it lacks a permission, unless that is ignored', async () => {
    const allow = (user: string, { resource }: RequestAttributes): boolean =>
      user !== 'operator' || resource !== 'poddisruptionbudgets'
    const cluster = await createCluster({ sandbox: { allow } })

    const { code, err } = await cluster.run(WRITE)

    expect([code, cluster.writes()]).toEqual([1, []])
    expect(err).toMatch(/cannot rehearse the upgrade: .*forbidden.*Nothing was changed/s)
    expect((await cluster.run(`${WRITE} --ignore-check-errors`)).code).toBe(0)
  })
})

test('--to with the current version stops following a channel, and restarts no node', async () => {
  const cluster = await createCluster({ outside: channels({ stable: OLD }) })
  await withPlans(cluster, { version: undefined, channel: 'https://channels.example/stable' })
  const hash = cluster.plan('server-plan')?.status?.latestHash

  expect((await cluster.run(`--to ${OLD} --yes`)).code).toBe(0)

  const { spec, status } = cluster.plan('server-plan') ?? {}
  expect([spec?.['version'], spec?.['channel'], status?.latestHash]).toEqual([OLD, undefined, hash])
})

test('a mistyped version can be corrected with the same command', async () => {
  const cluster = await createCluster()
  cluster.sandbox.images.missing.add('rancher/rke2-upgrade:v1.33.9-rke2r1')
  expect((await cluster.run('--to v1.33.9+rke2r1 --yes')).out).toContain('version is mistyped')

  const { code, err } = await cluster.run(`--to ${NEW} --yes`)

  expect([code, err, cluster.versions()]).toEqual([0, '', [NEW]])
})

test('Plans that Rancher has disabled are not reported as started', async () => {
  const cluster = await createCluster()
  const nodeSelector = {
    matchExpressions: [{ key: 'upgrade.cattle.io/disable', operator: 'Exists' }],
  }
  await cluster.apply(serverPlan({ nodeSelector }))

  const { code, err } = await cluster.run(WRITE)

  expect([code, cluster.writes()]).toEqual([1, []])
  expect(err).toContain("Remove upgrade.cattle.io/disable, which Rancher's version management adds")
})

test('nodes that run a newer version are named at the end', async () => {
  const cluster = await createCluster(changing('agent-1', { version: 'v1.33.5+rke2r1' }))

  const { code, out } = await cluster.run(`--to ${NEW} --yes`)

  expect(code).toBe(0)
  expect(out).toContain('upgraded to v1.33.4. These nodes run a newer version: agent-1')
})

test('a node that has the version but has failed is not up to date', async () => {
  const cluster = await createCluster({ cluster: { agents: 0 } })
  await cluster.apply(serverPlan({ version: OLD }))
  await cluster.wait(() => cluster.complete('server-plan'))
  const inventory = await cluster.sandbox.finish(
    readInventory(createClient(cluster.sandbox.process('laptop', 'admin')), 'system-upgrade'),
  )
  const proposal = proposeUpgrade(inventory, { version: parseTarget(OLD) }, {}, settingsFor())
  const changes = proposal.changes.map((change) => {
    const { status } = change.plan
    const nodeCounts = { ...status.nodeCounts!, failed: 1 }
    return { ...change, plan: { ...change.plan, status: { ...status, nodeCounts } } }
  })

  expect(isUpToDate(proposal, inventory)).toBe(true)
  expect(isUpToDate({ ...proposal, changes }, inventory)).toBe(false)
})

/** `drover check` and `drover rehearse` on a real API server that has never seen Drover. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { planCRD } from '../../../src/api/plan/crd.ts'
import type { CheckResult } from '../../../src/commands/check/result.ts'
import { found } from '../../support/check/kit.ts'
import { snapshotDefinition } from '../../../src/sandbox/etcd-snapshots.ts'
import { followAudit } from './asked.ts'
import { agentPlan, type Cluster, NEW, OLD, startCluster } from './cluster.ts'
import { ADMIN } from './control-plane.ts'
import { lacking } from './needs.ts'
import { documentedRoles, droverAs, granting } from './people.ts'
import { deployment, neverDisrupt } from './workloads.ts'

const CHECKER = 'checker'
const NOBODY = 'nobody'

/** Deprecated since Kubernetes 1.35, and removed in 1.38. */
const DEPRECATED = 'resource.k8s.io/v1beta1'

const group = lacking('drover check', ['api-server', 'audit-log']) ? describe.skip : describe

group('before Drover is installed', () => {
  let cluster: Cluster

  beforeAll(async () => {
    cluster = await startCluster({
      empty: true,
      agents: 2,
      serverVersion: OLD,
      users: [CHECKER, NOBODY],
      apiServerFlags: [`--runtime-config=${DEPRECATED}=true`],
      machine: (spec) => ({ ...spec, labels: { scenario: 'check' } }),
    })
    await cluster.apply(
      ...granting(documentedRoles('drover-checker', 'docs/reference/permissions.md'), CHECKER),
    )
  }, 180_000)

  afterAll(() => cluster?.stop(), 60_000)

  async function check(user: string, to: string): Promise<CheckResult & { code: number }> {
    const { code, text } = await droverAs(cluster, user, 'check', '--to', to, '-o', 'json')
    return { code, ...(JSON.parse(text) as CheckResult) }
  }

  test('rehearse works without the CRDs and the namespace', async () => {
    const file = join(cluster.plane.folder, 'plan.json')
    writeFileSync(file, JSON.stringify(agentPlan({ nodeSelector: {}, drain: { force: true } })))
    const { code, text } = await droverAs(cluster, ADMIN, 'rehearse', '-f', file)
    expect(text).toMatch(/Estimated to finish[^]* agent-2\n[^]*Drover is not installed/)
    expect(code).toBe(0)
  }, 60_000)

  test('check finds a budget that never allows, and only reads with the documented roles', async () => {
    await cluster.apply(snapshotDefinition, deployment('check', 2), neverDisrupt())
    await cluster.until('the pods are healthy', async () => {
      const path = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/web'
      const { status } = await cluster.api.get<{ status: { currentHealthy: number } }>(path)
      return status.currentHealthy === 2
    })
    const result = await check(CHECKER, NEW)
    expect(result.code).toBe(3)
    expect(result.findings.filter(({ severity }) => severity === 'error')).toMatchObject([
      { code: 'BudgetNeverAllows', object: 'PodDisruptionBudget/default/web' },
    ])
    expect(result.passed).toContainEqual({
      check: 'snapshot',
      message: 'Drover takes an etcd snapshot before the servers are upgraded',
    })
    expect(result.notChecked).toEqual([
      { check: 'charts', message: 'cannot read HelmCharts: not served by the API server' },
      { check: 'helm', message: expect.stringContaining('permission denied') },
    ])
    const asked = followAudit(cluster.plane.auditLog)(CHECKER)
    expect(asked.length).toBeGreaterThan(10)
    expect(
      asked.filter(({ verb, allowed }) => !allowed || !/^(get|list)$/.test(verb)),
    ).toMatchObject([
      { verb: 'list', resource: 'secrets', namespace: '' },
      { verb: 'list', resource: 'secrets', namespace: 'cattle-system' },
    ])
  }, 180_000)

  test("check finds a removed API in the API server's own metric", async () => {
    expect(found(await check(CHECKER, 'v1.38.0+rke2r1'), 'apis')).toEqual([])
    await cluster.api.get(`/apis/${DEPRECATED}/deviceclasses`)
    expect(found(await check(CHECKER, 'v1.37.0+rke2r1'), 'apis')).toEqual(['info DeprecatedAPI'])
    const { findings } = await check(CHECKER, 'v1.38.0+rke2r1')
    expect(findings.find(({ code }) => code === 'RemovedAPI')).toMatchObject({
      severity: 'error',
      message: `a client has requested ${DEPRECATED} deviceclasses, which v1.38 removes`,
      fix: expect.stringMatching(/since its last restart at 20\d\d-/),
    })
  }, 120_000)

  test('check passes nothing for a user without permissions', async () => {
    const result = await check(NOBODY, NEW)
    expect(result).toMatchObject({ code: 1, verdict: 'Unknown', passed: [], findings: [] })
    expect(result.notChecked).toHaveLength(13)
  }, 60_000)

  test('check asks for a snapshot where SUC may do the upgrade', async () => {
    await cluster.apply(snapshotDefinition, planCRD)
    await cluster.until('Plans are served', () =>
      cluster.api.get('/apis/upgrade.cattle.io/v1').then(
        () => true,
        () => false,
      ),
    )
    expect(found(await check(CHECKER, NEW), 'snapshot')).toEqual(['warning NoRecentEtcdSnapshot'])
  }, 60_000)
})

/** What the check says about a single replica, with and without `workloads: Protect`. */
import { expect, test } from '@jest/globals'
import { checkText } from '../../../../src/commands/check/text.ts'
import { leaseAnnotations } from '../../../../src/controller/setup/published-settings.ts'
import { found } from '../../../support/check/kit.ts'
import { settingsFor } from '../../../support/controller/harness.ts'
import { budget, checkOf, claiming, owner, pod, policy } from './fixed-cluster.ts'

type Changes = Parameters<typeof checkOf>[0]

const HASH = { 'pod-template-hash': 'abc' }
const WEB = { namespace: 'shop', name: 'web' }
const GUARDED = { '/poddisruptionbudgets': [budget('web', 1, 1)] }
const BLOCKED = 'error BudgetNeverAllows PodDisruptionBudget/shop/web'

function replica(spec: object = {}, annotations: object = {}) {
  const made = pod('web', 'a1', spec, owner('apps/v1', 'ReplicaSet', 'web-abc'))
  return { ...made, metadata: { ...made.metadata, labels: { app: 'web', ...HASH }, annotations } }
}

function leaseHeldBy(holderIdentity: string): Changes {
  const annotations = { ...leaseAnnotations(settingsFor({ DROVER_WORKLOADS: 'Protect' }), 'new') }
  const body = { metadata: { annotations }, spec: { holderIdentity } }
  return { '/leases/system-upgrade-controller': { status: 200, body } }
}

const run = (changes: Changes = {}) =>
  checkOf({ ...leaseHeldBy('new'), '/pods': [replica()], ...changes })

const deployment = (spec: object): Changes => ({ '/v1/deployments': [{ metadata: WEB, spec }] })

const roleWith = (...verbs: string[]): Changes => ({
  '/clusterrolebindings': [
    {
      roleRef: { name: 'own' },
      subjects: [{ kind: 'ServiceAccount', name: 'drover', namespace: 'system-upgrade' }],
    },
  ],
  '/clusterroles/own': {
    status: 200,
    body: { rules: [{ apiGroups: ['', 'apps'], resources: ['*'], verbs }] },
  },
})

test('a replica that is replaced first passes minAvailable: 1', async () => {
  const result = await run({ ...GUARDED, ...roleWith('list', 'patch') })

  expect([...found(result, 'drain'), ...found(result, 'protection')]).toEqual([])
  expect(result.protection?.mode).toBe('Protect')
})

test.each<[string, Changes]>([
  ['Recreate', deployment({ strategy: { type: 'Recreate' } })],
  ['volume claim', { '/pods': [replica(claiming('data'))] }],
  ['annotation', { '/pods': [replica({}, { 'drover.io/start-replacement-first': 'false' })] }],
  ['not a Deployment', { '/pods': [pod('web', 'a1')] }],
  ['a Service selects', { '/services': [{ metadata: WEB, spec: { selector: HASH } }] }],
  ['may not patch pods', roleWith('list')],
  [
    'health.ignore',
    { '/rolloutpolicies': [policy({ health: { ignore: ['Deployment/shop/web'] } })] },
  ],
])('"%s" interrupts it, or leaves it blocked by its budget', async (why, changes) => {
  const { findings } = await run(changes)

  expect(findings.filter(({ check }) => check === 'drain')).toMatchObject([
    { code: 'WorkloadInterrupted', severity: 'warning', message: expect.stringContaining(why) },
  ])
  expect(found(await run({ ...changes, ...GUARDED }), 'drain')).toEqual([BLOCKED])
})

test.each<[string, Changes]>([
  [
    'fits nowhere else',
    { '/pods': [replica({ nodeSelector: { 'kubernetes.io/hostname': 'a1' } })] },
  ],
  ['lacks its second replica', deployment({ replicas: 2 })],
  [
    'needs both replicas',
    { '/pods': [replica(), replica()], '/poddisruptionbudgets': [budget('web', 2, 2)] },
  ],
  [
    'has maxUnavailable: 0',
    {
      '/poddisruptionbudgets': [
        { ...budget('web', 1, 1), spec: { selector: {}, maxUnavailable: 0 } },
      ],
    },
  ],
])('the budget still blocks a workload that %s', async (_what, changes) => {
  expect(found(await run({ ...GUARDED, ...changes }), 'drain')).toContain(BLOCKED)
})

test('two replicas on one node are paced, not interrupted', async () => {
  expect(found(await run({ '/pods': [pod('db', 'a1'), pod('db', 'a1')] }), 'drain')).toEqual([])
})

test('what older RBAC rules prevent is named', async () => {
  expect(found(await run(roleWith('list')), 'protection')).toEqual(['warning ProtectionLimited'])
})

test('a list that the user may not read leaves the check incomplete', async () => {
  const result = await run({ ...GUARDED, '/services': { status: 403, body: {} } })

  expect(result.verdict).toBe('Ready')
  expect(result.notChecked.map(({ check }) => check)).toContain('protection')
})

test('under an older leader, the check says how to turn protection on, and adds no finding', async () => {
  const result = await run({ ...leaseHeldBy('old'), ...roleWith(), '/pods': [pod('db', 'a1')] })

  expect([...found(result, 'drain'), ...found(result, 'protection')]).toEqual([])
  expect(checkText(result).join(' ')).toContain('DROVER_WORKLOADS=Protect')
  expect(found(await run({ ...leaseHeldBy('old'), ...GUARDED }), 'drain')).toEqual([BLOCKED])
})

import { expect, test } from '@jest/globals'
import { found } from '../../../support/check/kit.ts'
import { checkOf, policy } from './fixed-cluster.ts'

const DEFAULT = {
  metadata: { name: 'default', namespace: 'system-upgrade', uid: 'default' },
  spec: { supervise: 'Auto' },
}
const WARNING = 'warning PolicyDropsSafeguards RolloutPolicy/system-upgrade/policy'
const policies = { '/rolloutpolicies': [DEFAULT, policy({})] }

test('a dropped safeguard is a warning, also before an upgrade', async () => {
  const result = await checkOf(policies)
  expect([result.verdict, found(result, 'policies')]).toEqual(['Ready', [WARNING]])
  expect(found(await checkOf(policies, { drain: false }), 'policies')).toEqual([WARNING])
})

test("the controller's default can provide it", async () => {
  const body = {
    metadata: { annotations: { 'drover.io/supervise': 'Auto leader' } },
    spec: { holderIdentity: 'leader' },
  }
  const lease = { '/leases/system-upgrade-controller': { status: 200, body } }
  expect(found(await checkOf({ ...policies, ...lease }), 'policies')).toEqual([])
})

test("an upgrade does not mention other Plans' policies", async () => {
  const other = { '/rolloutpolicies': [DEFAULT, { ...policy({}), spec: { planNames: ['os'] } }] }
  expect(found(await checkOf(other), 'policies')).toEqual([WARNING])
  expect(found(await checkOf(other, { drain: false }), 'policies')).toEqual([])
})

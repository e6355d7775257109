import { expect, test } from '@jest/globals'
import { PLAN_PATH_PREFIX, POLICY_PATH_PREFIX } from '../../../../src/api/names.ts'
import { found } from '../../../support/check/kit.ts'
import { agentPlan, checkOf } from './fixed-cluster.ts'

const LEASE = '/leases/system-upgrade-controller'
const ABSENT = { status: 404, body: {} }
const PRESENT = { status: 200, body: {} }
const BARE = { [LEASE]: ABSENT, [PLAN_PATH_PREFIX]: ABSENT, [POLICY_PATH_PREFIX]: ABSENT }
const BOTH_CRDS = { [PLAN_PATH_PREFIX]: PRESENT, [POLICY_PATH_PREFIX]: PRESENT }
const WARNING = ['warning NoRecentEtcdSnapshot']

test.each([
  ['nothing', {}, []],
  ["only Drover's CRDs", BOTH_CRDS, []],
  ["SUC's Lease", { [LEASE]: PRESENT }, WARNING],
  ["SUC's CRD", { [PLAN_PATH_PREFIX]: PRESENT }, WARNING],
  ['Plans without a Lease', { ...BOTH_CRDS, '/plans': [agentPlan({})] }, WARNING],
])('SUC neither takes a snapshot nor protects workloads: %s', async (_, has, expected) => {
  const result = await checkOf({ ...BARE, '/etcdsnapshotfiles': [], ...has })

  expect(found(result, 'snapshot')).toEqual(expected)
  expect(result.protection?.mode).toBe(expected === WARNING ? 'Report' : 'Protect')
})

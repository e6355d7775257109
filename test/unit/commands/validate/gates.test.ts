/** Gates for storage: the mistake that `validate` warns of, and the gates of the manual. */
import { expect, test } from '@jest/globals'
import { decodePolicy } from '../../../../src/api/policy/decode-policy.ts'
import { evaluateObjects } from '../../../../src/controller/gather/gate-objects.ts'
import { objectsIn, policiesIn, read } from '../../../support/docs/snippets.ts'
import { plan, policy, validateObjects } from '../../../support/validate/kit.ts'

const object = (apiVersion: string, kind: string, namespace = 'storage') => ({
  object: { apiVersion, kind, namespace, name: 'a', expect: [{ condition: { type: 'Ready' } }] },
})
const metric = (query: string) => ({
  prometheus: { url: 'http://prometheus', query, expect: { operator: 'eq', value: 0 } },
})
const CEPH = object('ceph.rook.io/v1', 'CephCluster')
const LONGHORN = objectsIn('longhorn.yaml', read('examples/longhorn.yaml'))

const gated = (check: object) => policy({ gates: [{ name: 'g', at: ['NodeEnd'], ...check }] })

const warns = (...objects: readonly object[]): boolean =>
  validateObjects(...objects).some(({ code }) => code === 'GateWaitsForCordon')

test.each<[string, boolean, object]>([
  ['a CephCluster', true, CEPH],
  ['a Longhorn volume', true, object('longhorn.io/v1beta2', 'Volume')],
  ['an OSD', true, object('apps/v1', 'Deployment', 'rook-ceph')],
  ["Ceph's metric", true, metric('max(ceph_health_status)')],
  ["Longhorn's DaemonSet", false, object('apps/v1', 'DaemonSet', 'longhorn-system')],
  ['another metric', false, metric('count(ALERTS)')],
])('a gate at NodeEnd for %s causes a warning: %s', (_name, expected, check) => {
  expect(warns(gated(check))).toBe(expected)
})

test('only Plans that cordon are affected', () => {
  expect(warns(gated(CEPH), plan({ drain: {} }))).toBe(true)
  expect(warns(gated(CEPH), plan())).toBe(false)
})

test('the gates of the manual cause no warning', () => {
  expect(
    [...policiesIn('docs/reference/gates.md'), ...LONGHORN].filter((one) => warns(one)),
  ).toEqual([])
})

test.each([
  ['unknown', true],
  ['degraded', false],
  ['faulted', false],
])("Longhorn's gate passes with a volume that is %s: %s", (robustness, met) => {
  const view = decodePolicy(LONGHORN[0]!)
  const check = view?.is === 'Ok' ? view.policy.spec.gates[0]?.check : undefined
  if (check?.is !== 'object') throw new Error('the example has no gate for objects')
  const volumes = [{ status: { robustness: 'healthy' } }, { status: { robustness } }]

  expect(evaluateObjects(check, volumes)).toMatchObject({ met })
})

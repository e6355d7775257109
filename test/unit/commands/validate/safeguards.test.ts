/** Named policies that drop what `default` has. */
import { expect, test } from '@jest/globals'
import { objectsIn, read } from '../../../support/docs/snippets.ts'
import { plan, policy, validateObjects } from '../../../support/validate/kit.ts'

const windows = [{ start: '0 22 * * SUN', duration: '6h', timeZone: 'Europe/Berlin' }]
const exclusions = [{ from: '2026-12-18T00:00:00Z', to: '2027-01-04T00:00:00Z' }]

const named = (spec: object = {}) => policy({ planSelector: {}, ...spec }, 'second')

function warnings(...objects: readonly object[]): string[] {
  const found = validateObjects(...objects)
  expect(found.filter(({ severity }) => severity === 'error')).toEqual([])
  return found.filter(({ code }) => code === 'PolicyDropsSafeguards').map(({ message }) => message)
}

test('a policy for catching up loses the maintenance window', () => {
  const plans = objectsIn('example', read('examples/rke2/by-version.yaml'))
  const spec = {
    planNames: ['server-plan', 'agent-plan'],
    versionPath: { stepThroughMinors: true },
  }
  expect(validateObjects(...plans, policy({ windows }), policy(spec, 'catch-up'))).toMatchObject([
    {
      code: 'PolicyDropsSafeguards',
      severity: 'warning',
      message: expect.stringMatching(
        /^RolloutPolicy catch-up: .* drops windows .* set windows: \[\]$/,
      ),
    },
  ])
})

test.each<[string, object, object]>([
  ['windows', { windows }, { windows: [] }],
  ['exclusions', { exclusions }, { exclusions: [] }],
  ['notify', { notify: [{ url: 'https://hooks.test/a' }] }, { notify: [] }],
  ['supervise', { supervise: 'Auto' }, { supervise: 'Off' }],
  ['workloads', { workloads: 'Protect' }, { workloads: 'Report' }],
  ['health.onDegraded', { health: { onDegraded: 'Stop' } }, { health: { onDegraded: 'Report' } }],
])('omitting %s is a warning, and setting it is a choice', (field, on, off) => {
  const dropped = [expect.stringContaining(`drops ${field} (`)]
  expect(warnings(plan(), policy(on), named())).toEqual(dropped)
  expect(warnings(policy(on), named())).toEqual(dropped)
  expect(warnings(plan(), policy(on), named(on))).toEqual([])
  expect(warnings(plan(), policy(on), named(off))).toEqual([])
  expect(warnings(plan(), policy(off), named())).toEqual([])
})

test('a Plan that is neither supervised nor disruptive loses neither', () => {
  const script = plan({ upgrade: { image: 'alpine' } })
  expect(warnings(script, policy({ supervise: 'Auto', workloads: 'Protect' }), named())).toEqual([])
})

test('a policy replaces nothing in another namespace, or if it can match no Plan', () => {
  expect(warnings(policy({ windows }, 'default', { namespace: 'other' }), named())).toEqual([])
  expect(warnings(policy({ windows }), policy({}, 'second'))).toEqual([])
})

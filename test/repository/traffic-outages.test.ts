/** How the tests on real clusters count outages. */
import { expect, test } from '@jest/globals'
import { metRollingUpdate, outagesIn } from '../e2e/distributions/traffic/outages.ts'

test('an outage ends when the same client reaches the same target, in the order of sending', () => {
  const route = { node: 'a', target: 'dns' }
  expect(
    outagesIn([
      { ...route, at: 1100, node: 'b' },
      { ...route, at: 1100, target: 'single' },
      { ...route, at: 1400 },
      { ...route, at: 1200, error: 'refused' },
      { ...route, at: 1000, error: 'timeout' },
      { ...route, at: 1600, error: 'refused' },
    ]),
  ).toEqual([
    { ...route, at: 1000, error: 'timeout', failed: 2, seconds: 0.4 },
    { ...route, at: 1600, error: 'refused', failed: 1, seconds: 0 },
  ])
})

test.each([
  ['dns', 'coredns-1', 1000, true],
  ['dns', 'coredns-1', -1000, false],
  ['dns', 'coredns-1', 6000, false],
  ['dns', 'traefik-1', 1000, false],
  ['dns', 'rke2-coredns-1', 1000, false],
  ['single', 'single-1', 1000, false],
])('a failure of %s is excused by deleting %s %d ms earlier: %s', (target, pod, at, excused) => {
  expect(metRollingUpdate({ node: 'a', target, at }, [{ pod, at: 0 }])).toBe(excused)
})

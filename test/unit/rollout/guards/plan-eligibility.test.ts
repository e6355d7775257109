/** What holds a whole Plan. */
import { expect, test } from '@jest/globals'
import { requestedStartGuards } from '../../../../src/rollout/guards/all-guards.ts'
import {
  requireNotAborted,
  requireUsablePolicy,
} from '../../../../src/rollout/guards/plan-eligibility.ts'
import { allBlockers } from '../../../../src/rollout/recheck.ts'
import {
  aNode,
  aPlan,
  aPolicy,
  aWorld,
  hashOf,
  withPlanState,
} from '../../../support/rollout/build.ts'

const held = (
  spec: Parameters<typeof aPlan>[1],
  annotations: Record<string, string> = {},
  policy?: object,
) => {
  const view = aPlan('p', spec, { annotations })
  const policies = policy === undefined ? [] : [aPolicy(policy)]
  const world = aWorld({
    plans: [policy === undefined ? view : withPlanState(view)],
    nodes: [aNode('a')],
    policies,
  })
  return allBlockers(world, 'system-upgrade/p', 'a')?.map(({ reason }) => reason)
}

test('the tag of an upgrade image has to be the version; other images may have any tag', () => {
  const tagged = (image: string) => held({ upgrade: { image } })
  expect(tagged('rancher/rke2-upgrade:v1.33.4-rke2r1')).toEqual([])
  expect(tagged('rancher/rke2-upgrade:v1.33.5-rke2r1')).toEqual(['ImageVersionMismatch'])
  expect(tagged('example.org/script:7')).toEqual([])
  expect(
    held({
      upgrade: { image: 'rancher/rke2-upgrade:v1.33.5-rke2r1' },
      version: '',
      channel: 'https://c.example',
    }),
  ).toEqual(['VersionUnresolved'])
})

test.each([
  ['v1.33.4-rke2r1-arm64', 'v1.33.4+rke2r1', false],
  ['v1.33.4-rke2r1-linux-amd64', 'v1.33.4+rke2r1', false],
  ['v1.33.4-rke2r1', 'v1.33.4-rke2r1-arm64', false],
  ['v1.33.4-rke2r1-mirror.2', 'v1.33.4+rke2r1', false],
  ['latest', 'v1.33.4+rke2r1', false],
  ['approved-2026.1', 'v1.33.4+rke2r1', false],
  ['v1.33.4-rke2r1', 'v1.33.4', false],
  ['v1.33.4-rke2r1', 'march', false],
  ['v1.33.5-rke2r1', 'v1.33.4', true],
  ['v1.33.4-rke2r2-arm64', 'v1.33.4+rke2r1', true],
  ['v1.33.4-k3s1', 'v1.33.4+rke2r1', true],
  ['v1.33.4-k3s-1a2b3c4d', 'v1.33.4+k3s1', true],
])('tag %s contradicts version %s: %s', (tag, version, refused) => {
  expect(
    held({ upgrade: { image: `rancher/rke2-upgrade:${tag}` }, version })?.includes(
      'ImageVersionMismatch',
    ),
  ).toBe(refused)
})

test('drover.io/paused holds it, unless it is false', () => {
  const paused = (value: string) => held({}, { 'drover.io/paused': value })
  expect([paused('true'), paused(''), paused('false')]).toEqual([['Paused'], ['Paused'], []])
})

test('drover.io/abort holds the hash that it names, and no other', () => {
  const hash = hashOf(aPlan('p'))
  const aborted = (value: string) => held({}, { 'drover.io/abort': value })
  expect([aborted(hash.slice(0, 8)), aborted(hash), aborted('00000000')]).toEqual([
    ['Aborted'],
    [],
    [],
  ])
  expect(
    held({ version: '', channel: 'https://c.example' }, { 'drover.io/abort': '' }),
  ).not.toContain('Aborted')
})

test('a drain timeout that cannot be read holds it, unless the policy sets one', () => {
  const timeout = 'soon' as never
  expect(held({ drain: { timeout } })).toEqual(['PlanInvalid'])
  expect(held({ drain: { timeout } }, {}, { drain: { timeout: '5m' } })).toEqual([])
})

test.each([
  ['the abort of another version', requireNotAborted, { isTarget: false }],
  ['a policy that the user may not read', requireUsablePolicy, { canReadPolicies: false }],
])('a requested start is not said to be blocked by %s', (_what, guard, difference) => {
  const usual = { isTarget: true, canReadPolicies: true }
  expect(requestedStartGuards(usual)).toContain(guard)
  expect(requestedStartGuards({ ...usual, ...difference })).not.toContain(guard)
})

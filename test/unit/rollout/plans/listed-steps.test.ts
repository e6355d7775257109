/** Plan `p` lists one step before its target. */
import { expect, test } from '@jest/globals'
import { ANNOTATION_PATH } from '../../../../src/api/names.ts'
import { toTagForm } from '../../../../src/api/releases/version.ts'
import { upgradePlans } from '../../../../src/rollout/plans/step-barrier.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  aNode,
  anUnreadablePlan,
  aPlan,
  aServer,
  NEW as STEP,
} from '../../../support/rollout/build.ts'
import { claimed, inReconcile } from '../one-reconcile.ts'

const TARGET = 'v1.34.1+rke2r1'
const AT_STEP = { kubeletVersion: STEP }
const idleServer = aServer('s', AT_STEP)
const claimedServer = aServer('s', { ...AT_STEP, ...claimed('s') })

function rolloutWith(nodes: readonly NodeView[], reported: string) {
  const annotations = { [ANNOTATION_PATH]: `${STEP},${TARGET}` }
  const status = { latestVersion: toTagForm(reported) }
  const plan = aPlan('p', { version: TARGET }, { annotations, status })
  return inReconcile({ plan, nodes }, (rollout) => rollout).result
}

test.each([
  ['an agent lacks the step', [idleServer, aNode('a')], STEP],
  ['a node runs the step, but still has its slot', [claimedServer], STEP],
  ['all nodes have finished the step', [idleServer, aNode('a', AT_STEP)], TARGET],
])('the version of the Plan when %s', (_when, nodes, version) => {
  expect(rolloutWith(nodes, STEP).version).toBe(toTagForm(version))
})

test('an old agent that joins does not call back a server that is claimed for the target', () => {
  expect(rolloutWith([claimedServer, aNode('a')], TARGET).version).toBe(toTagForm(TARGET))
})

test('a finished step remains a release of the request', () => {
  const { releases } = rolloutWith([idleServer], TARGET)
  expect(releases.map(({ version }) => version)).toEqual([toTagForm(STEP), toTagForm(TARGET)])
})

test('a step waits for no Plan that is unreadable or in another namespace', () => {
  const plans = [
    anUnreadablePlan('q'),
    { ...aPlan('r'), key: 'other/r', namespace: 'other' },
  ] as const
  const { result } = inReconcile({ plans }, (_, reconcile) => upgradePlans(reconcile))
  expect(result.map(({ key }) => key)).toEqual(['system-upgrade/p'])
})

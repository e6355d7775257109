import { expect, test } from '@jest/globals'
import { toTagForm } from '../../../../src/api/releases/version.ts'
import {
  requireLastStepEnded,
  requireLastStepUndamaged,
} from '../../../../src/rollout/guards/last-step.ts'
import { isBetweenSteps } from '../../../../src/rollout/reconcile/steps.ts'
import {
  aNode,
  answers,
  aPlan,
  aRecord,
  aServer,
  aWork,
  NEW,
  OLD,
} from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { fault, WATCH } from '../health/play.ts'
import { AFTER_A_STEP, claimed, inReconcile, justRead, TIME } from '../one-reconcile.ts'

test.each([
  [true, 'is idle', {}],
  [true, 'is only claimed', claimed('s')],
  [false, 'has started its upgrade', claimed('s', { startedAt: TIME })],
  [false, 'runs the next version', { kubeletVersion: NEW }],
])('%s: a Plan is between steps if a server %s', (isBetween, _what, server) => {
  const nodes = [aServer('s', server), aServer('t')]
  expect(inReconcile({ nodes, rollout: AFTER_A_STEP }, isBetweenSteps).result).toBe(isBetween)
})

test.each([
  [OLD, 'waiting for node a of Plan agents to finish its step'],
  [NEW, undefined],
])('the servers wait only for an agent that installs the last step: %s', (target, message) => {
  const agents = aPlan('agents', {}, { status: { applying: ['a'] } })
  const record = aRecord('a', { work: aWork(agents, { target: toTagForm(target) }) })
  const nodes = [aServer('s'), aNode('a', { record })]
  const setup = { plans: [agents], nodes, rollout: AFTER_A_STEP }
  expect(inReconcile(setup, requireLastStepEnded).result?.message).toBe(message)
})

test.each([
  [0, undefined],
  [30, 'ClusterDegraded'],
])('after an add-on is down for %i minutes, the next step stops for: %s', (minutes, reason) => {
  const setup = {
    nodes: [aServer('s')],
    rollout: AFTER_A_STEP,
    policy: { health: { onDegraded: 'Stop' } },
    state: { health: { ...WATCH, round: 1, baseline: {} } },
    answers: answers('addOns', [['', justRead({ faults: [fault()] })]]),
    lastedMs: minutes * MINUTE,
  }
  expect(inReconcile(setup, requireLastStepUndamaged).result?.reason).toBe(reason)
})

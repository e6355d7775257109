/** A request to go back from NEW to OLD. */
import { describe, expect, test } from '@jest/globals'
import { parseVersion, toTagForm } from '../../../../src/api/releases/version.ts'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { RESTART_IMAGE, RESTART_PLAN } from '../../../../src/api/state/restart.ts'
import { rollbackRequestOf } from '../../../../src/api/state/rollback-request.ts'
import { requireRestartVerified } from '../../../../src/rollout/guards/restart.ts'
import { whyRestoreIsNeeded } from '../../../../src/rollout/guards/rollback.ts'
import { requireVersionAllowed } from '../../../../src/rollout/guards/versions.ts'
import { rolledBackGoal, withRollbackTracked } from '../../../../src/rollout/plans/rollback.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import type { VersionProblem } from '../../../../src/rollout/reconcile/rollout.ts'
import { skipAlreadyDone } from '../../../../src/rollout/stages/already-done.ts'
import { keepsMinorVersion } from '../../../../src/rollout/stages/drain/skip.ts'
import { jobInputOf } from '../../../../src/rollout/stages/jobs/apply-job.ts'
import {
  aFailed,
  aNode,
  aPlan,
  aServer,
  type KnownPlan,
  NEW,
  NOW,
  OLD,
} from '../../../support/rollout/build.ts'
import { askGuard, inReconcile, ROLLBACK, rollbackPlan, type Setup } from '../one-reconcile.ts'

const plan = rollbackPlan()
const request = rollbackRequestOf(plan.plan)!
const bad = aNode('a', { kubeletVersion: NEW })
const DAY_MS = 86_400_000

describe('the request', () => {
  const phaseOf = (setup: Setup, state: PlanState = { v: 1 }) =>
    inReconcile(setup, (_, reconcile) => withRollbackTracked(request, state, reconcile) ?? state)
      .result.rollback?.phase

  test.each([
    ['Urgent', DAY_MS - 1],
    ['Lapsed', DAY_MS],
  ])('is %s after %i ms', (phase, ageMs) => {
    const rollback = { value: request.value, at: NOW.wall - ageMs, phase: 'Urgent' }
    expect(phaseOf({ plan, nodes: [bad] }, { v: 1, rollback })).toBe(phase)
  })

  test.each([
    ['Served', 'no request', {}],
    ['Served', 'another request', { 'drover.io/rollback': `v1.33.5+rke2r1>${OLD}` }],
    ['Urgent', 'the same request', ROLLBACK],
  ])('of a complete Plan is %s beside an unfinished one with %s', (phase, _what, annotations) => {
    const conditions = [
      { type: 'Complete', status: 'True', reason: 'Complete', message: '' },
    ] as const
    const status = { conditions, latestVersion: toTagForm(OLD) }
    const complete = aPlan('p', { version: OLD }, { annotations: ROLLBACK, status })
    expect(phaseOf({ plan: complete, plans: [aPlan('q', {}, { annotations })] })).toBe(phase)
  })

  test('does not wait for a channel, but reports its failure', () => {
    const goalWith = (problem: VersionProblem) =>
      rolledBackGoal({ version: '', problem }, request, { v: 1 })
    const failure = { message: 'timeout', failed: true }
    expect(goalWith({ message: 'asking', failed: false })).toEqual({ version: toTagForm(OLD) })
    expect(goalWith(failure)).toEqual({ version: toTagForm(OLD), problem: failure })
  })
})

describe('the way back', () => {
  const blockerOf = (...nodes: NodeView[]) =>
    askGuard(requireVersionAllowed, { plan, nodes })?.reason

  test('is open only from the bad release', () => {
    expect(blockerOf(bad)).toBeUndefined()
    expect(blockerOf(aNode('b', { kubeletVersion: 'v1.33.5+rke2r1' }), bad)).toBe('Downgrade')
  })

  test('is closed to an agent only by a server that is known to be too new', () => {
    expect(blockerOf(bad, aServer('s', { kubeletVersion: 'v1.37.0+rke2r1' }))).toBe(
      'CannotRollBack',
    )
    expect(blockerOf(bad, aServer('s', { kubeletVersion: '' }))).toBeUndefined()
  })

  test('does not wait for a restart that has stopped, as an upgrade does', () => {
    const restart = aPlan(RESTART_PLAN, { upgrade: { image: RESTART_IMAGE } })
    const blockerFor = (view: KnownPlan) =>
      inReconcile(
        { plan: view, plans: [restart], nodes: [bad, aNode('b')] },
        (rollout, reconcile) => {
          const read = reconcile.rollouts.get(restart.key)!
          const state = { ...read.state, restart: { hash: read.hash, unverified: ['a'] } }
          reconcile.rollouts.set(restart.key, { ...read, state, selected: rollout.selected })
          return requireRestartVerified(rollout, reconcile)?.reason
        },
      ).result
    expect(blockerFor(aPlan('p'))).toBe('WaitingForPlan')
    expect(blockerFor(plan)).toBeUndefined()
  })

  test('across a minor version of etcd needs a restore only with embedded etcd', () => {
    const step = { from: parseVersion('v1.33.11+rke2r1')!, to: parseVersion('v1.33.10+rke2r1')! }
    const member = aServer('s', { kubeletVersion: step.from.text })
    const external = { ...member, etcd: false }
    expect(whyRestoreIsNeeded(step, member, [member])).toContain('etcd 3.6')
    expect(whyRestoreIsNeeded(step, external, [external])).toBeUndefined()
  })

  test.each([
    [NEW, true],
    ['v1.34.1+rke2r1', false],
    ['', false],
  ])('from "%s" is known to keep the minor version: %s', (kubeletVersion, keeps) => {
    expect(keepsMinorVersion(aNode('a', { kubeletVersion }), request)).toBe(keeps)
  })

  test.each([
    [NEW, ['patchNode']],
    [OLD, []],
  ])(
    'needs no Job on an intact node, unless that Job has failed: a failure of %s',
    (target, does) => {
      const nodes = [aFailed(aPlan('p'), 'a', { target: toTagForm(target), machine: 'RolledBack' })]
      expect(
        inReconcile({ plan, nodes }, (rollout, reconcile) =>
          skipAlreadyDone(rollout, nodes, reconcile),
        ).does,
      ).toEqual(does)
    },
  )
})

describe('the Job', () => {
  const specOf = (view: KnownPlan) =>
    inReconcile({ plan: view, nodes: [bad] }, (rollout, reconcile) =>
      jobInputOf(rollout, bad, reconcile),
    ).result.plan.spec

  test("keeps the Plan's variables, and may undo only the bad release", () => {
    const own = { name: 'DROVER_PAYLOAD_TIMEOUT', value: '10m' }
    const name = 'DROVER_PAYLOAD_ROLLBACK_FROM'
    const upgrade = { image: 'rancher/rke2-upgrade', envs: [own, { name, value: 'other' }] }
    expect(specOf(rollbackPlan({ upgrade })).upgrade.envs).toEqual([own, { name, value: NEW }])
  })

  test('tolerates a node without a network, unlike that of an upgrade', () => {
    expect(specOf(plan).tolerations).toContainEqual({
      key: 'node.kubernetes.io/network-unavailable',
      operator: 'Exists',
    })
    expect(specOf(aPlan('p')).tolerations).toBeUndefined()
  })
})

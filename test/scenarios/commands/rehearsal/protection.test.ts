/** The rehearsal's model of a Deployment whose only pod is detached. */
import { expect, test } from '@jest/globals'
import { NO_PROTECTION_FACTS } from '../../../../src/inspect/cluster/protection-facts.ts'
import { WorkloadViews } from '../../../../src/inspect/rehearsal/model-workload-views.ts'
import { createWorkloads } from '../../../../src/inspect/rehearsal/model-workloads.ts'
import { RehearsalClock } from '../../../../src/inspect/rehearsal/virtual-clock.ts'
import { aBudget, aPod, aWorld, NOW } from '../../../support/rollout/build.ts'

const UID = 'uid-web'

function modelWith(destinations: readonly string[]) {
  const metadata = {
    labels: { app: 'web', 'pod-template-hash': 'abc' },
    ownerReferences: [
      { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web-abc', uid: 'rs', controller: true },
    ],
  }
  const pods = new Map([['a', [aPod('web', 'a', { metadata })]]])
  const budgets = [aBudget('web')]
  const snapshot = { state: aWorld({}), pods, budgets, daemonSets: new Set<string>(), readyMs: [] }
  const views = new WorkloadViews(snapshot, NO_PROTECTION_FACTS)
  const clock = new RehearsalClock(NOW, 1000)
  const workloads = createWorkloads({
    pods,
    budgets,
    views,
    freed: [],
    stopMs: 1000,
    readyMs: 1000,
    after: (ms, callback) => clock.after(ms, callback),
    destinationsFor: () => destinations,
  })
  function podsLater(): string[] {
    clock.advance(clock.now.mono + 1000)
    const view = views.viewOf('Deployment/default/web')
    if (view.is !== 'Present') return []
    return view.pods.map((pod) =>
      `${pod.node} ${pod.isDetached ? 'Detached' : pod.condition.is}`.trim(),
    )
  }
  return { workloads, podsLater }
}

test('the budget releases the pod once its replacement is Ready, and no third pod starts', () => {
  const { workloads, podsLater } = modelWith(['b'])

  workloads.detach(UID)
  expect(workloads.evict(UID)).toContain('PodDisruptionBudget')
  expect(podsLater()).toEqual(['a Detached', 'b Ready'])
  expect(workloads.evict(UID)).toBeUndefined()
  expect(podsLater()).toEqual(['b Ready'])
})

test.each([
  ['b Ready', ['b']],
  ['Unschedulable', []],
])('putting the pod back removes its replacement (%s)', (replacement, destinations) => {
  const { workloads, podsLater } = modelWith(destinations)
  workloads.detach(UID)
  expect(podsLater()).toEqual(['a Detached', replacement])

  workloads.reattach(UID)
  workloads.schedulePending()

  expect(podsLater()).toEqual(['a Ready'])
  expect(workloads.evict(UID)).toContain('PodDisruptionBudget')
})

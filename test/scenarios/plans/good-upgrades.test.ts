/**
 * A good upgrade leaves nothing behind that looks like a failure to somebody who reads Jobs, pods
 * and events.
 */
import { expect } from '@jest/globals'
import type { ApiObject } from '../../../src/sandbox/server/types.ts'
import { agents, story } from '../../support/controller/story.ts'
import { SECOND } from '../../support/time.ts'

type PodRead = ApiObject & { readonly status?: { readonly phase?: string } }

const isSuspended = (job: ApiObject | undefined): boolean =>
  (job?.['spec'] as { suspend?: boolean } | undefined)?.suspend === true

story('the pods that pull the upgrade image succeed', {}, async (s) => {
  await s.begin()
  await s.apply(agents())
  await s.until('all is done', () => s.complete('agents'))
  const pulls = s.sandbox.history.filter(
    ({ ref, after }) =>
      ref.resource === 'pods' && after?.metadata.labels?.['drover.io/role'] === 'pull',
  )
  const phases = new Set(pulls.map(({ after }) => (after as PodRead).status?.phase))
  expect(phases).toEqual(new Set(['Pending', 'Running', 'Succeeded']))
})

story('no Job of an upgraded node stays suspended', {}, async (s) => {
  // The node is proven before the Job starts its next pod, because the first one ended with
  // containerd.
  await s.begin('drover-1', { DROVER_VERIFY_MIN_READY: '1s' })
  await s.apply(agents())
  await s.until('all is done', () => s.complete('agents'))
  expect(s.writes({ resource: 'jobs', verb: 'delete' }).length).toBeGreaterThan(0)
  await s.wait(5 * SECOND)
  expect(s.jobs().filter(isSuspended)).toEqual([])
  expect(['agent-1', 'agent-2', 'agent-3'].map((node) => s.runs(node))).toEqual([1, 1, 1])
})

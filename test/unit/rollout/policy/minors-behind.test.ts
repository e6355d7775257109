import { expect, test } from '@jest/globals'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import {
  answers,
  aPlan,
  aPolicy,
  aServer,
  aWorld,
  NOW,
  settings,
} from '../../../support/rollout/build.ts'

const CHANNELS = 'https://c.example/channels'
const URL = `${CHANNELS}/stable`
const [RUNNING, PATCH, WITHDRAWN] = ['v1.33.3+rke2r1', 'v1.33.4-rke2r1', 'v1.33.5-rke2r1']
const NEXT_MINOR = 'v1.34.1-rke2r1'

function read(channel: PlanState['channel'], answer: string, status: object = {}) {
  const view = aPlan('p', { version: '', channel: URL }, { status })
  const says = (value: string) => ({ at: NOW.mono, is: 'Ok' as const, value })
  const reconcile = createReconcile(
    aWorld({
      plans: [{ ...view, state: { is: 'Ok', value: { v: 1, adopt: [], channel } } }],
      policies: [aPolicy({ release: { minorsBehind: 1 } })],
      nodes: [aServer('a', { kubeletVersion: RUNNING })],
      answers: answers('channel', [
        [URL, says(NEXT_MINOR)],
        [`${CHANNELS}/v1.33`, says(answer)],
      ]),
    }),
  )
  readPlans(reconcile)
  return reconcile.rollouts.get(view.key)?.newState?.channel
}

test('a minor version that minorsBehind has dropped does not return with a withdrawal', () => {
  const claimed = { latestVersion: NEXT_MINOR, latestHash: 'hash', applying: ['a'] }
  const dropped = read({ url: URL, version: NEXT_MINOR }, WITHDRAWN, claimed)
  expect(dropped?.version).toBe(WITHDRAWN)
  const candidateSince = NOW.wall - settings.channelAgreementMs
  const after = read({ ...dropped, url: URL, candidate: PATCH, candidateSince }, PATCH)
  expect(after?.version).toBe(PATCH)
})

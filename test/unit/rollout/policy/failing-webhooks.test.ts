import { expect, test } from '@jest/globals'
import { decodePolicy } from '../../../../src/api/policy/decode-policy.ts'
import { type PostResult, webhookKey } from '../../../../src/api/policy/notify.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { actions, aWorld } from '../../../support/rollout/build.ts'

const url = 'https://hooks.example/second'
const REFUSED = { is: 'refused', why: 'HTTP status 404' } as const
const STORED = {
  type: 'Webhook1Failing',
  status: 'True',
  reason: 'NotifyFailed',
  message: 'Timeout',
  lastTransitionTime: '2026-03-01T00:00:00Z',
}
const REPEATED = { ...STORED, message: REFUSED.why }
const FIRST = { ...REPEATED, lastTransitionTime: '2026-03-02T12:00:00Z' }

test.each<[string, object[], number, PostResult | undefined, object[]]>([
  ['begins with a failure', [], 1, REFUSED, [FIRST]],
  ['keeps its time at the next failure', [STORED], 1, REFUSED, [REPEATED]],
  ['ends with a success', [STORED], 1, { is: 'sent' }, []],
  ['outlasts the leader', [STORED], 1, undefined, [STORED]],
  ['is not passed on to an untried webhook', [STORED], 2, undefined, []],
])("a failing webhook's condition %s", (_name, conditions, generation, attempt, expected) => {
  const policy = decodePolicy({
    metadata: {
      name: 'p',
      namespace: 'system-upgrade',
      uid: 'u',
      resourceVersion: '7',
      generation,
    },
    spec: { notify: [{ url: 'https://hooks.example/first' }, { url }] },
    status: { observedGeneration: 1, conditions },
  } as never)!
  const world = aWorld({ policies: [policy] })
  const lastPosts = attempt && new Map([[webhookKey('u', { is: 'url', url }), attempt]])
  const observed = { ...world.observed, ...(lastPosts && { lastPosts }) }

  const [write] = actions(decide({ ...world, observed }), 'writePolicyStatus')

  expect(write?.status.conditions).toMatchObject([{ type: 'Ready', status: 'True' }, ...expected])
})

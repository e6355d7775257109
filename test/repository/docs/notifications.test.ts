/**
 * Checks that docs/reference/notifications.md shows the body of a notification as it is sent, and names every
 * event.
 */
import { expect, test } from '@jest/globals'
import { decodePolicy } from '../../../src/api/policy/decode-policy.ts'
import { NOTIFY_EVENTS } from '../../../src/api/policy/notify.ts'
import type { FailureRecord } from '../../../src/api/state/record.ts'
import { decide } from '../../../src/rollout/decide.ts'
import { aNode, aPlan, aRecord, aServer, aWorld, hashOf } from '../../support/rollout/build.ts'
import { read, snippets } from '../../support/docs/snippets.ts'

const page = read('docs/reference/notifications.md')
const [body, ...more] = snippets('docs/reference/notifications.md', page).filter(
  ({ language }) => language === 'json',
)
const documented = JSON.parse(body?.text ?? 'null') as Record<string, unknown>

/** The NodeFailed message that the decision creates for the record in the page's example. */
function sent(): Record<string, unknown> | undefined {
  const { node } = documented as { node: string }
  const view = aPlan('agent-plan', {}, { status: { applying: [node] } })
  const hash = hashOf(view)
  const { reason, message } = documented as { reason: string; message: string }
  const outcome: FailureRecord = {
    hash,
    result: 'Failed',
    attempts: 1,
    reason,
    message,
    at: '2026-03-02T11:00:00Z',
    target: '',
    kubernetes: true,
    disruptive: true,
    retrySeen: '',
    generation: 1,
  }
  const raw = {
    metadata: { name: 'told', namespace: 'system-upgrade', uid: 'u' },
    spec: { planNames: ['agent-plan'], notify: [{ url: 'http://x' }] },
  }
  const policy = decodePolicy(raw as never)
  if (policy?.is !== 'Ok') throw new Error(policy?.error ?? 'no policy')
  const sent = { hash, keys: [], stalls: 0 }
  const planState = {
    v: 1 as const,
    adopt: [],
    policy: { name: 'told', uid: 'u', hash },
    told: sent,
  }
  const nodes = [
    aServer('server-1'),
    aNode(node, { ready: 'Unknown', record: aRecord(node, { past: { [view.key]: outcome } }) }),
  ]
  const { notifications: notices } = decide(
    aWorld({
      plans: [{ ...view, state: { is: 'Ok', value: planState } }],
      policies: [policy],
      nodes,
    }),
  )
  return notices.map(({ message: made }) => made).find(({ event }) => event === 'NodeFailed')
}

const shape = (value: unknown): unknown =>
  typeof value === 'object' && value !== null
    ? Object.entries(value).map(([key, child]) => [key, shape(child)])
    : typeof value

test('one body is shown, with exactly the fields of a message, in their order', () => {
  expect(more).toEqual([])
  expect(shape(documented)).toEqual(shape(sent()))
})

test('its texts are those of a message, where they do not depend on the cluster', () => {
  const made = sent()
  for (const field of ['event', 'text', 'policy', 'version', 'node', 'reason', 'message', 'advice'])
    expect([field, documented[field]]).toEqual([field, made?.[field]])
  const rest = (id: unknown) => String(id).split('/').slice(2).join('/')
  expect(rest(documented['id'])).toBe(rest(made?.['id']))
})

test('the table names every event', () => {
  const rows = [...page.matchAll(/^\| `(\w+)` \| [A-Z].+ \| (`\w+`, )*(`\w+`)? ?\|$/gm)].map(
    ([, event]) => event,
  )
  expect(rows).toEqual(Object.keys(NOTIFY_EVENTS))
})

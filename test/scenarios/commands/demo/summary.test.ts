import { expect, test } from '@jest/globals'
import { countRequests, passed, summary } from '../../../../src/commands/demo/summary.ts'

const kept = { what: 'promise 1 (Concurrency limit)', ok: true, seen: 'checked 8 times' }
const broken = { what: 'etcd had quorum', ok: false, seen: 'lost once' }

test('counts what the user asked, and not what a quiet cluster gets as well', () => {
  const row = (user: string, verb: string, resource: string, count: number) => ({
    user,
    verb,
    resource,
    count,
  })
  const rows = [
    row('drover', 'patch', 'nodes', 16),
    row('drover', 'create', 'pods/eviction', 5),
    row('drover', 'list', 'pods', 4),
    row('drover', 'create', 'pods', 2),
    row('drover', 'create', '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', 40),
    row('drover', 'watch', 'nodes', 3),
    row('drover', 'update', 'leases', 9),
    row('drover', 'create', 'events', 7),
    row('kubectl', 'get', 'nodes', 100),
  ]
  expect(countRequests(rows, 'drover')).toEqual({ start: 40, draining: 9, rest: 18 })
})

test('one broken verdict is a failure', () => {
  expect([passed([kept]), passed([kept, broken])]).toEqual([true, false])
})

test('the summary names every figure and verdict', () => {
  const evictions = [
    ...Array.from({ length: 9 }, () => ({ status: 201 })),
    ...Array.from({ length: 4 }, () => ({ status: 429 })),
  ]
  const requests = { start: 40, draining: 30, rest: 84 }
  expect(
    summary({
      verdicts: [kept, broken],
      evictions,
      nodes: 8,
      elapsedMs: 41_300,
      from: 'v1',
      target: 'v2',
      requests,
    }),
  ).toEqual([
    'Summary',
    '  nodes      8, from v1 to v2',
    '  time       41 s',
    '  evictions  9 accepted, 4 refused by a PodDisruptionBudget and retried',
    '  requests   84 by the controller (10.5 per node), plus 30 for drains and 40 at startup',
    '             (not counting watches, Leases and Events)',
    "  checks     based on the API server's history and the state of the simulated machines:",
    '    ok      promise 1 (Concurrency limit): checked 8 times',
    '    BROKEN  etcd had quorum: lost once',
  ])
})

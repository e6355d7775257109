import { expect, test } from '@jest/globals'
import { passed, summary } from '../../../../src/commands/demo/summary.ts'

const kept = { what: 'promise 1 (Concurrency limit)', ok: true, seen: 'checked 8 times' }
const broken = { what: 'etcd had quorum', ok: false, seen: 'lost once' }

test('one broken verdict is a failure', () => {
  expect([passed([kept]), passed([kept, broken])]).toEqual([true, false])
})

test('the summary names every figure and verdict', () => {
  const evictions = [
    ...Array.from({ length: 9 }, () => ({ status: 201 })),
    ...Array.from({ length: 4 }, () => ({ status: 429 })),
  ]
  expect(
    summary({
      verdicts: [kept, broken],
      evictions,
      nodes: 8,
      elapsedMs: 41_300,
      from: 'v1',
      target: 'v2',
    }),
  ).toEqual([
    'Summary',
    '  nodes      8, from v1 to v2',
    '  time       41 s on the simulated clock',
    '  evictions  9 accepted, 4 refused by a PodDisruptionBudget and retried',
    "  checks     from the simulated machines, pods and the API server's history:",
    '    ok      promise 1 (Concurrency limit): checked 8 times',
    '    BROKEN  etcd had quorum: lost once',
  ])
})

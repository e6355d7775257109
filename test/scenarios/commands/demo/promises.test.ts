/** The demo's summary names the promises as the reference does. */
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { OTHER_CHECKS, PROMISES, verdictsOf } from '../../../demo/promises.ts'
import { createJudge } from '../../../simulation/checkers/judge.ts'

test('each promise has its number and name from the reference', () => {
  const documented = readFileSync('docs/reference/promises.md', 'utf8').match(
    /^\d+\. \*\*.+?\.\*\*/gm,
  )
  expect(documented).toEqual(
    expect.arrayContaining(PROMISES.map(({ number, name }) => `${number}. **${name}.**`)),
  )
})

test('each invariant checker, except those of RolloutPolicies, is listed once', () => {
  const judge = createJudge({ namespace: 'any', well: () => true, namespaceHeld: () => false })
  const existing = Object.keys(judge.checks()).filter((name) => !/\bpolicy\b/.test(name))
  const listed = [...PROMISES.flatMap(({ checkers }) => checkers), ...Object.keys(OTHER_CHECKS)]
  expect(listed.toSorted()).toEqual(existing.toSorted())
})

test('the checkers of one promise share a line, and other checks have no number', () => {
  const counts = {
    '8 no hot loop': 1,
    '10 applying is not empty': 4,
    '2 claim first': 3,
    '5 quorum': 2,
    '6 forward only': 0,
    '1 policy waves': 2,
  }
  const violations = [{ promise: '5 quorum', write: 7, message: 'two members were down' }]
  expect(verdictsOf({ checks: () => counts, violations })).toEqual([
    { what: 'promise 2 (Claim before change)', ok: true, seen: 'checked 7 times' },
    { what: 'promise 5 (etcd quorum)', ok: false, seen: 'two members were down' },
    { what: 'the controller does not write in a loop', ok: true, seen: 'checked once' },
    { what: 'policy waves', ok: true, seen: 'checked 2 times' },
  ])
})

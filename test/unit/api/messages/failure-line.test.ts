import { expect, test } from '@jest/globals'
import {
  failureCause,
  failureLine,
  failureParts,
} from '../../../../src/api/messages/failure-line.ts'
import { aFailure, aNode, aPlan, NEW, OLD } from '../../../support/rollout/build.ts'

const failure = (more: Parameters<typeof aFailure>[1]) =>
  aFailure(aPlan('p'), { message: 'why', ...more })

test.each([
  ['RolledBack', 'True', OLD, `is back on ${OLD}`],
  ['RolledBack', 'True', NEW, `has rolled back, but last reported ${NEW}`],
  ['RolledBack', 'Unknown', OLD, 'is not responding'],
  ['Changed', 'True', OLD, `runs ${OLD}`],
  ['Changed', 'False', NEW, `is not Ready on ${NEW}`],
] as const)('a %s machine with Ready=%s at %s %s', (machine, ready, kubeletVersion, state) => {
  const node = aNode('a', { ready, kubeletVersion })
  expect(failureLine({ node, failure: failure({ machine }), operation: 'upgrade' })).toBe(
    `The upgrade of a failed, and the node ${state}: why`,
  )
})

test.each([
  [{ log: 'no space\n+ TOKEN=secret\n' }, 'its log ends with: no space'],
  [{ log: 'a warning', machine: 'RolledBack' }, 'why'],
  [{ log: 'restarting', reason: 'VersionMismatch' }, 'why'],
  [{ cause: 'two\nlines' }, 'two lines'],
])('the cause of %j is "%s"', (more, cause) => {
  expect(failureCause(failure(more))).toBe(cause)
})

test.each([
  [
    { cause: `${NEW} failed to start: bad flag; rolled back to ${OLD}, which is running; see x` },
    `${NEW} did not start on a`,
    'bad flag; see x',
  ],
  [
    { cause: `${NEW} failed to start: bad flag; ${OLD} was restored, but is down` },
    `${NEW} did not start on a`,
    `bad flag; ${OLD} was restored, but is down`,
  ],
  [
    { cause: 'no space', message: 'its Job said: no space; free some' },
    'the upgrade of a failed',
    'no space; free some',
  ],
])('a screen splits %j', (more, summary, cause) => {
  const past = failure({ from: OLD, target: NEW, ...more })
  expect(failureParts({ node: aNode('a'), failure: past, operation: 'upgrade' })).toEqual({
    summary,
    cause,
  })
})

import { expect, test } from '@jest/globals'
import { parseRelease } from '../../../../src/api/state/rollback-request.ts'
import { rollbackResult } from '../../../../src/operate/execution/rollback-ending.ts'
import { aNode, NEW, OLD } from '../../../support/rollout/build.ts'

test.each([
  [OLD, { message: `The cluster is back at ${OLD}` }],
  [
    NEW,
    {
      message: `The nodes of the Plans are back at ${OLD}. These others still run ${NEW}: a`,
      hasExceptions: true,
    },
  ],
])('the result of a rollback beside a node on %s', (kubeletVersion, result) => {
  const step = { from: parseRelease(NEW)!, to: parseRelease(OLD)! }
  expect(rollbackResult([aNode('a', { kubeletVersion })], step)).toEqual(result)
})

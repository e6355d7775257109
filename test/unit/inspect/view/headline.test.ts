import { expect, test } from '@jest/globals'
import { reasonInWords } from '../../../../src/inspect/view/headline.ts'

test.each([
  ['NodeHeld', 'On hold'],
  ['NodeNotReady', 'Node not ready'],
  ['CordonedByOthers', 'Cordoned by others'],
  ['Downgrade', 'Downgrade'],
])('a row shows %s as "%s"', (reason, words) => {
  expect(reasonInWords(reason)).toBe(words)
})

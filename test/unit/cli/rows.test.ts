import { expect, test } from '@jest/globals'
import { type LabeledRow, labeledRows } from '../../../src/cli/terminal/rows.ts'

const ROWS: LabeledRow[] = [
  ['Nodes', '3 servers, then 5 agents, one at a time'],
  ['Read log', 'drover --context production logs server-3'],
]

test('prose continues in its column, and a command stays one line', () => {
  expect(labeledRows(ROWS, 40)).toEqual([
    '  Nodes     3 servers, then 5 agents,',
    '            one at a time',
    '  Read log  drover --context production logs server-3',
  ])
})

test('without a width, each row is one line', () => {
  expect(labeledRows(ROWS)).toHaveLength(2)
})

/** Two aligned columns: labels, and their values or commands. */
import { columns } from './format.ts'
import { wrapMessage } from './wrap-message.ts'

/** An empty label continues the row above. */
export type LabeledRow = readonly [label: string, value: string]

const GAP = '  '
const MIN_VALUE_WIDTH = 20

/**
 * A long value continues in its own column. A command stays one line, so that it can be copied.
 * @param width undefined for a pipe, which gets one line for each row
 */
export function labeledRows(rows: readonly LabeledRow[], width?: number): string[] {
  const labelWidth = Math.max(...rows.map(([label]) => columns(label)))
  const indent = labelWidth + 2 * GAP.length
  const valueWidth = width && Math.max(MIN_VALUE_WIDTH, width - indent)
  return rows.flatMap(([label, value]) =>
    wrapMessage(value, valueWidth).map((line, index) => {
      const start = index === 0 ? GAP + label : ''
      return start + ' '.repeat(indent - columns(start)) + line.trimStart()
    }),
  )
}

/** Draws the nodes that their Plans skip, each with its reason. */
import { type Piece, wrap } from '../../cli/terminal/format.ts'
import type { TimeFormat } from '../../cli/terminal/time-format.ts'
import { HEADLINES, nodesOf, reasonInWords } from './headline.ts'
import type { SkippedNode, View } from './view.ts'

type Line = readonly Piece[]

const MESSAGE_HEIGHT = 3

/** @param maxListed how many nodes are listed; the others are counted by reason */
export function drawSkipped(
  { skipped = [], say }: View,
  times: TimeFormat,
  width: number,
  maxListed: number,
): Line[] {
  const inNotices = new Set(
    say.flatMap((notice) => nodesOf(notice).map((node) => `${node} ${notice.reason}`)),
  )
  // Several Plans may skip a node for the same reason.
  const distinct = new Map(skipped.map((node) => [`${node.name} ${node.reason}`, node]))
  const needsOperator = ({ endedBy }: SkippedNode): number => Number(endedBy === 'person')
  const nodes = [...distinct]
    .flatMap(([key, node]) => (inNotices.has(key) ? [] : [node]))
    .sort((a, b) => needsOperator(b) - needsOperator(a))
  const listed = nodes.slice(0, maxListed).flatMap(({ name, endedBy, message }): Line[] => {
    const { sign, style } = HEADLINES[endedBy]
    const [first = '', ...rest] = wrap(
      times.local(`${name} is skipped: ${message}`),
      width - 2,
      MESSAGE_HEIGHT,
    )
    return [[[sign, style], ` ${first}`], ...rest.map((line) => [`  ${line}`])]
  })
  const counts = new Map<string, number>()
  for (const { reason } of nodes.slice(maxListed)) counts.set(reason, (counts.get(reason) ?? 0) + 1)
  const others = [...counts]
    .map(([reason, count]) => `${count} ${reasonInWords(reason).toLowerCase()}`)
    .join(', ')
  return [
    ...listed,
    ...wrap(others === '' ? '' : `Also skipped: ${others}`, width - 2).map((line) => [`  ${line}`]),
  ]
}

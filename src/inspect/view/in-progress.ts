/** Groups name no nodes, so those in progress are listed below them, with a line for each phase. */
import { columns } from '../../cli/terminal/format.ts'
import type { Block } from './fit-notices.ts'
import { HEADLINES, phaseInWords } from './headline.ts'
import type { NodeRow, View } from './view.ts'

const PHASES: readonly NodeRow['phase'][] = [
  'Preflight',
  'Draining',
  'Upgrading',
  'Verifying',
  'Soaking',
]
const LABEL_WIDTH = ' Rolling back  '.length
const MAX_NAMES = 20

export function drawInProgress(view: View, width: number): Block {
  const { inProgress = [] } = view
  const { sign, style } = HEADLINES.progressing
  return PHASES.flatMap((phase): Block => {
    const names = inProgress.filter((node) => node.phase === phase).map(({ name }) => name)
    if (names.length === 0) return []
    const label = ` ${phaseInWords(phase, view)}`.padEnd(LABEL_WIDTH)
    return [[[sign, style], label, namesThatFit(names, width - columns(sign + label))]]
  })
}

function namesThatFit(names: readonly string[], width: number): string {
  const listOf = (count: number): string => {
    const more = count < names.length ? ` and ${names.length - count} more` : ''
    return `${names.slice(0, count).join(', ')}${more}`
  }
  let count = Math.min(names.length, MAX_NAMES)
  while (count > 1 && columns(listOf(count)) > width) count--
  return listOf(count)
}

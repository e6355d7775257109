/** The headline of a notice: what is wrong, or who has to act. page.html has the same words. */
import type { Style } from './text.ts'
import type { Notice, Situation, View } from './view.ts'

export interface Tone {
  readonly words: string
  readonly sign: string
  readonly style: Style | undefined
}

export const TONES = {
  failed: { words: 'Failed, waits for a person', sign: '✗', style: 'red' },
  person: { words: 'Waits for a person', sign: '!', style: 'yellow' },
  cluster: { words: 'Waits for the cluster', sign: '…', style: undefined },
  time: { words: 'Waits for the clock', sign: '…', style: undefined },
  going: { words: 'Going well', sign: '>', style: 'cyan' },
  done: { words: 'Done', sign: '✓', style: 'green' },
  idle: { words: 'Nothing to do', sign: '·', style: undefined },
} as const satisfies Record<string, Tone>

const SITUATIONS: Readonly<Record<Situation, Tone>> = {
  Unreachable: { words: 'Status unknown', sign: '!', style: 'red' },
  NoController: TONES.person,
  NoLeader: { words: 'No leader', sign: '!', style: 'yellow' },
  ServerDown: { words: 'Server down', sign: '!', style: 'red' },
  NodeDown: { words: 'Node down', sign: '!', style: 'red' },
  NotUpgraded: { words: 'Not upgraded', sign: '!', style: 'yellow' },
  Overdue: { words: 'Overdue', sign: '!', style: 'yellow' },
  ServerUpgrading: { words: 'Upgrading a server', sign: '…', style: undefined },
}

/**
 * Something is wrong that the controller does not report as a blocker, and its end cannot be
 * estimated.
 */
export const isTrouble = ({ situation }: Notice): boolean =>
  situation !== undefined && situation !== 'ServerUpgrading'

export function toneOf({ situation, failed, endedBy }: Notice, view: View): Tone {
  if (situation !== undefined) return SITUATIONS[situation]
  if (failed === true && (endedBy ?? 'person') === 'person') return TONES.failed
  if (endedBy !== undefined) return TONES[endedBy]
  const { selected, done } = view.nodeCounts
  return selected === 0 ? TONES.idle : done === selected ? TONES.done : TONES.going
}

/** The nodes that a notice is about. Empty when it is about a whole Plan. */
export const nodesOf = ({ node, alsoNodes = [] }: Notice): readonly string[] =>
  node === undefined ? alsoNodes : [node, ...alsoNodes]

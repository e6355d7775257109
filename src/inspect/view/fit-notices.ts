/** Shortens the notices of a watch, so that they leave room for the nodes. */
import { plural } from '../../base/text.ts'
import type { Piece } from '../../cli/terminal/format.ts'

type Line = readonly Piece[]
export type Block = readonly Line[]

export interface MainNotice {
  /** The headline and the first sentence. */
  readonly summary: Block
  readonly details: Block
  readonly commands: readonly Block[]
}

export interface OtherNotice {
  readonly whole: Block
  readonly oneLine: Line
}

/** An empty line follows each block. */
export const heightOf = (blocks: readonly Block[]): number =>
  blocks.reduce((lines, block) => lines + block.length + 1, 0)

/** Returns the main notice, then the others. */
export function fitNotices(
  main: MainNotice,
  others: readonly OtherNotice[],
  height: number,
): readonly [Block, ...Block[]] {
  const spaced = main.commands.flatMap((part) => [[], ...part])
  const wholeMain = [...main.summary, ...main.details, ...spaced]
  const whole = [wholeMain, ...others.map((other) => other.whole)] as const
  return heightOf(whole) <= height ? whole : [shortened(main, others, height)]
}

/** Gives out the lines in order of importance. A command is shown whole, or not at all. */
function shortened(main: MainNotice, others: readonly OtherNotice[], height: number): Block {
  const [firstCommand = [], ...moreCommands] = main.commands
  // One line says that something is left out, and an empty one follows.
  let room = height - main.summary.length - firstCommand.length - 2
  const take = (block: Block): Block => {
    const taken = block.slice(0, Math.max(0, room))
    room -= taken.length
    return taken
  }
  const takeWhole = (block: Block): Block => (block.length <= room ? take(block) : [])
  const secondCommand = takeWhole(moreCommands[0] ?? [])
  const details = take(main.details)
  const lastCommands = moreCommands.slice(1).flatMap(takeWhole)
  const listed = take(others.map(({ oneLine }) => oneLine))
  const unlisted = others.length - listed.length
  const missing = unlisted === 0 ? 'Shortened' : plural(unlisted, 'more notice')
  return [
    ...main.summary,
    ...details,
    ...firstCommand,
    ...secondCommand,
    ...lastCommands,
    ...listed,
    [[`… ${missing}; "drover status" shows everything`, 'dim']],
  ]
}

/** The output of `--help`. */
import { type CommandDefinition, type Commands, listedCommands } from './command.ts'
import type { Flag } from './flag.ts'

const WIDTH = 80

/** Returns the flag as the help shows it, such as `-o, --output json|yaml`. */
export const spellingOf = ({ name, short, value }: Flag): string =>
  `${short === undefined ? '' : `-${short}, `}--${name}${value === undefined ? '' : ` ${value}`}`

/** Returns the output of `drover COMMAND --help`. */
export function helpText({ examples, usage, description, flags }: CommandDefinition): string {
  const forms = usage.map(
    (form, index) =>
      `${index === 0 ? 'usage:' : '      '} drover ${form}${flags.length === 0 ? '' : ' [flags]'}`,
  )
  const column = Math.max(0, ...flags.map((flag) => spellingOf(flag).length)) + 4
  const rows = flags.flatMap((flag) =>
    wrapWords(flag.description, WIDTH - column).map(
      (line, index) => (index === 0 ? `  ${spellingOf(flag)}` : '').padEnd(column) + line,
    ),
  )
  const blocks = [forms, ...description.map((paragraph) => wrapWords(paragraph, WIDTH))]
  if (rows.length > 0) blocks.push(['Flags:', ...rows])
  if (examples !== undefined) blocks.unshift(['Examples:', ...exampleRows(examples)])
  return join(blocks)
}

function exampleRows(examples: NonNullable<CommandDefinition['examples']>): string[] {
  const width = Math.max(...examples.map(([line]) => line.length))
  return examples.map(([line, purpose]) => `  $ drover ${line.padEnd(width)}  # ${purpose}`)
}

/** Returns the output of `drover --help`. */
export function overview(groups: Readonly<Record<string, Commands>>): string {
  const width = Math.max(
    ...Object.values(groups)
      .flatMap(Object.keys)
      .map((name) => name.length),
  )
  const blocks = [
    ['Drover upgrades RKE2 and K3s clusters as specified by Plan resources.'],
    ['usage: drover COMMAND [arguments] [flags]'],
    ...Object.entries(groups).map(([title, commands]) => [
      `${title}:`,
      ...listedCommands(Object.entries(commands)).map(
        ([name, { about }]) => `  ${name.padEnd(width)}  ${about}`,
      ),
    ]),
    [
      'Use "drover COMMAND --help" for more information about a command.',
      '"drover version" shows where the manual (docs/) is.',
    ],
  ]
  return join(blocks)
}

const join = (blocks: readonly (readonly string[])[]): string =>
  `${blocks.map((lines) => lines.join('\n')).join('\n\n')}\n`

/** Breaks a text at spaces. A word that is longer than `width` gets a line of its own. */
export function wrapWords(text: string, width: number): string[] {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const last = lines.at(-1)
    if (last === undefined || last.length + 1 + word.length > width) lines.push(word)
    else lines[lines.length - 1] = `${last} ${word}`
  }
  return lines
}

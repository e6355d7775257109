/** Parses a command's arguments, and accepts the same forms as kubectl. */
import { CommanderError, Option, Command as Parser } from 'commander'
import { type AnyCommandLine, choicesHint, UsageError } from './command-line.ts'
import { findFlag, type Flag } from './flag.ts'

/** @throws UsageError for an invalid argument */
export function readCommandLine(argv: readonly string[], known: readonly Flag[]): AnyCommandLine {
  const values: Record<string, string> = {}
  const lists: Record<string, string[]> = {}
  const flags: Record<string, true> = {}
  const parser = new Parser().exitOverride().configureOutput({ outputError: () => undefined })
  for (const { name, short, value: placeholder, alias } of known) {
    const suffix = placeholder === undefined ? '' : ' <value>'
    for (const long of alias === undefined ? [name] : [name, alias]) {
      const prefix = short === undefined || long !== name ? '' : `-${short}, `
      parser.addOption(new Option(`${prefix}--${long}${suffix}`))
      parser.on(`option:${long}`, (value?: string) => {
        if (value === undefined) flags[name] = true
        else (lists[name] ??= []).push((values[name] = value))
      })
    }
  }
  try {
    const { operands, unknown } = parser.parseOptions(normalize(argv, known))
    if (unknown[0] !== undefined) throw unknownFlag(unknown[0], known)
    return { positionals: operands, values, lists, flags }
  } catch (error) {
    // Commander's only error here is about a value that is missing at the end of the line.
    if (error instanceof CommanderError) throw new UsageError(`flag ${argv.at(-1)} needs a value`)
    throw error
  }
}

/** The values that kubectl accepts for a flag that is only on or off. */
const ON = ['true', 'client']
const OFF = ['false', 'none']

/** Rewrites the forms that kubectl has and Commander lacks: `-o=json` and `--watch=false`. */
function normalize(argv: readonly string[], known: readonly Flag[]): string[] {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length
  let result: string[] = []
  for (const [index, argument] of argv.slice(0, end).entries()) {
    const [, spelling = '', inline] = /^(-[^=]+)(?:=(.*))?$/s.exec(argument) ?? []
    const flag = findFlag(spelling, known)
    if (flag === undefined) {
      result.push(argument)
      continue
    }
    const long = `--${flag.name}`
    if (flag.value !== undefined) {
      // In `--reason --dry-run`, the second flag must not become the reason.
      if (inline === undefined && /^-./s.test(argv[index + 1] ?? ''))
        throw new UsageError(
          `flag ${spelling} needs a value`,
          `If the value starts with a dash, write ${long}=VALUE`,
        )
      result.push(inline === undefined ? long : `${long}=${inline}`)
      continue
    }
    const words = flag.name === 'dry-run' ? 2 : 1
    if (inline === undefined || ON.slice(0, words).includes(inline)) result.push(long)
    else if (OFF.slice(0, words).includes(inline)) result = result.filter((given) => given !== long)
    else
      throw new UsageError(
        `invalid value ${JSON.stringify(inline)} for ${long}: must be true or false`,
      )
  }
  return [...result, ...argv.slice(end)]
}

function unknownFlag(argument: string, known: readonly Flag[]): UsageError {
  const [typed = ''] = argument.split('=')
  const valid = known.map(({ name }) => `--${name}`)
  return new UsageError(
    `unknown flag ${JSON.stringify(typed)}`,
    valid.length === 0 ? 'This command has no flags' : choicesHint(typed, 'flags', valid),
    { unknownFlag: true },
  )
}

/** Decides what can follow on a command line, from the definitions of the commands. */
import { type Command, listedCommands } from '../command.ts'
import { commandIndex } from '../command-index.ts'
import type { CommandLine } from '../command-line.ts'
import { findFlag, type Flag } from '../flag.ts'
import { readCommandLine } from '../parse-arguments.ts'
import { kindOf, type ReferenceKind } from '../references.ts'
import { COMMON_FLAGS } from '../shared-flags.ts'

export type Named = ReferenceKind | 'namespace' | 'context'

/** Returns the names in the kubeconfig or the cluster that the flags of `line` select. */
export type ListNames = (what: Named, line: CommandLine) => Promise<readonly string[]>

export interface Suggestion {
  readonly word: string
  readonly description?: string
}

const HELP: Flag = { name: 'help', short: 'h', description: 'Show the help.' }

/**
 * Names that no shell interprets. Others are not offered, because the scripts of kubectl, which
 * Drover does not control, may expand them or insert them without quotes.
 */
const PLAIN_NAME = /^[\p{L}\p{N}_][\p{L}\p{N}_@%+=:,./-]*$/u

/**
 * @param words the words after `drover`. The last is the one to complete, and may be empty.
 * @returns the matches, or `files` if the shell should complete a path. For `--flag=VALUE`, the
 * matches are only the values, as in Cobra.
 * @throws UsageError when the words before the last are invalid, or what `list` throws
 */
export async function suggest(
  words: readonly string[],
  commands: ReadonlyMap<string, Command>,
  list: ListNames,
): Promise<readonly Suggestion[] | 'files'> {
  const typed = words.slice(0, -1)
  const word = words.at(-1) ?? ''
  const index = commandIndex(typed, commands)
  const name = typed[index]
  const command = commands.get(name ?? '')
  const rest = typed.filter((_, position) => position !== index)
  if (name === 'help') return rest.length > 0 ? [] : matching(word, commandNames(commands))
  if (name !== undefined && command === undefined) return []
  const flags = command?.flags ?? flagsBeforeCommand(words, commands)
  const namesFor =
    (line: CommandLine): Names =>
    async (what) =>
      (await list(what, line)).filter((candidate) => PLAIN_NAME.test(candidate))

  const [, spelling, inline] = /^(-[^=]+)=(.*)$/s.exec(word) ?? []
  const flag = findFlag(spelling ?? rest.at(-1) ?? '', flags)
  if (flag?.value !== undefined) {
    if (/^(FILE|PATH|DIR)/.test(flag.value)) return 'files'
    const line = readCommandLine(inline === undefined ? rest.slice(0, -1) : rest, flags)
    return matching(inline ?? word, plain(await valuesOf(flag, namesFor(line))))
  }
  if (word.startsWith('-')) return matching(word, [...flags, HELP].flatMap(spellingsOf))
  if (command === undefined)
    return matching(word, [
      ...commandNames(commands),
      { word: 'help', description: 'Show the help of a command' },
    ])
  const line = readCommandLine(rest, flags)
  const found = await argumentsOf(command, line.positionals, word, namesFor(line))
  return matching(word, plain(found.filter((candidate) => !line.positionals.includes(candidate))))
}

type Names = (what: Named) => Promise<readonly string[]>

const matching = (start: string, all: readonly Suggestion[]): Suggestion[] =>
  all.filter(({ word }) => word.startsWith(start))

const plain = (words: readonly string[]): Suggestion[] =>
  [...new Set(words)].map((word) => ({ word }))

const commandNames = (commands: ReadonlyMap<string, Command>): Suggestion[] =>
  listedCommands(commands).map(([word, { about }]) => ({ word, description: about }))

/** The common flags, and those of any command that are already typed. */
function flagsBeforeCommand(
  words: readonly string[],
  commands: ReadonlyMap<string, Command>,
): readonly Flag[] {
  const all = [...COMMON_FLAGS, ...[...commands.values()].flatMap(({ flags }) => flags)]
  const typed = words.flatMap((word) => findFlag(word.replace(/=.*/s, ''), all) ?? [])
  return [...new Set([...COMMON_FLAGS, ...typed])]
}

function spellingsOf({ name, short, description: text }: Flag): Suggestion[] {
  const description = text.replace(/\.( .*)?$/, '')
  const words = short === undefined ? [`--${name}`] : [`--${name}`, `-${short}`]
  return words.map((word) => ({ word, description }))
}

async function valuesOf({ name, value = '' }: Flag, names: Names): Promise<readonly string[]> {
  const what = name === 'context' || name === 'namespace' ? name : (kindOf(name) ?? kindOf(value))
  return what === undefined ? choicesIn(value) : names(what)
}

/** Returns the words of `json|yaml` or `node`, and none for a placeholder such as `NAME`. */
const choicesIn = (token: string): string[] =>
  token.split('|').filter((choice) => /^[a-z][\w-]*$/.test(choice))

/** Returns the candidates for the next argument, from every usage line that fits those before. */
async function argumentsOf(
  { usage, flags }: Command,
  given: readonly string[],
  word: string,
  names: Names,
): Promise<readonly string[]> {
  const type = /^([^/]+)\//.exec(word)?.[1]
  const choices: string[] = []
  const kinds = new Set<ReferenceKind>()
  for (const form of usage) {
    const slots = slotsOf(form, flags)
    const slotAt = (position: number): string =>
      slots[position] ?? (slots.at(-1)?.endsWith('…') === true ? (slots.at(-1) ?? '') : '')
    const fits = given.every((argument, position) => {
      const allowed = choicesIn(slotAt(position))
      return allowed.length === 0 || allowed.includes(argument)
    })
    if (!fits) continue
    const slot = slotAt(given.length).replace('…', '')
    const literals = choicesIn(slot)
    choices.push(...literals)
    // `node NAME` can also be written as `node/NAME`.
    if (literals.length > 0 && type === undefined) continue
    for (const choice of (slot === 'NAME' ? (given.at(-1) ?? '') : slot).split('|')) {
      const kind = kindOf(choice)
      if (kind !== undefined && (type === undefined || kindOf(type) === kind)) kinds.add(kind)
    }
  }
  const found = (await Promise.all([...kinds].map(names))).flat()
  return [...choices, ...found.map((name) => (type === undefined ? name : `${type}/${name}`))]
}

/** Returns the arguments of a usage line: `logs [--tail N] NODE` has only `NODE`. */
function slotsOf(form: string, flags: readonly Flag[]): string[] {
  const tokens = form
    .replace('[flags]', '')
    .split(/[\s[\]()]+/)
    .filter((token) => token !== '' && token !== '|')
    .slice(1)
  return tokens.filter(
    (token, position) =>
      !token.startsWith('-') && findFlag(tokens[position - 1] ?? '', flags)?.value === undefined,
  )
}

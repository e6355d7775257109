/**
 * Commands and flags. Help texts and earlier releases name the candidates, and the command itself
 * shows which ones it accepts.
 */
import { type Cli, filterAsync } from './cli.ts'
import type { Surface } from './surface.ts'
import { captures, readDoc, tableRows } from './text.ts'

export const UNKNOWN_FLAG = '--no-such-flag'

export async function recordCommands(
  cli: Cli,
  earlier: Surface,
): Promise<Pick<Surface, 'command' | 'flag'>> {
  const listed = captures((await cli.run(['--help'])).stdout, /^ {2}([a-z][a-z-]*) {2}/gm)
  const helps = await Promise.all(
    [...new Set([...listed, ...earlier.command])].map((name) => helpOf(cli, name)),
  )
  const commands = helps.filter((help) => help !== undefined)
  const candidates = [
    ...controllerFlags(cli.release),
    ...commands.flatMap(flagsInHelp),
    ...earlier.flag,
  ]
  const flags = [...new Set(candidates)].map(parseFlag)
  const accepted = await Promise.all(
    [...new Set(flags.map(({ command }) => command))].map((name) =>
      acceptedFlags(
        cli,
        flags.filter(({ command }) => command === name),
      ),
    ),
  )
  return {
    command: commands.map(({ name }) => name),
    flag: accepted.flat().map(({ entry }) => entry),
  }
}

interface Help {
  readonly name: string
  readonly text: string
}

/**
 * Returns undefined when the command does not exist. A command without `--help` answers with a
 * usage error that names it.
 */
async function helpOf(cli: Cli, name: string): Promise<Help | undefined> {
  const { code, stdout, stderr } = await cli.run([name, '--help'])
  return code === 0 || stderr.includes(`drover ${name}`)
    ? { name, text: stdout + stderr }
    : undefined
}

/** Reads option lines such as `  -o, --output json  …`, for each subcommand in the usage lines. */
function flagsInHelp({ name, text }: Help): string[] {
  const subcommands = captures(
    text,
    new RegExp(`^(?:[Uu]sage:)? +drover (${name} [a-z]+)\\b`, 'gm'),
  )
  const flags = [...text.matchAll(/^ +(?:(-\w), )?(--[a-z][a-z-]*)( \S)?/gm)].flatMap(
    ([, short, long, value]) =>
      [short, long].flatMap((flag) =>
        flag === undefined ? [] : `${flag}${value === undefined ? '' : ' VALUE'}`,
      ),
  )
  return (subcommands.length > 0 ? subcommands : [name]).flatMap((command) =>
    flags.map((flag) => `drover ${command} ${flag}`),
  )
}

/**
 * The controller has no help text of its own. It also accepts Go's single dash, and one flag of SUC
 * that it ignores.
 */
function controllerFlags(release: string): string[] {
  const documented = tableRows(readDoc(release, 'settings.md')).flatMap(
    ([, flag = '', , byDefault = '']) =>
      flag.startsWith('--') && flag !== '---'
        ? [`${flag} VALUE`, ...(['true', 'false'].includes(byDefault) ? [flag] : [])]
        : [],
  )
  return [...documented, '--service-account VALUE'].flatMap((flag) => [
    `drover ${flag}`,
    `drover ${flag.slice(1)}`,
  ])
}

interface Flag {
  /** Such as `drover payload upgrade --unit VALUE`. */
  readonly entry: string
  /** Empty for the controller. */
  readonly command: string
  readonly args: readonly string[]
}

function parseFlag(entry: string): Flag {
  const [, command = '', flag = '', value] =
    /^drover((?: [a-z][a-z-]*)*) (-\S+)( VALUE)?$/.exec(entry) ?? []
  if (flag === '') throw new Error(`invalid flag entry: ${entry}`)
  const withValue = flag.length === 2 ? [flag, '1'] : [`${flag}=1`]
  return { entry, command: command.trim(), args: value === undefined ? [flag] : withValue }
}

/** Tries all flags of one command together, and one by one only if that fails. */
async function acceptedFlags(cli: Cli, flags: readonly Flag[]): Promise<readonly Flag[]> {
  if (await accepts(cli, flags)) return flags
  return filterAsync(flags, (flag) => accepts(cli, [flag]))
}

/**
 * A parser reports the first flag that it rejects. If that is an unknown flag at the end, it
 * accepted the others, and the command did not run. The unknown flag is given twice, because a flag
 * that needs a value may consume the first.
 */
async function accepts(cli: Cli, flags: readonly Flag[]): Promise<boolean> {
  const command = flags[0]?.command.split(' ').filter((word) => word !== '') ?? []
  const { stderr } = await cli.run([
    ...command,
    ...flags.flatMap(({ args }) => args),
    UNKNOWN_FLAG,
    UNKNOWN_FLAG,
  ])
  return stderr.includes(UNKNOWN_FLAG)
}

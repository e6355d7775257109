/** What the checks of restartable.ts share. Each returns a problem in words, without any value. */
import type { Version } from '../../api/releases/version.ts'
import type { Host, RunResult } from '../machine/host.ts'
import { Refusal } from '../refusal.ts'
import { checkOwners } from './file-permissions.ts'
import { type NextStart, textOfFile } from './next-start.ts'

export interface StartCheck extends NextStart {
  readonly host: Host
  /** The running release; undefined when it cannot be asked. */
  readonly from: Version | undefined
  /** See `untriedFiles`. */
  readonly untried: readonly string[]
}

const ANSWER_MS = 30_000

/** Runs a program of the machine. One that another user can change counts as missing. */
export async function runTrusted(
  host: Host,
  program: string,
  args: readonly string[],
  variables: readonly string[] = [],
): Promise<RunResult> {
  try {
    checkOwners(host.machine, program)
  } catch (error) {
    if (error instanceof Refusal) return { code: undefined, stdout: '', stderr: '' }
    throw error
  }
  const prefix = variables.length === 0 ? [] : ['env', ...variables]
  // Node's error about a null byte would quote the whole word.
  const command = [...prefix, program, ...args].map((word) => word.replaceAll('\0', ''))
  return await host.runOnMachine(command, ANSWER_MS)
}

/** The name of a flag. In a mistyped one, any other character may be where the value begins. */
export const quotableName = (text: string): string => /\w[\w.-]{0,79}/.exec(text)?.[0] ?? ''

/**
 * Returns `FILE, line N` of a name in the untried files; undefined when none has it.
 * @param setting the list that the name is in, because several lists may have the same name
 */
export function placeOfSetting(
  { host, untried }: StartCheck,
  name: string,
  setting = '',
): string | undefined {
  const spelling = quotableName(name).replaceAll('.', '\\.').replaceAll(/[-_]/g, '[-_]')
  const pattern = new RegExp(`(?<![\\w-])-*${spelling}(?!-?\\w)`)
  for (const path of untried.toReversed()) {
    const lines = textOfFile(host.machine, path)
      .replaceAll('\0', '') // UTF-16
      .split(/\r\n?|\n/)
      .map((line) => line.replace(/(?:^|\s)#.*/, ''))
    const start = lines.findIndex((line) => line.includes(setting))
    const index = lines.findIndex((line, at) => at >= start && pattern.test(line))
    if (start >= 0 && index >= 0) return `${path}, line ${index + 1}`
  }
  return undefined
}

export const withPlace = (place: string | undefined, problem: string): string =>
  place === undefined ? problem : `${place}: ${problem}`

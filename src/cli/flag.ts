/** A flag's definition. Its type has the flag's name, so the compiler checks every read. */

export interface Flag {
  /** Without the dashes. */
  readonly name: string
  readonly short?: string | undefined
  /** Placeholder for the flag's value. Missing if it takes none. */
  readonly value?: string | undefined
  readonly description: string
  /** Another long name, which the help does not list. */
  readonly alias?: string
}

export interface ValueFlag<Name extends string> extends Flag {
  readonly name: Name
  readonly value: string
}

export interface SwitchFlag<Name extends string> extends Flag {
  readonly name: Name
  readonly value?: undefined
}

type Spelled<Spelling> = Spelling extends `${string}--${infer Name} ${string}`
  ? ValueFlag<Name>
  : Spelling extends `${string}--${infer Name}`
    ? SwitchFlag<Name>
    : never

/** @param spelling such as `--yes` or `-o, --output json|yaml` */
export function flag<Spelling extends `${string}--${string}`>(
  spelling: Spelling,
  description: string,
): Spelled<Spelling>
export function flag(spelling: string, description: string): Flag {
  const [, short, name, value] = /^(?:-(\w), )?--(\S+)(?: (\S+))?$/.exec(spelling) ?? []
  if (name === undefined) throw new TypeError(`invalid spelling of a flag: ${spelling}`)
  return { name, short, value, description }
}

/** @param spelling such as `-n` or `--namespace` */
export const findFlag = (spelling: string, flags: readonly Flag[]): Flag | undefined =>
  flags.find(
    ({ name, short, alias }) =>
      spelling === `--${name}` ||
      (short !== undefined && spelling === `-${short}`) ||
      (alias !== undefined && spelling === `--${alias}`),
  )

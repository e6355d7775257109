/** Warning events and errors have no table in the source, so their codes are found in its text. */
import { readdirSync } from 'node:fs'
import { PAYLOAD_WARNINGS } from '../../../../src/api/policy/supervision.ts'
import { captures } from '../../../compatibility/surface/text.ts'
import { read } from '../../../support/docs/snippets.ts'
import { root } from '../../../support/root.ts'

const WARNING =
  /(?:'Warning',\s*(?:reason: )?|\b(?:planWarning|warnings|warnOnce)\((?:[^'()]*,)?\s*)'(\w+)'/g

/** These notifications are also recorded as Warning events, under the same name. */
const ANNOUNCED_WARNINGS: readonly string[] = [
  'ChannelSilent',
  'ClusterDegraded',
  'ReleaseAnnounced',
  'ReleaseWithdrawn',
]

/** Only earlier releases report these. They stay listed, so that they are never reused. */
const RETIRED_ERRORS: readonly string[] = ['RemovedSetting']

const filesIn = (folder: string): string[] =>
  readdirSync(`${root}${folder}`, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `${folder}/${name}`)

export function warningReasons(): Set<string> {
  const files = ['src/rollout', 'src/controller'].flatMap(filesIn)
  return new Set([
    ...files.flatMap((file) => captures(read(file), WARNING)),
    ...PAYLOAD_WARNINGS.map(({ reason }) => reason),
    ...ANNOUNCED_WARNINGS,
  ])
}

/** The first argument of each error that a file creates: a code, or a choice between codes. */
function codeArguments(file: string): string[] {
  const source = read(file)
  const created = captures(source, /new (?:Drover|Transport|Command)Error\(\s*([^,]+),/g)
  if (!/extends (?:Drover|Transport)Error\b/.test(source)) return created
  return [...created, ...captures(source, /super\(\s*([^,]+),/g)]
}

const literalsIn = (text: string): string[] => captures(text, /'([A-Z]\w+)'/g)

export const errorCodes = (): Set<string> =>
  new Set([...filesIn('src').flatMap(codeArguments).flatMap(literalsIn), ...RETIRED_ERRORS])

/** Returns the files in which `errorCodes` would miss a code. */
export const errorsWithoutLiteral = (): string[] =>
  filesIn('src')
    .filter((file) => !file.endsWith('/errors.ts'))
    .filter((file) => codeArguments(file).some((text) => literalsIn(text).length === 0))

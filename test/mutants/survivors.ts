/** Compares the mutants that survived with the lists in survivors/. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import { z } from 'zod'
import { root } from '../support/root.ts'
import type { Identity, Point } from './points.ts'
import { SAFEGUARD_PATHS } from './safeguards.ts'
import { CORE_FILES } from './selection.ts'

const SURVIVORS_FOLDER = 'test/mutants/survivors/'

export interface Trial extends Point {
  readonly isCaught: boolean
}

/** No unit test catches the mutant, but this test does. Every run verifies that. */
const scenarioSchema = z.strictObject({
  file: z.string(),
  name: z.string(),
  kind: z.literal('scenario'),
  scenario: z.string().endsWith('.test.ts'),
  test: z.string().min(1),
})

const uncaughtSchema = z.strictObject({
  file: z.string(),
  name: z.string(),
  kind: z.enum([
    // Behavior does not change. The only kind allowed in the core files of selection.ts.
    'equivalent',
    // Only the text of a message changes.
    'wording',
    // No test is known to catch it. Not allowed in the paths of safeguards.ts.
    'gap',
  ]),
  reason: z.string().min(1),
})

const entrySchema = z.discriminatedUnion('kind', [scenarioSchema, uncaughtSchema])

export type ScenarioEntry = z.infer<typeof scenarioSchema>
export type Survivor = z.infer<typeof entrySchema>

export const keyOf = ({ file, name }: Identity): string => `${file}: ${name}`

export const entryOf = (mutant: Identity, listed: readonly Survivor[]): Survivor | undefined =>
  listed.find((entry) => keyOf(entry) === keyOf(mutant))

export const entryText = (entry: Survivor): string => stringify([entry], { lineWidth: 0 })

export const readSurvivors = (): readonly Survivor[] =>
  readdirSync(join(root, SURVIVORS_FOLDER)).flatMap((file) =>
    parseSurvivors(readFileSync(join(root, SURVIVORS_FOLDER, file), 'utf8')),
  )

export function parseSurvivors(text: string): readonly Survivor[] {
  const { data, error } = z.array(entrySchema).safeParse(parse(text))
  if (error !== undefined) throw new Error(`${SURVIVORS_FOLDER}: ${z.prettifyError(error)}`)
  const keys = new Set<string>()
  for (const entry of data) {
    const key = keyOf(entry)
    if (keys.has(key)) throw new Error(`${key} is listed twice; remove one entry`)
    if (CORE_FILES.has(entry.file) && entry.kind !== 'equivalent')
      throw new Error(`${key} is in a core file and not equivalent; write a test that catches it`)
    if (entry.kind === 'gap' && SAFEGUARD_PATHS.some((path) => entry.file.startsWith(path)))
      throw new Error(`${key} is a gap in a safeguard; write a test that catches it`)
    keys.add(key)
  }
  return data
}

export function unlisted(trials: readonly Trial[], listed: readonly Identity[]): Trial[] {
  const known = new Set(listed.map(keyOf))
  return trials.filter((trial) => !trial.isCaught && !known.has(keyOf(trial)))
}

/** Returns a message for each survivor that is not listed, with an entry to paste. */
export function newSurvivors(trials: readonly Trial[], listed: readonly Identity[]): string[] {
  return unlisted(trials, listed).map(({ file, line, name }) => {
    const entry = entryText({ file, name, kind: 'gap', reason: '' })
    return `SURVIVED  ${file}:${line}: write a test, or add this to ${SURVIVORS_FOLDER}:\n${entry}`
  })
}

/** Returns a message for each entry whose mutant did not survive. */
export function staleEntries(trials: readonly Trial[], listed: readonly Identity[]): string[] {
  const byKey = new Map(trials.map((trial) => [keyOf(trial), trial]))
  return listed.map(keyOf).flatMap((key) => {
    const trial = byKey.get(key)
    if (trial?.isCaught === false) return []
    const problem = trial === undefined ? 'no such mutant is chosen' : 'a test catches it'
    return [`STALE     ${key}: ${problem}; remove it from ${SURVIVORS_FOLDER}`]
  })
}

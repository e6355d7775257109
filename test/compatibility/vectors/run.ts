import { readFile, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf } from '../../../src/base/errors.ts'
import { parseJson } from '../../../src/base/json.ts'
import { type Case, type Replay, caseOf, objectAt } from './case.ts'
import { differences, formatDifference } from './compare.ts'
import { DEVIATIONS, type Deviation } from './deviations.ts'
import { REPLAYS } from './replay.ts'

export interface Report {
  /** Lines to print, in order. */
  readonly lines: readonly string[]
  readonly passed: number
  readonly failed: number
}

const MAX_DIFFERENCES = 10

/**
 * Replays the vectors in a folder. Names in `only` may omit `.jsonl`. Throws if there is nothing to
 * replay: the folder has no vectors, or a file does not exist or cannot be replayed.
 */
export async function runFolder(folder: string, only: readonly string[]): Promise<Report> {
  const present = (await readdir(folder))
    .filter((name) => name.endsWith('.jsonl'))
    .map((name) => name.slice(0, -'.jsonl'.length))
  const asked = only.map((name) => name.replace(/\.jsonl$/, ''))
  for (const name of asked)
    if (!present.includes(name)) throw new Error(`there is no ${name}.jsonl in ${folder}`)
  const chosen = (asked.length > 0 ? asked : present).toSorted()
  if (!chosen.some((name) => REPLAYS[name] !== undefined))
    throw new Error(
      `nothing in ${folder} can be replayed: ${chosen.join(', ') || 'no .jsonl file'}`,
    )

  const lines: string[] = []
  let [passed, failed] = [0, 0]
  const differing = new Map<Deviation, number>()
  for (const name of chosen) {
    const cases = await readCases(join(folder, `${name}.jsonl`))
    const replay = REPLAYS[name]
    if (replay === undefined) {
      // Such a file counts as neither passed nor failed, so it is reported.
      lines.push(`${name}: ${cases.length} cases not run: nothing here knows such a file`)
      continue
    }
    const faults = await replayAll(name, cases, replay, differing)
    lines.push(
      `${name}: ${cases.length - faults.length} passed, ${faults.length} failed`,
      ...faults,
    )
    passed += cases.length - faults.length
    failed += faults.length
  }
  if (differing.size > 0) lines.push('different on purpose:')
  for (const [{ files, why }, count] of differing)
    lines.push(`  ${count} cases of ${files.join(', ')}: ${why}`)
  return { lines: [...lines, `${passed} passed, ${failed} failed`], passed, failed }
}

/** Returns one text for each failed case. */
async function replayAll(
  file: string,
  cases: readonly Case[],
  replay: Replay,
  differing: Map<Deviation, number>,
): Promise<string[]> {
  const deviations = DEVIATIONS.filter(({ files }) => files.includes(file))
  const faults: string[] = []
  for (const vector of cases) {
    const fault = await replayOne(vector, replay, deviations, differing)
    if (fault !== undefined) faults.push(`  ${vector.id}\n${fault}`)
  }
  return faults
}

async function replayOne(
  vector: Case,
  replay: Replay,
  deviations: readonly Deviation[],
  differing: Map<Deviation, number>,
): Promise<string | undefined> {
  try {
    const actual = objectAt(await replay(vector), 'what Drover does')
    let expected = vector.expect
    for (const deviation of deviations) {
      const instead = deviation.instead(expected, actual, vector)
      if (instead === undefined) continue
      expected = instead
      differing.set(deviation, (differing.get(deviation) ?? 0) + 1)
    }
    const found = differences(expected, actual)
    if (found.length === 0) return undefined
    const more =
      found.length > MAX_DIFFERENCES
        ? [`    and ${found.length - MAX_DIFFERENCES} more differences`]
        : []
    return [...found.slice(0, MAX_DIFFERENCES).map(formatDifference), ...more].join('\n')
  } catch (error) {
    return `    ${messageOf(error)}`
  }
}

async function readCases(file: string): Promise<Case[]> {
  const lines = (await readFile(file, 'utf8')).split('\n').filter((line) => line.trim() !== '')
  return lines.map((line, i) => {
    try {
      return caseOf(parseJson(line))
    } catch (error) {
      throw new Error(`${file}, case ${i + 1}: ${messageOf(error)}`, { cause: error })
    }
  })
}

/** The same scenarios give the same exit codes, states and reasons as with each release. */
import { join } from 'node:path'
import { beforeAll, expect, test } from '@jest/globals'
import { root } from '../../support/root.ts'
import { CORRECTIONS } from '../../compatibility/behavior/corrections.ts'
import { play, type Step } from '../../compatibility/behavior/play.ts'
import { loadProgram, type Program } from '../../compatibility/behavior/program.ts'
import { SCENARIOS } from '../../compatibility/behavior/scenarios.ts'
import { differences } from '../../compatibility/behavior/values.ts'
import { hasLifecycle, readLines, recordedReleases } from '../../compatibility/recordings.ts'

const releases = recordedReleases().filter(({ commit }) => hasLifecycle(commit))

let program: Program

beforeAll(async () => {
  program = await loadProgram(root)
})

const namesOf = (steps: readonly Step[]): string[] => steps.map(({ step }) => step)

test.each(Object.entries(SCENARIOS))('%s', async (name, scenario) => {
  const current = await play(scenario, program)

  for (const { commit, folder } of releases) {
    if (scenario.except?.includes(commit)) continue
    const released = readLines<Step>(join(folder, 'behavior', `${name}.jsonl`))
    expect(namesOf(current)).toEqual(namesOf(released))
    const found = released.flatMap(({ step, values }, index) =>
      differences(values, current[index]?.values ?? {}).map(
        (text) => `#${index + 1} ${step}: ${text}`,
      ),
    )
    const corrected = CORRECTIONS.filter((one) => one.release === commit && one.scenario === name)
    expect({ [commit]: found }).toEqual({ [commit]: corrected.flatMap((one) => one.differences) })
  }
})

test.each(CORRECTIONS)('the correction of $scenario has a recording', ({ release, scenario }) => {
  expect(releases.map(({ commit }) => commit)).toContain(release)
  expect(Object.keys(SCENARIOS)).toContain(scenario)
})

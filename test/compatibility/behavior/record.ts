/** Records the exit codes, states and reasons that a release gives in each scenario. */
import { rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { writeLines } from '../recordings.ts'
import { play } from './play.ts'
import { loadProgram } from './program.ts'
import { SCENARIOS } from './scenarios.ts'

/**
 * @param release a folder from `buildRelease`
 * @param into the release's folder under releases/
 */
export async function recordBehavior(release: string, into: string): Promise<void> {
  const program = await loadProgram(release)
  rmSync(join(into, 'behavior'), { recursive: true, force: true })
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    if (scenario.except?.includes(basename(into))) continue
    const steps = await play(scenario, program).catch((cause: unknown) => {
      throw new Error(`the release did not finish the scenario ${name}`, { cause })
    })
    writeLines(join(into, 'behavior', `${name}.jsonl`), steps)
  }
}

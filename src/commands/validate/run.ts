/** `drover validate`: checks files of Plans and RolloutPolicies. It never connects to a cluster. */
import { systemClock } from '../../base/clock.ts'
import { plural } from '../../base/text.ts'
import { type CommandLine, UsageError } from '../../cli/command-line.ts'
import { withDefaultSignals } from '../../cli/default-signals.ts'
import { outputFormat, printResult } from '../../cli/output.ts'
import { placeText } from '../../user-files/manifest.ts'
import type { ValidateFlag } from './definition.ts'
import type { ValidationSeverity } from './finding.ts'
import { objectsText, readManifests } from './read-files.ts'
import { type Diagnostic, validate } from './validate.ts'

export async function run(line: CommandLine<ValidateFlag>, signal: AbortSignal): Promise<number> {
  const format = outputFormat(line)
  if (line.lists['file'] === undefined)
    throw new UsageError('no files to validate', 'Name a file or directory with -f, or use "-f -"')
  const namespace = line.values['namespace'] ?? 'system-upgrade'
  const read = await readManifests(line, signal)
  const problems = await withDefaultSignals(() => validate(read, namespace, systemClock.wall()))
  const [errors, warnings] = [count(problems, 'error'), count(problems, 'warning')]
  const valid = errors === 0 && (warnings === 0 || line.flags['strict'] !== true)
  const objects = read.objects
    .filter(({ type }) => type !== 'other')
    .map(({ kind, name, file, line: at }) => ({ kind, name, file, line: at }))
  await printResult(format, { valid, objects, problems }, () => [
    ...objectsText(read.objects),
    ...problems.map(
      (problem) =>
        `${placeText(problem)}: ${problem.severity}: ${problem.message} (${problem.code})`,
    ),
    `${plural(errors, 'error')}, ${plural(warnings, 'warning')}`,
  ])
  return valid ? 0 : 1
}

const count = (problems: readonly Diagnostic[], severity: ValidationSeverity): number =>
  problems.filter((problem) => problem.severity === severity).length

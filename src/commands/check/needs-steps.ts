/** For the text of `drover check`: says once that the target cannot be reached directly. */
import { shellCommand } from '../../base/shell.ts'
import type { CheckResult, Finding } from './result.ts'

/** Each node repeats these for a skipped minor version. `drover upgrade` checks them per step. */
const OF_SKIPPING: readonly Finding['code'][] = ['SkippedMinor', 'EtcdTooOld', 'VersionSkew']

const TAKE_STEPS = 'Upgrade one minor version at a time. The command below does that.'

export const isStepsError = ({ code, severity }: Finding): boolean =>
  severity === 'error' && (code === 'SkippedMinor' || code === 'EtcdTooOld')

/** @param command how a printed command begins */
export function withStepsSaidOnce(result: CheckResult, command: string): CheckResult {
  const { target, findings } = result
  const errors = findings.filter(({ severity }) => severity === 'error')
  const skipped = errors.find(({ code }) => code === 'SkippedMinor')
  const first = skipped ?? errors.find(isStepsError)
  if (target === undefined || first === undefined) return result

  const codes = skipped === undefined ? [first.code] : OF_SKIPPING
  const repeated = new Set(errors.filter(({ code }) => codes.includes(code)))
  const upgrade = shellCommand(command, ['upgrade'], { '--to': target })
  const once: Finding =
    skipped === undefined
      ? { ...first, commands: [upgrade] }
      : { ...first, fix: TAKE_STEPS, commands: [`${upgrade} --step-through-minors`] }
  return { ...result, findings: [once, ...findings.filter((finding) => !repeated.has(finding))] }
}

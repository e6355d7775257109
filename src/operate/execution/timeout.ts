/** Reads how long a command may watch its rollout. */
import { type CommandLine, invalidValue, UsageError } from '../../cli/command-line.ts'
import { durationToMs, parseDurationWithDays } from '../../kube/objects/duration.ts'
import type { RolloutFlag } from './flags.ts'

/** Timers cannot be set for much longer. */
const MAX_TIMEOUT_HOURS = 500

export function timeoutIn({ values, flags }: CommandLine<RolloutFlag>): number | undefined {
  const text = values['timeout']
  if (text === undefined) return undefined
  if (flags['no-wait']) throw new UsageError('flag --timeout cannot be used with --no-wait')
  const parsed = parseDurationWithDays(text)
  const ms = parsed.is === 'Ok' ? durationToMs(parsed.ns) : 0
  if (ms > 0 && ms <= MAX_TIMEOUT_HOURS * 3_600_000) return ms
  throw invalidValue('timeout', text, `a positive duration up to ${MAX_TIMEOUT_HOURS}h, such as 4h`)
}

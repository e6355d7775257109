/** Reads the values of flags that several commands have. Each throws a UsageError. */
import { durationFix } from '../api/schema/suggest.ts'
import { durationToMs, parseDurationWithDays } from '../kube/objects/duration.ts'
import { type CommandLine, invalidValue } from './command-line.ts'
import type { ValueFlag } from './flag.ts'

/** In milliseconds. */
export function durationOf(flag: string, text: string): number {
  const parsed = parseDurationWithDays(text)
  if (parsed.is === 'Ok' && parsed.ns > 0n) return durationToMs(parsed.ns)
  throw invalidValue(flag, text, 'a positive duration, such as 30m', durationFix(text))
}

export function countOf(flag: string, text: string, max: number): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= max) return Number(text)
  throw invalidValue(flag, text, `a number from 0 to ${max}`)
}

export const portOf = ({ values }: CommandLine<ValueFlag<'port'>>): number =>
  countOf('port', values['port'] ?? '0', 65_535)

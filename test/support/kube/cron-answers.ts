/**
 * What Drover makes of a schedule, in the form in which `test/e2e/kubernetes/cron` prints what CronJobs
 * make of it.
 */
import { readFileSync } from 'node:fs'
import { nextOccurrence, parseCron } from '../../../src/kube/objects/cron.ts'
import { loadZone } from '../../../src/kube/objects/zone.ts'

export interface Question {
  readonly schedule: string
  readonly zone: string
  readonly after: string
}

export interface Answer {
  /** The text is not compared. */
  readonly error?: string
  /** The next three starts; fewer if there are no more. */
  readonly next?: readonly string[]
}

/** When the recorded answers begin. */
export const RECORDED = { zone: 'UTC', after: '2026-11-21T00:00:00Z' }
export const RECORDED_FILE = new URL('cron.jsonl', import.meta.url)

export function recordedAnswers(): readonly ({ readonly schedule: string } & Answer)[] {
  const lines = readFileSync(RECORDED_FILE, 'utf8').trim().split('\n')
  return lines.map((line) => JSON.parse(line) as { schedule: string } & Answer)
}

export function answer({ schedule, zone, after }: Question): Answer {
  const [cron, place] = [parseCron(schedule), loadZone(zone)]
  if (cron.is === 'Failed') return { error: cron.error }
  if (place.is === 'Failed') throw new Error(place.error)
  const next: string[] = []
  for (let at: number | undefined = Date.parse(after); next.length < 3; ) {
    at = nextOccurrence(cron.cron, place.zone, at)
    if (at === undefined) break
    next.push(new Date(at).toISOString().replace('.000Z', 'Z'))
  }
  return next.length === 0 ? {} : { next }
}

/** An answer without the text of its error. */
export const comparable = ({ error, next }: Answer): Answer | 'refused' =>
  error === undefined ? { ...(next && { next }) } : 'refused'

/**
 * Drover deviates from the library on purpose: its days of the week end at 7, which is Sunday, and
 * the library's at 6. Returns the schedule that means the same to the library, with each day, range
 * or step that reaches 7 written as a list. Other schedules are unchanged.
 */
export function withSundayAsZero(schedule: string): string {
  const fields = schedule.split(' ')
  if (fields.length !== 5) return schedule
  return [...fields.slice(0, 4), fields[4]!.split(',').map(listedIfReachesSeven).join(',')].join(
    ' ',
  )
}

function listedIfReachesSeven(item: string): string {
  const [, from, to, by] = /^(\+?\w+)(?:-(\+?\w+))?(?:\/(\d+))?$/.exec(item) ?? []
  if (from === undefined) return item
  const dayOf = (text: string): number => {
    const index = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'].indexOf(text.toUpperCase())
    return index === -1 ? Number(text) : index
  }
  const [first, step] = [dayOf(from), Number(by ?? 1)]
  const last = to !== undefined ? dayOf(to) : by !== undefined ? 7 : first
  if (last !== 7 || !(first <= 7) || step === 0) return item
  return Array.from(
    { length: Math.floor((7 - first) / step) + 1 },
    (_, index) => (first + index * step) % 7,
  ).join(',')
}

/**
 * Compares the starts of windows with those of CronJobs, as the library that Kubernetes uses
 * computes them. Needs Go, but no cluster.
 */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { fc } from '../../support/fast-check.ts'
import {
  type Answer,
  answer,
  comparable,
  type Question,
  RECORDED,
  RECORDED_FILE,
  recordedAnswers,
  withSundayAsZero,
} from '../../support/kube/cron-answers.ts'
import { testNeeding } from './needs.ts'
import { root } from '../../support/root.ts'

const folder = join(root, 'test/e2e/kubernetes/cron')
const testWithGo = testNeeding('go')
/** The first run fetches and compiles the library. */
const GO_MS = 120_000

/** Asks the library. */
function cronJobs(questions: readonly Question[]): Answer[] {
  const input = questions.map((question) => JSON.stringify(question)).join('\n')
  const { status, stdout, stderr } = spawnSync('go', ['run', '-buildvcs=false', '.'], {
    cwd: folder,
    input,
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
  })
  if (status !== 0) throw new Error(`go run failed: ${stderr}`)
  const answers = stdout.trim().split('\n')
  expect(answers).toHaveLength(questions.length)
  return answers.map((line) => JSON.parse(line) as Answer)
}

testWithGo('the library has the version that Kubernetes requires', async () => {
  const [ours, theirs] = [folder, join(folder, '../kube')].map(
    (of) => /robfig\/cron\/v3 (v\S+)/.exec(readFileSync(join(of, 'go.mod'), 'utf8'))?.[1],
  )
  expect(ours).toBeDefined()
  expect(ours).toBe(theirs)
})

// To record another schedule, add a line with it, and run this test with UPDATE_DOCS=1.
testWithGo(
  'the recorded answers are those of the library',
  async () => {
    const schedules = recordedAnswers().map(({ schedule }) => schedule)
    const answers = cronJobs(schedules.map((schedule) => ({ schedule, ...RECORDED })))
    const text = schedules
      .map((schedule, index) => `${JSON.stringify({ schedule, ...answers[index] })}\n`)
      .join('')
    if (process.env['UPDATE_DOCS'] === '1') writeFileSync(RECORDED_FILE, text)
    expect(readFileSync(RECORDED_FILE, 'utf8')).toBe(text)
  },
  GO_MS,
)

function field(least: number, most: number, names: readonly string[] = []): fc.Arbitrary<string> {
  // One beyond each end, which has to be refused.
  const value = fc.oneof(
    { weight: 30, arbitrary: fc.integer({ min: least, max: most }).map(String) },
    fc.constantFrom(...names, `${most + 1}`, `${least - 1}`, 'x'),
  )
  const range = fc.oneof(
    { weight: 6, arbitrary: fc.constantFrom('*', '?') },
    { weight: 8, arbitrary: value },
    { weight: 2, arbitrary: fc.tuple(value, value).map((ends) => ends.join('-')) },
    { weight: 1, arbitrary: fc.constantFrom('', '*-5', '1-2-3', '-', '+1', '007') },
  )
  const step = fc.oneof(
    { weight: 30, arbitrary: fc.constant('') },
    fc.constantFrom('/1', '/2', '/3', '/7', '/100', '/0', '/', '/2/2'),
  )
  const item = fc.tuple(range, step).map((parts) => parts.join(''))
  return fc.array(item, { minLength: 1, maxLength: 3, size: 'max' }).map((items) => items.join(','))
}

testWithGo(
  'random schedules start when the library says so, and are refused when it refuses them, except that 7 is Sunday',
  async () => {
    const days = ['SUN', 'mon', 'Tue', 'WED', 'thu', 'Fri', 'SAT']
    const months = [
      'JAN',
      'feb',
      'Mar',
      'APR',
      'may',
      'Jun',
      'JUL',
      'aug',
      'Sep',
      'OCT',
      'nov',
      'Dec',
    ]
    const schedule = fc
      .tuple(field(0, 59), field(0, 23), field(1, 31), field(1, 12, months), field(0, 7, days))
      .map((fields) => fields.join(' '))
    const after = fc.date({
      min: new Date('2026-01-01'),
      max: new Date('2040-01-01'),
      noInvalidDate: true,
    })
    const question = fc.record({
      schedule,
      zone: fc.constantFrom('UTC', 'Asia/Kolkata'),
      after: after.map((date) => date.toISOString()),
    })
    const questions = fc.sample(question, 5000)
    const answers = cronJobs(
      questions.map((asked) => ({ ...asked, schedule: withSundayAsZero(asked.schedule) })),
    )

    expect(answers.filter(({ next }) => next !== undefined).length).toBeGreaterThan(1000)
    expect(answers.filter(({ error }) => error !== undefined).length).toBeGreaterThan(1000)
    const different = questions.filter((asked, index) => {
      const [ours, theirs] = [comparable(answer(asked)), comparable(answers[index]!)]
      return JSON.stringify(ours) !== JSON.stringify(theirs)
    })
    expect(different).toEqual([])
  },
  GO_MS,
)

testWithGo(
  'when clocks change, CronJobs leave starts out or repeat them, but a window opens once, after the change',
  async () => {
    const berlin = { schedule: '30 2 * * *', zone: 'Europe/Berlin' }
    const [spring, autumn] = [
      { ...berlin, after: '2026-03-28T12:00:00Z' },
      { ...berlin, after: '2026-10-24T12:00:00Z' },
    ]

    expect(cronJobs([spring, autumn])).toEqual([
      { next: ['2026-03-30T00:30:00Z', '2026-03-31T00:30:00Z', '2026-04-01T00:30:00Z'] },
      { next: ['2026-10-25T00:30:00Z', '2026-10-25T01:30:00Z', '2026-10-26T01:30:00Z'] },
    ])
    expect([spring, autumn].map(answer)).toEqual([
      { next: ['2026-03-29T01:30:00Z', '2026-03-30T00:30:00Z', '2026-03-31T00:30:00Z'] },
      { next: ['2026-10-25T01:30:00Z', '2026-10-26T01:30:00Z', '2026-10-27T01:30:00Z'] },
    ])
  },
  GO_MS,
)

/** What the view advises for a server that is down. */
import { expect, test } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import { viewOf } from '../../../../src/inspect/view/build-view.ts'
import { machineCommands } from '../../../../src/inspect/view/repair-advice.ts'
import { aPlan, aRecord, aServer, aWork, NOW, settings } from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'

const INSTRUCTIONS = 'cat /var/lib/drover/rollback.txt'
const at = formatTime(NOW.wall)

function noticeAfter(minutes: number, isSupervised = true) {
  const startedAt = formatTime(NOW.wall - minutes * MINUTE)
  const supervision = isSupervised
    ? ({ state: 'Supervised', at, image: 'drover' } as const)
    : undefined
  const work = aWork(aPlan('p'), { startedAt, jobUID: 'job', supervision })
  const node = aServer('s1', { ready: 'Unknown', record: aRecord('s1', { work }) })
  const down = { ...node, notReady: { since: Date.parse(startedAt), reason: '', message: '' } }
  return viewOf({ settings, plans: [aPlan('p')], nodes: [down], now: NOW.wall }).say[0]
}

test('while the payload can still roll back, the advice is to wait, and until when', () => {
  const { situation, more, run } = noticeAfter(10)
  expect(situation).toBe('ServerDown')
  expect(more).toMatch(new RegExp(`^Wait first: .* by about ${formatTime(NOW.wall + 5 * MINUTE)}`))
  expect(run).toContainEqual(['On s1, see whether to wait', INSTRUCTIONS])
})

test('there is nothing to wait for after that time, or with the stock script', () => {
  expect(noticeAfter(20).more).not.toContain('Wait')
  expect(JSON.stringify(noticeAfter(10, false))).not.toMatch(/Wait|rollback\.txt/)
})

test.each([
  ['Changed', true],
  ['RolledBack', false],
  ['Unchanged', false],
])('after a failure that left the machine %s, rollback.txt is named: %s', (machine, isNamed) => {
  const attempt = { hash: 'h', attempts: 1, at, target: 'v1', retrySeen: '', generation: 1 }
  const failure = {
    result: 'Failed',
    reason: 'JobFailed',
    message: '',
    supervision: 'Failed',
  } as const
  const past = { p: { ...attempt, ...failure, kubernetes: true, disruptive: true, machine } }
  const commands = machineCommands(aServer('s1', { record: aRecord('s1', { past }) }))
  expect(commands.flat().includes(INSTRUCTIONS)).toBe(isNamed)
})

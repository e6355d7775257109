import { expect, test } from '@jest/globals'
import { rehearsalText } from '../../../../src/inspect/rehearsal/text.ts'
import { toJsonOutput } from '../../../../src/commands/rehearse/run.ts'
import type { Rehearsal } from '../../../../src/inspect/rehearsal/rehearse.ts'

const at = (time: string): number => Date.parse(`2026-12-24T${time}:00Z`)
const plan = 'system-upgrade/agent-plan'

const rehearsal: Rehearsal = {
  fromMs: at('03:00'),
  end: { atMs: at('05:05'), earliestMs: at('04:00'), latestMs: at('08:00') },
  upgrades: [
    { plan, node: 'agent-1', takenAt: at('03:00'), startedAt: at('03:01'), endedAt: at('03:12') },
  ],
  stops: [
    {
      plan,
      reason: 'AwaitingApproval',
      message: 'wave canary is done',
      endedBy: 'person',
      fromMs: at('03:12'),
    },
  ],
  refused: [
    {
      plan,
      node: 'agent-2',
      reason: 'DrainBlocked',
      message:
        'pod default/ledger-0 cannot be evicted now: PodDisruptionBudget default/ledger allows no disruption',
      endedBy: 'cluster',
      fromMs: at('03:13'),
      untilMs: at('03:20'),
    },
  ],
  left: [],
  blockers: [],
  failure: { plan, node: 'agent-1', holds: 4 },
  assumed: [plan],
}

test('says when it ends, what stops it and what is assumed, in 80 columns', () => {
  const lines = rehearsalText(rehearsal)

  expect(lines.filter((line) => line.length > 80)).toEqual([])
  expect(lines.slice(0, 7)).toEqual([
    'This is a simulation; nothing was changed. Times are UTC.',
    '',
    'Estimated to finish at 24 Dec 05:05 UTC, in 2 h 5 min',
    '(1 h at best, 5 h at worst).',
    '',
    'START        DURATION PLAN                 NODE',
    '24 Dec 03:00 12 min   agent-plan           agent-1',
  ])
  const text = lines.join('\n').replaceAll('\n  ', ' ')
  expect(text).toContain(
    '- 24 Dec 03:13 agent-2, for 7 min: pod default/ledger-0 cannot be evicted',
  )
  expect(text).toContain('- 24 Dec 03:12 agent-plan: AwaitingApproval: wave canary is done')
  expect(text).toContain(
    '- agent-1 will need manual action. Until then, 4 nodes will not be upgraded.',
  )
  expect(text).toContain('No upgrade times have been measured yet for agent-plan.')
})

test('gives programs times as Kubernetes writes them', () => {
  expect(toJsonOutput(rehearsal)).toMatchObject({
    from: '2026-12-24T03:00:00Z',
    end: { at: '2026-12-24T05:05:00Z', latest: '2026-12-24T08:00:00Z' },
    upgrades: [{ node: 'agent-1', takenAt: '2026-12-24T03:00:00Z' }],
    failure: { holds: 4 },
  })
})

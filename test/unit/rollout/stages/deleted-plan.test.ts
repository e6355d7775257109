/** An upgrade whose Plan is deleted, and whose Job is not in the watch. */
import { expect, test } from '@jest/globals'
import type { Work } from '../../../../src/api/state/record.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { Answer } from '../../../../src/rollout/reconcile/questions.ts'
import type { NodeView, PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { handleDeletedPlan } from '../../../../src/rollout/stages/deleted-plan.ts'
import {
  actions,
  aNode,
  answers,
  aPlan,
  aPulled,
  aRecord,
  aServer,
  aWork,
  aWorld,
  NEW,
  NOW,
} from '../../../support/rollout/build.ts'

const ago = (ms: number) => new Date(NOW.wall - ms).toISOString()
const idle = (ms: number) => ({ idle: { since: ago(ms), pods: 0 } })
const gone = (...pods: PodView[]): Answer<'job'> => ({
  at: NOW.mono,
  is: 'Ok',
  value: { state: 'Gone', pods },
})

interface Given {
  readonly node?: NodeView
  readonly work?: Partial<Work>
  readonly read?: Answer<'job'>
  /** Ages of timers, in milliseconds. */
  readonly timers?: Readonly<Record<string, number>>
  readonly beat?: boolean
}

/**
 * By default the node has been healthy for a minute, at its old version, and has just sent a
 * heartbeat.
 */
function visit({
  node: bare = aNode('a'),
  work: given = {},
  read = gone(),
  timers = {},
  beat = true,
}: Given) {
  const work = { ...aWork(aPlan('p'), given), startedAt: ago(600_000), jobUID: 'j' }
  const node = { ...bare, record: aRecord('a', { work }) }
  const ages = Object.entries({ 'healthy k': 60_000, ...timers })
  const since = new Map(
    ages.map(([key, ms]) => [key, { wall: NOW.wall - ms, mono: NOW.mono - ms }]),
  )
  const beats = new Map(beat ? [['a', { after: NOW.mono }]] : [])
  const pass = createReconcile(
    aWorld({
      nodes: [node],
      timers: since,
      observed: { heartbeats: beats },
      answers: answers('job', [['uid-a j', read]]),
    }),
  )
  const standing = handleDeletedPlan(
    { rollout: undefined, node, work, job: undefined, pods: [], key: 'k', since: 0 },
    pass,
  )
  const says =
    standing?.blockers[0]?.message.replace('the Plan was deleted; ', '') ?? standing?.phase
  return { says, patches: actions(pass.decision(), 'patchNode') }
}

test.each<[string, Given, number]>([
  ['an agent', {}, 10],
  ['a server, which may be restarting,', { node: aServer('a') }, 120],
  ['an agent that was to reboot', { work: { bootID: 'boot-1' } }, 120],
])('%s is released when no pod has run for long enough', (_what, given, seconds) => {
  const after = (ms: number) => visit({ ...given, work: { ...given.work, ...idle(ms) } }).says
  expect(after(seconds * 1000 - 1)).toBe(
    `monitoring the node for ${seconds} s after the last upgrade pod ended`,
  )
  expect(after(seconds * 1000)).toBe('Pending')
})

test('a new controller checks the heartbeat and readiness itself', () => {
  expect(visit({ work: idle(600_000), beat: false }).says).toBe(
    'waiting for a new heartbeat from the node',
  )
  expect(visit({ work: idle(600_000), timers: { 'healthy k': 9999 } }).says).toBe(
    'the node must stay Ready for 10 s',
  )
})

test('a time from a clock that is ahead does not prolong the wait', () => {
  const work = idle(-3_600_000)
  expect(visit({ work, timers: { [`idle k ${work.idle.since}`]: 10_000 } }).says).toBe('Pending')
})

test('a pod that runs resets the time', () => {
  const { says, patches } = visit({
    work: idle(600_000),
    read: gone(aPulled('pod', 'a', { phase: 'Running', deleting: true })),
  })
  expect(says).toBe('waiting for pod system-upgrade/pod to finish')
  expect(patches.map(({ record }) => [record.work?.jobUID, record.work?.idle])).toEqual([
    ['j', undefined],
  ])
})

test('nothing is concluded from a failed read, or while the Job exists', () => {
  const read = (answer: Answer<'job'>) => visit({ work: idle(600_000), read: answer })
  expect(read({ at: 0, is: 'Failed', error: 'timeout' })).toEqual({
    says: "cannot read the node's upgrade Job: timeout",
    patches: [],
  })
  expect(read({ at: 0, is: 'Ok', value: { state: 'Exists', pods: [] } })).toEqual({
    says: undefined,
    patches: [],
  })
})

test('an upgraded node is verified at once only if its Job is known to be gone', () => {
  const given = { node: aNode('a', { kubeletVersion: NEW }), work: idle(0) }
  const read: Answer<'job'> = { at: NOW.mono, is: 'Ok', value: { state: 'Unknown', pods: [] } }
  expect(visit(given).says).toBeUndefined()
  expect(visit({ ...given, read }).says).toBe(
    'monitoring the node for 120 s after the last upgrade pod ended',
  )
})

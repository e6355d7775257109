import { expect, test } from '@jest/globals'
import { TransportError } from '../../../../src/base/errors.ts'
import type { Input } from '../../../../src/operate/actions/action.ts'
import { applyChanges, type ChangeResult } from '../../../../src/operate/actions/apply-changes.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import { type ActionName, ACTIONS } from '../../../support/operations/actions.ts'

const [PAUSED, HOLD, ABORT] = ['drover.io/paused', 'drover.io/hold', 'drover.io/abort']
const command = 'drover --context prod -n other'

const change = (
  action: ActionName,
  annotations: Record<string, string>,
  input: Partial<Input> = {},
  leadingHold?: object,
) =>
  ACTIONS[action].change(
    { name: 'a', annotations, status: { latestHash: 'f00', leadingHold } as never },
    { command, now: 0, ...input },
  )

test.each([
  ['pause', 'resume'],
  ['abort', 'resume'],
  ['hold', 'release'],
] as const)('%s says how to undo it in the same cluster', (action, undo) => {
  expect(change(action, {}).result).toMatch(new RegExp(`: ${command} ${undo} a$`))
})

test.each([
  ['pause', PAUSED],
  ['hold', HOLD],
] as const)('%s replaces a reason only with a new one, and by name', (action, key) => {
  const before = { [key]: 'disk swap' }
  expect(change(action, before)).toMatchObject({
    annotations: expect.not.objectContaining({ [key]: expect.anything() }),
    result: expect.stringMatching(/already .* \(reason: disk swap\)\.$/),
  })
  expect(change(action, before, { reason: 'new', bulk: true }).annotations).toEqual({})
  expect(change(action, before, { reason: 'new' })).toMatchObject({
    annotations: { [key]: 'new' },
    result: expect.stringContaining('This replaces the earlier reason (disk swap).'),
  })
  expect(change(action, { [key]: 'false' }).annotations).toEqual({ [key]: 'true' })
})

test.each([
  ['pause --all', 'true'],
  ['pause --all: INC-1', 'INC-1'],
])('a pause by name takes over %j, so that it outlasts resume --all', (before, after) => {
  expect(change('pause', { [PAUSED]: before }).annotations).toEqual({ [PAUSED]: after })
  expect(change('resume', { [PAUSED]: after }, { bulk: true }).annotations).toEqual({})
})

test.each([
  ['aborted', { [ABORT]: 'f00' }, undefined],
  ['blocked by the deletion', {}, { reason: 'PolicyGone' }],
  ['paused by spec.paused', {}, { reason: 'Paused', blockedBy: 'RolloutPolicy/other/p' }],
])('after resume --all, a Plan stays %s', (state, more, blocker) => {
  const resumed = change('resume', { [PAUSED]: 'pause --all', ...more }, { bulk: true }, blocker)
  expect(resumed.annotations).toEqual({ [PAUSED]: null })
  expect(resumed.result).toContain(`but stays ${state}`)
  expect(change('resume', more, { bulk: true }, blocker).annotations).toEqual({})
})

test('resume names everything that it lifts, and nothing that had no effect', () => {
  expect(change('resume', { [PAUSED]: 'x', [ABORT]: 'f00' }).effect).toBe(
    'Plan a is paused (reason: x) and aborted and will be resumed.',
  )
  expect(change('resume', { [ABORT]: 'old' }).result).toBe('Removed drover.io/abort from Plan a.')
})

async function outcomes(mergePatch: () => Promise<unknown>, signal: AbortSignal) {
  const planned = Array(5).fill({ change: change('hold', {}), outcome: 'Planned' })
  const results: ChangeResult['outcome'][] = []
  for await (const { outcome } of applyChanges(
    { mergePatch } as unknown as Client,
    planned,
    signal,
  ))
    results.push(outcome)
  return results
}

test('a write without a response is not reported as failed, and three of them end the command', async () => {
  const timeout = () => Promise.reject(new TransportError('Timeout', 'no response'))
  expect(await outcomes(timeout, new AbortController().signal)).toEqual([
    'Unknown',
    'Unknown',
    'Unknown',
    'Planned',
    'Planned',
  ])
})

test('after Ctrl-C, the remaining changes are reported and not made', async () => {
  const stop = new AbortController()
  expect(await outcomes(async () => stop.abort(), stop.signal)).toEqual([
    'Changed',
    ...Array(4).fill('Planned'),
  ])
})

/** Which version a Plan with a channel upgrades to, and which nodes it selects. */
import { describe, expect, test } from '@jest/globals'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import type { Secret } from '../../../../src/kube/objects/types.ts'
import { peersOn } from '../../../../src/rollout/plans/peers.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { Fresh } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { answers, aNode, aPlan, aWorld, NOW, settings } from '../../../support/rollout/build.ts'

const URL = 'https://user:secret@c.example/stable'
const [OLDER, NEWER] = ['v1.33.3-rke2r1', 'v1.33.4-rke2r1']
const agreement = settings.channelAgreementMs

interface Given {
  readonly answer?: Fresh<string>
  readonly channel?: PlanState['channel']
  readonly status?: Parameters<typeof aPlan>[2]
  readonly spec?: Parameters<typeof aPlan>[1]
}

function read({ answer, channel, status = {}, spec = { version: '', channel: URL } }: Given) {
  const view = aPlan('p', spec, status)
  const planState = { v: 1 as const, adopt: [], ...(channel === undefined ? {} : { channel }) }
  const given = answers('channel', answer === undefined ? [] : [[URL, answer]])
  const pass = createReconcile(
    aWorld({
      plans: [{ ...view, state: { is: 'Ok', value: planState } }],
      nodes: [aNode('a')],
      answers: given,
    }),
  )
  readPlans(pass)
  const rollout = pass.rollouts.get(view.key)
  return {
    version: rollout?.version,
    problem: rollout?.versionProblem?.message,
    kept: rollout?.newState?.channel,
    asked: pass.decision().questions,
  }
}

const says = (value: string): Fresh<string> => ({ at: NOW.mono, is: 'Ok', value })
const failed: Fresh<string> = { at: NOW.mono, is: 'Failed', error: '502' }

describe('a channel', () => {
  test('gives the version with its first answer, which is stored', () => {
    expect(read({})).toMatchObject({
      version: '',
      problem: 'waiting for the channel server to respond',
    })
    expect(read({ answer: says(NEWER) })).toMatchObject({
      version: NEWER,
      problem: undefined,
      kept: { url: URL, version: NEWER },
    })
    const { kept } = read({ answer: says(NEWER) })
    expect(read({ answer: says(NEWER), channel: kept }).kept).toBeUndefined()
  })

  test('that fails leaves the version in force; the message has no password', () => {
    const problem = 'cannot resolve channel https://user:***@c.example/stable: 502'
    expect(read({ answer: failed })).toMatchObject({ version: '', problem })
    expect(read({ answer: failed, channel: { url: URL, version: OLDER } })).toMatchObject({
      version: OLDER,
      problem,
    })
    expect(read({ channel: { url: URL, version: OLDER } })).toMatchObject({
      version: OLDER,
      problem: undefined,
    })
    expect(read({ channel: { url: 'https://another.example', version: OLDER } }).version).toBe('')
  })

  test('has to stay with a new answer for a while, and is asked more often meanwhile', () => {
    const first = read({ answer: says(NEWER), channel: { url: URL, version: OLDER } })
    expect(first).toMatchObject({
      version: OLDER,
      kept: { version: OLDER, candidate: NEWER, candidateSince: NOW.wall },
    })
    const after = (ms: number) =>
      read({
        answer: says(NEWER),
        channel: { ...first.kept, url: URL, candidateSince: NOW.wall - ms },
      })
    expect(after(agreement - 1)).toMatchObject({ version: OLDER, kept: undefined })
    expect(after(agreement)).toMatchObject({ version: NEWER, kept: { version: NEWER } })
    expect(after(agreement).kept).not.toHaveProperty('candidate')
    const every = ({ asked }: ReturnType<typeof read>) =>
      asked.flatMap(({ kind, maxAgeMs }) => (kind === 'channel' ? [maxAgeMs] : []))
    expect([every(first), every(after(1))]).toEqual([
      [settings.planPollingIntervalMs],
      [agreement / 4],
    ])
  })

  test('does not change at once what SUC has resolved', () => {
    const inherited = (type: string, status: 'True' | 'False', reason: string) =>
      read({
        answer: says(NEWER),
        status: { status: { latestVersion: OLDER, conditions: [{ type, status, reason }] } },
      }).version
    expect(inherited('LatestResolved', 'True', 'Channel')).toBe(OLDER)
    expect(inherited('LatestResolved', 'True', 'Version')).toBe(NEWER)
    expect(inherited('LatestResolved', 'False', 'Channel')).toBe(NEWER)
    expect(inherited('Complete', 'True', 'Channel')).toBe(NEWER)
  })
})

test('spec.version wins over a channel, and a Plan with neither is not resolved', () => {
  expect(
    read({ spec: { version: 'v1.33.4+rke2r1', channel: URL }, answer: says(OLDER) }),
  ).toMatchObject({ version: NEWER, asked: [] })
  for (const channel of ['', undefined])
    expect(read({ spec: { version: '', channel } as never })).toMatchObject({
      version: '',
      problem: 'cannot resolve plan: missing channel and version',
    })
})

test('a Plan has no hash until its Secrets have been read, except those whose updates it ignores', () => {
  const view = aPlan('p', {
    secrets: [
      { name: 's', path: '/s' },
      { name: 'i', path: '/i', ignoreUpdates: true },
    ],
  })
  const rollout = (seen?: Fresh<Secret | null>) => {
    const pass = createReconcile(
      aWorld({
        plans: [view],
        answers: answers('secret', seen === undefined ? [] : [['s', seen]]),
      }),
    )
    readPlans(pass)
    const { hash = '', versionProblem, invalid } = pass.rollouts.get(view.key) ?? {}
    return [hash !== '', versionProblem?.message, invalid]
  }
  expect(rollout()).toEqual([false, 'waiting to read Secret s', undefined])
  expect(rollout({ at: NOW.mono, is: 'Failed', error: '403' })).toEqual([
    false,
    'cannot read Secret s: 403',
    undefined,
  ])
  expect(rollout({ at: NOW.mono, is: 'Ok', value: null })).toEqual([
    false,
    undefined,
    'secrets "s" not found',
  ])
  expect(rollout({ at: NOW.mono, is: 'Ok', value: { data: { a: 'YQ==' } } })).toEqual([
    true,
    undefined,
    undefined,
  ])
})

test('Plans that are being deleted, or are in another namespace, are not read', () => {
  const view = aPlan('p')
  const deleted = {
    ...view,
    plan: {
      ...view.plan,
      metadata: { ...view.plan.metadata, deletionTimestamp: '2026-03-02T12:00:00Z' },
    },
  }
  const pass = createReconcile(
    aWorld({ plans: [deleted, { ...aPlan('q'), namespace: 'other' }, aPlan('r')] }),
  )
  readPlans(pass)
  expect([...pass.rollouts.keys()]).toEqual(['system-upgrade/r'])
})

test('upgrade images of Kubernetes are for Linux only; other images may run on Windows', () => {
  const selected = (image: string) => {
    const pass = createReconcile(
      aWorld({
        plans: [aPlan('p', { upgrade: { image } })],
        nodes: [aNode('a'), aNode('w', { windows: true })],
      }),
    )
    readPlans(pass)
    const rollout = pass.rollouts.get('system-upgrade/p')
    return [rollout?.selected.size, rollout?.leftOut.length]
  }
  expect([selected('rancher/rke2-upgrade'), selected('script')]).toEqual([
    [1, 1],
    [2, 0],
  ])
})

test('a Plan whose state is unreadable is not a peer on its channel', () => {
  const spec = { version: '', channel: URL }
  const state = { is: 'Failed', error: 'invalid JSON' } as const
  const plans = [aPlan('p', spec), { ...aPlan('q', spec), state }]
  const peers = peersOn(URL, createReconcile(aWorld({ plans })))
  expect(peers.map(({ key }) => key)).toEqual(['system-upgrade/p'])
})

import { expect, test } from '@jest/globals'
import { shortDigest } from '../../../../src/rollout/health/ids.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { aNode, aServer, NOW, OLD } from '../../../support/rollout/build.ts'
import { done, play, WATCH } from './play.ts'

interface Outage {
  readonly agents?: number
  readonly lost?: number
  readonly fromMinute?: number
  readonly unreadyBefore?: readonly string[]
  readonly server?: NodeView
  readonly more?: Partial<NodeView>
}

test.each<readonly [string, string, Outage]>([
  ['Degraded', 'two of three', {}],
  ['Degraded', 'a quarter', { agents: 8 }],
  ['Healthy', 'less than a quarter', { agents: 9 }],
  ['Healthy', 'the only one', { agents: 1, lost: 1 }],
  ['Healthy', 'two, of which one was down before', { unreadyBefore: ['a0'] }],
  ['Healthy', 'two that are joining', { more: { createdAt: NOW.wall + 1 } }],
  ['Healthy', 'two that are cordoned', { more: { unschedulable: true } }],
  ['Healthy', 'two before any server is upgraded', { server: aServer('s') }],
  ['Healthy', 'two, long after the servers', { fromMinute: 32 }],
])('%s when agents fail before their upgrade: %s', (state, _name, outage) => {
  const { agents = 3, lost = 2, fromMinute = 1, unreadyBefore = [], more } = outage
  const nodesBefore = {
    at: NOW.wall,
    serverVersions: [OLD],
    unready: unreadyBefore.map(shortDigest),
  }
  const charts = { version: OLD, at: NOW.wall }
  const { status } = play({
    minutes: fromMinute + 7,
    policy: { paused: true, health: { onDegraded: 'Stop' } },
    health: { ...WATCH, round: 1, phase: 'Active', baseline: {}, charts, nodesBefore },
    nodes: (minute) => [
      outage.server ?? done('s', {}, aServer),
      ...Array.from({ length: agents }, (_, index) =>
        aNode(`a${index}`, index < lost && minute >= fromMinute ? { ready: 'False', ...more } : {}),
      ),
    ],
  })
  expect(status.health?.state).toBe(state)
})

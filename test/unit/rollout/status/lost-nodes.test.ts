import { expect, test } from '@jest/globals'
import { reportLostNodes } from '../../../../src/rollout/status/lost-nodes.ts'
import { aNode, NOW, OLD } from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { WATCH } from '../health/play.ts'
import { inReconcile, PROTECT, type Setup } from '../one-reconcile.ts'

const lost = aNode('a', { ready: 'Unknown' })
const nodesBefore = { at: NOW.wall, serverVersions: [OLD], unready: [] }
const health = { ...WATCH, round: 1, nodesBefore }
const STALLED: Setup = { policy: PROTECT, nodes: [lost], state: { health }, lastedMs: 5 * MINUTE }

test('a Plan stalls five minutes after its only remaining node was lost', () => {
  expect(inReconcile(STALLED, reportLostNodes).result).toMatchObject({
    reason: 'NodeNotReady',
    node: 'a',
  })
})

test.each<readonly [string, Setup]>([
  ['any earlier', { lastedMs: 5 * MINUTE - 1 }],
  ['while a Ready node remains', { nodes: [lost, aNode('b')] }],
  ['that only reports damage', { policy: {} }],
  ['before its rollout begins', { state: { health: { ...health, target: 'v1.33.3-rke2r1' } } }],
])('a lost node does not stall a Plan %s', (_when, setup) => {
  expect(inReconcile({ ...STALLED, ...setup }, reportLostNodes).result).toBeUndefined()
})

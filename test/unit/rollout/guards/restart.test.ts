import { expect, test } from '@jest/globals'
import { ANNOTATION_RESTART } from '../../../../src/api/names.ts'
import { RESTART_IMAGE, restartMarkOf } from '../../../../src/api/state/restart.ts'
import { requireServersRestarted } from '../../../../src/rollout/guards/restart.ts'
import { aNode, aPlan, aServer, hashOf } from '../../../support/rollout/build.ts'
import { askGuard } from '../one-reconcile.ts'

const request = { v: 1, nodes: [aNode('a'), aServer('s')].map((node) => restartMarkOf(node)) }
const annotations = { [ANNOTATION_RESTART]: JSON.stringify(request) }
const plan = aPlan(
  'p',
  { version: 'restart-1', upgrade: { image: RESTART_IMAGE } },
  { annotations },
)
const restarted = aServer('s', { labels: { 'plan.upgrade.cattle.io/p': hashOf(plan) } })

test.each([
  ['an agent waits for a server', [aNode('a'), aServer('s')], 'Node//s'],
  ['an agent follows the last server', [aNode('a'), restarted], undefined],
  ['a server waits for no other', [aServer('a'), aServer('s')], undefined],
])('in a restart, %s', (_what, nodes, blockedBy) => {
  expect(askGuard(requireServersRestarted, { plan, nodes })?.blockedBy).toBe(blockedBy)
})

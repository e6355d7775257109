/** What the view says while the API server does not respond. */
import { expect, test } from '@jest/globals'
import { viewOf } from '../../../../src/inspect/view/build-view.ts'
import { unreachableNotice } from '../../../../src/inspect/view/unreachable.ts'
import { aPlan, aRecord, aServer, aWork, NOW, settings } from '../../../support/rollout/build.ts'

const work = aWork(aPlan('p'), { startedAt: '2026-03-02T11:50:00Z', jobUID: 'job' })
const restarting = aServer('s1', { ready: 'Unknown', record: aRecord('s1', { work }) })

test.each([
  [
    [restarting],
    /^This is expected while the only server, s1, restarts.*rke2-server.*rollback\.txt/,
  ],
  [[aServer('s2'), restarting, aServer('s3')], /^Server s1 is restarting, and the kubeconfig/],
  [[aServer('s1')], /^No server was being upgraded/],
])('the explanation fits cluster %#', (nodes, expected) => {
  expect(unreachableNotice(NOW.wall, nodes).more).toMatch(expected)
})

test('no command is suggested that could not connect', () => {
  const input = { settings, plans: [aPlan('p')], nodes: [restarting], now: NOW.wall }
  const warning = unreachableNotice(NOW.wall, input.nodes)

  expect(viewOf(input).say[0].run).toContainEqual(['Details', 'kubectl drover explain node s1'])
  expect(viewOf({ ...input, warning }).say.map(({ run }) => run)).toEqual([undefined, undefined])
})

import { expect, test } from '@jest/globals'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import type { Notice, View } from '../../../../src/inspect/view/view.ts'
import { example } from '../../../support/view/states.ts'

const FORMAT = { width: 80, color: false }
const node = 'server-1'

const failure: Notice = {
  failed: true,
  node,
  text: 'The upgrade of server-1 failed',
  run: [['Retry', 'drover retry server-plan']],
}
const outage: Notice = {
  situation: 'ServerDown',
  node,
  text: 'server-1 is not responding',
  more: 'This server hosts an etcd member.',
  run: [['Read the log', 'journalctl -u rke2-server']],
}

test.each<[string, View['say']]>([
  [
    'many notices',
    [
      failure,
      ...Array.from({ length: 30 }, () => ({ topic: 'Warning', text: 'Something else' }) as const),
    ],
  ],
  ['a long notice', [{ ...failure, more: 'word '.repeat(300), log: 'fatal: no\n'.repeat(8) }]],
])('with %s, 24 lines show the command and the nodes that matter', (_, say) => {
  const lines = drawStatus({ ...example, say }, { ...FORMAT, height: 23 })
  expect(lines.length).toBeLessThanOrEqual(23)
  const text = lines.join('\n')
  expect(text).toContain('  Retry  drover retry server-plan\n')
  expect(text).toContain('"drover status" shows everything')
  expect(text.match(/(?<=^. )\w+-\d(?= {2})/gm)).toEqual([node, 'agent-1', 'agent-5'])
})

test.each([
  ['Node/server-1', 1],
  ['Deployment/coredns', 2],
])('a dead server is announced once, unless the fault is another: %s', (name, count) => {
  const message = 'node server-1 is not Ready'
  const components = [{ name, state: 'Degraded', reason: '', message }] as const
  const health = { state: 'Degraded', since: example.now, components } as const
  const view: View = {
    ...example,
    nodes: [],
    plans: example.plans.map((plan) => ({ ...plan, health })),
    say: [
      failure,
      outage,
      { reason: 'NodeNotReady', node, text: message },
      { topic: 'Degraded', text: 'The cluster is degraded', more: message },
    ],
  }
  const text = drawStatus(view, FORMAT).join('\n')
  expect(text.match(/server-1/g)).toHaveLength(count)
  expect(text).toMatch(/is degraded.*hosts an etcd member.*drover retry.*journalctl/s)
})

test('in a large cluster, the group with the failure stays on the screen', () => {
  const groups = Array.from({ length: 20 }, (_, i) => ({
    name: `zone-${i}`,
    nodes: ['a', 'b', 'c'],
    phases: i === 19 ? 'DDF' : 'DDD',
  }))
  const lines = drawStatus({ ...example, groups }, { ...FORMAT, height: 23 })
  expect(lines.filter((line) => /zone-19|more/.test(line))).toEqual([
    expect.stringMatching(/^zone-19 /),
    expect.stringMatching(/^ {2}… \d+ more/),
  ])
})

test('below groups, each phase names as many of its nodes as fit', () => {
  const inProgress = Array.from({ length: 100 }, (_, i) => ({
    name: `agent-${i}`,
    phase: i === 0 ? ('Verifying' as const) : ('Draining' as const),
  }))
  const groups = [
    { name: 'agents', nodes: inProgress.map(({ name }) => name), phases: 'W'.repeat(100) },
  ]
  const lines = drawStatus({ ...example, groups, inProgress }, { ...FORMAT, height: 23 })
  expect(lines.filter((line) => line.startsWith('>'))).toEqual([
    '> Draining      agent-1, agent-2, agent-3, agent-4, agent-5, agent-6 and 93 more',
    '> Verifying     agent-0',
  ])
})

import { expect, test } from '@jest/globals'
import { forwardOnly } from './forward-only.ts'
import { NAMESPACE, type Story, story, TARGET, working } from './story.ts'
import { supervision } from './supervision.ts'

const OLD = 'v1.33.3+rke2r1'
const TRUTH = {
  namespace: NAMESPACE,
  well: () => true,
  namespaceHeld: () => false,
  isSupervised: true,
}

function claimed(role: 'server' | 'agent'): Story {
  const s = story((mirror) => supervision(mirror, TRUTH))
  s.node('a', { role, version: OLD })
  s.node('member', { role: 'server', version: OLD })
  s.plan('p')
  s.patchNode('a', { record: working('p') })
  return s
}

function prepare(
  s: Story,
  { nodeName = 'a', version = TARGET, exitCode = 0, result = {}, role = 'prepare' } = {},
): void {
  const name = `prepare-on-${nodeName}`
  const terminated = { exitCode, message: JSON.stringify(result) }
  const after = {
    metadata: {
      name,
      namespace: NAMESPACE,
      uid: name,
      labels: { 'drover.io/node': 'a', 'drover.io/role': role },
    },
    spec: {
      nodeName,
      initContainers: [{ image: `rancher/rke2-upgrade:${version}` }],
      containers: [{ command: ['payload'], args: ['prepare'] }],
    },
    status: { containerStatuses: [{ state: { terminated } }] },
  }
  s.write({
    user: `system:node:${nodeName}`,
    verb: 'update',
    resource: 'pods',
    name,
    namespace: NAMESPACE,
    after,
  })
}

function upgrade(s: Story, isSupervised = true): readonly string[] {
  s.job('j', { plan: 'p', node: 'a', parallelism: 1, isSupervised })
  return s.said
}

const UNCHECKED = [`a gets ${TARGET} without a check`]
const UNSAVED = [`a gets ${TARGET} without a snapshot`]

test.each([
  ['agent', {}, []],
  ['agent', { exitCode: 10 }, UNCHECKED],
  ['agent', { version: 'v1.33.5-rke2r1' }, UNCHECKED],
  ['agent', { nodeName: 'member' }, UNCHECKED],
  ['server', { result: { from: OLD } }, UNSAVED],
  ['server', { result: { from: OLD, snapshot: 'one' } }, []],
  ['server', { result: { from: TARGET } }, []],
] as const)('%s after a check with %j: %j', (role, check, said) => {
  const s = claimed(role)
  prepare(s, check)
  expect(upgrade(s)).toEqual(said)
})

test('the check of an earlier claim does not count', () => {
  const s = claimed('agent')
  prepare(s)
  s.patchNode('a', { record: null })
  s.patchNode('a', { record: working('p') })
  expect(upgrade(s)).toEqual(UNCHECKED)
})

test.each([
  [{}, UNSAVED],
  [{ snapshot: 'one' }, []],
])('the first server has no etcd, and a member reports %j', (result, said) => {
  const s = claimed('agent')
  s.patchNode('a', { labels: { 'node-role.kubernetes.io/control-plane': 'true' } })
  prepare(s)
  prepare(s, { nodeName: 'member', result })
  expect(upgrade(s)).toEqual(said)
})

test.each([
  ['agent', 299_000, []],
  ['agent', 301_000, UNCHECKED],
  ['server', 0, UNCHECKED],
] as const)('%s whose pod has passed ahead %i ms before: %j', (role, ms, said) => {
  const s = claimed(role)
  prepare(s, { role: 'prepare-ahead' })
  s.wait(ms)
  s.patchNode('a', { record: working('p', { supervision: { state: 'Supervised' } }) })
  expect(upgrade(s)).toEqual(said)
})

test('the stock script must not run', () => {
  expect(upgrade(claimed('agent'), false)).toEqual(['a is upgraded by the stock script'])
})

test('promise 6 covers supervised Jobs', () => {
  const s = story(forwardOnly)
  s.node('a', { version: 'v1.33.5+rke2r1' })
  s.plan('p')
  expect(upgrade(s)).toEqual([`run of a from v1.33.5+rke2r1 to ${TARGET}: lower`])
})

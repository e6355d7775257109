import { describe, expect, test } from '@jest/globals'
import { drainedAtReboot } from './drained-at-reboot.ts'
import type { SeenPlan, SeenPod } from './seen.ts'
import { NAMESPACE, story, working } from './story.ts'

const PLAN = `${NAMESPACE}/p`
const UNCORDONED = `a is rebooted by ${PLAN} while it is not cordoned`
const withPods = (names: string) =>
  `a is rebooted by ${PLAN} with pods that its drain covers: ${names}`

interface Options {
  readonly spec?: Partial<SeenPlan['spec']>
  readonly annotations?: Record<string, string>
  readonly policy?: object
}

/** Node a, and Plan p that drains it. */
function cluster({ spec = { drain: {} }, annotations = {}, policy }: Options = {}) {
  const s = story((mirror) => drainedAtReboot(mirror))
  s.node('a')
  if (policy !== undefined) s.policy('default', policy)
  s.plan('p', spec, { annotations })
  s.start()
  return {
    ...s,
    begin() {
      s.patchNode('a', { unschedulable: true, record: working('p') })
      s.patchNode('a', { record: working('p', { startedAt: 't', jobUID: 'job' }) })
    },
    finish: () => s.patchNode('a', { unschedulable: false, record: {} }),
    bind(name: string, metadata: Partial<SeenPod['metadata']>, spec: SeenPod['spec'] = {}) {
      const after = {
        metadata: { name, namespace: NAMESPACE, uid: name, ...metadata },
        spec: { nodeName: 'a', ...spec },
      }
      s.write({
        user: 'scheduler',
        verb: 'create',
        resource: 'pods',
        name,
        namespace: NAMESPACE,
        after,
      })
    },
    reboot(scheduled = false, job = 'job') {
      s.see({ kind: 'reboot', mono: 0, node: 'a', job, scheduled })
      return s.said
    },
  }
}

describe('a reboot during the Job', () => {
  test('finds no pod that the drain covers, even on the only node', () => {
    const s = cluster()
    s.pod('web', { node: 'a' })
    s.pod('finished', { node: 'a', phase: 'Succeeded' })
    s.pod('apply', { node: 'a', labels: { 'upgrade.cattle.io/controller': 'c' } })
    s.bind('daemon', { ownerReferences: [{ kind: 'DaemonSet', name: 'd', uid: 'd' }] })
    s.begin()
    expect(s.reboot()).toEqual([withPods('web')])
  })

  test('is counted when the node is drained and cordoned', () => {
    const s = cluster()
    s.begin()
    expect([s.reboot(), s.checker.checks()]).toEqual([[], 1])
  })

  test.each<[string, Options]>([
    ['the Plan only cordons', { spec: {} }],
    [
      'the podSelector leaves it out',
      { spec: { drain: { podSelector: { matchLabels: { app: 'db' } } } } },
    ],
    [
      'a rule skips it',
      {
        policy: {
          drain: { rules: [{ podSelector: { matchLabels: { app: 'web' } }, behavior: 'Skip' }] },
        },
      },
    ],
    ['the policy proceeds', { policy: { drain: { onTimeout: 'Proceed' } } }],
  ])('may find a pod when %s', (_, options) => {
    const s = cluster(options)
    s.pod('web', { node: 'a', labels: { app: 'web' } })
    s.begin()
    expect(s.reboot()).toEqual([])
  })

  test.each([
    [{}, [withPods('web')]],
    [{ skipWaitForDeleteTimeout: 60 }, []],
  ])('may find a terminating pod only if the drain does not wait for it: %j', (drain, expected) => {
    const s = cluster({ spec: { drain } })
    s.bind('web', { deletionTimestamp: 't' })
    s.begin()
    expect(s.reboot()).toEqual(expected)
  })

  test('may find a pod that tolerates the cordon only if it came after the cordon', () => {
    const s = cluster()
    const tolerant = { tolerations: [{ operator: 'Exists' }] }
    s.bind('early', {}, tolerant)
    s.begin()
    s.bind('late', {}, tolerant)
    s.bind('intolerant', {}, { tolerations: [{ key: 'dedicated', operator: 'Exists' }] })
    expect(s.reboot()).toEqual([withPods('early, intolerant')])
  })

  test.each([
    [1000, []],
    [300_000, [withPods('web')]],
  ])(
    'follows a drain that was added %i ms before the start only if the controller had to know it',
    (ms, expected) => {
      const s = cluster({ spec: {} })
      s.pod('web', { node: 'a' })
      s.plan('p', { drain: {} }, { generation: 2 })
      s.wait(ms)
      s.begin()
      expect(s.reboot()).toEqual(expected)
    },
  )

  test('is not checked when another Job causes it', () => {
    const s = cluster()
    s.pod('web', { node: 'a' })
    s.begin()
    expect(s.reboot(false, 'another')).toEqual([])
  })
})

describe('a reboot after the Job', () => {
  test('finds the node cordoned and empty, even if the Plan is gone', () => {
    const s = cluster({ policy: { drain: { onTimeout: 'Proceed' } } })
    s.begin()
    s.deletePlan('p')
    s.finish()
    s.pod('web', { node: 'a' })
    expect(s.reboot(true)).toEqual([UNCORDONED, withPods('web')])
  })

  test.each<Options>([
    { policy: { verify: { reboot: 'Off' } } },
    { annotations: { 'drover.io/reboots': 'false' } },
  ])('is not waited for with %j, unlike one during the Job', (options) => {
    const s = cluster(options)
    s.begin()
    s.finish()
    expect(s.reboot(true)).toEqual([])
    expect(s.reboot(false)).toEqual([UNCORDONED])
  })

  test('may find a node that an operator has uncordoned', () => {
    const s = cluster()
    s.begin()
    s.patchNode('a', { unschedulable: false }, 'person')
    s.pod('web', { node: 'a' })
    expect(s.reboot(true)).toEqual([])
  })

  test.each([
    ['Always', []],
    ['IfUnchanged', [UNCORDONED]],
  ])('on a failed node with uncordonOnFailure: %s', (uncordonOnFailure, expected) => {
    const s = cluster({ policy: { failure: { uncordonOnFailure } } })
    s.begin()
    s.patchNode('a', { unschedulable: false, record: { past: { [PLAN]: { result: 'Failed' } } } })
    expect(s.reboot(true)).toEqual(expected)
  })

  test.each([
    ['booted since the start', { status: { nodeInfo: { bootID: 'another' } } }],
    ['registered again', { metadata: { name: 'a', uid: 'another' } }],
  ])('may find a node in service that has %s', (_, change) => {
    const s = cluster()
    s.begin()
    s.finish()
    const before = s.mirror.nodes.get('a')
    s.write({
      user: 'system:node:a',
      verb: 'update',
      resource: 'nodes',
      name: 'a',
      before,
      after: { ...before, ...change },
    })
    expect(s.reboot(true)).toEqual([])
  })
})

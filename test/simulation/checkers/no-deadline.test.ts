import { expect, test } from '@jest/globals'
import { MINUTE } from '../../support/time.ts'
import { noDeadline } from './no-deadline.ts'
import { HASH, NAMESPACE, story, working } from './story.ts'

const HEALTHY = 'after 90 min, though Job j has no deadline and a is healthy'
const POD = { node: 'a', job: { name: 'j', uid: 'uid-j' } }

/** The pod of Job j has run on node a for so long. */
function running(ms = 90 * MINUTE, well = true) {
  const s = story((mirror) =>
    noDeadline(mirror, { namespace: NAMESPACE, well: () => well, namespaceHeld: () => false }),
  )
  s.node('a')
  s.plan('p', { jobActiveDeadlineSecs: 0 })
  s.start()
  s.patchNode('a', { record: working('p', { startedAt: 't', jobUID: 'uid-j' }) })
  s.job('j', { plan: 'p', node: 'a', parallelism: 1 })
  s.pod('apply', POD)
  s.wait(ms)
  return {
    ...s,
    /** Without `spec`, deletes the Job. */
    changeJob(spec: object | undefined, user = 'drover-1') {
      const before = s.mirror.jobs.get(`${NAMESPACE}/j`)
      const after =
        spec === undefined ? undefined : { ...before, spec: { ...before?.spec, ...spec } }
      s.write({
        user,
        verb: spec === undefined ? 'delete' : 'patch',
        resource: 'jobs',
        name: 'j',
        namespace: NAMESPACE,
        before,
        after,
      })
    },
    fail: () =>
      s.patchNode('a', {
        record: { past: { [`${NAMESPACE}/p`]: { hash: HASH, result: 'Failed' } } },
      }),
  }
}

test.each([{ suspend: true }, { parallelism: 0 }, { activeDeadlineSeconds: 1 }, undefined])(
  'a running Job is not stopped with %j',
  (spec) => {
    const s = running()
    s.changeJob(spec)
    expect(s.said).toEqual([`the Job is stopped ${HEALTHY}`])
  },
)

test('its node is not failed', () => {
  const s = running()
  s.fail()
  expect(s.said).toEqual([`the work is ended ${HEALTHY}`])
})

test.each<[string, (s: ReturnType<typeof running>) => void]>([
  ['the Job has a deadline', (s) => s.changeJob({ activeDeadlineSeconds: 900 }, 'person')],
  ['an operator has deleted the Job', (s) => s.changeJob(undefined, 'person')],
  ['its pod has ended', (s) => s.pod('apply', { ...POD, phase: 'Failed' })],
  [
    'the node is not Ready',
    (s) => {
      s.patchNode('a', { ready: 'Unknown' }, 'node-controller')
      s.wait(10 * MINUTE)
    },
  ],
  [
    'the node has only just become Ready again',
    (s) => {
      for (const ready of ['Unknown', 'True'] as const)
        s.patchNode('a', { ready }, 'node-controller')
    },
  ],
])('a node may fail when %s', (_, change) => {
  const s = running()
  change(s)
  s.fail()
  expect(s.said).toEqual([])
})

test.each([
  ['its pod has only just started', MINUTE, true],
  ['its machine has a fault', 90 * MINUTE, false],
])('a Job may be stopped when %s', (_, ms, well) => {
  const s = running(ms, well)
  s.changeJob({ suspend: true })
  expect([s.said, s.checker.checks()]).toEqual([[], 1])
})

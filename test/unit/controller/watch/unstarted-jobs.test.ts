/** What kubelets say about pods that they end: whether a container of the Job had started. */
import { expect, test } from '@jest/globals'
import { podView } from '../../../../src/controller/watch/views.ts'
import { createUnstartedJobs } from '../../../../src/controller/watch/unstarted-jobs.ts'

const pod = (phase: string, container: object, node = 'a') => {
  const ownerReferences = [{ kind: 'Job', name: 'j', uid: 'job', controller: true }]
  const status = { phase, containerStatuses: [{ name: 'upgrade', restartCount: 0, ...container }] }
  return podView({
    metadata: { name: 'p', uid: 'u', namespace: 'n', ownerReferences },
    spec: { nodeName: node },
    status,
  } as never)!
}

const ended = (reason: string) => ({ state: { terminated: { reason, exitCode: 137 } } })
// The kubelet reports this for every container that it does not find when it ends a pod, also for
// one that never started.
const notFound = ended('ContainerStatusUnknown')

const after = (...pods: ReturnType<typeof pod>[]) => {
  const unstarted = createUnstartedJobs()
  for (const one of pods) unstarted.sawLast(one)
  return unstarted.all.get('job')
}

test('a container that the kubelet does not find has not started, unless it had an ID or an earlier state', () => {
  expect(after(pod('Failed', notFound))).toBe(true)
  expect(after(pod('Failed', { ...notFound, containerID: 'containerd://1' }))).toBe(false)
  expect(after(pod('Failed', { ...notFound, lastState: notFound.state }))).toBe(false)
  expect(after(pod('Failed', ended('Error')))).toBe(false)
})

test('a pod that is deleted by force says nothing, so its container may have started', () => {
  const waiting = { state: { waiting: { reason: 'ContainerCreating' } } }
  expect(after(pod('Pending', waiting))).toBe(false)
  // As the pod garbage collector leaves it, for example after the taint
  // node.kubernetes.io/out-of-service.
  expect(after(pod('Failed', waiting))).toBe(false)
})

test('one pod that started counts for the whole Job, and pods without a node do not count', () => {
  expect(after(pod('Failed', ended('Error')), pod('Failed', notFound))).toBe(false)
  expect(after(pod('Failed', notFound), pod('Failed', ended('Error')))).toBe(false)
  expect(after(pod('Pending', {}, ''))).toBeUndefined()
})

test('the oldest of more than a thousand Jobs is forgotten', () => {
  const unstarted = createUnstartedJobs()
  for (let job = 0; job <= 1000; job++)
    unstarted.sawLast({ ...pod('Failed', notFound), jobUID: `job-${job}` })
  expect([unstarted.all.size, unstarted.all.has('job-0'), unstarted.all.get('job-1000')]).toEqual([
    1000,
    false,
    true,
  ])
})

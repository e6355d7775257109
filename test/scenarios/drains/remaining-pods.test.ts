/** Drains whose pods do not simply go away when they are evicted. */
import { expect } from '@jest/globals'
import type { RequestAttributes } from '../../../src/sandbox/server/core.ts'
import { CONTROLLER } from '../../support/controller/harness.ts'
import { agents, blocked, hangInDrain, type Story, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'

const firstAgent = (drain: object = {}) =>
  agents({ nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } }, drain })
const evictions = (s: Story) =>
  s.sandbox.history.filter(({ ref, dryRun }) => ref.subresource === 'eviction' && !dryRun)

story(
  'the status says that a node is not Ready when no kubelet confirms the deletion',
  { cluster: blocked },
  async (s) => {
    const node = await hangInDrain(s)
    s.sandbox.machines.get(node)?.powerOff()
    await s.remove('/apis/policy/v1/namespaces/default/poddisruptionbudgets/web')
    await s.wait(10 * MINUTE)
    expect(s.nodeStatus('agents', node)).toMatchObject({
      reason: 'DrainBlocked',
      endedBy: 'person',
      message: expect.stringMatching(
        /pod default\/web-\S+ on node \S+ is stuck terminating: the node is not Ready/,
      ),
    })
    s.sandbox.machines.get(node)?.powerOn()
    await s.until('the rollout is complete', () => s.complete('agents'))
  },
)

const namespaceController = { stopped: true }
const admit = (user: string, { verb, resource, namespace }: RequestAttributes) =>
  namespaceController.stopped &&
  user !== CONTROLLER &&
  verb === 'delete' &&
  resource !== 'namespaces' &&
  namespace === 'cattle-system'
    ? { webhook: 'slow.example.com', code: 500, message: 'not now' }
    : undefined

story(
  'a pod in a terminating namespace is waited for, and no permission is reported missing',
  {
    cluster: {
      ...blocked,
      workloads: [{ name: 'web', namespace: 'cattle-system', replicas: 3, spread: true }],
    },
    sandbox: { admit },
  },
  async (s) => {
    await s.begin()
    await s.remove('/api/v1/namespaces/cattle-system')
    await s.apply(firstAgent())
    await s.until('an eviction is refused', () => evictions(s).some(({ status }) => status === 403))
    await s.wait(MINUTE)
    expect(s.nodeStatus('agents', 'agent-1')).toMatchObject({
      reason: 'Draining',
      endedBy: 'cluster',
      message: expect.stringMatching(/^pod cattle-system\/web-\S+ is in a terminating namespace/),
    })
    expect(evictions(s).length).toBeLessThanOrEqual(13)
    namespaceController.stopped = false
    await s.until('the rollout is complete', () => s.complete('agents'))
  },
)

story(
  'a drain ends although a Deployment with spec.nodeName replaces each evicted pod on the same node',
  {
    cluster: {
      ...blocked,
      workloads: [{ name: 'pinned', replicas: 1, template: { nodeName: 'agent-1' } }],
    },
  },
  async (s) => {
    await s.begin()
    await s.apply(firstAgent())
    await s.until('the rollout is complete', () => s.complete('agents'), 3 * MINUTE)
    expect(evictions(s).length).toBeGreaterThan(0)
  },
)

story(
  'a pod of another owner that arrives during a drain is evicted',
  { cluster: blocked },
  async (s) => {
    const node = await hangInDrain(s)
    await s.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name: 'late',
        namespace: 'default',
        ownerReferences: [
          {
            apiVersion: 'example.com/v1',
            kind: 'Task',
            name: 'late',
            uid: 'task',
            controller: true,
          },
        ],
      },
      spec: {
        nodeName: node,
        containers: [{ name: 'main', image: 'busybox:1', command: ['sh', '-c', 'sleep 6000'] }],
      },
    })
    await s.wait(MINUTE)
    expect(evictions(s).flatMap(({ ref, status }) => (status === 201 ? [ref.name] : []))).toEqual([
      'late',
    ])
  },
)

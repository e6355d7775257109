/** Why `drover install` says that no leader has come. */
import { expect, test } from '@jest/globals'
import { installProgressOf, standbyProgressOf } from '../../../../src/commands/install/progress.ts'
import type { Replicas } from '../../../../src/commands/install/replicas.ts'
import { waitForLeader, waitForStandby } from '../../../../src/commands/install/wait.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'
import { settingsFor } from '../../../support/controller/harness.ts'

const READY = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] }

const replicasOf = (status: object, holder = '', deployment: object = {}): Replicas => ({
  deployment: { metadata: { uid: 'd' }, ...deployment },
  replicaSet: { metadata: { uid: 'new', ownerReferences: [{ uid: 'd' }] as never } },
  pods: [{ metadata: { name: 'drover-1', ownerReferences: [{ uid: 'new' }] as never }, status }],
  holder,
})

const crashed = {
  name: 'unpack-bundle',
  state: { waiting: { reason: 'CrashLoopBackOff' } },
  lastState: { terminated: { exitCode: 1, message: 'error: no match\n' } },
}

const unstarted = {
  name: 'drover',
  state: { waiting: { reason: 'RunContainerError', message: 'no such file' } },
}

test.each<[string, Replicas, string, string]>([
  ['a leader', replicasOf(READY, 'drover-1_x'), 'Leading', 'drover-1'],
  ['an old leader', replicasOf(READY, 'drover-0_x'), 'Running', 'drover-0_x still holds'],
  [
    'a leader that is not Ready',
    replicasOf({ phase: 'Running' }, 'drover-1_x'),
    'Running',
    'not Ready',
  ],
  [
    'an old pod',
    replicasOf(READY, 'drover-1_x', { status: { replicas: 2, updatedReplicas: 1 } }),
    'Running',
    'old pods',
  ],
  ['a pause', replicasOf(READY, 'drover-1_x', { spec: { paused: true } }), 'Blocked', 'paused'],
  ['a pull in progress', replicasOf({ phase: 'Pending' }), 'Starting', 'pull'],
  ['a crash', replicasOf({ initContainerStatuses: [crashed] }), 'Blocked', 'error: no match'],
  ['a failed start', replicasOf({ containerStatuses: [unstarted] }), 'Blocked', 'no such file'],
])('%s', (_what, replicas, state, text) => {
  const progress = installProgressOf(replicas)

  expect([progress.is, JSON.stringify(progress)]).toEqual([state, expect.stringContaining(text)])
})

test.each<[string, Replicas, string]>([
  ['a Ready pod', replicasOf(READY), 'StandingBy'],
  ['a pod that is not Ready', replicasOf({ phase: 'Running' }), 'Running'],
  ['a Ready pod of an old template', { ...replicasOf(READY), replicaSet: undefined }, 'Starting'],
  ['a paused Deployment', replicasOf(READY, '', { spec: { paused: true } }), 'Blocked'],
])('beside SUC: %s', (_what, replicas, state) => {
  expect(standbyProgressOf(replicas).is).toBe(state)
})

/** Drover's account may do everything but create Leases. */
function clientOf({ deployment, replicaSet, pods }: Replicas): Client {
  type Review = { spec: { user: string; resourceAttributes: { verb: string; resource: string } } }
  return {
    get: async (path: string) => (path.includes('deployments') ? deployment : {}),
    list: async (path: string) => ({ items: path.endsWith('pods') ? pods : [replicaSet] }),
    async create(_path: string, { spec: { user, resourceAttributes: access } }: Review) {
      const isOurs = user === 'system:serviceaccount:system-upgrade:drover'
      return {
        status: { allowed: isOurs && `${access.verb} ${access.resource}` !== 'create leases' },
      }
    },
  } as unknown as Client
}

const missing =
  'the ServiceAccount drover may not create leases.coordination.k8s.io in namespace system-upgrade'

test.each([
  ['does not lead', waitForLeader, [missing]],
  ['is to replace SUC', waitForStandby, []],
])(
  'a running pod that %s is reported with the permission that it lacks',
  async (_what, wait, obstacles) => {
    const sandbox = createSandbox({ clock: 'virtual' })
    const client = clientOf(replicasOf(READY))
    const said: string[] = []
    const options = {
      timeoutMs: 60_000,
      onObstacle: ({ message }: { message: string }) => void said.push(message),
      advice: '',
    }
    let error: unknown

    wait(
      sandbox.process('cli', 'admin'),
      client,
      settingsFor(),
      options,
      new AbortController().signal,
    ).catch((thrown: unknown) => (error = thrown))
    await sandbox.run(() => error !== undefined, 120_000)
    await sandbox.stop()

    expect([said, error]).toMatchObject([
      obstacles,
      { code: 'NoLeader', message: expect.stringContaining(missing) },
    ])
  },
)

test('permissions are not reviewed for a pod that has not started', async () => {
  const sandbox = createSandbox({ clock: 'virtual' })
  const client = clientOf(replicasOf({ phase: 'Pending' }))
  const options = { timeoutMs: 20_000, onObstacle: () => undefined, advice: '' }
  const { signal } = new AbortController()

  const waiting = waitForLeader(
    sandbox.process('cli', 'admin'),
    client,
    settingsFor(),
    options,
    signal,
  )

  await expect(sandbox.finish(waiting)).rejects.toThrow('no pod has started yet')
  await sandbox.stop()
})

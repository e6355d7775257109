import { afterEach, expect, test } from '@jest/globals'
import type { Request } from '../../../../src/base/process.ts'
import { withManifests } from '../../../../src/inspect/rehearsal/unapplied-manifests.ts'
import { rehearse } from '../../../../src/inspect/rehearsal/rehearse.ts'
import { readSnapshot } from '../../../../src/inspect/rehearsal/snapshot.ts'
import { createWorkloads } from '../../../../src/inspect/rehearsal/model-workloads.ts'
import type { DrainPod } from '../../../../src/rollout/reconcile/questions.ts'
import {
  createWorld,
  serverPlan,
  settingsFor,
  type World,
} from '../../../support/controller/harness.ts'
import { planCRD } from '../../../../src/api/plan/crd.ts'

let world: World | undefined
afterEach(() => world?.stop())

async function clusterWithPlans(): Promise<World> {
  world = await createWorld({
    cluster: {
      servers: 1,
      agents: 2,
      workloads: [{ name: 'web', replicas: 3, maxUnavailable: 1 }],
    },
  })
  await world.apply(planCRD)
  return world
}

test('only reads, and foretells a Plan that is not applied', async () => {
  const { sandbox } = await clusterWithPlans()
  const requests: Request[] = []
  const operator = sandbox.process('operator')
  const transport: typeof operator.transport = {
    send: (request, signal) => {
      requests.push(request)
      return operator.transport.send(request, signal)
    },
    watch: (request, signal) => operator.transport.watch(request, signal),
  }
  const planned = [JSON.parse(JSON.stringify(serverPlan()))]
  const snapshot = await sandbox.finish(
    readSnapshot({ ...operator, transport }, settingsFor(), (seen) => withManifests(seen, planned)),
  )

  expect(new Set(requests.map(({ method }) => method))).toEqual(new Set(['GET']))
  expect(sandbox.history.filter(({ user }) => user === 'operator')).toEqual([])
  expect(requests.find(({ path }) => path === '/api/v1/pods')?.query).toHaveProperty('limit')
  expect(rehearse(snapshot).upgrades.map(({ node }) => node)).toEqual(['server-1'])
})

test('knows the Secrets of a Plan that changes while it is read', async () => {
  const world = await clusterWithPlans()
  const { sandbox } = world
  const metadata = { name: 'settings', namespace: 'system-upgrade' }
  await world.apply({ apiVersion: 'v1', kind: 'Secret', metadata, type: 'Opaque', data: {} })
  await world.apply(serverPlan({ secrets: [{ name: 'settings', path: '/settings' }] }))
  const path = '/apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans/server-plan'
  const request = {
    method: 'PATCH',
    path,
    body: { spec: { concurrency: 2 } },
    contentType: 'application/merge-patch+json',
  } as const
  const operator = sandbox.process('operator')
  let edited: number | undefined
  const send: typeof operator.transport.send = async (sent, signal) => {
    const response = await operator.transport.send(sent, signal)
    // In the round in which the Secret is read.
    if (sent.path.endsWith('/secrets/settings'))
      edited ??= (await sandbox.as('admin').send(request, signal)).status
    return response
  }
  const transport: typeof operator.transport = {
    send,
    watch: (sent, signal) => operator.transport.watch(sent, signal),
  }
  const { state: seen } = await sandbox.finish(
    readSnapshot({ ...operator, transport }, settingsFor()),
  )

  expect(edited).toBe(200)
  expect(seen.answers.get('secret settings')).toMatchObject({ is: 'Ok' })
})

test('a pod that is shutting down, and a finalizer on a running pod, do not block the rehearsed drain', async () => {
  const world = await clusterWithPlans()
  const { sandbox } = world
  const pod = (name: string, finalizers: readonly string[]) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', finalizers },
    spec: {
      nodeName: 'server-1',
      terminationGracePeriodSeconds: 600,
      containers: [{ name: 'main', image: 'busybox:1' }],
    },
  })
  await world.apply(pod('stopping', []))
  await world.apply(pod('tracked', ['batch.kubernetes.io/job-tracking']))
  sandbox.machines.get('server-1')?.powerOff()
  await sandbox.finish(
    sandbox
      .as('admin')
      .send(
        { method: 'DELETE', path: '/api/v1/namespaces/default/pods/stopping' },
        new AbortController().signal,
      ),
  )
  const { pods, budgets } = await sandbox.finish(
    readSnapshot(sandbox.process('operator'), settingsFor()),
  )
  const named = (name: string, all: readonly DrainPod[]) =>
    all.find(({ metadata }) => metadata?.name === name)?.metadata
  expect(sandbox.server.peek('pods', 'stopping', 'default')).toBeDefined()
  expect(named('stopping', pods.get('server-1') ?? [])).toBeUndefined()

  const workloads = createWorkloads({
    pods,
    budgets,
    freed: [],
    stopMs: 60_000,
    readyMs: 0,
    after: () => {},
    destinationsFor: () => [],
  })
  workloads.remove(named('tracked', workloads.podsOn('server-1'))?.uid ?? '')
  expect(named('tracked', workloads.podsOn('server-1'))).toMatchObject({
    deletionTimestamp: expect.any(String),
    finalizers: [],
  })
})

test('says which permission is missing', async () => {
  const { sandbox } = await clusterWithPlans()
  const operator = sandbox.process('operator')
  const transport: typeof operator.transport = {
    send: async (request, signal) =>
      request.path === '/api/v1/pods'
        ? {
            status: 403,
            headers: {},
            body: {
              kind: 'Status',
              message: 'pods is forbidden: User "operator" cannot list resource "pods"',
            },
          }
        : operator.transport.send(request, signal),
    watch: (request, signal) => operator.transport.watch(request, signal),
  }

  await expect(
    sandbox.finish(readSnapshot({ ...operator, transport }, settingsFor())),
  ).rejects.toThrow(/^cannot list pods: .* cannot list resource "pods"/)
})

test.each([
  [
    { kind: 'Plan', metadata: { name: 'p' }, spec: { concurrency: 'many' } },
    /^Plan p: .*concurrency/,
  ],
  [
    { kind: 'Plan', metadata: { name: 'p', namespace: 'other' }, spec: {} },
    /^Plan p is in namespace other/,
  ],
  [
    { kind: 'RolloutPolicy', metadata: { name: 'r' }, spec: { waves: 3 } },
    /^RolloutPolicy r: .*waves/,
  ],
  [{ kind: 'Plan', spec: {} }, /has no metadata.name/],
])('refuses %j', (object, message) => {
  const empty = { plans: [], policies: [], settings: settingsFor() } as never

  expect(() => withManifests(empty, [object])).toThrow(message)
})

const secretNamed = (name: string, namespace?: string) => ({
  kind: 'Secret',
  metadata: { name, namespace },
  data: { a: 'YQ==' },
})

test.each([
  ['in the same namespace is used', secretNamed('script'), ['server-1']],
  ['in another namespace is not', secretNamed('script', 'other'), []],
])('a Secret from a file %s', async (_what, secret, upgraded) => {
  const { sandbox } = await clusterWithPlans()
  const plan = JSON.parse(JSON.stringify(serverPlan()))
  plan.spec.secrets = [{ name: 'script', path: '/script' }]
  const snapshot = await sandbox.finish(
    readSnapshot(sandbox.process('operator'), settingsFor(), (seen) =>
      withManifests(seen, [plan, secret]),
    ),
  )

  expect(rehearse(snapshot).upgrades.map(({ node }) => node)).toEqual(upgraded)
})

test('a replaced Plan keeps the annotations that kubectl apply keeps', () => {
  const plan = (metadata: object) => ({
    kind: 'Plan',
    metadata: { name: 'p', ...metadata },
    spec: { upgrade: { image: 'a' } },
  })
  const applied = JSON.stringify(plan({ annotations: { removed: 'a' } }))
  const kept = {
    'drover.io/paused': 'true',
    'kubectl.kubernetes.io/last-applied-configuration': applied,
  }
  const empty = { plans: [], policies: [], settings: settingsFor() } as never
  const before = withManifests(empty, [plan({ annotations: { ...kept, removed: 'a' } })])
  const copied = { uid: 'other', deletionTimestamp: '2026-01-01T00:00:00Z' }
  const [after] = withManifests(before, [plan({ ...copied, annotations: { added: 'b' } })]).plans

  expect(after?.plan?.metadata.annotations).toEqual({ ...kept, added: 'b' })
  expect(after?.plan?.metadata.deletionTimestamp).toBeUndefined()
  expect(after?.uid).toBe('planned-p')
})

import { describe, expect, test } from '@jest/globals'
import type { JsonObject } from '../../../../src/base/json.ts'
import {
  jobView,
  planView,
  podView,
  nodeView as project,
  sameNode,
} from '../../../../src/controller/watch/views.ts'

const nodeView = (raw: object) => project(raw as JsonObject)

const node = (
  more: object = {},
  spec: object = {},
  managers: { manager: string; fieldsV1: object }[] = [],
) => ({
  metadata: {
    name: 'a',
    uid: 'u',
    resourceVersion: '7',
    labels: { 'kubernetes.io/hostname': 'h', 'node-role.kubernetes.io/etcd': 'true' },
    managedFields: managers,
    ...more,
  },
  spec,
  status: {
    nodeInfo: { kubeletVersion: 'v1.33.3+rke2r1' },
    conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: '2026-01-01T00:00:00Z' }],
  },
})
const owns = (manager: string) => ({ manager, fieldsV1: { 'f:spec': { 'f:unschedulable': {} } } })

describe('nodes', () => {
  test('the client that set spec.unschedulable is read from managedFields', () => {
    const cordoned = nodeView(
      node({}, { unschedulable: true }, [
        { manager: 'kubelet', fieldsV1: { 'f:status': {} } },
        owns('drover'),
      ]),
    )
    expect([cordoned?.unschedulable, cordoned?.cordonOwner]).toEqual([true, 'drover'])
    expect(nodeView(node())?.cordonOwner).toBeUndefined()
  })

  test('a record with another UID is ignored, and a broken one is kept as unreadable', () => {
    const record = (text: string) =>
      nodeView(node({ annotations: { 'drover.io/node-upgrade': text } }))?.record
    expect(record('{"v":1,"nodeUID":"other"}')).toBeUndefined()
    expect(record('{"v":1,"nodeUID":"u"}')).toEqual({ is: 'Ok', record: { v: 1, nodeUID: 'u' } })
    expect(record('{')).toMatchObject({ is: 'Failed' })
    expect(record('{"v":2,"nodeUID":"u"}')).toMatchObject({ is: 'Failed' })
  })

  test('two views differ only in fields that the decision uses', () => {
    const a = nodeView(node())
    const later = nodeView({
      ...node({ resourceVersion: '8' }),
      status: {
        nodeInfo: { kubeletVersion: 'v1.33.3+rke2r1' },
        conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: '2026-01-01T00:05:00Z' }],
      },
    })
    const cordoned = nodeView(node({}, { unschedulable: true }, [owns('kubectl')]))
    if (a === undefined || later === undefined || cordoned === undefined)
      throw new Error('not projected')
    expect(sameNode(a, later)).toBe(true)
    expect(sameNode(a, cordoned)).toBe(false)
    expect(sameNode(a, { ...a, labels: { ...a.labels, x: 'y' } })).toBe(false)
    expect(sameNode(a, { ...a, hold: '' })).toBe(false)
    // The patch after a cordon waits for this taint, so its arrival must start a reconcile.
    const tainted = nodeView(
      node({}, { taints: [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }] }),
    )
    expect(tainted !== undefined && sameNode(a, tainted)).toBe(false)
    expect(tainted?.taints).toHaveLength(1)
  })
})

describe('Jobs and pods', () => {
  test('a Job is failed or complete only by its conditions', () => {
    const job = (conditions: object[], spec: object = {}) =>
      jobView({
        metadata: { name: 'j', uid: 'u', namespace: 'n' },
        spec,
        status: { failed: 3, succeeded: 1, conditions },
      } as never)
    expect(job([])).toMatchObject({
      complete: false,
      failed: undefined,
      failedPods: 3,
      parallelism: 1,
    })
    expect(job([{ type: 'Failed', status: 'False' }])?.failed).toBeUndefined()
    expect(
      job([{ type: 'Failed', status: 'True', reason: 'BackoffLimitExceeded', message: 'm' }])
        ?.failed,
    ).toEqual({
      reason: 'BackoffLimitExceeded',
      message: 'm',
    })
    expect(
      job([{ type: 'Complete', status: 'True' }], { parallelism: 0, suspend: true }),
    ).toMatchObject({
      complete: true,
      parallelism: 0,
      suspend: true,
    })
  })

  test('a Job that has only FailureTarget or SuccessCriteriaMet is ending, and has not ended', () => {
    const job = (...types: string[]) => {
      const conditions = types.map((type) => ({ type, status: 'True', reason: 'r', message: 'm' }))
      const { complete, failed, ending } =
        jobView({ metadata: { name: 'j', uid: 'u' }, status: { conditions } } as never) ?? {}
      return { complete, failed, ending }
    }
    const failure = { complete: false, failed: { reason: 'r', message: 'm' } }
    expect(job()).toEqual({ complete: false })
    expect(job('FailureTarget')).toEqual({ complete: false, ending: failure })
    expect(job('SuccessCriteriaMet')).toEqual({ complete: false, ending: { complete: true } })
    expect(job('FailureTarget', 'Failed')).toEqual(failure)
    expect(job('SuccessCriteriaMet', 'Complete')).toEqual({ complete: true })
  })

  const pod = (status: object) =>
    podView({
      metadata: {
        name: 'p',
        uid: 'u',
        namespace: 'n',
        ownerReferences: [{ kind: 'Job', name: 'j', uid: 'job', controller: true }],
      },
      spec: {},
      status,
    } as never)

  test('a container that could not start has pulled its image and changed nothing', () => {
    const started = pod({
      phase: 'Failed',
      containerStatuses: [
        { imageID: 'sha256:1', state: { terminated: { reason: 'StartError', exitCode: 128 } } },
      ],
    })
    expect(started).toMatchObject({ pulled: true, ranContainer: false, jobUID: 'job' })
    expect(
      pod({
        phase: 'Failed',
        containerStatuses: [
          { imageID: 'sha256:1', state: { terminated: { reason: 'Error', exitCode: 1 } } },
        ],
      })?.ranContainer,
    ).toBe(true)
  })

  test('a pod of SUC prepares until its container of that name has ended', () => {
    const prepares = (containers: readonly string[], state: object) =>
      podView({
        metadata: { name: 'p', uid: 'u', namespace: 'n' },
        spec: { initContainers: containers.map((name) => ({ name })) },
        status: { initContainerStatuses: containers.map((name) => ({ name, state })) },
      } as never)?.prepares
    const ended = { terminated: { exitCode: 0 } }
    expect([
      prepares(['prepare', 'drain'], {}),
      prepares(['prepare', 'drain'], ended),
      prepares(['drain'], {}),
    ]).toEqual([true, false, false])
  })

  test("Drover's own images are recognized by their name", () => {
    const of = (image: string) =>
      podView({
        metadata: { name: 'p', uid: 'u', namespace: 'n' },
        spec: { containers: [{ image }] },
        status: {},
      } as never)?.payloadImage !== undefined
    expect([
      of('registry.example.com/drover-rke2-upgrade:v1.33.5-rke2r1'),
      of('rancher/rke2-upgrade:v1'),
      of('drover-k3s-upgrade'),
    ]).toEqual([true, false, true])
  })

  test('the result of the payload is read from its termination message, and that of other programs is ignored', () => {
    const ended = (message: string) =>
      pod({
        phase: 'Failed',
        containerStatuses: [
          { imageID: 'sha256:1', state: { terminated: { exitCode: 20, message } } },
        ],
      })?.payloadResult
    const line = {
      drover: 1,
      result: 'RolledBack',
      message: 'it crashed',
      final: true,
      log: 'fatal',
    }
    expect(ended(JSON.stringify(line))).toEqual(line)
    expect(ended('cp: no space left on device')).toBeUndefined()
    expect(ended('{"drover":1,"result":7}')).toBeUndefined()
    expect(ended('{"drover":')).toBeUndefined()
  })

  test('the reason why a pod waits is that of its container, otherwise that of the scheduler', () => {
    expect(
      pod({
        phase: 'Pending',
        containerStatuses: [
          { imageID: '', state: { waiting: { reason: 'ErrImagePull', message: 'not found' } } },
        ],
      })?.waiting,
    ).toEqual({ reason: 'ErrImagePull', message: 'not found' })
    expect(
      pod({
        phase: 'Pending',
        conditions: [
          { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: 'no node' },
        ],
      })?.waiting,
    ).toEqual({ reason: 'Unschedulable', message: 'no node' })
    expect(
      pod({ phase: 'Running', containerStatuses: [{ imageID: 'x', state: { running: {} } }] })
        ?.waiting,
    ).toBeUndefined()
  })
})

test('a Plan that cannot be decoded keeps its name, and the error names the field', () => {
  const view = planView({
    metadata: { name: 'p', namespace: 'n', uid: 'u', resourceVersion: '1' },
    spec: { upgrade: { image: 5 } },
  } as never)
  expect(view).toMatchObject({ key: 'n/p', plan: undefined })
  expect(view?.plan === undefined ? view?.error : '').toContain('image')
})

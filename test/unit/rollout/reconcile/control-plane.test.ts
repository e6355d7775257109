import { describe, expect, test } from '@jest/globals'
import {
  componentDown,
  componentNotRecovered,
  serverBeforeUpgrade,
} from '../../../../src/rollout/reconcile/control-plane.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { NodeView, StaticPodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { aServer, aWorld, NEW, OLD, staticPodsOf } from '../../../support/rollout/build.ts'

const old = aServer('s1')
const upgraded = aServer('s1', { kubeletVersion: NEW })

/** A pass with the static pods of `node`, changed by their component. */
const passWith = (
  node: NodeView,
  change: Partial<Record<StaticPodView['component'], Partial<StaticPodView>>> = {},
) =>
  createReconcile(
    aWorld({
      nodes: [node],
      staticPods: staticPodsOf(node).map((pod) => ({ ...pod, ...change[pod.component] })),
    }),
  )

const before = serverBeforeUpgrade(old, passWith(old))

describe('a server of RKE2 after its upgrade', () => {
  test('is back when both pods are Ready and new', () => {
    expect(componentNotRecovered(upgraded, before, passWith(upgraded))).toBeUndefined()
  })

  test('is away while the kubelet reports the new version and the pods are the old ones', () => {
    const pass = createReconcile(aWorld({ nodes: [upgraded], staticPods: staticPodsOf(old) }))
    expect(componentNotRecovered(upgraded, before, pass)).toBe(
      'pod etcd-s1 has not been restarted by the new kubelet yet',
    )
  })

  test('is away while the old API server runs, whose pod reads Ready', () => {
    const image = staticPodsOf(old)[1]?.image ?? ''
    expect(
      componentNotRecovered(upgraded, before, passWith(upgraded, { 'kube-apiserver': { image } })),
    ).toBe('pod kube-apiserver-s1 still runs v1.33.3-rke2r1')
  })

  test('is away while a pod is not Ready, and the message says what it waits for', () => {
    const waiting = { reason: 'ErrImagePull', message: 'not found' }
    expect(
      componentNotRecovered(
        upgraded,
        before,
        passWith(upgraded, { etcd: { ready: false, waiting } }),
      ),
    ).toBe('pod etcd-s1 is not Ready: ErrImagePull, not found')
  })

  test("is back when its kubelet adds a vendor's suffix to the release of the API server", () => {
    expect(
      componentNotRecovered(
        { ...upgraded, kubeletVersion: `${NEW}-acme.1` },
        before,
        passWith(upgraded),
      ),
    ).toBeUndefined()
    expect(
      componentNotRecovered(
        { ...upgraded, kubeletVersion: `${NEW}-acme.1` },
        undefined,
        passWith(old),
      ),
    ).toContain('still runs v1.33.3-rke2r1')
  })

  test('is away when a pod is missing', () => {
    expect(
      componentDown(upgraded, createReconcile(aWorld({ nodes: [upgraded], staticPods: [] }))),
    ).toBe('pod etcd-s1 is missing')
  })

  test('may share the etcd image with the release before: the new kubelet changes the revision all the same', () => {
    expect(
      componentNotRecovered(
        upgraded,
        before,
        passWith(upgraded, { etcd: { revision: 'hash-1 later' } }),
      ),
    ).toBeUndefined()
  })
})

test('a server whose state before the upgrade is unknown is judged by the release of its API server', () => {
  const old = staticPodsOf(aServer('s1'))[1]?.image ?? ''
  expect(componentNotRecovered(upgraded, undefined, passWith(upgraded))).toBeUndefined()
  expect(
    componentNotRecovered(upgraded, undefined, passWith(upgraded, { etcd: { image: old } })),
  ).toBeUndefined()
  expect(
    componentNotRecovered(
      upgraded,
      undefined,
      passWith(upgraded, { 'kube-apiserver': { image: old } }),
    ),
  ).toContain('still runs v1.33.3-rke2r1')
  expect(
    componentNotRecovered(
      upgraded,
      undefined,
      passWith(upgraded, { 'kube-apiserver': { image: 'kube:pinned' } }),
    ),
  ).toBeUndefined()
})

test('an API server whose image is pinned to a release is compared with the pod before the upgrade', () => {
  const pinned = { image: 'registry.example.com/kube:v1.33.1-rke2r1' }
  const pass = passWith(old, { 'kube-apiserver': pinned })
  const known = serverBeforeUpgrade(old, pass)
  // A Job that does not upgrade Kubernetes leaves the pod as it is.
  expect(componentNotRecovered(old, known, pass)).toBeUndefined()
  expect(
    componentNotRecovered(upgraded, known, passWith(upgraded, { 'kube-apiserver': pinned })),
  ).toBeUndefined()
  expect(
    componentNotRecovered(
      upgraded,
      known,
      passWith(upgraded, { 'kube-apiserver': { ...pinned, revision: `of ${OLD}` } }),
    ),
  ).toBe('pod kube-apiserver-s1 has not been restarted by the new kubelet yet')
})

test('a machine that has booted since has new pods, although its version is the same', () => {
  const booted = aServer('s1', { bootID: 'boot-2' })
  expect(componentNotRecovered(booted, before, passWith(booted))).toBe(
    'pod etcd-s1 has not been restarted by the new kubelet yet',
  )
  expect(
    componentNotRecovered(booted, before, passWith(booted, { etcd: { revision: 'new' } })),
  ).toBeUndefined()
})

test('K3s has no such pods, and each server only those of its roles', () => {
  const k3s = aServer('s1', { kubeletVersion: 'v1.33.4+k3s1' })
  expect(
    componentNotRecovered(
      k3s,
      undefined,
      createReconcile(aWorld({ nodes: [k3s], staticPods: [] })),
    ),
  ).toBeUndefined()
  const etcdOnly = aServer('s1', { controlPlane: false })
  expect(
    componentDown(etcdOnly, createReconcile(aWorld({ nodes: [etcdOnly], staticPods: [] }))),
  ).toBe('pod etcd-s1 is missing')
  const apiOnly = aServer('s1', { etcd: false })
  expect(componentDown(apiOnly, passWith(apiOnly))).toBeUndefined()
  expect(
    componentDown(
      apiOnly,
      passWith(apiOnly, {
        'kube-apiserver': { ready: false, waiting: { reason: 'Creating', message: '' } },
      }),
    ),
  ).toBe('pod kube-apiserver-s1 is not Ready: Creating')
  const agent = aServer('s1', { controlPlane: false, etcd: false })
  expect(
    componentDown(agent, createReconcile(aWorld({ nodes: [agent], staticPods: [] }))),
  ).toBeUndefined()
})

/** One build of Drover replaces another in the middle of rollouts. Each runs as a process, with its own CRDs and permissions. */
import { join } from 'node:path'
import { afterEach, beforeAll, describe, expect } from '@jest/globals'
import type { Program } from '../../src/sandbox/machines/model.ts'
import { buildRelease } from '../compatibility/build-release.ts'
import { exceptInPullPods } from '../compatibility/pull-pods.ts'
import { recordedReleases } from '../compatibility/recordings.ts'
import { type Cluster, type Controller, NAMESPACE, NEW, startCluster } from './cluster.ts'
import { freeDrain, hangInDrain, hangInUpgrade } from './hang.ts'
import { leftovers } from './leftovers.ts'
import { testNeeding } from './needs.ts'
import { root } from './root.ts'
import { createScenario, type Gate, type Scenario } from './scenario.ts'

const test = testNeeding('api-server')

const BUILD_MS = 20 * 60_000
const HANDOVER_MS = 10 * 60_000

let cluster: Cluster | undefined

afterEach(async () => {
  await cluster?.stop()
  cluster = undefined
})

describe.each(recordedReleases())('release $commit', ({ commit }) => {
  let release = ''
  beforeAll(async () => {
    release = await buildRelease(commit)
  }, BUILD_MS)

  test('is stopped, and the current build finishes its rollouts', () => handOver(release, root, 'stop'), HANDOVER_MS)
  test('is killed, and the current build finishes its rollouts', () => handOver(release, root, 'kill'), HANDOVER_MS)
  test('finishes the rollouts of the current build after a rollback', () => handOver(root, release, 'stop'), HANDOVER_MS)
})

/** One Plan is draining a node, and another is upgrading one, when the build in `from` ends and the build in `to` starts. */
async function handOver(from: string, to: string, end: 'stop' | 'kill'): Promise<void> {
  const started = await startCluster({ empty: true, agents: 0 })
  cluster = started
  const first = await install(started, from)
  const [draining, upgrading] = await Promise.all([createScenario(started, 'draining', 2), createScenario(started, 'upgrading', 2)])
  const [drainImage, upgradeImage] = [gatedImage(draining), gatedImage(upgrading)]
  drainImage.open()
  const [drained, upgraded] = await Promise.all([
    hangInDrain(draining, { upgrade: { image: drainImage.image } }),
    hangInUpgrade(upgrading, upgradeImage),
  ])

  await first[end]()
  const second = await install(started, to)
  await started.until('the second controller leads', async () => second.output().includes('"leading"'))
  expect([await draining.cordoned(drained), await upgrading.cordoned(upgraded)]).toEqual([true, true])
  await freeDrain(draining)
  upgradeImage.open()

  await Promise.all([draining.done(), upgrading.done()])
  expect([drainImage.entered.toSorted(), upgradeImage.entered.toSorted()]).toEqual([draining.nodes, upgrading.nodes])
  for (const s of [draining, upgrading]) {
    for (const node of s.nodes) {
      const state = { node, replaced: s.replaced(node), cordoned: await s.cordoned(node) }
      expect(state).toEqual({ node, replaced: [NEW], cordoned: false })
    }
  }
  await started.until('nothing is left behind', async () => (await leftovers(started.api)).length === 0)
  expect(second.output()).not.toContain('permissions are missing')
}

/** Applies a build's manifests, as an operator would, and starts its controller as a process instead of the Deployment's pods. */
async function install(into: Cluster, folder: string): Promise<Controller> {
  await into.kubectl('apply', '-k', join(folder, 'manifests'))
  await into.kubectl('--namespace', NAMESPACE, 'scale', 'deployment/drover', '--replicas=0')
  await into.kubectl('wait', '--for=condition=Established', 'crd/plans.upgrade.cattle.io', 'crd/rolloutpolicies.drover.io')
  return into.controller({ folder })
}

/** An upgrade image that lists each machine on which it starts, and waits there until it is opened. */
function gatedImage(s: Scenario): Gate {
  const gate = s.gate()
  const { programs } = s.cluster.machines.fleet
  programs.set(gate.image, exceptInPullPods(programs.get(gate.image) as Program))
  return gate
}

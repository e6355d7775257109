/**
 * One build of Drover replaces another in the middle of rollouts. Each runs as a process, with its
 * own CRDs and permissions.
 */
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import type { ImageProgram } from '../../../src/sandbox/machines/model.ts'
import { buildRelease } from '../../compatibility/build-release.ts'
import { exceptInPullPods } from '../../compatibility/pull-pods.ts'
import { recordedReleases } from '../../compatibility/recordings.ts'
import { type Cluster, type Controller, LEASE, NAMESPACE, NEW, startCluster } from './cluster.ts'
import { freeDrain, hangInDrain, hangInUpgrade } from './hang.ts'
import { leftovers } from './leftovers.ts'
import { lacking } from './needs.ts'
import { root } from '../../support/root.ts'
import { createScenario, type Gate, type Scenario } from './scenario.ts'

/** Includes the first build of a release. */
const HANDOVER_MS = 20 * 60_000

// Each handover has its own control plane and mostly waits, so several run at the same time.
const handover = lacking('handovers between releases', ['api-server']) ? test.skip : test.concurrent

describe.each(recordedReleases())('release $commit', ({ commit }) => {
  let built: Promise<string> | undefined
  const release = (): Promise<string> => (built ??= buildRelease(commit))

  handover(
    'is stopped, and the current build finishes its rollouts',
    async () => inNewCluster(await release(), root, 'stop'),
    HANDOVER_MS,
  )
  handover(
    'is killed, and the current build finishes its rollouts',
    async () => inNewCluster(await release(), root, 'kill'),
    HANDOVER_MS,
  )
  handover(
    'finishes the current rollouts after a rollback',
    async () => inNewCluster(root, await release(), 'stop'),
    HANDOVER_MS,
  )
})

async function inNewCluster(from: string, to: string, end: 'stop' | 'kill'): Promise<void> {
  const cluster = await startCluster({ empty: true, agents: 0 })
  try {
    await handOver(cluster, from, to, end)
  } finally {
    await cluster.stop()
  }
}

/**
 * One Plan is draining a node, and another is upgrading one, when the build in `from` ends and the
 * build in `to` starts.
 */
async function handOver(
  cluster: Cluster,
  from: string,
  to: string,
  end: 'stop' | 'kill',
): Promise<void> {
  const first = await install(cluster, from)
  const [draining, upgrading] = await Promise.all([
    createScenario(cluster, 'draining', 2),
    createScenario(cluster, 'upgrading', 2),
  ])
  const [drainImage, upgradeImage] = [gatedImage(draining), gatedImage(upgrading)]
  drainImage.open()
  const [drained, upgraded] = await Promise.all([
    hangInDrain(draining, { upgrade: { image: drainImage.image } }),
    hangInUpgrade(upgrading, upgradeImage),
  ])

  await first[end]()
  // A killed controller cannot release its Lease. This saves waiting until it expires.
  if (end === 'kill') await cluster.api.mergePatch(LEASE, { spec: { holderIdentity: '' } })
  const second = await install(cluster, to)
  await cluster.until('the second controller leads', async () =>
    // Earlier releases log "leading".
    /"(?:started )?leading"/.test(second.output()),
  )
  expect([await draining.cordoned(drained), await upgrading.cordoned(upgraded)]).toEqual([
    true,
    true,
  ])
  await freeDrain(draining)
  upgradeImage.open()

  await Promise.all([draining.done(), upgrading.done()])
  expect([drainImage.entered.toSorted(), upgradeImage.entered.toSorted()]).toEqual([
    draining.nodes,
    upgrading.nodes,
  ])
  for (const s of [draining, upgrading]) {
    for (const node of s.nodes) {
      const state = { node, replaced: s.replaced(node), cordoned: await s.cordoned(node) }
      expect(state).toEqual({ node, replaced: [NEW], cordoned: false })
    }
  }
  await cluster.until(
    'nothing is left behind',
    async () => (await leftovers(cluster.api)).length === 0,
  )
  expect(second.output()).not.toContain('permissions are missing')
}

/**
 * Applies a build's manifests, as an operator would, and starts its controller as a process instead
 * of the Deployment's pods.
 */
async function install(cluster: Cluster, folder: string): Promise<Controller> {
  await cluster.kubectl('apply', '-k', join(folder, 'manifests'))
  await cluster.kubectl('--namespace', NAMESPACE, 'scale', 'deployment/drover', '--replicas=0')
  await cluster.kubectl(
    'wait',
    '--for=condition=Established',
    'crd/plans.upgrade.cattle.io',
    'crd/rolloutpolicies.drover.io',
  )
  return cluster.controller({ folder })
}

/**
 * An upgrade image that lists each machine on which it starts, and waits there until it is opened.
 */
function gatedImage(s: Scenario): Gate {
  const gate = s.gate()
  const { programs } = s.cluster.machines.fleet
  programs.set(gate.image, exceptInPullPods(programs.get(gate.image) as ImageProgram))
  return gate
}

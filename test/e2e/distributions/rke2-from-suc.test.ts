/**
 * Cluster: three servers, one agent.
 *
 * `drover install` leaves SUC running if its image is missing, and replaces it during a server's
 * upgrade. Without SUC in the folder of releases, an idle Deployment and SUC's first Jobs stand in
 * for it.
 */
import { expect, test } from '@jest/globals'
import type { Node, Pod } from '../../../src/kube/objects/types.ts'
import { installRealSuc, missingSucFiles } from './bench/suc.ts'
import { type RealCluster, withCluster } from './cluster.ts'
import { expectUpgraded, journalOf } from './expectations.ts'
import { untilNodesAre, writeDocumentedPlans } from './plans.ts'
import { NODE_IMAGE } from './prepared.ts'
import { findReleases } from './releases.ts'
import { installSucStandIn, startJobAsSuc } from './suc-stand-in.ts'
import { untilRolledOut } from './traffic/applications.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().rke2
const LIMIT_MS = 25 * 60_000
const SUC = 'deployment/system-upgrade-controller'
const IN_NAMESPACE = '--namespace=system-upgrade'
const isReal = missingSucFiles().length === 0

async function replaceSuc(cluster: RealCluster): Promise<void> {
  const replicasOfSuc = () =>
    cluster.kubectl('get', SUC, IN_NAMESPACE, '--output=jsonpath={.status.readyReplicas}')
  await (isReal ? installRealSuc(cluster) : installSucStandIn(cluster))
  await cluster.kubectl('set', 'env', SUC, IN_NAMESPACE, 'SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT=7')
  await untilRolledOut(cluster, 'system-upgrade', SUC)

  const failing = cluster.drover(
    'install',
    '--yes',
    '--timeout=30s',
    `--base-image=${NODE_IMAGE}-missing`,
  )
  await failing.exitsWith(1)
  expect(failing.output()).toContain('cannot pull the image')
  expect(await replicasOfSuc()).toBe('1')

  await writeDocumentedPlans(cluster, newest, { channel: undefined, version: newest.version })
  if (!isReal) {
    await startJobAsSuc(cluster, 'server-plan', 'server-2', newest)
    await startJobAsSuc(cluster, 'agent-plan', 'agent-4', newest)
  }
  const first = await until("SUC's Job has cordoned a server", async () => {
    const nodes = await cluster.list<Node>('nodes')
    return nodes.find(({ spec }) => spec?.unschedulable)?.metadata?.name ?? false
  })
  const others = cluster.machines.filter(({ name }) => name !== first)
  cluster.useServer(others[0]!)

  await cluster.drover('install', '--yes', `--base-image=${NODE_IMAGE}`).exitsWith(0)

  expect(await replicasOfSuc()).toBe('')
  const [pod] = await cluster.list<Pod>(
    'pods',
    IN_NAMESPACE,
    '--selector=app.kubernetes.io/name=drover',
  )
  expect(pod?.spec?.containers[0]?.env).toContainEqual({
    name: 'SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT',
    value: '7',
  })
  await untilNodesAre(cluster, 'done', 3)
  await untilNodesAre(cluster, 'done', 4)
  await expectUpgraded(cluster, newest)
  // Only Drover's payload writes a journal.
  expect(() => journalOf(cluster.machine(first))).toThrow('ENOENT')
  for (const machine of others) expect(journalOf(machine)).toMatchObject({ phase: 'done' })

  await cluster.drover('uninstall', '--delete', '--yes').exitsWith(0)
  await cluster.kubectl('scale', SUC, IN_NAMESPACE, '--replicas=1')
  await untilRolledOut(cluster, 'system-upgrade', SUC)
}

test(
  `drover install replaces ${isReal ? 'SUC' : 'a stand-in for SUC'} during a rollout, but not with a missing image`,
  () =>
    withCluster(
      {
        release: previousPatch,
        parts: ['founder', 'server', 'server', 'agent'],
        supervise: 'NotInstalled',
        limitMs: LIMIT_MS,
      },
      replaceSuc,
    ),
  LIMIT_MS,
)

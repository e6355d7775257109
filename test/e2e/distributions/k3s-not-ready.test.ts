/**
 * Cluster: one server with SQLite, one agent.
 *
 * The payload rolls back a release that leaves the agent without a network plugin. When that
 * happens only after the upgrade, `drover rollback` does.
 */
import { expect, test } from '@jest/globals'
import type { Node } from '../../../src/kube/objects/types.ts'
import { type RealCluster, withCluster } from './cluster.ts'
import { expectRunning, expectUpgraded, journalOf, SHOWN_ROLLED_BACK } from './expectations.ts'
import { runAtStart } from './faults.ts'
import type { RealMachine } from './machine.ts'
import { untilNodesAre, writeDocumentedPlans } from './plans.ts'
import { findReleases, type RealRelease } from './releases.ts'
import { until } from './until.ts'

const { previousPatch: good, newest: bad } = findReleases().k3s

/** The payload alone waits four minutes. */
const LIMIT_MS = 25 * 60_000

/**
 * containerd loads the first file in this folder, at its start and after each write. If that file
 * is invalid, it has no network plugin (`loadFromConfDir` in containerd/go-cni).
 */
const faultFile = ({ dataDir }: RealMachine): string =>
  `${dataDir}/agent/etc/cni/net.d/00-invalid.conflist`

const removeNetworkPluginIn = (machine: RealMachine, release: RealRelease): Promise<() => void> =>
  runAtStart(machine, release, {
    cause: `echo invalid >${faultFile(machine)}`,
    clear: `rm -f ${faultFile(machine)}`,
  })

async function stateOf(cluster: RealCluster, { name }: RealMachine) {
  const node = (await cluster.list<Node>('nodes')).find(({ metadata }) => metadata?.name === name)
  return {
    version: node?.status?.nodeInfo?.kubeletVersion,
    ready: node?.status?.conditions?.find(({ type }) => type === 'Ready')?.status,
    taints: (node?.spec?.taints ?? []).map(({ key, effect }) => `${key}:${effect}`),
  }
}

async function rollBackByPayload(cluster: RealCluster, agent: RealMachine): Promise<void> {
  const repair = await removeNetworkPluginIn(agent, bad)

  await writeDocumentedPlans(cluster, bad, { channel: undefined, version: bad.version })
  await untilNodesAre(cluster, 'failed', 1)

  const status = (await cluster.drover('status').finalOutput()).replaceAll(/\s+/g, ' ')
  expect(status).toMatch(SHOWN_ROLLED_BACK)
  expect(status).toMatch(/the node is not Ready/i)
  await expectRunning(cluster, agent, good)
  expect(await stateOf(cluster, agent)).toMatchObject({ version: good.version, ready: 'True' })
  repair()
}

async function rollBackByCommand(cluster: RealCluster, agent: RealMachine): Promise<void> {
  await removeNetworkPluginIn(agent, bad)
  await agent.on('sh', '-c', `echo invalid >${faultFile(agent)}`)
  await until('the agent is not Ready, and has both taints', async () =>
    expect(await stateOf(cluster, agent)).toEqual({
      version: bad.version,
      ready: 'False',
      taints: expect.arrayContaining([
        'node.kubernetes.io/not-ready:NoSchedule',
        'node.kubernetes.io/not-ready:NoExecute',
      ]),
    }),
  )

  const output = await cluster.drover('rollback', '--yes').exitsWith(0)

  expect(output.replaceAll(/\s+/g, ' ')).toContain(`their kubelets report: ${agent.name}.`)
  await expectUpgraded(cluster, good)
  expect(journalOf(agent)).toMatchObject({
    from: { version: bad.version },
    to: { version: good.version },
  })
}

test(
  'an agent without a network plugin is rolled back: by the payload, and later by the command',
  () =>
    withCluster(
      { release: good, parts: ['sqlite', 'agent'], supervise: 'Auto', limitMs: LIMIT_MS },
      async (cluster) => {
        const agent = cluster.machine('agent-2')
        await rollBackByPayload(cluster, agent)

        await cluster.drover('retry', 'agent-plan', '--yes').exitsWith(0)
        await untilNodesAre(cluster, 'done', 2)
        await expectUpgraded(cluster, bad)

        await rollBackByCommand(cluster, agent)
      },
    ),
  LIMIT_MS,
)

/**
 * Whole rollouts with the real kubectl: `drover sandbox` is the cluster, and the built controller
 * uses its kubeconfig. The Plans are those of the documentation and those that Rancher writes.
 */
import { createHash } from 'node:crypto'
import { describe, expect, test } from '@jest/globals'
import { sandbox, start, stop, until } from './programs.ts'

const FROM = 'v1.33.3+rke2r1'
const TARGET = 'v1.33.4+rke2r1'
const ROLLOUT_S = 120

interface Node {
  readonly metadata: {
    readonly name: string
    readonly labels: Record<string, string>
    readonly annotations?: Record<string, string>
  }
  readonly spec: { readonly unschedulable?: boolean }
  readonly status: { readonly nodeInfo: { readonly kubeletVersion: string } }
}

interface Plan {
  readonly metadata: { readonly name: string }
  readonly status: { readonly latestHash: string; readonly applying?: readonly string[] }
}

/** Starts a cluster and the controller for Plans of `namespace`, and returns kubectl for them. */
async function cluster(namespace: string) {
  const { kubeconfig, kubectl } = await sandbox(
    '--servers',
    '3',
    '--agents',
    '2',
    '--version',
    FROM,
  )
  const controller = start([], {
    KUBECONFIG: kubeconfig,
    SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: namespace,
    DROVER_METRICS_ADDRESS: '',
    // All other settings are the defaults. With --fast, machines restart within a second.
    DROVER_VERIFY_MIN_READY: '1s',
  })
  const installed = () =>
    kubectl('get', 'crd', 'plans.upgrade.cattle.io').then(
      () => true,
      () => false,
    )
  await until('the CRD', installed, controller)
  await kubectl(
    'wait',
    'crd/plans.upgrade.cattle.io',
    '--for=condition=Established',
    '--timeout=20s',
  )
  return { kubectl, controller }
}

/**
 * SUC's hash of a Plan without Secrets or a digest, computed independently of the code under test.
 */
function expectedHash(version: string, serviceAccount: string): string {
  return createHash('sha224')
    .update(version.replaceAll('+', '-'))
    .update(serviceAccount)
    .digest('hex')
}

const PAIRS = [
  {
    what: "the documentation's pair",
    file: 'examples/rke2/by-version.yaml',
    namespace: 'system-upgrade',
    account: 'system-upgrade',
    server: 'server-plan',
    agent: 'agent-plan',
  },
  {
    what: "Rancher's pair",
    file: 'examples/rancher/rke2-imported.yaml',
    namespace: 'cattle-system',
    account: 'system-upgrade-controller',
    server: 'rke2-master-plan',
    agent: 'rke2-worker-plan',
  },
] as const

describe('applied with kubectl', () => {
  test.each(PAIRS)(
    '$what upgrades every node',
    async ({ file, namespace, account, server, agent }) => {
      const { kubectl, controller } = await cluster(namespace)
      // Rancher labels the nodes that it wants upgraded.
      if (namespace === 'cattle-system')
        await kubectl('label', 'nodes', '--all', 'upgrade.cattle.io/kubernetes-upgrade=true')

      await kubectl('apply', '-f', file)
      const plans = [`plan/${server}`, `plan/${agent}`]
      await kubectl(
        '-n',
        namespace,
        'wait',
        ...plans,
        '--for=condition=Complete',
        `--timeout=${ROLLOUT_S}s`,
      ).catch(async (error: Error) => {
        throw new Error(
          `${error.message}\n${await kubectl('-n', namespace, 'get', 'plans', '-o', 'yaml')}\n${controller.output().slice(-4000)}`,
        )
      })

      const nodes = (JSON.parse(await kubectl('get', 'nodes', '-o', 'json')) as { items: Node[] })
        .items
      const hash = expectedHash(TARGET, account)
      expect(nodes).toHaveLength(5)
      for (const { metadata, spec, status } of nodes) {
        const isServer = metadata.labels['node-role.kubernetes.io/control-plane'] === 'true'
        expect({ name: metadata.name, version: status.nodeInfo.kubeletVersion }).toEqual({
          name: metadata.name,
          version: TARGET,
        })
        expect(spec.unschedulable).toBeUndefined()
        expect(metadata.labels[`plan.upgrade.cattle.io/${isServer ? server : agent}`]).toBe(hash)
        expect(
          metadata.labels[`plan.upgrade.cattle.io/${isServer ? agent : server}`],
        ).toBeUndefined()
        // Labels and annotations of the upgrade in progress are gone.
        expect(metadata.labels['drover.io/in-flight']).toBeUndefined()
        expect(metadata.annotations?.['drover.io/node-upgrade']).toBeUndefined()
      }
      for (const plan of (
        JSON.parse(await kubectl('-n', namespace, 'get', 'plans', '-o', 'json')) as {
          items: Plan[]
        }
      ).items) {
        expect(plan.status.latestHash).toBe(hash)
        expect(plan.status.applying ?? []).toEqual([])
      }
      // The conditions that other tools wait for agree.
      await kubectl('-n', namespace, 'wait', ...plans, '--for=condition=Ready', '--timeout=10s')
      expect(await stop(controller)).toBe(0)
    },
    (ROLLOUT_S + 90) * 1000,
  )
})

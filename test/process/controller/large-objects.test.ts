/**
 * A tenant who may edit one namespace fills it with objects as large as the API server accepts. The
 * controller runs as in its image, with the memory that `manifests/` allow it.
 */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parse } from 'yaml'
import { type ControllerProcess, startController } from '../../../bench/controller-process.ts'
import { type Shipped, shipped } from '../../../bench/shipped.ts'
import { amountOf } from '../../../src/kube/objects/quantity.ts'
import type { Deployment } from '../../../src/kube/objects/types.ts'
import { createSandbox, type Sandbox } from '../../../src/sandbox/cluster.ts'
import { listen } from '../../../src/sandbox/listen.ts'
import { apply, standardCluster } from '../../../src/sandbox/standard-cluster.ts'
import { agentPlan, CONTROLLER, NEW, OLD } from '../../support/controller/harness.ts'
import { rolloutPolicy } from '../../support/policy.ts'

const MB = 1_000_000
const ROLLOUT_MS = 180_000

/** The memory limit of the controller's container. */
function limitMB(): number {
  const { spec } = parse(readFileSync('manifests/deployment.yaml', 'utf8')) as Deployment
  return (
    (amountOf(String(spec?.template.spec?.containers[0]?.resources?.limits?.['memory'])) ?? 0) / MB
  )
}

let folder: string
let bundle: Shipped
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'drover-large-'))
  bundle = shipped(process.cwd(), folder)
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/**
 * Fills the namespace `tenant`, which has a pod on each of two agents, upgrades all agents, and
 * returns the controller's peak memory.
 */
async function peakOfRollout(fill: (sandbox: Sandbox) => Promise<void>): Promise<number> {
  const sandbox = createSandbox({ clock: 'real' })
  const listener = await listen(sandbox.server)
  let controller: ControllerProcess | undefined
  try {
    await standardCluster(sandbox, {
      servers: 1,
      agents: 2,
      machine: (spec) => ({
        ...spec,
        pullMs: 300,
        restartMs: [200, 800],
        version: spec.role === 'server' ? NEW : OLD,
      }),
    })
    await apply(sandbox, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'tenant' } })
    await fill(sandbox)
    controller = startController({
      ...bundle,
      url: listener.url,
      user: CONTROLLER,
      folder,
      env: { ...bundle.env, DROVER_VERIFY_MIN_READY: '1s', DROVER_LEASE_RETRY: '2s' },
    })
    const crds = ['plans.upgrade.cattle.io', 'rolloutpolicies.drover.io']
    await until(sandbox, 'the CRDs', () =>
      crds.every((name) => sandbox.server.peek('customresourcedefinitions', name) !== undefined),
    )
    await sandbox.clock.sleep(1_000)
    await apply(sandbox, gates)
    await apply(sandbox, agentPlan({ prepare: undefined, concurrency: 2 }))
    const upgraded = (): boolean =>
      ['agent-1', 'agent-2'].every((name) => {
        const node = sandbox.server.peek('nodes', name) as unknown as {
          spec: { unschedulable?: boolean }
          status: { nodeInfo: { kubeletVersion: string } }
        }
        return node.status.nodeInfo.kubeletVersion === NEW && node.spec.unschedulable !== true
      })
    await until(sandbox, 'the end of the rollout', () => controller!.peakMB() > 0 && upgraded())
    return controller.peakMB()
  } finally {
    await controller?.stop()
    await listener.close()
    await sandbox.stop()
  }
}

async function until(sandbox: Sandbox, what: string, holds: () => boolean): Promise<void> {
  for (const began = sandbox.clock.mono(); !holds(); await sandbox.clock.sleep(100))
    if (sandbox.clock.mono() - began > ROLLOUT_MS)
      throw new Error(
        `${what} did not come: ${JSON.stringify(sandbox.server.peekAll('plans.upgrade.cattle.io').map(({ status }) => status))}`,
      )
}

/** Annotations are limited to 256 KB, but not the values of a variable or of a selector. */
const LARGE = 'x'.repeat(MB)
const MANY_VALUES = Array.from({ length: 16_000 }, (_, i) => `${i}`.padStart(60, 'x'))

/** A pod of the tenant. Who may create pods may name the node. */
const pod = (name: string, node: string, value = '') => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'tenant', labels: { app: 'web' } },
  spec: {
    nodeName: node,
    terminationGracePeriodSeconds: 1,
    containers: [
      { name: 'main', image: 'registry.example.com/web:1', env: [{ name: 'TEXT', value }] },
    ],
  },
})

const largeBudget = (name: string) => ({
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name, namespace: 'tenant' },
  spec: {
    maxUnavailable: 1,
    selector: { matchExpressions: [{ key: 'app', operator: 'In', values: MANY_VALUES }] },
  },
})

/** As many gates as are evaluated at the same time, all about the tenant's pods. */
const gates = rolloutPolicy(
  {
    planSelector: {},
    gates: ['a', 'b', 'c', 'd'].map((name) => ({
      name,
      at: ['PlanStart'],
      podsAbsent: {
        namespace: 'tenant',
        selector: { matchExpressions: [{ key: 'app', operator: 'NotIn', values: [name] }] },
      },
      timeout: '1s',
      onTimeout: 'Continue',
    })),
  },
  'gates',
)

test(
  'a tenant with 100 MB of PodDisruptionBudgets, and pods on the nodes, does not stop a drain or exceed the memory of the controller',
  async () => {
    const peak = await peakOfRollout(async (sandbox) => {
      for (const node of ['agent-1', 'agent-2']) await apply(sandbox, pod(`web-${node}`, node))
      for (let i = 0; i < 100; i++) await apply(sandbox, largeBudget(`large-${i}`))
    })
    expect(peak).toBeLessThan(limitMB())
  },
  2 * ROLLOUT_MS,
)

test(
  'a tenant with 100 MB of pods on one node does not stop its drain or exceed the memory of the controller',
  async () => {
    const peak = await peakOfRollout(async (sandbox) => {
      for (let i = 0; i < 100; i++) await apply(sandbox, pod(`large-${i}`, 'agent-1', LARGE))
    })
    expect(peak).toBeLessThan(limitMB())
  },
  2 * ROLLOUT_MS,
)

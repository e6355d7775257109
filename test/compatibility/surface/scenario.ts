/**
 * A sandbox with two Plans that come to rest: `patch` waits for approval after its first node, and
 * `broken` fails on its only node.
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { createSandbox, type Sandbox } from '../../../src/sandbox/cluster.ts'
import { listen } from '../../../src/sandbox/listen.ts'
import { apply, type ApplyObject, standardCluster } from '../../../src/sandbox/standard-cluster.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { readCrds } from './schemas.ts'

export const NAMESPACE = 'system-upgrade'

export interface PlanStatus {
  readonly latestHash?: string
  readonly conditions?: readonly {
    readonly type: string
    readonly status: string
    readonly reason?: string
  }[]
}

export interface Scenario {
  /** The bodies that the webhook has received. */
  readonly notifications: readonly { readonly event: string }[]
  status(plan: 'patch' | 'broken'): PlanStatus
  /** Lets `patch` continue. */
  approve(): Promise<void>
  stop(): Promise<void>
}

export async function startScenario(release: string, kubeconfigPath: string): Promise<Scenario> {
  const notifications: { event: string }[] = []
  const webhook = createServer((request, response) => {
    json(request).then(
      (body) => {
        notifications.push(body as { event: string })
        response.end()
      },
      () => response.destroy(),
    )
  }).listen(0, '127.0.0.1')
  await once(webhook, 'listening')
  const sandbox = createSandbox({ clock: 'real', heartbeatMs: 1000 })
  const api = await listen(sandbox.server, { kubeconfigPath })
  const stop = async (): Promise<void> => {
    webhook.close().closeAllConnections()
    await api.close()
    await sandbox.stop()
  }
  const status = (name: string): PlanStatus =>
    (
      sandbox.server.peek('plans.upgrade.cattle.io', name, NAMESPACE) as
        | { status?: PlanStatus }
        | undefined
    )?.status ?? {}
  try {
    await standardCluster(sandbox, {
      servers: 1,
      agents: 3,
      machine: (spec) => ({ ...spec, pullMs: 10 }),
    })
    const url = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}/`
    for (const object of [...readCrds(release), ...objects(url)]) await apply(sandbox, object)
  } catch (error) {
    await stop()
    throw error
  }
  return {
    notifications,
    status,
    approve: () => approve(sandbox, status('patch').latestHash ?? ''),
    stop,
  }
}

type WithSpec = ApplyObject & { readonly spec: object }

function objects(webhook: string): WithSpec[] {
  const waves = [{ name: 'canary', size: 1, approval: 'Manual' }]
  return [
    policy('patch', { waves, notify: [{ url: webhook }] }),
    policy('broken', { notify: [{ url: webhook, events: ['NodeFailed'] }] }),
    plan('patch', ['agent-1', 'agent-2'], 'exit 0'),
    plan('broken', ['agent-3'], 'echo disk full; exit 1'),
  ]
}

const policy = (name: string, spec: object): WithSpec =>
  rolloutPolicy({ planNames: [name], ...spec }, name)

const plan = (name: string, nodes: readonly string[], script: string): WithSpec => ({
  apiVersion: 'upgrade.cattle.io/v1',
  kind: 'Plan',
  metadata: { name, namespace: NAMESPACE },
  spec: {
    concurrency: 1,
    version: '1.37',
    serviceAccountName: 'system-upgrade',
    nodeSelector: {
      matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: nodes }],
    },
    upgrade: { image: 'busybox', command: ['sh', '-c', script] },
  },
})

/** Sets the annotation directly, because not every release has `drover approve`. */
async function approve(sandbox: Sandbox, hash: string): Promise<void> {
  const { status } = await sandbox.as('admin').send(
    {
      method: 'PATCH',
      path: `/apis/upgrade.cattle.io/v1/namespaces/${NAMESPACE}/plans/patch`,
      contentType: 'application/merge-patch+json',
      body: { metadata: { annotations: { 'drover.io/approve': `${hash.slice(0, 8)}/canary` } } },
    },
    new AbortController().signal,
  )
  if (status !== 200) throw new Error(`approving Plan patch failed with status ${status}`)
}

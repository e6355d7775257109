/**
 * What the account of the upgrade pods may still do after a migration from SUC, with the commands
 * of docs/suc-and-rancher.md.
 */
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, expect } from '@jest/globals'
import type { Json } from '../../../src/base/json.ts'
import type { Request } from '../../../src/base/process.ts'
import { agentPlan, type Cluster, JOBS, NAMESPACE, NEW, PLANS, startCluster } from './cluster.ts'
import { testNeeding } from './needs.ts'
import { root } from '../../support/root.ts'

const test = testNeeding('all-nodes')
const ACCOUNT = `system:serviceaccount:${NAMESPACE}:system-upgrade`
const API = 'rbac.authorization.k8s.io'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster({ agents: 2 })
  await cluster.apply(
    agentPlan({ nodeSelector: { matchLabels: { none: 'none' } } }, { name: 'server-plan' }),
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'script', namespace: NAMESPACE },
    },
  )
}, 180_000)

afterAll(() => cluster?.stop(), 60_000)

/**
 * The commands in the section "Remove SUC's permissions", without those that are piped to other
 * programs.
 */
const commands: readonly (readonly string[])[] = (
  readFileSync(`${root}docs/suc-and-rancher.md`, 'utf8').split(
    "\n## Remove SUC's permissions\n",
  )[1] ?? ''
)
  .split('\n## ')[0]!
  .split('\n')
  .filter((line) => line.startsWith('kubectl ') && !line.includes('|'))
  .map((line) => line.split(' ').slice(1))

const rule = (group: string, resources: string, verbs: string) => ({
  apiGroups: [group],
  resources: resources.split(' '),
  verbs: verbs.split(' '),
})

/** A role and its binding to the account. Without rules: the binding of `cluster-admin`. */
function bound(
  name: string,
  role: string,
  namespace: string | undefined,
  rules: readonly object[],
): readonly object[] {
  const kind = namespace === undefined ? 'ClusterRole' : 'Role'
  const within = namespace === undefined ? {} : { namespace }
  const binding = {
    apiVersion: `${API}/v1`,
    kind: `${kind}Binding`,
    metadata: { name, ...within },
    roleRef: { apiGroup: API, kind, name: role },
    subjects: [{ kind: 'ServiceAccount', name: 'system-upgrade', namespace: NAMESPACE }],
  }
  return rules.length === 0
    ? [binding]
    : [{ apiVersion: `${API}/v1`, kind, metadata: { name: role, ...within }, rules }, binding]
}

/** What SUC's manifests grant this account that matters here. */
const RECENT = [
  ...bound('system-upgrade', 'system-upgrade-controller', undefined, [
    rule('', 'namespaces nodes', 'get list watch'),
    rule('upgrade.cattle.io', 'plans plans/status', 'get list watch create patch update delete'),
  ]),
  ...bound('system-upgrade', 'system-upgrade-controller', NAMESPACE, [
    rule('batch', 'jobs', 'create delete patch update get list watch'),
    rule('', 'secrets', 'get list watch'),
  ]),
  ...bound('system-upgrade-drainer', 'system-upgrade-controller-drainer', undefined, [
    rule('', 'pods', 'get list delete'),
    rule('', 'pods/eviction', 'create'),
    rule('', 'nodes', 'get patch'),
  ]),
]

const POWERS: Readonly<Record<string, Request>> = {
  'create Jobs': { method: 'POST', path: JOBS, query: { dryRun: 'All' }, body: {} },
  'create pods': {
    method: 'POST',
    path: `/api/v1/namespaces/${NAMESPACE}/pods`,
    query: { dryRun: 'All' },
    body: {},
  },
  'read Secrets': { method: 'GET', path: `/api/v1/namespaces/${NAMESPACE}/secrets/script` },
  'write Plans': {
    method: 'PATCH',
    path: `${PLANS}/server-plan`,
    body: {} as Json,
    contentType: 'application/merge-patch+json',
  },
  'write Nodes': {
    method: 'PATCH',
    path: '/api/v1/nodes/agent-1',
    body: {} as Json,
    contentType: 'application/merge-patch+json',
  },
}

/** The powers that the account has. A request that is invalid was permitted. */
async function powers(): Promise<readonly string[]> {
  const signal = new AbortController().signal
  const found: string[] = []
  for (const [name, request] of Object.entries(POWERS))
    if ((await cluster.plane.as(ACCOUNT).send(request, signal)).status !== 403) found.push(name)
  return found
}

for (const [release, objects, before] of [
  ['SUC', RECENT, ['create Jobs', 'read Secrets', 'write Plans', 'write Nodes']],
  [
    'SUC up to v0.13.2',
    bound('system-upgrade', 'cluster-admin', undefined, []),
    Object.keys(POWERS),
  ],
] as const)
  test(`after the commands of the page, nothing is left of what ${release} granted the upgrade pods`, async () => {
    await cluster.apply(...objects)
    await cluster.until(
      'the bindings hold',
      async () => JSON.stringify(await powers()) === JSON.stringify(before),
    )

    const outputs: string[] = []
    for (const command of commands) outputs.push(await cluster.kubectl(...command))

    await cluster.until('the bindings are gone', async () => (await powers()).length === 0, 30)
    // The last command lists what the account may do.
    const lines = (await cluster.kubectl(...(commands.at(-1) ?? [])))
      .split('\n')
      .filter((line) => !/selfsubject|^ +\[|^Resources/.test(line))
    expect(
      lines.map((line) => line.split(/ +/).join(' ').trim()).filter((line) => line !== ''),
    ).toEqual(['plans.upgrade.cattle.io [] [] [get]', 'nodes [] [] [list]'])
    expect(outputs[0]).toContain('"system-upgrade" deleted')
  }, 120_000)

test("Drover's upgrade Jobs work with what is left", async () => {
  await cluster.controller()
  await cluster.apply(
    agentPlan({ prepare: { image: 'rancher/rke2-upgrade', args: ['prepare', 'server-plan'] } }),
  )
  await cluster.until(
    'the Plan is complete',
    async () => (await cluster.condition('agents', 'Complete')).startsWith('True'),
    240,
  )
  for (const name of ['agent-1', 'agent-2'])
    expect((await cluster.node(name)).status?.nodeInfo?.kubeletVersion).toBe(NEW)
}, 300_000)

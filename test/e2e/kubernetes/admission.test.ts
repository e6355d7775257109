/**
 * The optional part `manifests/components/admission` on a real API server. The agents' kubelets
 * have only a node's rights there, under the Node authorizer and NodeRestriction.
 */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import type { Json } from '../../../src/base/json.ts'
import type { Request } from '../../../src/base/process.ts'
import { AGENTS } from '../../support/names.ts'
import { root } from '../../support/root.ts'
import { agentPlan, type Cluster, NAMESPACE, NEW, PLANS, startCluster } from './cluster.ts'
import { ADMIN } from './control-plane.ts'
import { lacking } from './needs.ts'
import { documentedRoles, granting } from './people.ts'
import { budget, deployment } from './workloads.ts'

const PART = 'manifests/components/admission'
/** A machine with a node's identity that has not registered yet. */
const NEWCOMER = 'agent-9'
const KUBELET = 'system:node:agent-1'
/** The users that all machines of an RKE2 or K3s cluster share. */
const RKE2 = 'system:rke2-controller'
const K3S = 'system:k3s-controller'
const OPERATOR = 'operator'
const MERGE = 'application/merge-patch+json'
const own = lacking('admission policies', ['api-server', 'all-nodes']) ? describe.skip : describe

let cluster: Cluster

interface Answer {
  readonly status: number
  readonly message: string
}

async function send(user: string, request: Request): Promise<Answer> {
  const { status, body } = await cluster.plane.as(user).send(request, new AbortController().signal)
  return { status, message: (body as { message?: string } | null)?.message ?? '' }
}

const patch = (user: string, path: string, body: Json): Promise<Answer> =>
  send(user, { method: 'PATCH', path, body, contentType: MERGE })
const denied = (policy: string, words = ''): object => ({
  status: expect.any(Number),
  message: expect.stringMatching(
    new RegExp(`ValidatingAdmissionPolicy '${policy}'.* denied request: .*${words}`),
  ),
})
const ALLOWED = { status: 200, message: '' }
const CREATED = { status: 201, message: '' }

/** Creates a Plan in a dry run, so that no rollout begins. */
const tryPlan = (spec: object, name = 'tried'): Promise<Answer> =>
  send(ADMIN, {
    method: 'POST',
    path: PLANS,
    query: { dryRun: 'All' },
    body: agentPlan(spec, { name }) as Json,
  })

beforeAll(async () => {
  if (own === describe.skip) return
  cluster = await startCluster({ nodes: [...AGENTS, NEWCOMER], users: [OPERATOR, RKE2, K3S] })
  await cluster.kubectl('apply', '-k', PART)
  // The API server applies new policies with a short delay.
  await cluster.until(
    'the policies are in force',
    async () => (await tryPlan({ upgrade: { image: 'busybox' } })).status !== 201,
  )
}, 180_000)

afterAll(() => cluster?.stop(), 60_000)

own('a machine', () => {
  const node = '/api/v1/nodes/agent-1'
  const annotation = (key: string, value: string | null) => ({
    metadata: { annotations: { [key]: value } },
  })
  const label = (key: string, value: string | null) => ({ metadata: { labels: { [key]: value } } })
  const record = annotation('drover.io/node-upgrade', '{"v":1}')
  const hostname = label('kubernetes.io/hostname', 'server-1')

  test.each([
    ["write Drover's record", node, record],
    ["write Drover's record with its status", `${node}/status`, record],
    ['hold itself', node, annotation('drover.io/hold', 'no upgrades')],
    ['answer a hook', node, annotation('drover.io/hook-request', 'x')],
    ['count as in flight', node, label('drover.io/in-flight', 'true')],
    ['take the hostname of a server', node, hostname],
    ['take the hostname of a server with its status', `${node}/status`, hostname],
  ])('may not %s', async (_what, path, body) => {
    expect(await patch(KUBELET, path, body)).toEqual(denied('drover-machines'))
  })

  test("may not remove what people and Drover have written, and people may write Drover's annotations", async () => {
    const held = annotation('drover.io/hold', 'by an administrator')
    expect(await patch(ADMIN, node, held)).toEqual(ALLOWED)
    expect(await patch(KUBELET, node, annotation('drover.io/hold', null))).toEqual(
      denied('drover-machines'),
    )
    expect(await patch(ADMIN, node, annotation('drover.io/hold', null))).toEqual(ALLOWED)
  })

  test('may write other annotations and labels, and take back the hostname label that belongs to its node', async () => {
    expect(await patch(KUBELET, node, annotation('example.com/mine', 'yes'))).toEqual(ALLOWED)
    expect(await patch(KUBELET, node, label('example.com/mine', 'yes'))).toEqual(ALLOWED)
    expect(await patch(ADMIN, node, label('kubernetes.io/hostname', 'other'))).toEqual(ALLOWED)
    expect(await patch(KUBELET, node, annotation('example.com/mine', null))).toEqual(ALLOWED)
    expect(await patch(KUBELET, node, label('kubernetes.io/hostname', 'agent-1'))).toEqual(ALLOWED)
  })

  test('registers with its own name, but not with a record or the hostname of another', async () => {
    const register = (metadata: object) =>
      send(`system:node:${NEWCOMER}`, {
        method: 'POST',
        path: '/api/v1/nodes',
        query: { dryRun: 'All' },
        body: { apiVersion: 'v1', kind: 'Node', metadata: { name: NEWCOMER, ...metadata } },
      })
    expect(await register(record.metadata)).toEqual(denied('drover-machines'))
    expect(await register(hostname.metadata)).toEqual(denied('drover-machines'))
    expect(await register({ labels: { 'kubernetes.io/hostname': NEWCOMER } })).toEqual(CREATED)
  })

  test("does not become a server through K3s's shared user, which may write only what flannel needs", async () => {
    const rules = [{ apiGroups: [''], resources: ['nodes/status'], verbs: ['patch'] }]
    const role = {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRole',
      metadata: { name: 'k3s-nodes' },
      rules,
    }
    await cluster.apply(...granting([role], K3S))
    const flannel = (value: string | null) =>
      patch(K3S, `${node}/status`, annotation('flannel.alpha.coreos.com/public-ip', value))
    await cluster.until('the role holds', async () => (await flannel('192.0.2.1')).status === 200)
    const args = (value: string | null) => annotation('k3s.io/node-args', value)
    expect(await patch(KUBELET, node, args('["agent"]'))).toEqual(ALLOWED)
    const owner = { apiVersion: 'v1', kind: 'Namespace', name: 'gone', uid: 'gone' }
    for (const change of [
      args('["server","--data-dir","/tmp"]'),
      args(null),
      annotation('k3s.io/internal-ip', '192.0.2.1'),
      { status: { addresses: [{ type: 'InternalIP', address: '192.0.2.1' }] } },
      { status: { nodeInfo: { kubeletVersion: 'v1.30.0+k3s1' } } },
      { metadata: { finalizers: ['example.com/keep'] } },
      { metadata: { ownerReferences: [owner] } },
      label('node-role.kubernetes.io/control-plane', 'true'),
      label('kubernetes.io/os', null),
      hostname,
      record,
    ])
      expect([change, await patch(K3S, `${node}/status`, change)]).toEqual([
        change,
        denied('drover-machines'),
      ])
    const asFlannel: Request = {
      method: 'PATCH',
      path: `${node}/status`,
      body: annotation('flannel.alpha.coreos.com/backend-type', 'vxlan'),
      contentType: 'application/strategic-merge-patch+json',
    }
    expect(await send(K3S, asFlannel)).toEqual(ALLOWED)
    expect(await flannel(null)).toEqual(ALLOWED)
    expect(await patch(KUBELET, node, args(null))).toEqual(ALLOWED)
  })

  test("gets no token of the controller through RKE2's shared user, only those that Windows nodes need", async () => {
    const rules = [{ apiGroups: [''], resources: ['serviceaccounts/token'], verbs: ['create'] }]
    const role = {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRole',
      metadata: { name: 'rke2-tokens' },
      rules,
    }
    const flannel = {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'flannel', namespace: 'kube-system' },
    }
    await cluster.apply(flannel, ...granting([role], RKE2))
    const token = (namespace: string, name: string) =>
      send(RKE2, {
        method: 'POST',
        path: `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`,
        body: { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: {} },
      })
    await cluster.until(
      'the role holds',
      async () => (await token('kube-system', 'flannel')).status === 201,
    )
    expect(await token(NAMESPACE, 'drover')).toEqual(denied('drover-machine-tokens'))
  })
})

own('a Plan', () => {
  const image = 'rancher/rke2-upgrade'
  const digest = `sha256:${'a'.repeat(64)}`

  test.each(
    readdirSync(`${root}examples`, { recursive: true, encoding: 'utf8' }).filter((name) =>
      /^(rke2|k3s|rancher)\/.*yaml$/.test(name),
    ),
  )('of examples/%s passes', async (file) => {
    const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'cattle-system' } }
    await cluster.apply(namespace)
    expect(await cluster.kubectl('apply', '--dry-run=server', '-f', `examples/${file}`)).toMatch(
      /created.*\n.*created/,
    )
  })

  test.each<[string, object]>([
    ['a digest', { upgrade: { image: `${image}@${digest}` } }],
    ['a tag and a digest', { upgrade: { image: `${image}:v1-rke2r1@${digest}` } }],
    [
      'upgrade and prepare as arguments',
      { upgrade: { image, args: ['upgrade'] }, prepare: { image, args: ['prepare'] } },
    ],
  ])('may have %s', async (_what, spec) => {
    expect(await tryPlan(spec)).toEqual(CREATED)
  })

  test.each<[string, object]>([
    ['another image', { upgrade: { image: 'busybox' } }],
    ['another image to prepare', { prepare: { image: 'busybox' } }],
    ['an image whose name begins like an allowed one', { upgrade: { image: `${image}-evil` } }],
    ['an image below an allowed name', { upgrade: { image: `${image}/evil` } }],
    [
      'an image of the same name in another registry',
      { upgrade: { image: `example.com/${image}` } },
    ],
    ['a command', { upgrade: { image, command: ['sh'] } }],
    ['a command to prepare', { prepare: { image, command: ['sh'] } }],
    ['arguments that the image would execute', { upgrade: { image, args: ['sh', '-c', 'id'] } }],
    [
      'options instead of the name of a Plan',
      { prepare: { image, args: ['prepare', '--server=https://example.com'] } },
    ],
    [
      'variables',
      { upgrade: { image, envs: [{ name: 'NODE_OPTIONS', value: '--import=/host/tmp/a.mjs' }] } },
    ],
    ['variables of a Secret', { upgrade: { image, envFrom: [{ secretRef: { name: 'a' } }] } }],
    [
      'volumes',
      { upgrade: { image, volumes: [{ name: 'a', source: '/tmp', destination: '/bin' }] } },
    ],
    ['Secrets over the programs of the image', { secrets: [{ name: 'a', path: '/bin' }] }],
    [
      'a channel that anyone on the way can change',
      { channel: 'http://releases.example.com/stable' },
    ],
    ["the controller's account", { serviceAccountName: 'drover' }],
    [
      'a label that makes a worker a server',
      { postCompleteLabels: { 'node-role.kubernetes.io/control-plane': 'true' } },
    ],
  ])('may not have %s', async (_what, spec) => {
    expect(await tryPlan(spec)).toEqual(denied('drover-plan-images'))
  })

  test('that patches the operating system is refused, and the message says how to make an exception', async () => {
    const file = `${PART}/plan-images.yaml`
    const apply = (name: string) =>
      cluster.kubectl('apply', '--dry-run=server', '-f', `examples/${name}.yaml`)
    for (const name of ['os-patch', 'reboot'])
      await expect(apply(name)).rejects.toThrow("add the Plan to the policy's exceptions")

    const text = readFileSync(`${root}${file}`, 'utf8')
    const [, exceptions] = /# Names of Plans that may .*(\[.*\])$/m.exec(text) ?? []
    const edited = join(cluster.plane.folder, 'plan-images.yaml')
    writeFileSync(edited, text.replace('metadata.name in []', `metadata.name in ${exceptions}`))
    await cluster.kubectl('apply', '-f', edited)
    rmSync(edited)
    await cluster.until('os-patch is an exception', () => apply('os-patch').then(() => true))
    expect(await apply('reboot')).toContain('reboot created')
    expect(await tryPlan({ upgrade: { image: 'busybox' } })).toEqual(denied('drover-plan-images'))
  }, 60_000)
})

own("Kubernetes' garbage collector", () => {
  test('may remove its finalizer from a Plan, although it may not create Plans', async () => {
    const collector = { name: 'generic-garbage-collector', namespace: 'kube-system' }
    const finalizers = ['foregroundDeletion']
    await cluster.apply(
      { apiVersion: 'v1', kind: 'ServiceAccount', metadata: collector },
      agentPlan(
        { nodeSelector: { matchLabels: { none: 'none' } } },
        { name: 'deleted', finalizers },
      ),
    )
    const user = `system:serviceaccount:${collector.namespace}:${collector.name}`
    expect(await patch(user, `${PLANS}/deleted`, { metadata: { finalizers: null } })).toEqual(
      ALLOWED,
    )
    await cluster.kubectl('--namespace', NAMESPACE, 'delete', 'plan', 'deleted')
  })
})

own('the record of rollouts', () => {
  test('is written by the controller and by authors of Plans, but not by drover-operator', async () => {
    await cluster.apply(
      ...granting(documentedRoles('drover-operator'), OPERATOR),
      agentPlan({ nodeSelector: { matchLabels: { none: 'none' } } }, { name: 'recorded' }),
    )
    const annotate = (user: string, key: string, value: string | null) =>
      patch(user, `${PLANS}/recorded`, { metadata: { annotations: { [key]: value } } })
    await cluster.until(
      'the role holds',
      async () => (await annotate(OPERATOR, 'drover.io/retry', '1')).status === 200,
    )
    const history = 'drover.io/history'
    const refused = denied('drover-operators', history)

    expect(await annotate(OPERATOR, history, 'added')).toEqual(refused)
    expect(await annotate(`system:serviceaccount:${NAMESPACE}:drover`, history, '{}')).toEqual(
      ALLOWED,
    )
    expect(await annotate(OPERATOR, history, 'changed')).toEqual(refused)
    expect(await annotate(OPERATOR, history, null)).toEqual(refused)
    expect(await annotate(OPERATOR, 'drover.io/rollback', `${NEW}>v1.30.0+rke2r1`)).toEqual(ALLOWED)
    expect(await annotate(OPERATOR, 'rollback.drover.io/allow-version', 'v1.30.0+rke2r1')).toEqual(
      denied('drover-operators', 'only the drover.io/ annotations'),
    )
    expect(await annotate(ADMIN, history, null)).toEqual(ALLOWED)
    await cluster.kubectl('--namespace', NAMESPACE, 'delete', 'plan', 'recorded')
  })
})

own('a rollout under the policies', () => {
  test('a person with drover-operator cannot change what a Plan runs, but pauses and releases it; then all agents are upgraded', async () => {
    await cluster.apply(
      ...granting(
        [...documentedRoles('drover-viewer'), ...documentedRoles('drover-operator')],
        OPERATOR,
      ),
    )
    // A drain that cannot end, so that there is something to pause.
    for (const name of AGENTS) await cluster.kubectl('label', 'node', name, 'scenario=drains')
    const within = (object: object): object => ({
      ...object,
      metadata: { ...(object as { metadata: object }).metadata, namespace: 'default' },
    })
    await cluster.apply(
      within(deployment('drains', 3, { graceSeconds: 1 })),
      within(budget('web', { maxUnavailable: 0 })),
    )
    await cluster.until('the pods run', async () => {
      const pods = await cluster.pods('default')
      return pods.length === 3 && pods.every(({ status }) => status?.phase === 'Running')
    })
    await cluster.controller({ env: { DROVER_STATUS_DELAY: '1s' } })
    await cluster.apply(agentPlan({ concurrency: 2, drain: {} }))
    await cluster.until('a node is being drained', async () =>
      ((await cluster.plan('agents')).status?.nodeStatuses ?? []).some(
        ({ phase }) => phase === 'Draining',
      ),
    )

    const plan = `${PLANS}/agents`
    const attack = { image: 'busybox', command: ['cat', '/host/etc/rancher/rke2/rke2.yaml'] }
    // Two policies refuse it, and the API server names either.
    expect(await patch(OPERATOR, plan, { spec: { upgrade: attack } })).toEqual(
      denied('drover-(?:operators|plan-images)'),
    )
    const refused = denied('drover-operators', 'you can change only the drover.io/ annotations')
    for (const body of [
      { spec: { version: 'v1.99.0+rke2r1' } },
      { metadata: { annotations: { 'upgrade.cattle.io/digest': 'spec.drain' } } },
      { metadata: { labels: { a: 'b' } } },
    ])
      expect([body, await patch(OPERATOR, plan, body)]).toEqual([body, refused])
    const loss = { metadata: { annotations: { 'drover.io/allow-crd-loss': 'v1.34.5+rke2r1' } } }
    expect(await patch(OPERATOR, plan, loss)).toEqual(
      denied('drover-operators', 'drover.io/allow-crd-loss'),
    )
    const images = (list: string | null) => ({
      metadata: { annotations: { 'drover.io/images': list } },
    })
    const ownList = images('v1.99.0+rke2r1\nexample.com/large:v1\n')
    expect(await patch(OPERATOR, plan, ownList)).toEqual(denied('drover-operators', 'images'))
    expect(await patch(ADMIN, plan, images('v1.99.0+rke2r1\nrancher/pause:v1\n'))).toEqual(ALLOWED)
    expect(await patch(OPERATOR, plan, ownList)).toEqual(denied('drover-operators', 'images'))
    // That overrides the check.
    expect(await patch(OPERATOR, plan, images(null))).toEqual(ALLOWED)

    const config = await cluster.plane.kubeconfig(OPERATOR, NAMESPACE)
    const annotate = (...annotations: readonly string[]) =>
      cluster.kubectl(
        '--kubeconfig',
        config,
        'annotate',
        '--overwrite',
        'plan',
        'agents',
        ...annotations,
      )
    await annotate('drover.io/paused=looking', 'drover.io/retry=1', 'drover.io/approve=12345678')
    await cluster.until('the Plan is paused', async () =>
      (await cluster.condition('agents', 'Ready')).includes('looking'),
    )
    await annotate('drover.io/paused-')

    await cluster.kubectl('--namespace', 'default', 'delete', 'pdb', 'web')
    await cluster.until(
      'the Plan is complete',
      async () => (await cluster.condition('agents', 'Complete')).startsWith('True'),
      240,
    )
    for (const name of AGENTS) {
      const { spec, status } = await cluster.node(name)
      expect([name, status?.nodeInfo?.kubeletVersion, spec?.unschedulable]).toEqual([
        name,
        NEW,
        undefined,
      ])
    }
  }, 480_000)
})

/** `drover install` beside SUC's Deployment. */
import { expect, test } from '@jest/globals'
import { createLeaderCheck } from '../../../../src/inspect/view/leader.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { settingsFor } from '../../../support/controller/harness.ts'
import { agents } from '../../../support/controller/story.ts'
import { PLANS } from '../../../support/names.ts'
import { MINUTE } from '../../../support/time.ts'
import { controllerDeployment, DEPLOYMENTS, emptyCluster, NS, SUC } from './kit.ts'

async function besideSuc(container?: object, pod?: object) {
  const cluster = await emptyCluster()
  await cluster.s.apply(controllerDeployment(SUC, NS, container, pod))
  await cluster.s.wait(MINUTE)
  const state = () => ({
    suc: cluster.deployment(SUC).spec?.replicas,
    hasLeader: cluster.peek('leases', SUC) !== undefined,
  })
  return { ...cluster, state }
}

test('with an image that cannot be pulled, SUC keeps working, also once the image is there', async () => {
  const { s, run, state, deployment } = await besideSuc()
  s.sandbox.images.missing.add('node:0')

  expect(await run('install --base-image node:0')).toMatch(/^error.*cannot pull.*keeps working/)
  s.sandbox.images.missing.clear()
  await s.wait(10 * MINUTE)
  expect([deployment().status?.readyReplicas, state()]).toEqual([2, { suc: 1, hasLeader: false }])

  expect(await run('install')).toMatch(/^ok/)
  expect(state()).toEqual({ suc: 0, hasLeader: true })
  expect(await run('uninstall --delete')).toContain(`scale deployment ${SUC} --replicas=1`)
})

test('a failed installation can be deleted while SUC holds the Lease', async () => {
  const { s, run, deployment, peek } = await besideSuc()
  s.sandbox.images.missing.add('node:0')
  await run('install --base-image node:0 --timeout 30s')
  const spec = { holderIdentity: `${SUC}-bcd-bcdfg_1` }
  await s.apply({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name: SUC, namespace: NS },
    spec,
  })

  expect(await run('uninstall --delete')).toMatch(/^ok/)
  expect([deployment(), peek('leases', SUC)?.['spec']]).toEqual([undefined, spec])
})

test("Drover waits for SUC's last pod, and then takes over without the command", async () => {
  const { s, run, state } = await besideSuc()
  // Its node is down, so nothing ends it.
  const [{ metadata }] = s.sandbox.server.peekAll('pods', NS) as [never]
  const { labels, ownerReferences } = metadata
  await s.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'stuck', namespace: NS, labels, ownerReferences, finalizers: ['test/stuck'] },
    spec: { nodeSelector: { no: 'node' }, containers: [{ name: 'c', image: 'c' }] },
  })

  expect(await run('install --timeout 1m')).toMatch(/^error.*pod stuck still runs/)
  expect(state()).toEqual({ suc: 0, hasLeader: false })

  await s.patch(`/api/v1/namespaces/${NS}/pods/stuck`, { metadata: { finalizers: null } })
  await s.wait(MINUTE)
  expect(state()).toEqual({ suc: 0, hasLeader: true })
})

test('a restart of the API server does not end the switch', async () => {
  const { run, state } = await besideSuc()
  let refusals = 5
  const beforeWrite = (write: string) => {
    if (write.endsWith('/scale') && refusals-- > 0) throw new Error('connection refused')
  }

  expect([await run('install', { beforeWrite }), state()]).toEqual([
    expect.stringMatching(/^ok/),
    { suc: 0, hasLeader: true },
  ])
})

test("SUC's variables and certificates are copied, and outlive SUC, updates and edits", async () => {
  const proxy = { name: 'HTTPS_PROXY', value: 'http://me:hunter2@proxy.test' }
  const source = { secretRef: { name: 'more', optional: true } }
  const { s, run, deployment } = await besideSuc(
    {
      args: ['--debug'],
      env: [{ ...proxy, value: 'overridden' }, proxy, { name: 'UNWANTED', value: '1' }],
      envFrom: [source],
      volumeMounts: [
        { name: 'ssl', mountPath: '/etc/ssl' },
        { name: 'tmp', mountPath: '/tmp' },
      ],
    },
    {
      volumes: [
        { name: 'ssl', hostPath: { path: '/etc/ssl' } },
        { name: 'tmp', emptyDir: {} },
      ],
    },
  )
  const container = () => deployment().spec!.template.spec!.containers[0]!

  const text = await run('install')
  expect(text).toMatch(
    /^ok.*HTTPS_PROXY, UNWANTED, \/etc\/ssl\..*Secret more.*not carried over: the flag --debug\./,
  )
  expect(text).not.toContain('hunter2')
  const { generation } = deployment().metadata!
  await run('install')
  expect(deployment().metadata?.generation).toBe(generation)

  const env = container().env?.filter(({ name }) => name !== 'UNWANTED')
  await s.patch(`${DEPLOYMENTS}/drover`, {
    spec: { template: { spec: { containers: [{ ...container(), env }] } } },
  })
  await run('install')
  await s.remove(`${DEPLOYMENTS}/${SUC}`)
  expect(await run('install')).toMatch(/^ok/)

  expect(container().env?.filter(({ name }) => /PROXY|UNWANTED/.test(name))).toEqual([proxy])
  expect(container().envFrom).toEqual([
    { configMapRef: { name: 'default-controller-env' } },
    source,
  ])
  expect(container().volumeMounts).toContainEqual({
    name: 'from-suc-1',
    mountPath: '/etc/ssl',
    readOnly: true,
  })
})

test("a SUC that runs another namespace's Plans is not stopped", async () => {
  const env = [{ name: 'SYSTEM_UPGRADE_CONTROLLER_NAMESPACE', value: 'plans' }]
  const { run, state } = await besideSuc({ env })

  expect([await run('install'), state().suc]).toEqual([
    expect.stringMatching(/^error.*another namespace, plans/),
    1,
  ])
})

test('after a failed attempt, the status names SUC, and the next attempt takes its new settings', async () => {
  const proxy = (value: string) => ({ name: 'HTTPS_PROXY', value })
  const { s, run, deployment } = await besideSuc({ env: [proxy('http://old.test')] })
  s.sandbox.images.missing.add('node:0')
  await run('install --base-image node:0 --timeout 30s')

  const process = s.sandbox.process('status', 'admin')
  const { signal } = new AbortController()
  const options = { distrustClock: false, signal }
  const check = createLeaderCheck(
    createClient(process, options),
    process.clock,
    settingsFor(),
    options,
  )
  expect(await s.sandbox.finish(check())).toMatchObject({
    endedBy: 'person',
    text: expect.stringContaining(`Deployment ${SUC}`),
  })

  await s.patch(
    `${DEPLOYMENTS}/${SUC}`,
    controllerDeployment(SUC, NS, { env: [proxy('http://new.test')] }),
  )
  expect(await run('install --base-image node')).toMatch(/^ok/)
  expect(deployment().spec?.template.spec?.containers[0]?.env).toContainEqual(
    proxy('http://new.test'),
  )
})

test('a SUC that elects a leader is replaced when its Lease has expired', async () => {
  const { s, run, peek } = await besideSuc()
  const spec = { holderIdentity: `${SUC}-bcd-bcdfg_1`, leaseDurationSeconds: 45 }
  await s.apply({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name: SUC, namespace: NS },
    spec,
  })

  expect(await run('install')).toMatch(/^ok/)
  expect(peek('leases', SUC)?.['spec']).toMatchObject({
    holderIdentity: expect.stringMatching(/^drover-/),
  })
})

test.each([
  ['NAMESPACE', /^error.*another namespace, other/],
  ['NAME', /^ok.*a controller called other/],
])("SUC's %s is also read from its ConfigMap", async (suffix, text) => {
  const name = 'default-controller-env'
  const { s, run } = await besideSuc({ envFrom: [{ configMapRef: { name } }] })
  const data = { [`SYSTEM_UPGRADE_CONTROLLER_${suffix}`]: 'other' }
  await s.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: NS }, data })

  expect(await run('install --dry-run')).toMatch(text)
})

test('a missing Secret that SUC refers to is named with its remedy', async () => {
  const { run } = await besideSuc({ envFrom: [{ secretRef: { name: 'gone' } }] })

  expect(await run('install --timeout 1m')).toMatch(/^error.*"gone".*remove the reference/)
})

test.each([
  [{ args: ['--namespace', 'plans'] }, /^error.*another namespace, plans/],
  [{ args: ['--namespace=$(OWN)'] }, /^ok/],
  [{ env: [{ name: 'DROVER_SUPERVISE', value: 'Off' }] }, /Automatic rollback is off/],
])('the confirmation takes account of %j', async (container, text) => {
  const { run } = await besideSuc(container)

  expect(await run('install --dry-run')).toMatch(text)
})

test("a SUC without the ConfigMap keeps its defaults, and a Node's pod is not its replica", async () => {
  const { s, run, peek } = await besideSuc()
  await s.apply({ apiVersion: 'v1', kind: 'Node', metadata: { name: `${SUC}-x` } })
  const { name, uid } = s.sandbox.server.peek('nodes', `${SUC}-x`)!.metadata
  await s.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: 'static',
      namespace: NS,
      labels: { 'pod-template-hash': 'x' },
      ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name, uid }],
    },
    spec: { containers: [{ name: 'c', image: 'c' }] },
  })

  expect(await run('install')).toMatch(/^ok/)
  expect(peek('configmaps', 'default-controller-env')?.['data']).toEqual({
    DROVER_SUPERVISE: 'Auto',
    DROVER_WORKLOADS: 'Protect',
  })
})

test('beside SUC, uninstall still releases the node of a deleted Plan', async () => {
  const { s, run } = await besideSuc()
  await run('install')
  await s.apply(
    agents({
      nodeSelector: {},
      upgrade: { image: 'alpine', command: ['sh'], args: ['-c', 'sleep 500'] },
    }),
  )
  await s.until('the Job runs', () => s.record('server-1').work?.startedAt !== undefined)
  await s.patch(`${DEPLOYMENTS}/${SUC}`, { spec: { replicas: 1 } })
  await s.remove(`${PLANS}/agents`)

  expect([await run('uninstall --delete --now'), s.cordoned('server-1')]).toEqual([
    expect.stringMatching(/^ok/),
    false,
  ])
})

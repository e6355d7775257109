/** The file of `drover report --bundle`, from a cluster with secrets in every place. */
import { expect, test } from '@jest/globals'
import type { Transport } from '../../../../src/base/process.ts'
import { collectBugReport } from '../../../../src/commands/report/bundle/collect.ts'
import { settingsFor } from '../../../support/controller/harness.ts'
import { agents } from '../../../support/controller/story.ts'
import { MINUTE } from '../../../support/time.ts'
import { type Cluster, createCluster, policy, withMetadata } from '../upgrade/harness.ts'
import { stored } from '../upgrade/rollback-kit.ts'

const namespace = 'system-upgrade'

async function failedCluster(): Promise<Cluster> {
  const cluster = await createCluster({ cluster: { agents: 1 } })
  const { server } = cluster.sandbox
  const data = { key: Buffer.from('PLANTED-secret\n').toString('base64') }
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'license', namespace },
    data,
  })
  const upgrade = {
    image: 'busybox',
    command: ['sh', '-c', 'sleep 20; exit 1'],
    args: ['--license=PLANTED-flag', 'PLANTED-argument'],
    envs: [{ name: 'LICENSE', value: 'PLANTED-env' }],
  }
  const channel = 'https://me:PLANTED-password@releases.example/stable?sig=PLANTED-query'
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': 'PLANTED-applied' }
  const plan = agents({
    version: 'v1',
    channel,
    upgrade,
    secrets: [{ name: 'license', path: '/license' }],
  })
  await cluster.apply(withMetadata(plan, { annotations }))
  await cluster.apply(
    policy({ planNames: ['other'], notify: [{ url: 'https://PLANTED.example/PLANTED-hook' }] }),
  )
  const config = { 'rke2.io/node-args': '["--x","PLANTED"]', 'rke2.io/node-env': '{"X":"PLANTED"}' }
  await cluster.patch('/api/v1/nodes/agent-1', { metadata: { annotations: config } })
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'drover-1', namespace, labels: { 'upgrade.cattle.io/controller': 'drover' } },
    spec: {
      nodeName: 'server-1',
      containers: [
        {
          name: 'drover',
          image: 'drover:0.1.0',
          env: [{ name: 'HTTPS_PROXY', value: 'me:PLANTED@proxy' }],
        },
      ],
    },
  })
  const { uid } = server.peek('pods', 'drover-1', namespace)!.metadata
  server.logs.append(uid, 'drover', '{"msg":"cannot notify","url":"https://chat.example/PLANTED"}')
  const printed = new Set<string>()
  await cluster.wait(() => {
    for (const { metadata } of server.peekAll('pods')) {
      if (printed.has(metadata.uid) || !metadata.labels?.['upgrade.cattle.io/plan']) continue
      printed.add(metadata.uid)
      server.logs.append(metadata.uid, 'upgrade', 'using PLANTED-flag PLANTED-argument PLANTED-env')
      server.logs.append(metadata.uid, 'upgrade', 'Error: PLANTED-secret has expired')
    }
    return stored(cluster, 'agents').status?.nodeCounts?.failed === 1
  })
  await cluster.wait(() => false, MINUTE / 2)
  return cluster
}

function collect({ sandbox }: Cluster, faults: { refused?: RegExp; silent?: RegExp } = {}) {
  const process = sandbox.process('laptop', 'admin')
  const transport: Transport = {
    watch: (request, signal) => process.transport.watch(request, signal),
    async send(request, signal) {
      if (faults.refused?.test(request.path)) throw new Error('refused')
      if (faults.silent?.test(request.path)) await sandbox.clock.sleep(60 * MINUTE, signal)
      return process.transport.send(request, signal)
    },
  }
  const session = { process: { ...process, transport }, settings: settingsFor() }
  return sandbox.finish(
    collectBugReport(session, { version: '0.1.0' }, new AbortController().signal),
  )
}

const leaksIn = (value: unknown) => JSON.stringify(value).match(/.{0,60}PLANTED.{0,20}/gi)
const including = (entry: Record<string, unknown>) =>
  expect.arrayContaining([expect.objectContaining(entry)])

test('it has what a maintainer needs, and none of the planted secrets', async () => {
  const cluster = await failedCluster()
  expect(JSON.stringify(cluster.node('agent-1'))).toContain('PLANTED-secret')

  const report = await collect(cluster)

  expect(leaksIn(report)).toBeNull()
  expect(report).toMatchObject({
    missing: [],
    command: { version: '0.1.0' },
    controller: [{ pod: 'drover-1', image: 'drover:0.1.0' }],
    rollouts: [{ outcome: 'Failed', failures: [{ node: 'agent-1' }] }],
    plans: [{ spec: { upgrade: { image: 'busybox', args: ['--license=***', '***'] } } }],
    policies: [{ spec: { notify: [{ url: '***' }] } }],
    events: including({ object: 'Plan/agents', type: 'Warning' }),
    controllerLogs: [{ lines: ['{"msg":"cannot notify","url":"https://chat.example/***"}'] }],
    jobLogs: including({ lines: ['using *** *** ***', 'Error: *** has expired'] }),
  })
})

test('it names what it cannot read, and leaves out what it then cannot mask', async () => {
  const cluster = await failedCluster()

  const report = await collect(cluster, { refused: /secrets/, silent: /drover-1\/log/ })

  expect(leaksIn(report)).toBeNull()
  expect(report).toMatchObject({ plans: { length: 1 }, jobLogs: [] })
  expect(report.missing).toEqual([
    'cannot read Secret license, to mask its values: refused',
    expect.stringContaining('cannot read the log of drover-1/drover: '),
    expect.stringContaining('left out what the Jobs have printed'),
  ])
  expect(leaksIn(await collect(cluster, { refused: /plans|pods|jobs/ }))).toBeNull()
})

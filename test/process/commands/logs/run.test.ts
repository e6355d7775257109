/** `drover logs` as its own process. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, test } from '@jest/globals'
import { run } from '../../../../src/commands/logs/run.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { NAMESPACE, staticCluster, TIMEOUT_MS } from '../../../support/cli/static-cluster.ts'

const cluster = staticCluster()

/** Adds a running Job with an init container, as SUC creates them. Returns a writer to its log. */
async function runningJob(): Promise<(container: string, line: string) => void> {
  const { server } = cluster.sandbox()
  const labels = { 'upgrade.cattle.io/node': 'a', 'upgrade.cattle.io/plan': 'p' }
  const spec = {
    nodeName: 'a',
    restartPolicy: 'Never',
    initContainers: [{ name: 'drain', image: 'kubectl' }],
    containers: [{ name: 'upgrade', image: 'busybox' }],
  }
  await cluster.addNode('a')
  await cluster.add({
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: 'j', namespace: NAMESPACE, labels },
    spec: { parallelism: 0, template: { spec } },
  })
  const uid = server.peek('jobs.batch', 'j', NAMESPACE)?.metadata.uid
  const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name: 'j', uid }]
  const metadata = { name: 'j-1', namespace: NAMESPACE, labels, ownerReferences }
  await cluster.add({ apiVersion: 'v1', kind: 'Pod', metadata, spec })
  await cluster.patch(`/api/v1/namespaces/${NAMESPACE}/pods/j-1/status`, {
    status: {
      initContainerStatuses: [{ name: 'drain', state: { terminated: { exitCode: 0 } } }],
      containerStatuses: [{ name: 'upgrade', state: { running: {} } }],
    },
  })
  const pod = server.peek('pods', 'j-1', NAMESPACE)?.metadata.uid ?? ''
  return (container, line) => server.logs.append(pod, container, line)
}

test(
  'each container is labeled, and its log cannot control the terminal',
  async () => {
    const log = await runningJob()
    log('drain', 'drained')
    log('upgrade', '\u001b[31mred\u001b[0m\tü\u001b]0;title\u0007\u009b2J\rover\u202e\r')
    const safe = 'red\tü ]0;title  2J over '

    expect(await cluster.drover('logs', 'node/a')).toEqual({
      code: 0,
      out:
        '==> Plan p, pod j-1, container drain (exit code 0) <==\ndrained\n' +
        `==> Plan p, pod j-1, container upgrade (running) <==\n${safe}\n`,
      err: '',
    })
    const { out } = await cluster.drover('logs', 'a', '-o', 'json')
    const source = { plan: 'p', job: 'j', pod: 'j-1' }
    expect(
      out
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line)),
    ).toEqual([
      { ...source, container: 'drain', text: 'drained' },
      { ...source, container: 'upgrade', text: safe },
    ])
  },
  TIMEOUT_MS,
)

test(
  '--follow prints lines as they are written, until Ctrl-C',
  async () => {
    const log = await runningJob()
    log('upgrade', 'old')
    log('upgrade', 'last')
    const argv = ['logs', 'a', '-f', '--tail', '1', '--kubeconfig', cluster.kubeconfig()]
    const child = spawn(process.execPath, ['dist/main.js', ...argv])
    let out = ''
    child.stdout.on('data', (chunk) => {
      out += chunk
      if (out.endsWith('last\n')) log('upgrade', 'new')
      if (out.endsWith('new\n')) child.kill('SIGINT')
    })

    expect(await once(child, 'close')).toEqual([0, null])
    expect(out).toMatch(/\(running\) <==\nlast\nnew\n$/)
  },
  TIMEOUT_MS,
)

test.each([
  [['a', 'b'], 'unexpected argument "b"'],
  [['a', '--tail', 'ten'], 'invalid value "ten" for --tail'],
  [['a', '--plan='], '"" is not the name of a Plan'],
])('%j is refused', async (argv, message) => {
  await expect(run(lineOf('logs', argv), new AbortController().signal)).rejects.toThrow(message)
})

/** What commands do when their input or output ends early, and when they run for a long time. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, test } from '@jest/globals'
import { NAMESPACE, staticCluster, TIMEOUT_MS } from '../../support/cli/static-cluster.ts'

const cluster = staticCluster()
const HOLD = 'drover.io/hold'

/** `setup` is JavaScript that runs before the command. */
function start(args: readonly string[], setup = '', env: Record<string, string> = {}) {
  const child = spawn(
    process.execPath,
    [`--import=data:text/javascript,${setup}`, 'dist/main.js', ...args],
    { env: { KUBECONFIG: cluster.kubeconfig(), ...env } },
  )
  let err = ''
  child.stderr.on('data', (data: Buffer) => (err += data.toString()))
  return { child, ended: once(child, 'close').then(([code]) => ({ code: code as number, err })) }
}

test(
  'hold -l holds every node although nothing reads its output',
  async () => {
    const names = ['a', 'b', 'c']
    for (const name of names) await cluster.addNode(name, { zone: 'x' })
    const { child, ended } = start(['hold', '-l', 'zone=x'])
    child.stdout.destroy()

    expect((await ended).code).toBe(0)
    for (const name of names) expect(cluster.annotations('nodes', name)).toEqual({ [HOLD]: 'true' })
  },
  TIMEOUT_MS,
)

test(
  'uninstall finishes although nothing reads its output',
  async () => {
    const labels = { app: 'drover' }
    await cluster.add({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'drover', namespace: NAMESPACE },
      spec: {
        replicas: 1,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [{ name: 'a', image: 'a' }] } },
      },
    })
    const { child, ended } = start(['uninstall'])
    child.stdout.destroy()

    expect(await ended).toEqual({ code: 0, err: '' })
    expect(cluster.sandbox().server.peek('deployments.apps', 'drover', NAMESPACE)).toMatchObject({
      spec: { replicas: 0 },
    })
  },
  TIMEOUT_MS,
)

test.each(['end of input', 'SIGINT'])(
  '%s at the question means no',
  async (how) => {
    await cluster.addNode('a', {}, { [HOLD]: 'true' })
    const { child, ended } = start(['release', 'a'], 'process.stdin.isTTY=true')
    await once(child.stderr, 'data')
    if (how === 'SIGINT') child.kill(how)
    else child.stdin.end()

    expect(await ended).toEqual({
      code: 1,
      err: 'Continue? [y/N] \nCanceled. Nothing was changed.\n',
    })
    expect(cluster.annotations('nodes', 'a')).toEqual({ [HOLD]: 'true' })
  },
  TIMEOUT_MS,
)

/** Moves the clock two hours ahead once the first status is printed. */
const TWO_HOURS_LATER = `
  const now = performance.now.bind(performance), write = process.stdout.write.bind(process.stdout);
  process.stdout.write = (...args) => (performance.now = () => now() + 72e5, write(...args))`

test(
  "only in the controller's pod does a watch end after an hour",
  async () => {
    await cluster.addPlan('a')
    const args = ['status', '--watch', '-o', 'json', '--kubeconfig', cluster.kubeconfig()]
    const inPod = { KUBERNETES_SERVICE_HOST: '127.0.0.1' }
    const beside = start(args, TWO_HOURS_LATER, {
      ...inPod,
      SYSTEM_UPGRADE_CONTROLLER_NODE_NAME: 'server-1',
    })
    const { child, ended } = start(args, TWO_HOURS_LATER, inPod)
    const next = () => Promise.race([once(child.stdout, 'data').then(() => 'printed'), ended])

    expect(await next()).toBe('printed')
    const [second] = await Promise.all([next(), cluster.addPlan('b')])
    child.kill()

    expect(second).toBe('printed')
    expect(await beside.ended).toEqual({ code: 0, err: '' })
  },
  TIMEOUT_MS,
)

test('report ignores the case of the format, as the other commands do', async () => {
  await cluster.addPlan('a')
  const { out } = await cluster.drover('report', '-o', 'JSON')

  expect(JSON.parse(out)).toMatchObject({ plans: [{ name: 'a' }] })
})

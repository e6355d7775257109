/**
 * `kubectl drover`, called by the real kubectl. test/e2e/nodes/deployment.test.ts runs it in the
 * controller's pod.
 */
import { execFile } from 'node:child_process'
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { systemClock } from '../../../src/base/clock.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { createFaults } from '../../../src/sandbox/faults.ts'
import { type Listener, listen } from '../../../src/sandbox/listen.ts'
import { createApiServer } from '../../../src/sandbox/server/server.ts'

let folder: string
let listener: Listener

function serve(config: string): Promise<Listener> {
  const random = seededRandom(1)
  const server = createApiServer({
    clock: systemClock,
    random,
    faults: createFaults({ random, latencyMs: [0, 0] }),
    freeze: true,
  })
  return listen(server, { kubeconfigPath: join(folder, config) })
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'drover-plugin-'))
  listener = await serve('config')
})

afterAll(async () => {
  await listener.close()
  rmSync(folder, { recursive: true, force: true })
})

/** Exit code and output of `kubectl drover`. */
function plugin(
  args: readonly string[],
  config = join(folder, 'config'),
): Promise<readonly [number, string]> {
  const env = {
    ...process.env,
    PATH: `${resolve('bin')}:${process.env['PATH']}`,
    KUBECONFIG: config,
    HOME: folder,
  }
  return new Promise((done) => {
    const child = execFile(
      'kubectl',
      ['drover', ...args],
      { env, timeout: 30_000 },
      (_error, stdout, stderr) => done([child.exitCode ?? -1, stdout + stderr]),
    )
  })
}

test.each([
  [['explain', 'node', 'a'], 'system-upgrade or cattle-system'],
  [['-n', 'cattle-system', 'explain', 'node', 'a'], 'cattle-system'],
  [['explain', 'node', 'a', '--namespace=cattle-system'], 'cattle-system or system-upgrade'],
])('without a controller, %j says in one line what to do', async (args, namespace) => {
  expect(await plugin(args)).toEqual([
    1,
    `No controller pod is Ready in namespace ${namespace}. Choose another namespace with -n, or install the drover command, which needs no controller.\n`,
  ])
})

test('without a cluster, it says what kubectl says', async () => {
  const gone = await serve('closed')
  copyFileSync(join(folder, 'closed'), join(folder, 'gone'))
  await gone.close()
  const [code, text] = await plugin(['explain', 'node', 'a'], join(folder, 'gone'))
  expect([code, text]).toEqual([1, expect.stringContaining('connection')])
  expect(text).not.toContain('No controller')
})

test('--context and --kubeconfig select the cluster', async () => {
  const missing = join(folder, 'missing')
  expect(await plugin(['status', '--context', 'prod'])).toEqual([
    1,
    expect.stringMatching(/context.*prod/),
  ])
  expect(await plugin(['status', '--kubeconfig', missing])).toEqual([
    1,
    expect.stringContaining(missing),
  ])
})

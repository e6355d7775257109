/**
 * `drover pause`, `resume` and the other verbs, beside the real kubectl with the commands that they
 * print.
 */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { root, sandbox } from './programs.ts'

const PLAN = ['-n', 'system-upgrade', 'get', 'plan', 'server-plan']
const NODE = ['get', 'node', 'agent-1']
const FAILED = JSON.stringify({
  status: { nodeCounts: { selected: 1, done: 0, inFlight: 0, failed: 1, held: 0 } },
})

async function cluster() {
  const { kubeconfig, kubectl } = await sandbox('--servers', '1', '--agents', '1')
  await kubectl('apply', '-k', 'crds')
  await kubectl(
    'wait',
    'crd/plans.upgrade.cattle.io',
    '--for=condition=Established',
    '--timeout=20s',
  )
  await kubectl('apply', '-f', 'examples/rke2/by-version.yaml')
  const env = { ...process.env, KUBECONFIG: kubeconfig }
  const drover = (...args: readonly string[]) =>
    promisify(execFile)(process.execPath, ['dist/main.js', ...args], { cwd: root, env }).then(
      ({ stdout, stderr }) => ({ code: 0, stdout, stderr }),
      (error: { code: number; stdout: string; stderr: string }) => error,
    )
  const marks = async (object: readonly string[]): Promise<Record<string, string>> => {
    const { metadata } = JSON.parse(await kubectl(...object, '-o', 'json')) as {
      metadata: { annotations?: Record<string, string> }
    }
    return Object.fromEntries(
      Object.entries(metadata.annotations ?? {}).filter(([key]) => key.startsWith('drover.io/')),
    )
  }
  return {
    drover,
    marks,
    shell: (command: string) => promisify(execFile)('sh', ['-c', command], { env }),
  }
}

test('each verb does what the kubectl command does that it prints', async () => {
  const { drover, marks, shell } = await cluster()
  await shell(
    `kubectl -n system-upgrade patch plan server-plan --subresource=status --type=merge -p '${FAILED}'`,
  )
  const reason = "Ada's freeze; until $Monday"
  const verbs = [
    {
      args: ['pause', 'server-plan', '--reason', reason],
      object: PLAN,
      after: { 'drover.io/paused': reason },
    },
    { args: ['resume', 'server-plan'], object: PLAN, after: {} },
    {
      args: ['retry', 'server-plan'],
      object: PLAN,
      after: { 'drover.io/retry': expect.stringMatching(/^\d+$/) },
    },
    { args: ['hold', 'agent-1'], object: NODE, after: { 'drover.io/hold': 'true' } },
    { args: ['release', 'agent-1'], object: NODE, after: {} },
  ]
  for (const { args, object, after } of verbs) {
    const before = await marks(object)
    const { code, stdout, stderr } = await drover(...args, '--dry-run')
    expect([args, code, stderr, await marks(object)]).toEqual([args, 0, '', before])
    await shell(/^ {2}(kubectl .*)$/m.exec(stdout)?.[1] ?? 'exit 1')
    expect([args, await marks(object)]).toEqual([args, after])
    // Back to where it was, and again with the verb itself.
    const changes = Object.keys({ ...before, ...after }).map((key) =>
      key in before ? `${key}='${before[key]?.replaceAll("'", `'\\''`)}'` : `${key}-`,
    )
    await shell(
      `kubectl ${object.join(' ').replace('get', 'annotate')} --overwrite ${changes.join(' ')}`,
    )
    expect(await marks(object)).toEqual(before)
    const asked = ['resume', 'retry', 'release'].includes(args[0] ?? '')
    if (asked)
      expect(await drover(...args)).toMatchObject({
        code: 2,
        stderr: expect.stringContaining('--yes'),
      })
    expect(await marks(object)).toEqual(before)
    expect(await drover(...args, ...(asked ? ['--yes'] : []))).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(
        /^The Drover controller is not running, so rollouts cannot continue\. Check its pods: .*\n$/,
      ),
    })
    expect(await marks(object)).toEqual(after)
  }
})

test('a mistake in one name changes nothing, and is named', async () => {
  const { drover, marks } = await cluster()
  expect(await drover('pause', 'server-plan', 'agent-plam')).toMatchObject({
    code: 1,
    stderr:
      'error: Plan "agent-plam" not found in namespace system-upgrade, which has agent-plan, etcd-plan, server-plan (NotFound)\n',
  })
  expect(await marks(PLAN)).toEqual({})
  expect(await drover('pause')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('a Plan name is required'),
  })
  expect(await drover('approve', 'server-plan')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('is not waiting for approval'),
  })
})

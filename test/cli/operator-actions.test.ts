/** What `drover pause`, `resume` and `retry` print, and whether it is true when it is printed. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { planCRD } from '../../src/api/crd.ts'
import { ACTIONS } from '../../src/cli/operator-actions.ts'
import { createSandbox } from '../../src/sandbox/cluster.ts'
import { type Listener, listen } from '../../src/sandbox/listen.ts'
import { apply } from '../../src/sandbox/standard-cluster.ts'

const namespace = 'system-upgrade'
const TIMEOUT_MS = 60_000
const folder = mkdtempSync(join(tmpdir(), 'drover-actions-'))
const kubeconfig = join(folder, 'kubeconfig')
const sandbox = createSandbox({ clock: 'real' })
let cluster: Listener

beforeAll(async () => {
  cluster = await listen(sandbox.server, { kubeconfigPath: kubeconfig })
  await apply(sandbox, planCRD)
  await apply(sandbox, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } })
  for (const name of ['a', 'b']) {
    const plan = {
      apiVersion: 'upgrade.cattle.io/v1',
      kind: 'Plan',
      metadata: { name, namespace },
      spec: { version: 'v1', upgrade: { image: 'busybox' } },
    }
    await apply(sandbox, plan)
  }
})
afterAll(async () => {
  await cluster.close()
  await sandbox.stop()
  rmSync(folder, { recursive: true })
})

const drover = (...args: readonly string[]): Promise<{ code: number; out: string; err: string }> =>
  new Promise((resolve) =>
    execFile(
      process.execPath,
      ['dist/main.js', ...args, '--kubeconfig', kubeconfig],
      (error, out, err) => resolve({ code: Number(error?.code ?? 0), out, err }),
    ),
  )

const annotationsOf = (plan: string) =>
  sandbox.server.peek('plans.upgrade.cattle.io', plan, namespace)?.metadata.annotations ?? {}

test.each(['pause', 'abort'] as const)('%s says how to undo it in another namespace', (verb) => {
  const subject = { name: 'a', namespace: 'other', annotations: {}, status: { latestHash: 'f00' } }
  const { result } = ACTIONS[verb].change(subject, { reason: 'true', wave: undefined, now: 0 })
  expect(result).toMatch(/: drover resume a --namespace other$/)
})

test(
  'a change is reported as done only after it has been made',
  async () => {
    const annotate = '  kubectl -n system-upgrade annotate plan a --overwrite drover.io/paused'
    expect(await drover('pause', 'a')).toMatchObject({
      code: 0,
      out: `Plan a is paused. Upgrade Jobs that are already running will finish. Undo with: drover resume a\n${annotate}=true\n`,
    })

    const preview = `Plan a is paused and will be resumed.\n${annotate}-\n`
    expect(await drover('resume', 'a')).toEqual({
      code: 2,
      out: preview,
      err: 'error: cannot ask for confirmation without a terminal (Usage). Nothing was changed. Add --yes to confirm\n',
    })
    expect(annotationsOf('a')).toEqual({ 'drover.io/paused': 'true' })

    expect(await drover('resume', 'a', '--yes')).toMatchObject({
      code: 0,
      out: `${preview}Plan a is resumed.\n`,
    })
    expect(annotationsOf('a')).toEqual({})
  },
  TIMEOUT_MS,
)

test(
  'retry sets its annotation even if no node has failed',
  async () => {
    const { code, out } = await drover('retry', 'b', '--yes')

    expect(code).toBe(0)
    expect(out.split('\n')).toEqual([
      'Plan b has no failed nodes. Any quarantined nodes will be retried, and any failed gates (RolloutPolicy checks) will run again.',
      expect.stringContaining('drover.io/retry='),
      'Retry requested for Plan b.',
      '',
    ])
    expect(annotationsOf('b')).toEqual({ 'drover.io/retry': expect.stringMatching(/^\d+$/) })
  },
  TIMEOUT_MS,
)

/** `drover release` without a node, as its own process, on a cluster in memory. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { planCRD } from '../../../src/api/plan/crd.ts'
import { createSandbox } from '../../../src/sandbox/cluster.ts'
import { type Listener, listen } from '../../../src/sandbox/listen.ts'
import { apply } from '../../../src/sandbox/standard-cluster.ts'
import { aPlan, aWork } from '../../support/rollout/build.ts'

const NAMESPACE = 'system-upgrade'
const RECORD = 'drover.io/node-upgrade'
const WARNING =
  /^Warning: "drover release" without a node is deprecated\. Use "drover uninstall".*\n/
const TIMEOUT_MS = 30_000

let folder: string
let sandbox: ReturnType<typeof createSandbox>
let cluster: Listener

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'drover-release-all-'))
  sandbox = createSandbox({ clock: 'real' })
  cluster = await listen(sandbox.server, { kubeconfigPath: join(folder, 'kubeconfig') })
  await apply(sandbox, planCRD)
  await apply(sandbox, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } })
})
afterEach(async () => {
  await cluster.close()
  await sandbox.stop()
  rmSync(folder, { recursive: true })
})

function release(...args: readonly string[]): Promise<{ code: number; out: string; err: string }> {
  const argv = ['dist/main.js', 'release', '--kubeconfig', join(folder, 'kubeconfig'), ...args]
  return new Promise((resolve) =>
    execFile(process.execPath, argv, (error, out, err) =>
      resolve({ code: Number(error?.code ?? 0), out, err }),
    ),
  )
}

async function patch(path: string, body: object): Promise<void> {
  const request = {
    method: 'PATCH',
    path,
    contentType: 'application/merge-patch+json',
    query: { fieldManager: 'drover' },
    body,
  }
  const { status } = await sandbox.as('admin').send(request as never, new AbortController().signal)
  expect(status).toBe(200)
}

/** Adds a node that Drover has claimed and cordoned. */
async function claimed(name: string, more: Parameters<typeof aWork>[1] = {}): Promise<void> {
  await apply(sandbox, { apiVersion: 'v1', kind: 'Node', metadata: { name } })
  const work = aWork(aPlan('p'), more)
  const record = {
    v: 1,
    nodeUID: sandbox.server.peek('nodes', name)?.metadata.uid,
    cordon: { at: work.claimedAt, plan: work.plan },
    work,
  }
  await patch(`/api/v1/nodes/${name}`, {
    metadata: { annotations: { [RECORD]: JSON.stringify(record) } },
    spec: { unschedulable: true },
  })
}

const cordoned = (name: string): boolean =>
  (sandbox.server.peek('nodes', name)?.['spec'] as { unschedulable?: boolean } | undefined)
    ?.unschedulable === true

test(
  'it warns and succeeds when there is nothing to release',
  async () => {
    expect(await release()).toEqual({
      code: 0,
      out: 'nothing to release\n',
      err: expect.stringMatching(WARNING),
    })
  },
  TIMEOUT_MS,
)

test(
  'it leaves an upgrade in progress alone and exits with 1, unless --all is given',
  async () => {
    await claimed('a')
    await claimed('b', { startedAt: '2026-03-02T11:59:30Z', jobUID: 'job' })

    expect(await release()).toEqual({
      code: 1,
      out: 'node a: uncordoned and released\n',
      err: expect.stringMatching(/\nnot released: node b is being upgraded .* or use --all\n$/),
    })
    expect([cordoned('a'), cordoned('b')]).toEqual([false, true])
    expect(await release('--all')).toMatchObject({
      code: 0,
      out: 'node b: uncordoned and released\n',
    })
    expect(cordoned('b')).toBe(false)
  },
  TIMEOUT_MS,
)

test(
  'it exits with 1 while a controller holds the Lease, unless --force is given',
  async () => {
    await claimed('a')
    const metadata = { name: 'system-upgrade-controller', namespace: NAMESPACE }
    const lease = {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata,
      spec: { holderIdentity: 'drover-1' },
    }
    await apply(sandbox, lease)

    expect(await release()).toEqual({
      code: 1,
      out: '',
      err: expect.stringContaining('controller drover-1 still holds the leader election Lease'),
    })
    expect(cordoned('a')).toBe(true)
    expect(await release('--force')).toMatchObject({ code: 0 })
    expect(cordoned('a')).toBe(false)
  },
  TIMEOUT_MS,
)

test.each([
  [['--yes']],
  [['--dry-run']],
  [['--all', '--dry-run']],
  [['a', '--all']],
  [['-o', 'json']],
  [['--selector=']],
  [['--all', '-l', 'a=b']],
])(
  '%j is refused and changes nothing',
  async (args) => {
    await claimed('a')

    expect(await release(...args)).toMatchObject({ code: 2, out: '' })
    expect(cordoned('a')).toBe(true)
  },
  TIMEOUT_MS,
)

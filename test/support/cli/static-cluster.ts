/** Runs the built command against a cluster without machines or a controller. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach } from '@jest/globals'
import { planCRD } from '../../../src/api/plan/crd.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { createSandbox, type Sandbox, type SandboxOptions } from '../../../src/sandbox/cluster.ts'
import { type Listener, listen } from '../../../src/sandbox/listen.ts'
import { apply } from '../../../src/sandbox/standard-cluster.ts'

export const NAMESPACE = 'system-upgrade'
export const TIMEOUT_MS = 60_000
type Pairs = Record<string, string>

/** Creates a new cluster for each test of the file. */
export function staticCluster(options: SandboxOptions = {}) {
  let folder: string
  let sandbox: Sandbox
  let listener: Listener
  const kubeconfig = (): string => join(folder, 'kubeconfig')
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'drover-cli-'))
    sandbox = createSandbox({ clock: 'real', ...options })
    listener = await listen(sandbox.server, { kubeconfigPath: kubeconfig() })
    await apply(sandbox, planCRD)
    await apply(sandbox, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } })
  })
  afterEach(async () => {
    await listener.close()
    await sandbox.stop()
    rmSync(folder, { recursive: true })
  })
  const add = (object: object) => apply(sandbox, object as never)
  /** The kubeconfig's path is replaced with `FILE` in the output. */
  const run = (args: readonly string[], answer?: string) =>
    new Promise<{ code: number; out: string; err: string }>((resolve) => {
      const terminal =
        answer === undefined ? [] : ['--import=data:text/javascript,process.stdin.isTTY=true']
      const child = execFile(
        process.execPath,
        [...terminal, 'dist/main.js', ...args, '--kubeconfig', kubeconfig()],
        (error, out, err) =>
          resolve({
            code: Number(error?.code ?? 0),
            out: out.replaceAll(kubeconfig(), 'FILE'),
            err: err.replaceAll(kubeconfig(), 'FILE'),
          }),
      )
      if (answer !== undefined) child.stdin?.write(`${answer}\n`)
    })
  return {
    sandbox: () => sandbox,
    kubeconfig,
    add,
    patch: (path: string, body: object) =>
      createClient(sandbox.process('test', 'admin')).mergePatch(path, body),
    addNode: (name: string, labels: Pairs = {}, annotations: Pairs = {}) =>
      add({ apiVersion: 'v1', kind: 'Node', metadata: { name, labels, annotations } }),
    addPlan: (name: string, annotations: Pairs = {}) =>
      add({
        apiVersion: 'upgrade.cattle.io/v1',
        kind: 'Plan',
        metadata: { name, namespace: NAMESPACE, annotations },
        spec: { version: 'v1', upgrade: { image: 'busybox' } },
      }),
    annotations: (resource: 'nodes' | 'plans', name: string) =>
      (resource === 'nodes'
        ? sandbox.server.peek(resource, name)
        : sandbox.server.peek('plans.upgrade.cattle.io', name, NAMESPACE)
      )?.metadata.annotations ?? {},
    drover: (...args: readonly string[]) => run(args),
    /** Types the answer at what the command takes for a terminal. */
    answering: (answer: string, ...args: readonly string[]) => run(args, answer),
  }
}

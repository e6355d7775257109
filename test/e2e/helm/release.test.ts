/**
 * The chart installed, changed and removed by Helm in a sandbox whose pods run the real command.
 */
import { execFile, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { createSandbox, type Sandbox } from '../../../src/sandbox/cluster.ts'
import { kubeconfig } from '../../../src/sandbox/listen.ts'
import type { ImageProgram } from '../../../src/sandbox/machines/model.ts'
import { helm } from './helm.ts'

const NAMESPACE = 'system-upgrade'

let folder: string
let url: string
let sandbox: Sandbox
/** What commands in pods have printed. */
let printed = ''

beforeEach(async () => {
  printed = ''
  folder = mkdtempSync(join(tmpdir(), 'drover-helm-'))
  sandbox = createSandbox({ clock: 'real', heartbeatMs: 1000 })
  ;({ url } = await sandbox.listen())
  writeFileSync(join(folder, 'config'), kubeconfig(url))
  sandbox.programs.set('drover', drover)
  const machine = sandbox.machine({ name: 'server-1', role: 'server', version: 'v1.33.4+rke2r1' })
  await sandbox.run(() => machine.ready, 30_000)
})

afterEach(async () => {
  await sandbox.stop()
  rmSync(folder, { recursive: true })
})

/** What the image runs, with the account of its pod. */
const drover: ImageProgram = (pod, _machine, { args, env, killed }) =>
  new Promise((resolve) => {
    const config = join(folder, pod.metadata.name)
    writeFileSync(
      config,
      kubeconfig(url, `system:serviceaccount:${NAMESPACE}:${pod.spec?.serviceAccountName}`),
    )
    const child = spawn(process.execPath, ['dist/main.js', ...args], {
      // All pods share the network of this machine.
      env: { ...env, KUBECONFIG: config, DROVER_METRICS_ADDRESS: '' },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    for (const output of [child.stdout, child.stderr])
      output.on('data', (text: Buffer) => (printed += text.toString()))
    killed.addEventListener('abort', () => child.kill('SIGTERM'), { once: true })
    child.once('close', (code) => resolve(code ?? 1))
  })

const own = (...args: readonly string[]) => helm(args, { KUBECONFIG: join(folder, 'config') })

async function kubectl(...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)('kubectl', [...args], {
    env: { ...process.env, KUBECONFIG: join(folder, 'config') },
  })
  return stdout
}

/** All objects with Drover's name or in its namespace. */
async function objects(): Promise<readonly string[]> {
  const kinds =
    'crd,namespaces,clusterroles,clusterrolebindings,roles,rolebindings,serviceaccounts,configmaps,secrets,deployments,replicasets,pods,jobs,leases,poddisruptionbudgets,plans'
  const lines = (
    await kubectl(
      'get',
      kinds,
      '-A',
      '-o',
      'jsonpath={range .items[*]}{.kind} {.metadata.namespace}/{.metadata.name}{"\\n"}{end}',
    )
  ).split('\n')
  return lines.filter((line) => /drover|upgrade/.test(line)).toSorted()
}

const started = () =>
  kubectl('-n', NAMESPACE, 'rollout', 'status', 'deployment/drover', '--timeout=60s')

test('helm install, test, upgrade and uninstall', async () => {
  expect(await own('install', 'drover', 'charts/drover')).toContain(
    'kubectl -n system-upgrade get plans',
  )
  await started()
  await own('test', 'drover')
  expect(printed).toContain('(Plans: 0, nodes: 1)')

  await own(
    'upgrade',
    'drover',
    'charts/drover',
    '--set',
    'replicas=1',
    '--set',
    'settings.DROVER_KSTATUS=false',
  )
  await started()
  expect(await kubectl('-n', NAMESPACE, 'get', 'pods', '-o', 'name')).toMatch(
    /^pod\/drover-\w+-\w+\n$/,
  )

  await kubectl('apply', '-f', 'examples/rke2/by-version.yaml')
  await own('uninstall', 'drover', '--timeout=60s')
  expect(printed).toContain('Deployment drover: scaling to 0')
  // The chart's CRDs are those of the controller.
  expect(printed).not.toContain('updating the CRD')
  expect(await objects()).toEqual([
    'ConfigMap system-upgrade/kube-root-ca.crt',
    'CustomResourceDefinition /plans.upgrade.cattle.io',
    'CustomResourceDefinition /rolloutpolicies.drover.io',
    'Namespace /system-upgrade',
    'Plan system-upgrade/agent-plan',
    'Plan system-upgrade/etcd-plan',
    'Plan system-upgrade/server-plan',
    'ServiceAccount system-upgrade/default',
  ])
})

test('helm test fails when no controller leads', async () => {
  await own('install', 'drover', 'charts/drover', '--set', 'replicas=0')
  await expect(own('test', 'drover', '--timeout=5s')).rejects.toThrow('drover-test')
  expect(printed).toContain('no controller is the leader in namespace system-upgrade')
})

test('a namespace that exists is used as it is, and the notes say what it lacks', async () => {
  await kubectl('create', 'namespace', NAMESPACE)
  const label =
    'kubectl label namespace system-upgrade --overwrite pod-security.kubernetes.io/enforce=privileged'
  expect(await own('install', 'drover', 'charts/drover', '--set', 'replicas=0')).toContain(label)
  await kubectl(...label.split(' ').slice(1))
  expect(await own('upgrade', 'drover', 'charts/drover', '--set', 'replicas=0')).not.toContain(
    'label',
  )
})

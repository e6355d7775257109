/**
 * Drover as people install it: with the files and the image of a release, unchanged, and nothing
 * else. It runs on the servers that it upgrades, with the upgrade image of `upgrade-image/Dockerfile`.
 */
import { execFile } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import type { Pod } from '../../../src/kube/objects/types.ts'
import { ADMIN } from '../kubernetes/control-plane.ts'
import { everything, marksOn, onlyLeft } from '../kubernetes/everything.ts'
import { root } from '../../support/root.ts'
import { BUILT_PAYLOAD_IMAGE, BUILT_REGISTRY, NEW, OLD } from './layout.ts'
import type { Machine } from './machine.ts'
import { type Registry, startRegistry } from './registry.ts'
import { sha256 } from './sum.ts'
import { startWorld, type World } from './world.ts'

const LIMIT_MS = 420_000
/** What stays after Drover is uninstalled. */
const KEPT = [
  'ConfigMap system-upgrade/kube-root-ca.crt',
  'CustomResourceDefinition plans.upgrade.cattle.io',
  'CustomResourceDefinition rolloutpolicies.drover.io',
  'Namespace system-upgrade',
  'Plan system-upgrade/installed',
  'ServiceAccount system-upgrade/default',
]
let world: World
let registry: Registry
const machines: Machine[] = []

beforeAll(async () => {
  world = await startWorld(null)
  registry = await startRegistry(world.paths.registry)
}, LIMIT_MS)
afterAll(async () => {
  await world?.stop()
  registry?.close()
}, LIMIT_MS)

/**
 * The controller's pods: where they run, whether they are the same ones, and whether they are
 * Ready.
 */
async function replicas(): Promise<
  readonly {
    readonly uid: string
    readonly node: string
    readonly restarts: number
    readonly ready: boolean
  }[]
> {
  const pods = (await world.cluster.pods()).filter(
    ({ metadata }) => metadata?.labels?.['app.kubernetes.io/name'] === 'drover',
  )
  return pods
    .map(({ metadata, spec, status }: Pod) => ({
      uid: metadata?.uid ?? '',
      node: spec?.nodeName ?? '',
      restarts: status?.containerStatuses?.[0]?.restartCount ?? 0,
      ready:
        status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') ===
        true,
    }))
    .toSorted((a, b) => a.uid.localeCompare(b.uid))
}

const ready = async (): Promise<boolean> =>
  (await replicas()).filter((replica) => replica.ready).length === 2

/** Exit code and output of a program that uses the cluster as people do. */
async function run(
  program: string,
  ...args: readonly string[]
): Promise<readonly [number, string]> {
  const { plane } = world.cluster
  const folder = join(world.paths.folder, 'path')
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'kubectl'), `#!/bin/sh\nexec ${plane.binary} kubectl "$@"\n`, {
    mode: 0o755,
  })
  const env = {
    ...process.env,
    PATH: `${folder}:${process.env['PATH']}`,
    KUBECONFIG: await plane.kubeconfig(ADMIN),
  }
  return new Promise((resolve) => {
    const child = execFile(
      program,
      args,
      { cwd: root, env, timeout: LIMIT_MS },
      (_error, stdout, stderr) => resolve([child.exitCode ?? -1, stdout + stderr]),
    )
  })
}

const kubectlDrover = (...args: readonly string[]) => run('bin/kubectl-drover', ...args)

async function expectUninstalled(): Promise<void> {
  await onlyLeft(world.cluster, KEPT)
  const labels = machines.map(({ name }) => `Node ${name} plan.upgrade.cattle.io/installed`)
  expect(marksOn(await everything(world.cluster))).toEqual(labels)
}

function expectUpgraded(machine: Machine): void {
  expect(machine.installed()).toBe(sha256(world.paths.release(NEW)))
  expect(world.sights(machine.name).at(-1)).toMatchObject({
    version: NEW.version,
    ready: 'True',
    unschedulable: false,
  })
}

test(
  'kubectl apply: two replicas upgrade and drain the servers that they run on, and an agent, and neither is restarted or moved; kubectl drover explains, and uninstalls them',
  async () => {
    const server = { role: 'server', release: OLD, images: [] } as const
    machines.push(
      ...(await world.machines('installed', server, server, { ...server, role: 'agent' })),
    )
    const file = join(world.paths.page, 'drover.yaml')
    await world.cluster.kubectl('apply', '-f', file)
    await world.cluster.until('both replicas are Ready', ready)
    const before = await replicas()
    expect(new Set(before.map(({ node }) => node)).size).toBe(2)

    await world.plan('installed', NEW, {
      upgrade: { image: BUILT_PAYLOAD_IMAGE },
      drain: { force: true },
    })
    await world.done('installed', ...machines)
    for (const machine of machines) expectUpgraded(machine)
    await world.cluster.until('both replicas are Ready again', ready)
    expect(await replicas()).toEqual(before)

    const [{ name }] = machines as [Machine]
    expect(await kubectlDrover('explain', 'node', name)).toEqual([
      0,
      expect.stringContaining('Plan system-upgrade/installed: Done'),
    ])
    expect(await kubectlDrover('explain', 'node', 'nobody')).toEqual([
      1,
      expect.stringContaining('node "nobody" not found'),
    ])
    // Without a command it must not be a third controller.
    expect(await kubectlDrover('help')).toEqual([0, expect.stringContaining('usage: drover')])
    expect(await replicas()).toEqual(before)
    // The payload's programs are in the image, and npm is not.
    const script = 'cp --version && flock --version && nsenter --version && ! command -v npm'
    const exec = ['exec', '--namespace=system-upgrade', 'deployment/drover', '--']
    expect(await run('kubectl', ...exec, 'sh', '-c', script)).toEqual([
      0,
      expect.stringContaining('GNU coreutils'),
    ])
    // It stops the very pods that it may run in.
    expect(await kubectlDrover('uninstall')).toEqual([
      0,
      expect.stringMatching(/^Deployment drover: scaling to 0$/m),
    ])
    await world.cluster.kubectl('delete', '-f', file, '-l', 'app.kubernetes.io/name=drover')
    await expectUninstalled()
  },
  LIMIT_MS,
)

test(
  'helm install: the Plan goes on with a new node; helm uninstall lets its upgrade end and leaves nothing behind',
  async () => {
    const image = ['--set', `image.repository=${BUILT_REGISTRY}/drover`]
    expect(await run('helm', 'install', 'drover', 'charts/drover', ...image)).toEqual([
      0,
      expect.stringContaining('deployed'),
    ])
    expect(await run('helm', 'test', 'drover')).toEqual([0, expect.stringContaining('Succeeded')])
    const [agent] = await world.machines('installed', { role: 'agent', release: OLD, images: [] })
    machines.push(agent)
    const phase = (): string | undefined =>
      world.upgradePods(agent.name).at(-1)?.sights.at(-1)?.phase
    await world.cluster.until('the upgrade runs', async () => phase() === 'Running')
    expect(await run('helm', 'uninstall', 'drover')).toEqual([
      0,
      expect.stringContaining('uninstalled'),
    ])
    await expectUninstalled()
    expectUpgraded(agent)
  },
  LIMIT_MS,
)

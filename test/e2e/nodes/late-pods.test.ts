/** The static pods that RKE2 replaces well after the kubelet and the API server. */
import { readFileSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals'
import { BAD_LATE_FLAG, NEW, OLD, PAYLOAD_IMAGE, type Release, tagOf } from './layout.ts'
import type { Machine } from './machine.ts'
import { LATE_STAND_INS, STAND_INS } from './static-pods.ts'
import { sha256 } from './sum.ts'
import { startWorld, type World } from './world.ts'

const LIMIT_MS = 420_000
const upgrade = { image: PAYLOAD_IMAGE, args: ['upgrade', '--stable=2s', '--timeout=45s'] }
let world: World

beforeAll(async () => {
  world = await startWorld()
}, LIMIT_MS)
afterEach(() => world?.clear(), LIMIT_MS)
afterAll(() => world?.stop(), LIMIT_MS)

const manifestOf = (machine: Machine, pod: string): string =>
  readFileSync(machine.path(`/var/lib/rancher/rke2/agent/pod-manifests/${pod}.yaml`), 'utf8')

async function runs(machine: Machine, pod: string, release: Release): Promise<boolean> {
  const processes = await machine.processes(`/bin/${pod} --known-flag`)
  return processes.length > 0 && manifestOf(machine, pod).includes(tagOf(release))
}

async function startNode(group: string, role: Machine['role']): Promise<Machine> {
  const [machine] = await world.machines(group, {
    role,
    release: OLD,
    images: ['payload', 'static-pods'],
    staticPods: [...STAND_INS, ...LATE_STAND_INS],
  })
  await world.cluster.until('kube-proxy runs', () => runs(machine, 'kube-proxy', OLD))
  return machine
}

test(
  'a server is done only when its controller manager and kube-proxy are new',
  async () => {
    const machine = await startNode('late', 'server')
    await world.plan('late', NEW, { upgrade })
    await world.done('late', machine)
    expect(await runs(machine, 'kube-controller-manager', NEW)).toBe(true)
    expect(await runs(machine, 'kube-proxy', NEW)).toBe(true)
  },
  LIMIT_MS,
)

test.each([
  ['server', 'kube-controller-manager'],
  ['agent', 'kube-proxy'],
] as const)(
  'the %s is rolled back when its %s rejects a flag',
  async (role, pod) => {
    const machine = await startNode(role, role)
    await world.plan(role, BAD_LATE_FLAG, { upgrade })
    await world.cluster.until('the manifest has the flag', async () =>
      manifestOf(machine, pod).includes('--no-such-flag'),
    )
    await world.cluster.until('the old pod is back', () => runs(machine, pod, OLD))
    const { reason, message } = await world.failure(role, machine)
    expect(`${reason} ${message}`).toContain('RolledBack')
    expect(message).toContain(`the new ${pod} pod`)
    expect(message).toContain('unknown flag: --no-such-flag')
    expect(machine.installed()).toBe(sha256(world.paths.release(OLD)))
  },
  LIMIT_MS,
)

/** What the payload meets on the machines of the sandbox. */
import { expect, test } from '@jest/globals'
import { nodeHost } from '../../../src/commands/sandbox/node/node-host.ts'
import { savedBackups } from '../../../src/payload/backup/backup-list.ts'
import { readJournal } from '../../../src/payload/journal/journal.ts'
import type { Pod } from '../../../src/kube/objects/types.ts'
import { payloadProgram } from '../../../src/commands/sandbox/payload.ts'
import { createSandbox } from '../../../src/sandbox/cluster.ts'
import type { Stored } from '../../../src/sandbox/kinds.ts'
import type { BadRelease, MachineSpec } from '../../../src/sandbox/machines/model.ts'
import { payloadStub } from '../../../src/sandbox/programs/payload-stub.ts'
import { COPY_CONTAINER } from '../../../src/api/names.ts'
import { MINUTE } from '../../support/time.ts'

const [OLD, PATCH, NEW_ETCD, MINOR] = ['v1.33.3', 'v1.33.4', 'v1.33.11', 'v1.34.1']

const SERVERS = {
  RKE2: { suffix: '+rke2r1', roles: ['control-plane', 'etcd'] },
  K3s: { suffix: '+k3s1', roles: ['control-plane', 'etcd'] },
  'K3s with SQLite': { suffix: '+k3s1', roles: ['control-plane'] },
} as const satisfies Record<string, { suffix: string; roles: MachineSpec['roles'] }>
type Kind = keyof typeof SERVERS
const KINDS = Object.keys(SERVERS) as Kind[]

async function server(kind: Kind, to = PATCH, fault?: BadRelease) {
  const { suffix, roles } = SERVERS[kind]
  const sandbox = createSandbox()
  const { clock, random } = sandbox
  const machine = sandbox.machine({
    name: 'server-1',
    role: 'server',
    roles,
    version: OLD + suffix,
  })
  if (fault !== undefined) sandbox.releases.set(to + suffix, fault)
  await sandbox.run(() => false, MINUTE)
  const initContainers = [
    { name: COPY_CONTAINER, image: `upgrade:${to}${suffix.replace('+', '-')}` },
  ]
  const container = new AbortController()

  async function start(command: string, program = payloadProgram): Promise<string> {
    let message = '{}'
    await program({ spec: { initContainers } } as Stored<Pod>, machine, {
      container: { name: 'upgrade' },
      args: ['payload', command],
      env: { SYSTEM_UPGRADE_PLAN_LATEST_HASH: 'abc' },
      version: '1',
      api: sandbox.as('admin'),
      clock,
      random,
      log: () => {},
      leaveMessage: (text) => (message = text),
      killed: new AbortController().signal,
      sigkill: container.signal,
      read: async () => undefined,
    })
    return (JSON.parse(message) as { result: string }).result
  }

  const reader = { clock, image: new Map(), leaveMessage: () => {}, startOutside: async () => '' }
  return {
    machine,
    files: nodeHost(machine, reader).machine,
    run: (command: string, program = payloadProgram) => sandbox.finish(start(command, program)),
    async upgradeUntilRestart() {
      void start('upgrade')
      await sandbox.run(() => machine.service === 'down', MINUTE)
    },
    kill: () => container.abort(),
    wait: () => sandbox.run(() => false, 3 * MINUTE),
    installed: () => machine.onDisk.replace(suffix, ''),
  }
}

test.each<[Kind, string, BadRelease | undefined, string, string]>([
  ['RKE2', MINOR, undefined, 'Upgraded', MINOR],
  ['RKE2', PATCH, 'hang', 'RolledBack', OLD],
  ['RKE2', PATCH, 'kube-scheduler', 'RolledBack', OLD],
  ['RKE2', PATCH, 'diesAfterServing', 'RolledBack', OLD],
  ['RKE2', NEW_ETCD, 'diesAfterServing', 'DatastoreTouched', NEW_ETCD],
  ['RKE2', MINOR, 'crash', 'RolledBack', OLD],
  ['K3s', MINOR, 'crash', 'RolledBack', OLD],
  ['K3s', NEW_ETCD, 'diesAfterServing', 'DatastoreTouched', NEW_ETCD],
  ['K3s with SQLite', NEW_ETCD, 'diesAfterServing', 'RolledBack', OLD],
  ['K3s with SQLite', MINOR, 'diesAfterServing', 'DatastoreTouched', MINOR],
])('%s to %s with the fault %s: %s', async (kind, to, fault, result, installed) => {
  const s = await server(kind, to, fault)

  expect([await s.run('upgrade'), s.installed()]).toEqual([result, installed])
})

test.each(KINDS)(
  '%s is backed up, upgraded and restarted, even if it starts slowly',
  async (kind) => {
    const s = await server(kind)
    s.machine.trouble.kubeletStartMs = 45_000

    const results = [await s.run('prepare'), await s.run('upgrade'), await s.run('restart')]

    expect(results).toEqual(['Prepared', 'Upgraded', 'Restarted'])
    expect(savedBackups(s.files).map(({ from }) => from)).toEqual([s.machine.spec.version])
  },
)

test.each(KINDS)('on %s, the standby rolls back after the container is killed', async (kind) => {
  const s = await server(kind, PATCH, 'crash')
  await s.upgradeUntilRestart()

  s.kill()
  await s.wait()

  expect([readJournal(s.files)?.standbyVerdict?.reason, s.installed()]).toEqual(['RolledBack', OLD])
})

test.each<[Kind, string, number, string, string]>([
  ['RKE2', PATCH, 1, OLD, 'Upgraded'],
  ['K3s', PATCH, 2, OLD, 'RolledBack'],
  ['RKE2', MINOR, 1, MINOR, 'Upgraded'],
])('%s to %s, after %d boots, has %s, and then: %s', async (kind, to, boots, installed, result) => {
  const s = await server(kind, to)
  for (let boot = 0; boot < boots; boot++) {
    await s.upgradeUntilRestart()
    s.machine.reboot()
    await s.wait()
  }

  expect([s.installed(), await s.run('upgrade')]).toEqual([installed, result])
})

test.each(['NoSpace', 'SnapshotFailed', 'InvalidConfiguration'])(
  'the refusal %s lasts until the repair',
  async (refusal) => {
    const s = await server('RKE2')
    s.machine.trouble.payload = { refusal }
    expect(await s.run('prepare')).toBe(refusal)

    s.machine.trouble.payload = {}
    expect(await s.run('prepare')).toBe('Prepared')
  },
)

test('a copy that fails leaves the old release', async () => {
  const s = await server('RKE2')
  s.machine.trouble.payloadCopyFails = true

  expect([await s.run('prepare'), await s.run('upgrade'), s.installed()]).toEqual([
    'Prepared',
    'NoSpace',
    OLD,
  ])
})

test('the stub installs the release', async () => {
  const s = await server('RKE2')

  expect([await s.run('upgrade', payloadStub), s.installed()]).toEqual(['Upgraded', PATCH])
})

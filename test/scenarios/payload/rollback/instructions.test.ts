/** What rollback.txt says for each distribution and datastore. */
import { expect, test } from '@jest/globals'
import { readJournal } from '../../../../src/payload/journal/journal.ts'
import { restoreCommand } from '../../../../src/payload/rollback/manual-rollback.ts'
import { serviceName } from '../../../../src/payload/rollback/rollback-commands.ts'
import { carry, NEW, OLD, rke2Machine, run } from '../../../support/payload/kit.ts'
import type { Machine } from '../../../support/payload/machine.ts'
import { B, k3sMachine } from '../../../unit/payload/k3s-machine.ts'

const SETUP = '/var/lib/drover/restore-setup.sh'

async function upgraded(machine: Machine) {
  const { result } = await run(machine, 'upgrade', { stableMs: 1000, snapshot: false })
  expect(result.result).toBe('Upgraded')
  const text = machine.inodeAt('/var/lib/drover/rollback.txt')?.data ?? ''
  return {
    text,
    firstStep: /^1\. .*?^2\. /ms.exec(text)?.[0],
    setup: machine.inodeAt(SETUP)?.data,
    command: restoreCommand(machine.host.machine, readJournal(machine.host.machine)!),
  }
}

function upgradedRke2(pod: 'etcd' | 'kube-apiserver', config: string) {
  const machine = rke2Machine('server', OLD, [pod])
  machine.file('/etc/rancher/rke2/config.yaml', config)
  carry(machine, { version: NEW })
  return upgraded(machine)
}

test('an etcd member restores itself, and has the setup for the other servers', async () => {
  const { text, firstStep, setup } = await upgradedRke2('etcd', '')

  expect(firstStep).not.toContain(SETUP)
  expect(setup).toContain(`version=${OLD}\n`)
  expect(text).toContain('--cluster-reset-restore-path=<BACKUP> ')
  expect(text).toContain('systemctl restart rke2-agent')
})

test('a server without etcd begins with the setup on a member', async () => {
  const config = 'disable-etcd: true\nserver: https://etcd-1:9345'
  const { firstStep, command } = await upgradedRke2('kube-apiserver', config)

  expect(firstStep).toContain(SETUP)
  expect(command).toMatch(/^<check and stop every server> /)
})

test("K3s with SQLite needs no setup, and looks up its agents' service", async () => {
  const machine = k3sMachine({ about: { version: 'v1.36.1+k3s1' } })
  carry(machine, { version: 'v1.36.2+k3s1', carries: B }, 'k3s')

  const { text, setup } = await upgraded(machine)

  expect(setup).toBeUndefined()
  expect(text).toContain('/etc/init.d/k3s*')
})

test.each([
  ['k3s', 'server', 'k3s'],
  ['k3s', 'agent', 'k3s-agent'],
  ['rke2', 'server', 'rke2-server'],
] as const)('without a known unit, the %s %s has the service %s', (distribution, role, name) => {
  expect(serviceName({ distribution, role })).toBe(name)
})

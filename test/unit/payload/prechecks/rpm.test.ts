import { expect, test } from '@jest/globals'
import { B, k3sMachine } from '../k3s-machine.ts'
import { carry, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'
import type { Machine } from '../../../support/payload/machine.ts'

const PACKAGES = 'rke2-common rke2-server rke2-agent'
const SED = `sed -i -E -e '/^exclude(pkgs)? *=/s/$/ ${PACKAGES}/' -e '/^\\[main\\]/a exclude=${PACKAGES}'`
const SYNC =
  'let Drover update the packages (DROVER_SUPERVISE_RPM=sync; see docs/reference/hosts.md), or '
const OWNED = { code: 0, stdout: 'rke2-common-1.33.4~rke2r1-0.el9\n' }

function withPackages(machine: Machine, manager: string, query = OWNED): Machine {
  for (const path of ['/usr/bin/rpm', `/usr/bin/${manager}`, '/var/lib/rpm/rpmdb.sqlite'])
    machine.file(path, '')
  machine.state.programs.set('rpm -qf', query)
  return machine
}

function rke2From(manager: string, query = OWNED, version = NEW): Machine {
  const machine = withPackages(rke2Machine(), manager, query)
  carry(machine, { version })
  return machine
}

test.each([
  ['dnf', `${SED} /etc/dnf/dnf.conf`, SYNC],
  ['yum', `${SED} /etc/yum.conf`, ''],
  ['zypper', `zypper addlock ${PACKAGES}`, ''],
])('with --rpm=replace, each result has the command for %s', async (manager, exclude, option) => {
  const machine = rke2From(manager)
  const warning = `The rke2 binary belongs to an RPM package, so a package update can undo the upgrade and restart the service. To prevent that, ${option}run this once on the machine: ${exclude}`
  for (const [command, expected] of [
    ['prepare', 'Prepared'],
    ['upgrade', 'Upgraded'],
    ['prepare', 'Prepared'],
    ['upgrade', 'AlreadyThere'],
  ] as const) {
    const { result, said } = await run(machine, command, { rpm: 'replace' })
    expect(result).toMatchObject({ result: expected, warning })
    expect(said).toContain(`warning: ${warning}`)
  }
})

test('the package of K3s is named by the query', async () => {
  const query = { code: 0, stdout: 'k3s-stable-1.33.4-1.2\n' }
  const machine = withPackages(k3sMachine(), 'zypper', query)
  carry(machine, { version: 'v1.33.5+k3s1', carries: B }, 'k3s')
  const { result } = await run(machine, 'prepare', { rpm: 'replace' })
  expect(result.warning).toMatch(/: zypper addlock k3s-stable$/)
})

test.each([
  ['', expect.stringContaining('may belong to an RPM package')],
  ['file /usr/local/bin/rke2 is not owned by any package', undefined],
])('the query fails with "%s"', async (stdout, warning) => {
  const { result } = await run(rke2From('dnf', { code: 1, stdout }), 'upgrade', { rpm: 'replace' })
  expect([result.result, result.warning]).toEqual(['Upgraded', warning])
})

test('the refusal mentions the restart and the repository of the new minor version', async () => {
  const { result } = await run(rke2From('dnf', OWNED, 'v1.34.1+rke2r1'))
  expect(result.message).toContain(
    'drain the node first. Each RKE2 repository has one minor version, so make sure that the configured one is for 1.34. Then run: dnf install -y rke2-agent-1.34.1~rke2r1',
  )
})

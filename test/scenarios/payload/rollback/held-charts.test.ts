import { expect, test } from '@jest/globals'
import { BINARY, carry, rke2Machine, run } from '../../../support/payload/kit.ts'
import type { Machine, Program } from '../../../support/payload/machine.ts'

const MANIFESTS = '/var/lib/rancher/rke2/server/manifests'
const SKIP = `${MANIFESTS}/rke2-snapshot-controller-crd.yaml.skip`

/** v1.35.3 stores another version of the snapshot CRDs. */
const machineBefore = (role: 'server' | 'agent' = 'server') => rke2Machine(role, 'v1.35.1+rke2r1')

async function install(machine: Machine, patch: number, behaviour: Program['behaviour'] = 'good') {
  carry(machine, { version: `v1.35.${patch}+rke2r1`, behaviour })
  return (await run(machine)).result
}

test('the old release never starts without the file that keeps it from applying its chart', async () => {
  const machine = machineBefore()
  const starts: string[] = []
  machine.state.onStart = (_, { version }) =>
    void starts.push(`${version} ${machine.inodeAt(SKIP) ? 'skips' : 'applies'}`)

  const { result, message } = await install(machine, 3, 'never ready')

  expect([result, ...starts]).toEqual([
    'RolledBack',
    'v1.35.3+rke2r1 applies',
    'v1.35.1+rke2r1 skips',
  ])
  expect(message).toContain('before another server restarts')
})

test('the file stays until a release with the newer chart runs', async () => {
  const machine = machineBefore()
  await install(machine, 3, 'crash')
  expect((await install(machine, 2)).result).toBe('Upgraded')
  expect(machine.inodeAt(SKIP)).toBeDefined()
  expect((await install(machine, 4)).result).toBe('Upgraded')
  expect(machine.names(MANIFESTS)).toEqual([])
})

test("an operator's own file stays", async () => {
  const machine = machineBefore()
  machine.file(SKIP, '')
  await install(machine, 3, 'crash')
  await install(machine, 4)
  expect(machine.inodeAt(SKIP)?.data).toBe('')
})

test('without the file, the old binary is not put back', async () => {
  const machine = machineBefore()
  machine.state.readOnly.push(MANIFESTS)
  expect((await install(machine, 3, 'crash')).result).toBe('RollbackFailed')
  expect(machine.inodeAt(BINARY)?.data).toContain('v1.35.3')
})

test.each([
  ['agent', 3],
  ['server', 2],
] as const)('the %s needs none after v1.35.%i', async (role, patch) => {
  const machine = machineBefore(role)
  expect((await install(machine, patch, 'crash')).result).toBe('RolledBack')
  expect(machine.inodeAt(SKIP)).toBeUndefined()
})

import { expect, test } from '@jest/globals'
import { B, k3sMachine } from '../k3s-machine.ts'
import { carry, rke2Machine, run } from '../../../support/payload/kit.ts'
import type { Machine } from '../../../support/payload/machine.ts'

const NEXT_MINOR = 'v1.34.1+k3s1'

function builtInAugust(built: string, version = NEXT_MINOR): Machine {
  const machine = k3sMachine({ about: { built: '2026-08-20' } })
  carry(machine, { version, carries: B, built }, 'k3s')
  return machine
}

test.each(['prepare', 'upgrade'] as const)(
  '%s refuses K3s from an earlier month',
  async (command) => {
    const machine = builtInAugust('2026-07-31')
    const { code, result } = await run(machine, command)
    expect([code, result.message]).toEqual([
      10,
      'v1.34.1+k3s1 was built in 2026-07, before the installed v1.33.4+k3s1 (2026-08); choose a later patch release',
    ])
    expect(machine.state.steps).toEqual([])
    expect((await run(machine, command, { allowDowngrade: true })).code).toBe(0)
  },
)

test.each([
  ['2026-08-01', NEXT_MINOR],
  ['2027-01-01', NEXT_MINOR],
  ['2026-07-31', 'v1.33.5+k3s1'],
])('a build of %s is accepted as %s', async (built, version) => {
  expect((await run(builtInAugust(built, version))).result.result).toBe('Upgraded')
})

test.each(['1970-01-01', 'unknown'])('the date %s only causes a warning', async (built) => {
  const { code, said } = await run(builtInAugust(built))
  expect(code).toBe(0)
  expect(said).toContain(
    `warning: cannot read the build date of ${NEXT_MINOR}, so it is not checked`,
  )
})

test('RKE2 has no such rule', async () => {
  const machine = rke2Machine()
  carry(machine, { version: 'v1.34.1+rke2r1' })
  expect((await run(machine)).said.join('\n')).not.toContain('build date')
})

test("another user's process that gets the service's ID is not asked for its date", async () => {
  const machine = builtInAugust('2026-09-01')
  const { host, state, service } = machine
  const exe = `/proc/${service?.pid}/exe`
  const runBinary = host.runBinary.bind(host)
  const asked: string[] = []
  host.runBinary = (where, path, name, args, timeoutMs) => {
    if (path === exe) {
      asked.push(...args)
      state.access.set(exe, { user: 1000, group: 0, mode: 0o755 })
    }
    return runBinary(where, path, name, args, timeoutMs)
  }
  expect((await run(machine, 'prepare')).result.result).toBe('WritableByOthers')
  expect(asked).toEqual(['--version'])
})

/** What a failed K3s release leaves behind: the launcher's links, and the cause. */
import { describe, expect, test } from '@jest/globals'
import { readJournal } from '../../../../src/payload/journal/journal.ts'
import { A, B, BINARY, DATA, k3sMachine } from '../../../unit/payload/k3s-machine.ts'
import { carry, podInfo, run, runAndKill, runStandby } from '../../../support/payload/kit.ts'
import type { Machine, Program } from '../../../support/payload/machine.ts'

const CAUSE = 'Error: unknown flag: --old-flag'
const GOOD: Program = { version: 'v1.33.5+k3s1', carries: B }

function server(version = GOOD.version): Machine {
  const machine = k3sMachine()
  podInfo(machine, 'uid-1', 2, '')
  carry(machine, { ...GOOD, version, behaviour: 'touch' }, 'k3s')
  machine.state.programs.set('journalctl', { code: 0, stdout: CAUSE })
  return machine
}

async function leaveToStandby(machine: Machine): Promise<readonly string[]> {
  await runAndKill(machine, () => machine.service?.starts === 2)
  return await runStandby(machine)
}

describe('the links', () => {
  const links = ({ host }: Machine) =>
    ['current', 'cni/cni', 'cni/flannel', 'previous'].map((name) =>
      host.machine.link(`${DATA}/${name}`),
    )
  const pointingTo = (hash: string, previous: string) =>
    [hash, `${hash}/bin/cni`, `${hash}/bin/cni`, previous].map((path) => `${DATA}/${path}`)

  async function beforeRetry(): Promise<Machine> {
    const machine = server()
    await run(machine)
    machine.revive()
    carry(machine, GOOD, 'k3s')
    return machine
  }

  test.each([
    ['pod', run],
    ['standby', leaveToStandby],
  ])("are restored by the %s, which leaves an operator's plugins alone", async (_, fail) => {
    const machine = server()
    machine.symlink(`${DATA}/cni/multus`, '/opt/bin/cni')
    machine.file(`${DATA}/cni/own`, 'plugin')

    await fail(machine)

    expect(links(machine)).toEqual(pointingTo(A, B))
    expect(machine.host.machine.link(`${DATA}/cni/multus`)).toBe('/opt/bin/cni')
    expect(machine.inodeAt(`${DATA}/cni/own`)?.data).toBe('plugin')
    const { steps } = machine.state
    expect(steps.lastIndexOf(`rename ${DATA}/cni/cni`)).toBeLessThan(
      steps.lastIndexOf('systemctl restart'),
    )
  })

  test('are restored again if the new release moves them late', async () => {
    const machine = server()
    const { onStart } = machine.state
    machine.state.onStart = (pid, about) => {
      onStart?.(pid, about)
      machine.symlink(`${DATA}/cni/flannel`, `${DATA}/${B}/bin/cni`)
    }
    await run(machine)
    expect(links(machine)).toEqual(pointingTo(A, B))
  })

  test('are left to the launcher when it has yet to unpack the release', async () => {
    const machine = server()
    carry(machine, GOOD, 'k3s')
    await run(machine)
    expect(links(machine)).toEqual(pointingTo(B, A))
  })

  test('move forward in a retry, and back when its swap is undone at any step', async () => {
    const probe = await beforeRetry()
    expect((await run(probe)).result.result).toBe('Upgraded')
    expect(links(probe)).toEqual(pointingTo(B, A))

    const { steps } = probe.state
    for (
      let step = steps.indexOf(`rename ${DATA}/current`);
      step <= steps.lastIndexOf(`sync ${DATA}/cni`, steps.indexOf('systemctl restart'));
      step++
    ) {
      const machine = await beforeRetry()
      machine.state.faultAt = step + 1
      await expect(run(machine)).rejects.toThrow()
      machine.revive()
      await runStandby(machine)
      expect(links(machine).slice(0, 3)).toEqual(pointingTo(A, B).slice(0, 3))
    }
  })

  test('that cannot be written do not prevent the rollback', async () => {
    const machine = server()
    machine.state.readOnly.push(`${DATA}/cni`)
    const { result, said } = await run(machine)
    expect(result.result).toBe('RolledBack')
    expect(said.join('\n')).toContain(`warning: cannot point the links in ${DATA}`)
  })
})

describe('the cause that the standby found', () => {
  const log = expect.stringContaining(CAUSE)

  test.each([
    ['RolledBack', 'v1.33.5+k3s1'],
    ['DatastoreTouched', 'v1.34.1+k3s1'],
  ])('is in its log, the journal and the result of the next pod: %s', async (reason, version) => {
    const machine = server(version)

    const said = await leaveToStandby(machine)

    expect(said.at(-2)).toEqual(log)
    expect(readJournal(machine.host.machine)?.log).toBe(CAUSE)
    for (const command of ['prepare', 'upgrade'] as const) {
      const { result } = await run(machine, command)
      expect(result).toMatchObject({ result: reason, final: true, log })
      expect(`${reason}: ${result.message}`).toBe(said.at(-1))
    }
    podInfo(machine, 'uid-1', 1, '')
    expect((await run(machine)).result).toMatchObject({ result: 'AlreadyTried', log })
  })

  test('is not the result once an operator has rolled back', async () => {
    const machine = server('v1.34.1+k3s1')
    await leaveToStandby(machine)
    machine.host.machine.rename(`${BINARY}.drover-previous`, BINARY)
    expect((await run(machine)).result.result).toBe('AlreadyTried')
  })

  test('is not reported for another release', async () => {
    const machine = server()
    await run(machine)
    carry(machine, { ...GOOD, behaviour: 'flaky' }, 'k3s')
    await run(machine)
    carry(machine, { ...GOOD, behaviour: 'touch' }, 'k3s')
    const { result } = await run(machine)
    expect([result.result, result.log]).toEqual(['AlreadyTried', undefined])
  })
})

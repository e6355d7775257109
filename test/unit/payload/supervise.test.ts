/** After the swap, neither an error nor a slow start decides the verdict. */
import { describe, expect, test } from '@jest/globals'
import type { MachineFiles } from '../../../src/payload/machine/host.ts'
import {
  BINARY,
  carry,
  NEW,
  OLD,
  rke2Machine,
  run,
  runningFile,
  wasRestarted,
} from '../../support/payload/kit.ts'
import { type Machine, type Program, program } from '../../support/payload/machine.ts'

const DATA = '/var/lib/rancher/rke2'
const LAYER = `${DATA}/agent/containerd/io.containerd.content.v1.content/ingest/0a1b/data`
const GOOD: Program = { version: NEW }
const BAD: Program = { version: NEW, behaviour: 'bad flag' }
const OLD_FILE = program({ version: OLD })

function server(about: Program): Machine {
  const machine = rke2Machine('server')
  carry(machine, about)
  return machine
}

/**
 * The same machine, on which `operation` fails with EIO after the restart whenever `fails` says so.
 */
function failing(
  machine: Machine,
  operation: 'text' | 'list' | 'tail' | 'write',
  fails: (path: string) => boolean,
): Machine {
  const files = machine.host.machine
  const faulty = (path: string, ...rest: never[]) => {
    if (wasRestarted(machine) && fails(path))
      throw Object.assign(new Error(`EIO: ${path}`), { code: 'EIO' })
    return (files[operation] as (...given: unknown[]) => unknown)(path, ...rest)
  }
  return {
    ...machine,
    host: { ...machine.host, machine: { ...files, [operation]: faulty } as MachineFiles },
  }
}

describe('an error does not end the supervision', () => {
  test.each([
    [GOOD, 'Upgraded'],
    [BAD, 'RolledBack'],
  ])('some observations of %j fail', async (about, expected) => {
    let reads = 0
    const machine = failing(
      server(about),
      'text',
      (path) => path.endsWith('/mountinfo') && ++reads % 5 === 0,
    )

    const { result, said } = await run(machine)

    expect(result.result).toBe(expected)
    expect(said).toContainEqual(expect.stringContaining('cannot inspect the machine: EIO'))
  })

  test('processes that cannot be listed for longer than --timeout count neither as down nor as stuck', async () => {
    const machine = server(GOOD)
    const until = machine.host.clock.mono() + 60_000
    const blind = failing(
      machine,
      'list',
      (path) => path === '/proc' && machine.host.clock.mono() < until,
    )

    const { result } = await run(blind, 'upgrade', { timeoutMs: 30_000 })

    expect(result.result).toBe('Upgraded')
  })

  test('no log can be read', async () => {
    const machine = server(BAD)

    expect((await run(failing(machine, 'tail', () => true))).result.result).toBe('RolledBack')
    expect(runningFile(machine)).toBe(OLD_FILE)
  })

  test('the journal cannot be written any more', async () => {
    const machine = server(BAD)

    expect((await run(failing(machine, 'write', () => true))).result.result).toBe('RolledBack')
    expect(runningFile(machine)).toBe(OLD_FILE)
  })

  test('a rollback that could not be recorded is continued, and is not taken for a manual one', async () => {
    const machine = server({ version: NEW, behaviour: 'hang' })
    const refusal = { code: 1, stdout: '', effect: () => machine.state.programs.clear() }
    machine.state.onTime = () => {
      if (!wasRestarted(machine)) return
      machine.state.programs.set('systemctl restart', refusal)
      machine.state.onTime = undefined
    }

    expect(
      (
        await run(
          failing(machine, 'write', () => true),
          'upgrade',
          { timeoutMs: 15_000 },
        )
      ).result.result,
    ).toBe('RolledBack')
    expect(runningFile(machine)).toBe(OLD_FILE)
  })

  test('an error while the verdict is reached is followed by another verification', async () => {
    const machine = server(BAD)
    let errors = 0
    const atVerdict = () =>
      machine.state.ran.at(-1)?.startsWith('journalctl') === true && errors++ === 0

    const { result } = await run(failing(machine, 'text', atVerdict), 'upgrade', {
      timeoutMs: 15_000,
    })

    expect(errors).toBeGreaterThan(0)
    expect(result.result).toBe('RolledBack')
    expect(machine.inodeAt(BINARY)?.data).toBe(OLD_FILE)
  })
})

test('the service is not restarted if its first restart cannot be recorded', async () => {
  const machine = server(GOOD)
  const files = machine.host.machine
  const write: MachineFiles['write'] = (path, text) => {
    if (text.includes('"restartAt":')) throw new Error(`EIO: ${path}`)
    files.write(path, text)
  }
  const host = { ...machine.host, machine: { ...files, write } }

  const { result } = await run({ ...machine, host })

  expect(result).toMatchObject({ result: 'Failed', message: expect.stringContaining('EIO') })
  expect(wasRestarted(machine)).toBe(false)
})

describe('a slow start', () => {
  const QUICK = { timeoutMs: 30_000, maxWaitMs: 150_000, stableMs: 1000 }

  /** Makes a file grow after the restart, as a download does, for so many milliseconds. */
  function download(machine: Machine, path: string, ms: number): void {
    const inode = machine.file(path, '')
    let until: number | undefined
    machine.state.onTime = () => {
      if (wasRestarted(machine)) until ??= machine.host.clock.mono() + ms
      if (machine.host.clock.mono() < (until ?? 0)) inode.data += '.'
    }
  }

  function withSlowPull(ms: number): Machine {
    const machine = server(GOOD)
    machine.state.programs.set(`${DATA}/bin/crictl`, { code: 1, stdout: '' })
    machine.state.pullMs = ms
    return machine
  }

  test('with the measured delays, 60 s for the runtime image and 225 s for etcd, succeeds with the default options', async () => {
    const machine = withSlowPull(225_000)
    machine.state.importMs = 60_000

    const { result } = await run(machine)

    expect(result.result).toBe('Upgraded')
    expect(result.seconds).toBeGreaterThan(285)
  })

  test('is waited for while RKE2 unpacks its runtime image', async () => {
    const machine = server(GOOD)
    machine.state.importMs = 100_000
    download(machine, `${DATA}/data/v1.33.5-rke2r1-0a1b/bin/kubelet`, 90_000)

    expect((await run(machine, 'upgrade', QUICK)).result.result).toBe('Upgraded')
  })

  test('is waited for while containerd pulls an image', async () => {
    const machine = withSlowPull(100_000)
    download(machine, LAYER, 90_000)

    expect((await run(machine, 'upgrade', QUICK)).result.result).toBe('Upgraded')
  })

  test('fails when the download stalls', async () => {
    const machine = withSlowPull(100_000)
    download(machine, LAYER, 20_000)

    const { result } = await run(machine, 'upgrade', QUICK)

    expect(result).toMatchObject({
      result: 'RolledBack',
      message: expect.stringContaining('after 30 s without progress'),
    })
  })

  test('fails at --max-wait when the download never ends', async () => {
    const machine = withSlowPull(1_000_000)
    download(machine, LAYER, 1_000_000)

    const { result } = await run(machine, 'upgrade', QUICK)

    expect(result).toMatchObject({
      result: 'RolledBack',
      message: expect.stringContaining('150 s after the restart (--max-wait)'),
    })
  })

  test('an API server that keeps exiting gains no time from the downloads of other pods', async () => {
    const machine = server(BAD)
    download(machine, LAYER, 1_000_000)

    const { result } = await run(machine, 'upgrade', { ...QUICK, maxCrashes: 0 })

    expect(result).toMatchObject({
      result: 'RolledBack',
      message: expect.stringContaining('after 30 s without progress'),
    })
  })
})

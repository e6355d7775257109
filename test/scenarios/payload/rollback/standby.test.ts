/** The payload is killed and no other pod follows, as on a server whose API server is down. */
import { describe, expect, test } from '@jest/globals'
import { payloadOptions } from '../../../../src/commands/payload/run.ts'
import { readJournal } from '../../../../src/payload/journal/journal.ts'
import type { Host } from '../../../../src/payload/machine/host.ts'
import { DEFAULTS } from '../../../../src/payload/options.ts'
import { lineOf } from '../../../support/cli/line.ts'
import {
  BINARY,
  carry,
  installedFile,
  NEW,
  OLD,
  podInfo,
  rke2Machine,
  run,
  runAndKill,
  runningFile,
  runStandby,
  wasRestarted,
} from '../../../support/payload/kit.ts'
import { imagesOf, type Machine, type Program, program } from '../../../support/payload/machine.ts'

const MINOR = 'v1.34.1+rke2r1'
const OLD_FILE = program({ version: OLD })
const journal = (machine: Machine) => readJournal(machine.host.machine)
/** Short waits, because these tests run once for each step. */
const QUICK = { stableMs: 1000, timeoutMs: 15_000 }

function server(about: Program): { machine: Machine; next: string } {
  const machine = rke2Machine('server')
  podInfo(machine, 'uid-1', 1, '')
  return { machine, next: carry(machine, about) }
}

/** The steps of an undisturbed run, numbered, from the first one after the swap. */
async function stepsAfterSwap(about: Program): Promise<(readonly [number, string])[]> {
  const { machine } = server(about)
  await run(machine, 'upgrade', QUICK)
  const { steps } = machine.state
  return steps
    .map((step, index) => [index + 1, step] as const)
    .slice(steps.indexOf(`rename ${BINARY}`) + 1)
}

async function killedAt(about: Program, step: number) {
  const { machine, next } = server(about)
  machine.state.faultAt = step
  await expect(run(machine, 'upgrade', QUICK)).rejects.toThrow()
  machine.revive()
  const hadVerdict = journal(machine)?.phase === 'failed'
  await runStandby(machine)
  return { machine, next, hadVerdict }
}

const BAD: Program = { version: NEW, behaviour: 'bad flag' }
const GOOD: Program = { version: NEW }
const [badSteps, goodSteps] = [await stepsAfterSwap(BAD), await stepsAfterSwap(GOOD)]

describe('whichever step the payload is killed at after the swap', () => {
  test.each(badSteps)(
    'a release whose API server does not start, step %i, %s: the old release runs and answers',
    async (step) => {
      const { machine, hadVerdict } = await killedAt(BAD, step)

      expect([installedFile(machine), runningFile(machine)]).toEqual([OLD_FILE, OLD_FILE])
      expect(machine.answering('kube-apiserver')).toContain(
        imagesOf({ version: OLD })['kube-apiserver'],
      )
      // Before the restart, the standby only undoes the swap, and the next pod makes the attempt.
      const tried = machine.service?.starts !== 1
      expect(journal(machine)).toMatchObject(
        tried
          ? { phase: 'failed', tried: [{ reason: 'RolledBack' }] }
          : { phase: 'replace', tried: [] },
      )
      expect((await run(machine, 'upgrade', QUICK)).result.result).toBe(
        hadVerdict ? 'AlreadyTried' : 'RolledBack',
      )
    },
  )

  test.each(goodSteps)(
    'a good release, step %i, %s: the file is the one that runs, and the next pod succeeds',
    async (step) => {
      const { machine, next } = await killedAt(GOOD, step)

      expect(installedFile(machine)).toBe(runningFile(machine))
      const done = runningFile(machine) === next
      expect(journal(machine)?.phase).toBe(done ? 'done' : 'replace')
      expect((await run(machine, 'upgrade', QUICK)).result.result).toBe(
        done ? 'AlreadyThere' : 'Upgraded',
      )
      expect(machine.service?.starts).toBe(2)
    },
  )
})

test('a new minor version that has reached the datastore stays, and the way back is recorded', async () => {
  const { machine, next } = server({ version: MINOR, etcd: 'v3.6.4-k3s1', behaviour: 'bad flag' })
  machine.file('/var/lib/rancher/rke2/server/db/snapshots/drover-1', '')
  await runAndKill(machine, () => wasRestarted(machine), { snapshot: false })

  expect((await runStandby(machine)).at(-1)).toMatch(
    /^DatastoreTouched: .*unknown flag: --old-flag/,
  )

  expect(installedFile(machine)).toBe(next)
  expect(journal(machine)).toMatchObject({
    phase: 'failed',
    wayBack: expect.stringContaining('snapshots/drover-1 '),
  })
})

test('it takes over from a payload that was stopped, for example by the deadline of its Job', async () => {
  const { machine } = server(BAD)
  const stop = new AbortController()
  machine.state.onTime = () => wasRestarted(machine) && stop.abort()
  expect((await run(machine, 'upgrade', {}, stop.signal)).result.result).toBe('Interrupted')

  await runStandby(machine)

  expect(runningFile(machine)).toBe(OLD_FILE)
})

test('it undoes the swap if systemd never accepts the restart', async () => {
  const { machine } = server(GOOD)
  machine.state.programs.set('systemctl restart', {
    code: 1,
    stdout: '',
    stderr: 'Connection timed out',
  })
  expect((await run(machine)).result).toMatchObject({ result: 'Failed', final: false })

  await expect(runStandby(machine)).rejects.toThrow('Connection timed out')

  expect(installedFile(machine)).toBe(OLD_FILE)
  machine.state.programs.clear()
  expect((await run(machine)).result.result).toBe('Upgraded')
})

test('a rollback whose restart systemd never accepts is finished by the next pod', async () => {
  const { machine, next } = server({ version: NEW, behaviour: 'hang' })
  await runAndKill(machine, () => runningFile(machine) === next, QUICK)
  machine.state.programs.set('systemctl restart', { code: 1, stdout: '', stderr: 'timed out' })

  await expect(runStandby(machine)).rejects.toThrow('timed out')
  expect([installedFile(machine), runningFile(machine)]).toEqual([OLD_FILE, next])
  expect(journal(machine)?.phase).toBe('roll-back')

  machine.state.programs.clear()
  expect((await run(machine, 'upgrade', QUICK)).result.result).toBe('RolledBack')
  expect(runningFile(machine)).toBe(OLD_FILE)
})

test.each([GOOD, BAD])('after a verdict it changes nothing: %j', async (about) => {
  const { machine } = server(about)
  await run(machine, 'upgrade', QUICK)
  machine.revive()

  expect(await runStandby(machine)).toEqual(['nothing to do'])

  expect(machine.state.steps.filter((step) => !step.endsWith('standby.ready'))).toEqual([])
})

test('it rolls back although the disk is full and its first tries for the lock fail', async () => {
  const { machine } = server({ version: NEW, behaviour: 'crash' })
  await runAndKill(machine, () => wasRestarted(machine))
  machine.advance(1000)
  const { host } = machine
  let tries = 0
  const lock: typeof host.lock = (path, owner) =>
    ++tries < 3 ? Promise.reject(new Error('ENOMEM')) : host.lock(path, owner)
  const write = (path: string, text: string) => {
    if (tries > 0) throw new Error('ENOSPC')
    host.machine.write(path, text)
  }

  await runStandby({ ...machine, host: { ...host, lock, machine: { ...host.machine, write } } })

  expect(runningFile(machine)).toBe(OLD_FILE)
})

test('it waits while the payload has the lock', async () => {
  const { machine } = server(BAD)
  await runAndKill(machine, () => wasRestarted(machine))
  machine.state.lockedBy = 'the payload'

  await expect(runStandby(machine)).rejects.toThrow('another upgrade is in progress')

  expect(journal(machine)?.phase).toBe('restart')
})

test('it gets the options that decide the verdict', async () => {
  const { machine } = server(GOOD)
  const options = {
    stableMs: 1500,
    timeoutMs: 61_000,
    maxWaitMs: 62_000,
    rollbackTimeoutMs: 63_000,
    downMs: 9000,
    maxCrashes: 0,
    rollback: false,
  }
  await run(machine, 'upgrade', options)

  expect(
    payloadOptions(lineOf('payload', machine.state.standbys[0]?.slice(1) ?? []), {}).options,
  ).toEqual({
    ...DEFAULTS,
    ...options,
  })
})

test('the standby starts without systemd if its unit does not report', async () => {
  const { machine } = server(GOOD)
  const startOutside: Host['startOutside'] = async (args, how) => {
    if (how.systemd) return 'unit x.service'
    await machine.host.startOutside(args, how)
    return 'process 7'
  }

  const { said } = await run({ ...machine, host: { ...machine.host, startOutside } })

  expect(said.filter((line) => line.includes('standby'))).toEqual([
    'unit x.service did not start within 30 s; starting the standby without systemd',
    'standby started: process 7',
  ])
})

describe('the upgrade continues without a standby', () => {
  test.each([
    [
      'cannot be started',
      () => Promise.reject(new Error('no control groups')),
      'no control groups',
    ],
    [
      'does not report',
      () => Promise.resolve('unit x.service'),
      'unit x.service did not start within 30 s',
    ],
  ])('that %s, with a warning', async (_, startOutside, cause) => {
    const { machine } = server(GOOD)

    const { result, said } = await run({ ...machine, host: { ...machine.host, startOutside } })

    expect(result.result).toBe('Upgraded')
    expect(
      said.find((line) => line.startsWith('warning: cannot start the helper process')),
    ).toContain(cause)
  })

  test('with --no-standby', async () => {
    const { machine } = server(GOOD)

    expect(
      (
        await run(
          machine,
          'upgrade',
          payloadOptions(lineOf('payload', ['--no-standby']), {}).options,
        )
      ).result.result,
    ).toBe('Upgraded')
    expect(machine.state.standbys).toEqual([])
  })
})

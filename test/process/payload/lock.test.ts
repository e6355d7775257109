/** The lock of a machine, with real processes and files. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals'
import { build, stop } from 'esbuild'
import { systemClock } from '../../../src/base/clock.ts'
import { linuxHost } from '../../../src/payload/machine/linux-host.ts'
import { DEFAULTS } from '../../../src/payload/options.ts'
import { runPayload } from '../../../src/payload/run.ts'

const WAIT_MS = 20_000
let folder: string
const started: (() => Promise<void>)[] = []

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'drover-lock-'))
  await build({
    entryPoints: ['test/process/payload/kill/holder.ts'],
    bundle: true,
    platform: 'node',
    format: 'esm',
    outfile: join(folder, 'holder.mjs'),
    logLevel: 'error',
  })
})
afterEach(async () => {
  for (const end of started.splice(0)) await end()
})
afterAll(async () => {
  await stop()
  rmSync(folder, { recursive: true, force: true })
})

/** Waits for the exit, because the next test needs the socket. */
async function kill(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit')
}

function payload(name: string, nodeFlags: readonly string[] = []) {
  const child = spawn(
    process.execPath,
    [...nodeFlags, join(folder, 'holder.mjs'), join(folder, 'machine'), name],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )
  let said = ''
  child.stdout.on('data', (data: Buffer) => (said += data.toString()))
  const locked = () => /^locked (\d+)$/m.exec(said)?.[1]
  started.push(async () => {
    await kill(child)
    if (locked() !== undefined) process.kill(Number(locked()), 'SIGKILL')
  })
  return {
    name,
    kill: () => child.kill('SIGKILL'),
    said: () => said,
    locked: () => locked() !== undefined,
  }
}

async function until(what: () => boolean): Promise<void> {
  const deadline = systemClock.mono() + WAIT_MS
  while (!what()) {
    if (systemClock.mono() > deadline) throw new Error(`not within ${WAIT_MS} ms: ${String(what)}`)
    await systemClock.sleep(50)
  }
}

test('of two payloads that start at once one works; the other says for whom it waits, and goes on when that one is killed', async () => {
  const both = [payload('pod a'), payload('pod b')]
  await until(
    () =>
      both.some(({ locked }) => locked()) && both.some(({ said }) => said().includes('waiting')),
  )
  const [first, second] = both[0]?.locked() === true ? both : both.toReversed()
  if (first === undefined || second === undefined) throw new Error('there are two')
  // Longer than the pause between two attempts.
  await systemClock.sleep(2500)
  expect(second.said()).toMatch(
    new RegExp(
      `^waiting because another upgrade is in progress on this machine: (?:${first.name}|it has just started)\n$`,
    ),
  )

  first.kill()
  await until(second.locked)

  const third = payload('pod c')
  await until(() => third.said() !== '')
  expect(third.said()).toBe(
    `waiting because another upgrade is in progress on this machine: ${second.name}\n`,
  )
})

test('a user without rights cannot hold up the upgrade: only root can open the lock, and no socket counts', async () => {
  const root = join(folder, 'attacked')
  mkdirSync(join(root, 'proc'), { recursive: true })
  symlinkSync(`/proc/${process.pid}`, join(root, 'proc/1'))
  // Every user of the machine can listen on a socket of this kind, under any name.
  const server = createServer()
  await new Promise<void>((resolve) =>
    server.listen(`\0${'drover-payload'.padEnd(107, '.')}`, resolve),
  )
  try {
    const said: string[] = []
    const host = linuxHost({
      clock: systemClock,
      root,
      terminationMessage: join(folder, 'message'),
    })
    const options = { ...DEFAULTS, folder: join(folder, 'empty') }
    await runPayload(host, 'upgrade', {
      options,
      say: (text) => void said.push(text),
      signal: AbortSignal.timeout(5000),
    })
    // It has got past the lock: the image is what it looks at next.
    expect(said).toEqual([expect.stringContaining('"result":"BadPayload"')])
  } finally {
    server.close()
  }
  expect(statSync(join(root, 'var/lib/drover')).mode & 0o777).toBe(0o700)
  expect(statSync(join(root, 'var/lib/drover/lock')).mode & 0o777).toBe(0o600)
})

describe('a payload of the first release, whose lock is an abstract socket', () => {
  const SCRIPT = `
    const server = require('node:net').createServer()
    server.on('error', (error) => console.log(error.code))
    server.listen('\\0' + 'drover-payload'.padEnd(107, '.'), () => console.log('locked'))`

  /**
   * Locks as that release does, and appears in the machine's process table. `before` runs first.
   */
  async function firstRelease(before = ''): Promise<{ child: ChildProcess; said: string }> {
    const child = spawn(process.execPath, ['-e', `${before};${SCRIPT}`, 'payload', 'upgrade'], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    const entry = join(folder, `machine/proc/${child.pid}`)
    mkdirSync(join(folder, 'machine/proc'), { recursive: true })
    symlinkSync(`/proc/${child.pid}`, entry)
    started.push(async () => {
      await kill(child)
      rmSync(entry)
    })
    const [data] = await once(child.stdout, 'data')
    return { child, said: String(data).trim() }
  }

  test('keeps this one waiting until it ends', async () => {
    const { child, said } = await firstRelease()
    expect(said).toBe('locked')
    const current = payload('pod a')
    await until(() => current.said() !== '')
    expect(current.said()).toBe(
      `waiting because another upgrade is in progress on this machine: process ${child.pid}, which runs an older version of Drover's upgrade program\n`,
    )

    await kill(child)
    await until(current.locked)
  })

  test('is kept out by this one, as is a payload that only locks the file', async () => {
    const current = payload('pod a')
    await until(current.locked)

    expect((await firstRelease()).said).toBe('EADDRINUSE')
    expect(
      spawnSync('flock', ['-n', join(folder, 'machine/var/lib/drover/lock'), 'true']).status,
    ).toBe(1)
  })

  test('gets the lock when this one has released it', async () => {
    const host = linuxHost({
      clock: systemClock,
      root: join(folder, 'machine'),
      terminationMessage: '',
    })
    const lock = await host.lock('/var/lib/drover/lock', 'pod a')
    if ('owner' in lock) throw new Error(`held by ${lock.owner}`)
    lock.release()

    expect((await firstRelease()).said).toBe('locked')
  })

  test('cannot be imitated by another user', async () => {
    // Without root, this test cannot become another user. The payload is told that it runs as
    // another one instead.
    const isRoot = process.geteuid?.() === 0
    expect((await firstRelease(isRoot ? 'process.setuid(65534)' : '')).said).toBe('locked')
    const current = payload(
      'pod a',
      isRoot ? [] : ['--import', 'data:text/javascript,process.geteuid=()=>0'],
    )
    await until(() => current.said() !== '')

    expect(current.said()).toMatch(/^locked /)
  })
})

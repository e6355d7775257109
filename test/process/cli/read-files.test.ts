/** What only a real process shows about `-f`: standard input, signals and the exit code. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, test } from '@jest/globals'
import { MAX_INPUT_BYTES } from '../../../src/user-files/manifest.ts'
import { plan, policy } from '../../support/files/samples.ts'

function rehearse(...nodeFlags: readonly string[]) {
  const args = [...nodeFlags, 'dist/main.js', 'rehearse', '-f', '-', '--kubeconfig', 'missing']
  const child = spawn(process.execPath, args, { env: {}, stdio: ['pipe', 'ignore', 'pipe'] })
  let err = ''
  child.stderr.on('data', (data: Buffer) => (err += data.toString()))
  // The command may stop reading before everything is written.
  child.stdin.on('error', () => undefined)
  return { child, ended: once(child, 'close').then(([code, signal]) => ({ code, signal, err })) }
}

test('says what it read from standard input before it connects', async () => {
  const { child, ended } = rehearse()
  child.stdin.end(plan())

  expect((await ended).err).toMatch(/^Read from <stdin>: Plan a\nerror: .*\(Kubeconfig\)/)
})

test('prints every error, and exits with code 1', async () => {
  const { child, ended } = rehearse()
  child.stdin.end(plan('drian: {}\ncordno: true'))

  expect(await ended).toMatchObject({
    code: 1,
    err:
      'error: <stdin>:6: Plan a: unknown field spec.drian. Did you mean drain?\n' +
      'error: <stdin>:7: Plan a: unknown field spec.cordno. Did you mean cordon? (InvalidFile)\n',
  })
})

test('says how to end the input at a terminal', async () => {
  const { child, ended } = rehearse('--import=data:text/javascript,process.stdin.isTTY=true')
  await once(child.stderr, 'data')
  child.stdin.end(plan())

  expect((await ended).err).toMatch(/^Reading standard input. End it with Ctrl-D.\nRead from /)
})

test.each([
  [policy('soak: 1 day'), /^error: <stdin>:6: .*Use "24h"/],
  [policy('exclusions:\n- {from: 2026-12-18, to: 2027-01-02T00:00:00Z}'), /:7: .*18T00:00:00Z"/],
  [
    plan('window: {days: [sat], timeZone: europe/berlin}'),
    /^error: <stdin>:6: .*"Europe\/Berlin"/m,
  ],
  [plan('concurrency: $NODES'), /^error: <stdin>:6: .*contains a variable/],
])('refuses an invalid value with its line and the form to use: %#', async (text, error) => {
  const { child, ended } = rehearse()
  child.stdin.end(text)

  expect(await ended).toMatchObject({ code: 1, err: expect.stringMatching(error) })
})

test('refuses too much input without waiting for its end', async () => {
  const { child, ended } = rehearse()
  child.stdin.write(Buffer.alloc(MAX_INPUT_BYTES + 1, '#'))

  expect(await ended).toMatchObject({ code: 1, err: expect.stringContaining('larger than 10 MiB') })
})

test.each(['SIGINT', 'SIGTERM'] as const)('%s needs no handler during a read', async (signal) => {
  const { child, ended } = rehearse()
  // More than a pipe holds, so the write ends only when the command is reading.
  await new Promise((resolve) => child.stdin.write(Buffer.alloc(MAX_INPUT_BYTES / 2, '#'), resolve))
  child.kill(signal)

  expect(await ended).toEqual({ code: null, signal, err: '' })
})

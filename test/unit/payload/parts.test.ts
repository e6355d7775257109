import { readFileSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import { parsePayloadResult } from '../../../src/api/pods/payload-result.ts'
import { payloadOptions } from '../../../src/commands/payload/run.ts'
import { lineOf } from '../../support/cli/line.ts'
import { architectureOf } from '../../../src/payload/find/elf.ts'
import { DEFAULTS } from '../../../src/payload/options.ts'
import { describePod, readAttempt } from '../../../src/payload/machine/pod-info.ts'
import { EXIT_CODES } from '../../../src/payload/refusal.ts'
import { createMachine } from '../../support/payload/machine.ts'
import { BINARY, carry, NEW, rke2Machine, run } from '../../support/payload/kit.ts'

describe('options', () => {
  const parsed = (argv: readonly string[], env: Record<string, string> = {}) =>
    payloadOptions(lineOf('payload', argv), env)

  test('defaults', () => {
    expect(parsed([])).toEqual({ options: DEFAULTS, host: '/host' })
  })

  test('by flag and by variable; the flag wins', () => {
    const { options, host } = parsed(['--rpm=replace', '--stable', '1m30s', '--no-rollback'], {
      DROVER_PAYLOAD_RPM: 'refuse',
      DROVER_PAYLOAD_ALLOW_SKIP: 'true',
      DROVER_PAYLOAD_SNAPSHOT: 'off',
      DROVER_PAYLOAD_MAX_CRASHES: '0',
      DROVER_PAYLOAD_HOST: '/',
      SYSTEM_UPGRADE_PLAN_LATEST_HASH: 'h',
      SYSTEM_UPGRADE_PLAN_LATEST_VERSION: 'v1.33.5-rke2r1',
    })
    expect(options).toMatchObject({
      rpm: 'replace',
      stableMs: 90_000,
      rollback: false,
      allowSkip: true,
      allowDowngrade: false,
      snapshot: false,
      maxCrashes: 0,
      planHash: 'h',
      planVersion: 'v1.33.5-rke2r1',
    })
    expect(host).toBe('/')
  })

  test.each([
    [['--rpm=keep'], /"keep" for --rpm: must be refuse or replace or sync/],
    [['--timeout=8'], /"8" for --timeout: must be a duration/],
    [['--timeout=-1s'], /"-1s" for --timeout: must be a duration/],
    [['--timeout=25h'], /"25h" for --timeout: must be a duration/],
    [['--max-crashes=x'], /"x" for --max-crashes: must be a number/],
    [['--snapshot=maybe'], /"maybe" for --snapshot: must be on or off/],
    [['--nonsense'], /nonsense/],
  ])('%j is refused', (argv, message) => {
    expect(() => parsed(argv)).toThrow(message)
  })

  test('a variable that is neither true nor false is refused', () => {
    expect(() => parsed([], { DROVER_PAYLOAD_FORCE: 'yes' })).toThrow(
      /invalid value "yes" for --force: must be true or false/,
    )
  })
})

describe('ELF', () => {
  const head = (...bytes: number[]) =>
    new Uint8Array([0x7f, 0x45, 0x4c, 0x46, ...bytes, ...Array.from({ length: 20 }, () => 0)])

  test('machines, in both byte orders', () => {
    const machine = (code: number, big = false) => {
      const bytes = head(2, big ? 2 : 1)
      bytes[big ? 19 : 18] = code
      return architectureOf(bytes)
    }
    expect([machine(62), machine(183), machine(40), machine(22, true), machine(7)]).toEqual([
      'amd64',
      'arm64',
      'arm',
      's390x',
      'machine 7',
    ])
    expect(architectureOf(new Uint8Array(readFileSync(process.execPath).subarray(0, 64)))).toBe(
      process.arch === 'x64' ? 'amd64' : process.arch,
    )
  })

  test('what is none', () => {
    expect([
      architectureOf(undefined),
      architectureOf(new Uint8Array(3)),
      architectureOf(new TextEncoder().encode('#!/bin/sh and more of it')),
    ]).toEqual([undefined, undefined, undefined])
  })
})

describe('the attempt, from the pod info', () => {
  const read = (files: Record<string, string>) => {
    const machine = createMachine()
    for (const [name, text] of Object.entries(files)) machine.carried(`/info/${name}`, text)
    return readAttempt(machine.host.image, '/info')
  }

  test("Drover's mark", () => {
    expect(
      read({ annotations: 'other="x"\ndrover.io/attempt="uid/3/may/have \\"slashes\\""' }),
    ).toEqual({
      key: 'uid/may/have "slashes"',
      count: 3,
      marked: true,
    })
  })

  test('the Job, where there is no mark; nothing, outside a Job', () => {
    expect(
      read({
        labels: 'controller-uid="old"\nbatch.kubernetes.io/controller-uid="new"',
        annotations: 'drover.io/attempt="nonsense"',
      }),
    ).toEqual({
      key: 'job:new',
      count: 1,
      marked: false,
    })
    expect(read({})).toEqual({ key: '', count: 1, marked: false })
  })
})

test("a pod's name for those that wait for it: from its own folder on the machine, not from another pod's", () => {
  const machine = createMachine()
  const own =
    '811 790 8:2 /var/lib/kubelet/pods/1a-2b/containers/upgrade/9f /dev/termination-log rw - ext4 /dev/sda2 rw\n'
  machine.carried(
    '/proc/self/mountinfo',
    `700 690 0:50 / /host/var/lib/kubelet/pods/other/volumes/kubernetes.io~secret/a rw - tmpfs tmpfs rw\n${own}`,
  )
  expect(describePod(machine.host)).toBe('the pod with UID 1a-2b')
  for (const pod of ['system-upgrade_first-x7k2p_1a-2b', 'system-upgrade_second_other'])
    machine.folder(`/var/log/pods/${pod}`)
  expect(describePod(machine.host)).toBe('pod system-upgrade/first-x7k2p, UID 1a-2b')
  expect(describePod(createMachine().host)).toBe('an upgrade process that is not running in a pod')
})

test('the line fits into a termination message, whatever the log holds', async () => {
  const machine = rke2Machine()
  carry(machine, { version: NEW, behaviour: 'crash' })
  const lines = ['a', 'b', 'c', 'd', 'e', 'f'].map((letter) => `${letter}${'\x01é'.repeat(3000)}`)
  machine.state.programs.set('journalctl', {
    code: 0,
    stdout: `level=fatal msg="bad flag"\n${lines.join('\n')}\nthe end\n`,
  })

  await run(machine)

  const line = machine.state.messages.at(-1) ?? ''
  expect(Buffer.byteLength(line)).toBeLessThanOrEqual(4096)
  expect(Buffer.byteLength(line)).toBeGreaterThan(1500)
  expect(parsePayloadResult(line)).toMatchObject({
    result: 'RolledBack',
    log: expect.stringMatching(/^level=fatal msg="bad flag"\n/),
  })
})

test('an empty log is left out of the line', async () => {
  const machine = rke2Machine()
  carry(machine, { version: NEW, behaviour: 'crash' })
  machine.host.machine.tail = () => ''
  expect((await run(machine, 'upgrade', { rollback: false })).result.result).toBe('NotProven')
  expect(machine.state.messages.at(-1)).not.toContain('"log"')
})

test('an error that nobody expected is said, and worth a retry', async () => {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  machine.state.faultAt = 1
  machine.state.fault = 'EIO'
  expect((await run(machine)).result).toMatchObject({
    result: 'Failed',
    message: 'EIO: as asked for',
    final: false,
  })
  expect(machine.inodeAt(BINARY)?.data).toContain('v1.33.4')
})

test('exit codes are unique, and docs/reference/payload.md lists them all', () => {
  const codes = Object.entries(EXIT_CODES)
  expect(new Set(codes.map(([, code]) => code)).size).toBe(codes.length)
  const listed = [
    ...readFileSync('docs/reference/payload.md', 'utf8').matchAll(/^\| (\d+) \| `(\w+)` \|/gm),
  ].map(([, code, reason]) => [reason, Number(code)])
  expect(listed).toEqual(codes)
})

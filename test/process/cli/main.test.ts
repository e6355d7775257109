import { spawn } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { TARGET } from '../../../src/commands/demo/scenario.ts'
import { bundle } from '../../support/bundle.ts'

const MAIN = 'dist/main.js'
const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }

/** Runs the bundled command with only the given environment variables. */
function start(args: readonly string[], env: Readonly<Record<string, string>> = {}, main = MAIN) {
  if (!existsSync(MAIN))
    throw new Error(`${MAIN} is missing; \`npm test\` builds it, and so does \`npm run build\``)
  const child = spawn(process.execPath, [main, ...args], {
    env: { PATH: process.env['PATH'] ?? '', ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const said = { out: '', err: '' }
  child.stdout.on('data', (data: Buffer) => (said.out += data.toString()))
  child.stderr.on('data', (data: Buffer) => (said.err += data.toString()))
  const ended = new Promise<{ code: number | null; out: string; err: string }>((resolve) =>
    child.on('close', (code) => resolve({ code, ...said })),
  )
  return { child, said, ended }
}

test('the bundle runs by itself and knows its version', async () => {
  expect(await start(['--version']).ended).toEqual({ code: 0, out: `drover ${version}\n`, err: '' })
})

test('help lists the commands', async () => {
  const { code, out } = await start(['--help']).ended

  expect(code).toBe(0)
  for (const command of ['explain', 'rehearse', 'uninstall', 'sandbox'])
    expect(out).toContain(`\n  ${command} `)
})

test('every command listed can be loaded', async () => {
  for (const command of ['explain', 'view', 'pause', 'rehearse', 'uninstall', 'sandbox', 'demo']) {
    const examples = ['explain', 'pause'].includes(command)
      ? `Examples:\n(  \\$ drover ${command} .*\n)+\n`
      : ''
    expect([command, await start([command, '--help']).ended]).toEqual([
      command,
      { code: 0, out: expect.stringMatching(`^${examples}usage: drover ${command}`), err: '' },
    ])
  }
})

test.each([
  [['nonsense'], 'error: unknown command "nonsense" (Usage)'],
  [['--nonsense'], 'error: unknown flag "--nonsense" (UnknownFlag). Valid flags: --name, '],
  [['demo', 'now'], 'error: unexpected argument "now" (Usage)'],
  [['simulate', '--seeds', 'many'], '--seeds must be a whole number'],
  [[], 'error: no namespace is configured'],
])('%j is refused with exit code 2', async (args, reason) => {
  expect(await start(args).ended).toEqual({
    code: 2,
    out: '',
    err: expect.stringContaining(reason),
  })
})

test.each([[[]], [['-n', 'ns']], [['--context', 'prod']]])(
  '%j starts no controller, and points to the help',
  async (args) => {
    expect(await start(args).ended).toEqual({
      code: 2,
      out: '',
      err: expect.stringMatching(/\nWithout a command, .* see "drover --help"\.\n$/),
    })
  },
)

test('simulate --help lists the flags of the simulation, where there is one', async () => {
  expect(await start(['simulate', '--help']).ended).toMatchObject({
    code: 0,
    out: expect.stringContaining('--seeds'),
  })
  expect(await startInstalled('simulate', '--help').ended).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^usage: drover simulate/),
  })
})

test('the controller waits for an API server that is not there, and stops cleanly on SIGTERM', async () => {
  const { child, said, ended } = start(
    ['--namespace=ns', '--master=http://127.0.0.1:1', '--threads=many'],
    {
      DROVER_METRICS_ADDRESS: '127.0.0.1:0',
    },
  )
  while (!said.out.includes('starting controller') && child.exitCode === null)
    await new Promise((resolve) => setTimeout(resolve, 20))
  child.kill('SIGTERM')
  const { code, out, err } = await ended
  const lines = out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { level: string; msg: string })

  expect([code, err]).toEqual([0, ''])
  expect(lines.map(({ level, msg }) => `${level} ${msg}`)).toEqual(
    expect.arrayContaining([
      'warn ignoring a setting',
      'info starting controller',
      'info controller stopped',
    ]),
  )
})

const installed = mkdtempSync(join(tmpdir(), 'drover-installed-'))
afterAll(() => rmSync(installed, { recursive: true }))

/** Runs a copy of the bundle outside the checkout. */
function startInstalled(...args: readonly string[]) {
  for (const name of bundle().keys()) cpSync(join('dist', name), join(installed, 'dist', name))
  writeFileSync(join(installed, 'package.json'), '{"type":"module"}')
  return start(args, {}, join(installed, MAIN))
}

test('outside a checkout, the demo upgrades its cluster', async () => {
  const { code, out, err } = await startInstalled('demo').ended
  expect(out).toContain(`ok      all machines run the target version: 8 machines on ${TARGET}`)
  expect([code, err]).toEqual([0, ''])
})

test('simulate runs the simulation in a checkout, and elsewhere says where to run it', async () => {
  expect(await start(['simulate', '--seeds', '1', '--jobs', '1']).ended).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^1 worlds, .*: 0 failed$/m),
  })
  expect(await startInstalled('simulate').ended).toEqual({
    code: 2,
    out: '',
    err: expect.stringContaining("In a checkout of Drover's source"),
  })
})

test('the payload continues when nothing reads its output, as while containerd restarts', async () => {
  const root = mkdtempSync(join(tmpdir(), 'drover-pipe-'))
  mkdirSync(join(root, 'proc/1/root'), { recursive: true })
  mkdirSync(join(root, 'proc/1/ns'))
  symlinkSync('pid:[1]', join(root, 'proc/1/ns/pid'))
  // The lock is never free, so the payload logs that it waits. At its second try, it is asked to
  // stop.
  writeFileSync(
    join(root, 'flock'),
    '#!/bin/sh\n[ -e "$0.seen" ] && kill $PPID\n: > "$0.seen"\nexit 1\n',
    { mode: 0o755 },
  )
  const { child, ended } = start(['payload', 'upgrade', '--host', root], {
    PATH: root,
    DROVER_PAYLOAD_TERMINATION_LOG: join(root, 'result'),
  })
  child.stdout.destroy()

  const { code } = await ended
  rmSync(root, { recursive: true })

  expect(code).toBe(30)
})

import { expect, test } from '@jest/globals'
import { DroverError, TransportError } from '../../../src/base/errors.ts'
import type { CommandLine } from '../../../src/cli/command-line.ts'
import { dispatch } from '../../../src/cli/dispatch.ts'
import { SETTINGS } from '../../../src/controller/setup/settings-table.ts'
import { COMMANDS } from '../../support/cli/commands.ts'

const HIDDEN = ['payload', 'simulate']

const signal = new AbortController().signal

/** Dispatches to the real definitions, with each command's code replaced by `outcome`. */
async function call(
  line: string,
  {
    outcome = (): number => 0,
    byDefault = 'controller' as 'controller' | 'help',
    stop = signal,
  } = {},
) {
  const calls: (CommandLine & { command: string; signal: AbortSignal })[] = []
  const loaded: string[] = []
  const commands = [...COMMANDS].map(([name, command]) => {
    const run = async (given: CommandLine, aborted: AbortSignal) => {
      calls.push({ command: name, ...given, signal: aborted })
      return outcome()
    }
    const load = async () => {
      loaded.push(name)
      return { run }
    }
    return [name, { ...command, load }] as const
  })
  const said = { out: '', err: '' }
  const code = await dispatch(
    line === '' ? [] : line.split(' '),
    {
      groups: { Commands: Object.fromEntries(commands) },
      byDefault,
      out: (text) => (said.out += text),
      err: (text) => (said.err += text),
    },
    stop,
  )
  return { code, calls, loaded, ...said }
}

test.each([
  '',
  '--debug --name=a',
  '--namespace status',
  '-namespace status -name pause',
  '--kubeconfig view --debug',
  '--service-account uninstall',
])('"%s" names no command, so the controller gets it unchanged', async (line) => {
  expect(await call(line)).toMatchObject({
    code: 0,
    calls: [{ command: 'controller', positionals: line.split(' ').filter(Boolean), signal }],
    loaded: ['controller'],
  })
})

test("no command's name starts that command when it is the value of a controller's flag", async () => {
  const flags = Object.values(SETTINGS).flatMap((row) =>
    'flag' in row && row.kind.name !== 'true or false' ? [`-${row.flag}`, `--${row.flag}`] : [],
  )
  expect(flags).toContain('-namespace')
  for (const flag of flags)
    for (const name of [...COMMANDS.keys(), 'help'])
      expect((await call(`-debug ${flag} ${name} --leader-elect`)).calls).toMatchObject([
        { command: 'controller', positionals: ['-debug', flag, name, '--leader-elect'] },
      ])
})

test('the plugin runs the controller only when asked by name', async () => {
  expect(await call('--namespace ns', { byDefault: 'help' })).toMatchObject({
    code: 0,
    calls: [],
    out: expect.stringContaining('usage: drover COMMAND'),
  })
  expect((await call('controller -debug', { byDefault: 'help' })).calls).toMatchObject([
    { command: 'controller', positionals: ['-debug'] },
  ])
})

test.each([
  'status a -n pause --context=prod -w -o json',
  '-n pause --context=prod -o json -w status a',
  '--context prod --namespace pause -w -ojson status plan/a',
  '-w status --context prod plans.upgrade.cattle.io/a -npause -o=json',
])('flags can come before or after the command: %s', async (line) => {
  expect(await call(line, { outcome: () => 7 })).toMatchObject({
    code: 7,
    calls: [
      {
        command: 'status',
        positionals: ['a'],
        values: { namespace: 'pause', context: 'prod', output: 'json' },
        flags: { watch: true },
      },
    ],
    loaded: ['status'],
  })
})

test('nodes can be written as kubectl prints them', async () => {
  expect((await call('hold node/a nodes/b no/c d.example.com')).calls).toMatchObject([
    { positionals: ['a', 'b', 'c', 'd.example.com'] },
  ])
})

test.each([
  ['dmeo', 'unknown command "dmeo" (Usage). Did you mean demo? Valid commands: '],
  ['frobnicate', 'unknown command "frobnicate" (Usage). Valid commands: '],
  ['pause p --dryrun', 'unknown flag "--dryrun" (UnknownFlag). Did you mean --dry-run? Valid'],
  ['status --contxt=a', 'unknown flag "--contxt" (UnknownFlag). Did you mean --context? Valid'],
  ['-n ns constructor', 'unknown command "constructor" (Usage)'],
  ['help dmeo', 'unknown command "dmeo" (Usage)'],
  ['hold plan/a', '"plan/a" is not the name of a node (Usage). Write NAME or node/NAME'],
  ['pause node/a', '"node/a" is not the name of a Plan (Usage)'],
  ['pause a,metadata.namespace=b', 'is not the name of a Plan (Usage)'],
  ['upgrade v1.33.6', 'Did you mean --to v1.33.6?'],
  ['upgrade stable', 'Did you mean --channel stable?'],
  ['upgrade agent-1', 'See "drover upgrade --help"'],
  ['check 1.34', 'Did you mean --to 1.34?'],
  ['validate plan.yaml', 'Did you mean -f plan.yaml?'],
  ['sandbox now', 'unexpected argument "now" (Usage)'],
])('%s is refused with exit code 2', async (line, message) => {
  expect(await call(line)).toMatchObject({
    code: 2,
    calls: [],
    out: '',
    err: expect.stringContaining(message),
  })
})

test.each(['help', '--help', '-h', '-n ns --help'])(
  '%s lists the commands for users',
  async (line) => {
    const { code, out, err, loaded } = await call(line)

    expect([code, err, loaded]).toEqual([0, '', []])
    expect([...COMMANDS.keys()].filter((name) => !out.includes(`\n  ${name}  `))).toEqual(HIDDEN)
    expect(out).not.toContain('Without a command')
  },
)

test.each(HIDDEN)('%s runs, but is not suggested', async (name) => {
  expect((await call(name)).loaded).toEqual([name])
  expect((await call('frobnicate')).err).not.toContain(name)
})

test.each(['release -h', 'release a --nope --help', 'help release', '-h release'])(
  '%s prints the help of the command without loading it',
  async (line) => {
    expect(await call(line)).toMatchObject({
      code: 0,
      loaded: [],
      out: expect.stringMatching(/^usage: drover release /),
    })
  },
)

test.each(['version', '--version', 'version --client', 'version --short'])(
  '%s prints the version',
  async (line) => {
    expect((await call(line)).loaded).toEqual(['version'])
  },
)

test.each([
  [new Error('it broke'), 1, 'error: it broke\n'],
  [new DroverError('BadFlag', 'bad', { retry: 'never' }), 2, 'error: bad (BadFlag)\n'],
])('%s is one line, and exit code %i', async (error, code, err) => {
  const outcome = () => {
    throw error
  }
  expect(await call('demo', { outcome })).toMatchObject({ code, out: '', err })
})

test('an error of a controller that was not asked for by name points to the help', async () => {
  const outcome = () => {
    throw new DroverError('MissingSetting', 'no namespace', { retry: 'never' })
  }
  const error = 'error: no namespace (MissingSetting)\n'

  expect((await call('', { outcome })).err).toBe(
    `${error}Without a command, this runs the controller. For commands, see "drover --help".\n`,
  )
  expect((await call('controller', { outcome })).err).toBe(error)
})

test('Ctrl-C reads the same at every stage, but hides no other error', async () => {
  const stop = AbortSignal.abort(new Error('SIGINT received'))
  const printed = async (error: unknown) => {
    const outcome = () => {
      throw error
    }
    return (await call('status', { outcome, stop })).err
  }

  expect(await printed(stop.reason)).toBe('error: interrupted (Aborted)\n')
  expect(await printed(new TransportError('Aborted', 'x'))).toBe('error: interrupted (Aborted)\n')
  expect(await printed(new Error('half done'))).toBe('error: half done\n')
})

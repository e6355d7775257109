import { expect, test } from '@jest/globals'
import type { Command } from '../../../../src/cli/command.ts'
import { answer } from '../../../../src/cli/completion/answer.ts'
import { type ListNames, suggest } from '../../../../src/cli/completion/suggest.ts'
import { flag } from '../../../../src/cli/flag.ts'
import { run } from '../../../../src/commands/completion/run.ts'
import { COMMANDS } from '../../../support/cli/commands.ts'
import { lineOf } from '../../../support/cli/line.ts'

const NAMES = {
  node: ['agent-1', 'agent-2', 'server-1'],
  plan: ['agents', 'servers'],
  namespace: ['default'],
  context: ['prod', 'arn:aws:eks:eu/x', 'me@zürich', '$(id)', '`id`', 'a b', 'a\n:0', '-x', 'a;b'],
}
const commands = new Map<string, Command>([
  ...COMMANDS,
  [
    'later',
    {
      ...COMMANDS.get('version')!,
      usage: ['later [--tail N] NODE', 'later (--all | --plan NAME)'],
      flags: [flag('--tail N', ''), flag('--all', ''), flag('--plan NAME', '')],
    },
  ],
])

async function complete(line: string, list: ListNames = async (what) => NAMES[what]) {
  const found = await suggest(line.split(' '), commands, list)
  return found === 'files' ? found : found.map(({ word }) => word).join(' ')
}

test.each([
  ['stat', 'status'],
  ['hel', 'help'],
  ['help pau', 'pause'],
  ['help pause ', ''],
  ['__', ''],
  ['nope ', ''],
  ['-n status stat', 'status'],
  ['--watch stat', 'status'],
  ['--cont', '--context'],
  ['status --w', '--watch'],
  ['status --h', '--help'],
  ['demo --cont', ''],
  ['status -o ', 'json yaml'],
  ['status --output=y', 'yaml'],
  ['-o j', 'json'],
  ['payload upgrade --rpm ', 'refuse replace sync'],
  ['hold --reason ', ''],
  ['rehearse -f ', 'files'],
  ['rehearse --filename=a', 'files'],
  ['--kubeconfig ', 'files'],
  ['-f ', 'files'],
  ['status -n ', 'default'],
  ['completion ', 'bash zsh fish'],
  ['completion zsh ', ''],
  ['controller ', ''],
  ['payload ', 'upgrade prepare standby images restart prepare-restart'],
  ['explain c', 'controller'],
  ['explain node ', 'agent-1 agent-2 server-1'],
  ['explain plan s', 'servers'],
  ['explain node agent-1 ', ''],
  ['explain controller ', ''],
  ['explain node/s', 'node/server-1'],
  ['pause ', 'agents servers'],
  ['-n ns status --watch ', 'agents servers'],
  ['hold agent-1 --reason x a', 'agent-2'],
  ['hold nodes/s', 'nodes/server-1'],
  ['hold plan/', ''],
  ['later --tail 3 s', 'server-1'],
  ['later server-1 ', ''],
  ['later --plan ', 'agents servers'],
])('"%s" completes to "%s"', async (line, expected) => {
  expect(await complete(line)).toBe(expected)
})

test('names that a shell would interpret are not offered', async () => {
  expect(await complete('--context ')).toBe('prod arn:aws:eks:eu/x me@zürich')
})

test('names are listed with the flags before and after the command', async () => {
  const list: ListNames = async (what, { values }) => [
    `${what}.${values['context']}.${values['namespace']}`,
  ]
  expect(await complete('--context=prod pause -n ns ', list)).toBe('plan.prod.ns')
})

test('every flag of every command completes', async () => {
  for (const [name, { flags }] of COMMANDS)
    expect((await complete(`${name} --`)).split(' ')).toEqual([
      ...flags.map((one) => `--${one.name}`),
      '--help',
    ])
})

test.each([
  [['status', '--wat'], '--watch\tWatch for changes\n:4\n'],
  [['status', '-o', ''], 'json\nyaml\n:4\n'],
  [['rehearse', '-f', ''], ':0\n'],
  // A misspelled --context must not select the default cluster.
  [['hold', '--contxt', 'prod', ''], ':4\n'],
  [['hold', '--kubeconfig', '/missing', ''], ':4\n'],
])("%j is answered in Cobra's protocol", async (words, expected) => {
  expect(await answer(words, COMMANDS, new AbortController().signal)).toBe(expected)
})

test.each([[[]], [['tcsh']], [['bash', 'zsh']]])('completion %j is refused', async (argv) => {
  await expect(run(lineOf('completion', argv))).rejects.toThrow('must be "bash", "zsh" or "fish"')
})

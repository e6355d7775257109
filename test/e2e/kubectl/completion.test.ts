/** Completion in real shells, and through the real kubectl. */
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { installCommand, sandbox } from './programs.ts'

const EKS = 'arn:aws:eks:eu-1:7:cluster/prod'

/** A home directory whose `~/config` has no current context, so that flags must select one. */
async function home() {
  const { kubeconfig } = await sandbox('--servers', '1', '--agents', '1')
  const folder = dirname(kubeconfig)
  const { clusters } = JSON.parse(readFileSync(kubeconfig, 'utf8'))
  const contexts = [EKS, 'me@home', 'x$(touch evaluated)', 'x`touch evaluated`'].map((name) => ({
    name,
    context: { cluster: 'sandbox' },
  }))
  writeFileSync(join(folder, 'config'), JSON.stringify({ clusters, contexts }))
  mkdirSync(join(folder, 'upgrades'))
  writeFileSync(join(folder, 'upgrades/my plans.yaml'), '')
  const env = { PATH: installCommand(folder), HOME: folder, TERM: 'dumb', LANG: 'C.UTF-8' }
  const exec = (program: string, ...args: string[]) =>
    promisify(execFile)(program, args, { cwd: folder, env, timeout: 100_000 })
  return { folder, exec }
}

/** What is typed before Tab, and the last argument that the command then gets. */
const CASES = [
  ['stat', 'status'],
  ['--context x status --wat', '--watch'],
  ['status --output=y', '--output=yaml'],
  ['rehearse -f upgrades/m', 'upgrades/my plans.yaml'],
  ['status --kubeconfig=conf', '--kubeconfig=config'],
  ['--kubeconfig ~/config --context arn:aws:e', EKS],
  ['--kubeconfig=config --context=me@h', '--context=me@home'],
  [`--kubeconfig "config" hold --context=${EKS} --reason 'a b' node/a`, 'node/agent-1'],
  ['--kubeconfig kubeconfig hold server-1 ', 'agent-1'],
  ['--kubeconfig=kubeconfig --context=', '--context=sandbox'],
  ['--kubeconfig config --context x', 'x'],
  ['hold --reason "$(echo)" upg', 'upg'],
] as const

/**
 * Types lines into an interactive shell on a pseudo-terminal. Tab completes the line, and then
 * `record` is put in front of it, which appends the last argument to a file.
 */
const TYPIST = `
zmodload zsh/zpty
zpty shell $1
zpty -w shell $2
zpty -w shell 'record() { printf "%s\\n" "\${@: -1}" >>recorded; echo "<$((6 * 7))>"; }; record ready'
zpty -r shell screen '*<42>*'
for line in "\${@:3}"; do
  zpty -w shell "drover $line"$'\\t\\C-a''record '
  zpty -r shell screen '*<42>*'
  print -r -- $screen
done
zpty -d shell
`

test.each([
  ['bash', 'bash --norc', 'set -u; eval "$(drover completion bash)"'],
  [
    'zsh',
    'zsh -f',
    'bindkey -e; autoload compinit; compinit -u -D; source <(drover completion zsh)',
  ],
])(
  '%s completes on Tab',
  async (_, shell, setup) => {
    const { folder, exec } = await home()
    const lines = CASES.map(([typed]) => typed)
    const { stdout } = await exec('zsh', '-fc', TYPIST, 'typist', shell, setup, ...lines)
    expect(readFileSync(join(folder, 'recorded'), 'utf8').trimEnd().split('\n')).toEqual([
      'ready',
      ...CASES.map(([, completed]) => completed),
    ])
    expect(stdout).not.toMatch(/error|_drover|bash:/)
    expect(existsSync(join(folder, 'evaluated'))).toBe(false)
  },
  120_000,
)

test('fish completes', async () => {
  const { folder, exec } = await home()
  const script = `drover completion fish | source
    for line in $argv; echo (complete -C "drover $line" | string split -f1 \\t); end`
  const lines = CASES.map(([typed]) => typed)
  const { stdout, stderr } = await exec('fish', '--no-config', '-c', script, '--', ...lines)
  expect(stderr).toBe('')
  expect(stdout.split('\n').slice(0, -1)).toEqual(
    CASES.map(([typed, completed]) => (typed.endsWith(completed) ? '' : completed)),
  )
  expect(existsSync(join(folder, 'evaluated'))).toBe(false)
}, 120_000)

test('kubectl completes the plugin through kubectl_complete-drover', async () => {
  const { folder, exec } = await home()
  for (const name of ['kubectl-drover', 'kubectl_complete-drover'])
    symlinkSync('drover', join(folder, 'bin', name))
  const complete = async (...words: string[]) =>
    (await exec('kubectl', '__complete', 'drover', ...words)).stdout
  expect(await complete('stat')).toMatch(/^status\t.+\n:4\n$/)
  expect(await complete('hold', '--kubeconfig=kubeconfig', '')).toBe('agent-1\nserver-1\n:4\n')
  expect(await complete('rehearse', '-f', '')).toBe(':0\n')
}, 60_000)

test('a server that hangs and a plugin that prints leave the screen alone', async () => {
  const { folder, exec } = await home()
  const server = createServer(() => {})
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  try {
    const plugin = `echo Log in >&2; echo '{"status":{"token":"t"}}'; touch asked`
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const config = {
      clusters: [{ name: 'a', cluster: { server: url } }],
      users: [{ name: 'a', user: { exec: { command: 'sh', args: ['-c', plugin] } } }],
      contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
    }
    writeFileSync(join(folder, 'slow'), JSON.stringify(config))
    const words = ['--kubeconfig', 'slow', '--context', 'a', 'pause', '']
    expect({ ...(await exec('drover', '__complete', ...words)) }).toEqual({
      stdout: ':4\n',
      stderr: '',
    })
    expect(existsSync(join(folder, 'asked'))).toBe(true)
  } finally {
    server.closeAllConnections()
    server.close()
  }
}, 60_000)

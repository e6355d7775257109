/**
 * `bin/kubectl-drover` with a fake kubectl. test/e2e/kubectl/plugin.test.ts runs it with the real one.
 */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, test } from '@jest/globals'
import { COMMANDS } from '../../support/cli/commands.ts'

/**
 * Shell commands that the fake kubectl runs for each kind of call. `$target` is the pod, and
 * `$calls` counts equal calls from 1.
 */
interface Cluster {
  readonly pods?: string
  readonly nodes?: string
  readonly probe?: string
  readonly command?: string
}

interface Result {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
  /** The targets in which the user's command was started. */
  readonly ranIn: readonly string[]
}

const lines = (...rows: readonly string[]): string =>
  `printf '%s\\n' ${rows.map((row) => `'${row}'`).join(' ')}`
const PODS = lines('drover-a server-1 True <none>', 'drover-b server-2 True <none>')
const STABLE = 'server-2 True <none> <none>'

/** While this process lives, the fake `sleep` returns at once, so that every timeout expires. */
const SKIP_TIME = 'echo $$ >"$HOME/skip"'
const HANG = `{ ${SKIP_TIME}; exec /bin/sleep 120; }`
const SLEEP = '#!/bin/sh\nkill -0 "$(cat "$HOME/skip")" || exec /bin/sleep "$1"\n'
const BAD_GATEWAY = '{ echo "error dialing backend: code 502" >&2; exit 1; }'

const fakeKubectl = ({
  pods = PODS,
  nodes = ':',
  probe = ':',
  command = 'echo done',
}: Cluster): string => `#!/bin/sh
echo "$*" >>"$HOME/calls"
calls=$(grep -cxF -e "$*" "$HOME/calls")
target=$(echo "$*" | grep -oE '(pod|deployment)/[a-z-]+')
case "$*" in
  *' get pods '*) ${pods} ;;
  *' get nodes '*) ${nodes} ;;
  *' -- drover version') ${probe} ;;
  *) echo "$target" >>"$HOME/ran"; ${command} ;;
esac
`

async function plugin(
  cluster: Cluster,
  args: readonly string[] = ['retry', 'p'],
  variables: object = {},
): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'drover-plugin-'))
  try {
    for (const [name, text] of Object.entries({
      kubectl: fakeKubectl(cluster),
      sleep: SLEEP,
      ran: '',
    }))
      writeFileSync(join(folder, name), text, { mode: 0o755 })
    const env = { PATH: `${folder}:${process.env['PATH']}`, HOME: folder, ...variables }
    const ended = await new Promise<Omit<Result, 'ranIn'>>((done) => {
      const child = execFile(
        'sh',
        [resolve('bin/kubectl-drover'), ...args],
        { env, timeout: 100_000 },
        (_error, stdout, stderr) => done({ code: child.exitCode, stdout, stderr }),
      )
    })
    return {
      ...ended,
      ranIn: readFileSync(join(folder, 'ran'), 'utf8').split('\n').filter(Boolean),
    }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

const succeededIn = (target: string): Result => ({
  code: 0,
  stdout: 'done\n',
  stderr: '',
  ranIn: [target],
})

test.each<[string, Cluster]>([
  ['is on a node that is not Ready', { nodes: lines('server-1 Unknown <none> <none>', STABLE) }],
  ['is on a cordoned node', { nodes: lines('server-1 True true <none>', STABLE) }],
  ['is on a node that is being upgraded', { nodes: lines('server-1 True <none> true', STABLE) }],
  ['is on a node that is gone', { nodes: lines('server-10 True <none> <none>', STABLE) }],
  [
    'is not Ready',
    { pods: lines('drover-a server-1 False <none>', 'drover-b server-2 True <none>') },
  ],
  [
    'is terminating',
    { pods: lines('drover-a server-1 True 2026-01-01T00:00:00Z', 'drover-b server-2 True <none>') },
  ],
  ['cannot be reached', { probe: `[ "$target" = pod/drover-b ] || ${BAD_GATEWAY}` }],
  ['does not answer', { probe: `[ "$target" = pod/drover-b ] || ${HANG}` }],
])('runs the command in the second pod if the first %s', async (_what, cluster) => {
  expect(await plugin(cluster)).toEqual(succeededIn('pod/drover-b'))
})

test.each<[string, Cluster]>([
  ['nodes may not be read', { nodes: 'echo Forbidden >&2; exit 1' }],
  ['the request for nodes hangs', { nodes: HANG }],
  ['every first probe fails', { probe: `[ "$calls" -gt 1 ] || ${BAD_GATEWAY}` }],
  [
    'its node is cordoned, but no other pod answers',
    {
      nodes: lines('server-1 True true true', STABLE),
      probe: `[ "$target" = pod/drover-a ] || ${BAD_GATEWAY}`,
    },
  ],
])('runs the command in the first pod if %s', async (_what, cluster) => {
  expect(await plugin(cluster)).toEqual(succeededIn('pod/drover-a'))
})

test('lists the pods again when an API server hangs or closes the connection', async () => {
  const pods = `[ "$calls" != 1 ] || ${HANG}; [ "$calls" != 2 ] || { echo "error: EOF" >&2; exit 1; }; ${PODS}`
  expect(await plugin({ pods })).toEqual({
    ...succeededIn('pod/drover-a'),
    stderr: 'kubectl got no response within 5 seconds.\nerror: EOF\n',
  })
})

test('exits with 1 when no API server answers', async () => {
  expect(await plugin({ pods: HANG })).toEqual({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/within 20 seconds\.\n$/),
    ranIn: [],
  })
})

test('reports the error of each pod, and that the command was not run, when no pod answers', async () => {
  const { stderr, ...rest } = await plugin({
    probe: `[ "$target" != pod/drover-b ] || ${HANG}; ${BAD_GATEWAY}`,
  })
  expect(rest).toEqual({ code: 1, stdout: '', ranIn: [] })
  expect(stderr.split('\n')).toEqual([
    'Cannot reach a controller pod in namespace system-upgrade. The command was not run.',
    '  pod/drover-a: error dialing backend: code 502',
    '  pod/drover-b: kubectl got no response within 10 seconds.',
    '  deployment/drover: error dialing backend: code 502',
    '',
  ])
})

test('says that no controller runs when no pod is Ready', async () => {
  const result = await plugin({ pods: lines('drover-a server-1 False <none>') })
  expect(result).toEqual({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/^No controller pod is Ready in namespace/),
    ranIn: [],
  })
})

test.each([1, 2, 137])(
  'does not repeat a command that exits with %i, and keeps the exit code',
  async (code) => {
    const result = await plugin({ command: `echo "error: EOF" >&2; exit ${code}` })
    expect(result).toEqual({ code, stdout: '', stderr: 'error: EOF\n', ranIn: ['pod/drover-a'] })
  },
)

test('does not end a command that outlasts every timeout', async () => {
  expect(
    await plugin({ command: `${SKIP_TIME}; /bin/sleep 3; echo done` }, ['status', '--watch']),
  ).toEqual(succeededIn('pod/drover-a'))
})

test('passes the namespace and the arguments as text', async () => {
  const args = ['pause', 'p', '--reason', `Ada's "freeze"; $(id) \`id\` * \\n`, '']
  const { stdout } = await plugin({ command: `printf '%s\\n' "$@"` }, ['-n', 'a b', ...args])
  const before = [
    '-n',
    'a b',
    'exec',
    '--request-timeout=20s',
    'pod/drover-a',
    '-c',
    'drover',
    '--',
    'drover',
  ]
  expect(stdout.split('\n').slice(0, -1)).toEqual([...before, ...args])
})

test('in a pod, sets no flag that would make kubectl ignore the service account', async () => {
  const { stdout } = await plugin({ command: 'echo "$*"' }, ['status'], {
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
  })
  expect(stdout).toBe('-n system-upgrade exec pod/drover-a -c drover -- drover status\n')
})

test("finds the controller of Rancher's chart, unless a namespace is named", async () => {
  const pod = lines('system-upgrade-controller-a server-1 True <none>')
  const pods = `case "$*" in '-n cattle-system '*' -l upgrade.cattle.io/controller,'*) ${pod} ;; esac`
  const cluster = { pods, command: 'echo "$*"' }
  expect((await plugin(cluster, ['status'])).stdout).toBe(
    '-n cattle-system exec --request-timeout=20s pod/system-upgrade-controller-a -- drover status\n',
  )
  expect(await plugin(cluster, ['status', '-n', 'system-upgrade'])).toMatchObject({
    code: 1,
    ranIn: [],
  })
})

test('refuses several contexts, instead of using only the last', async () => {
  const args = ['pause', '--all', '--context', 'a', '--context', 'b']
  expect(await plugin({}, args)).toMatchObject({ code: 2, ranIn: [] })
})

/** The fake kubectl fails unless a call starts with `flags`, and prints the user's command. */
function onlyWith(flags: string): Cluster {
  const check = `case "$*" in '${flags} '*) ;; *) echo "wrong call: $*" >&2; exit 1 ;; esac`
  return {
    pods: `${check}; ${PODS}`,
    // This makes drover-b the first choice.
    nodes: `${check}; ${lines(STABLE)}`,
    probe: check,
    command: `${check}; echo "$*" | sed 's/.* -c drover -- drover //'`,
  }
}

test.each([
  ['-n ns status', '-n ns', 'status'],
  ['status -n ns', '-n ns', 'status'],
  ['status -nns -o json', '-n ns', 'status -o json'],
  ['status -n=ns', '-n ns', 'status'],
  ['--namespace ns status', '-n ns', 'status'],
  ['retry --namespace=ns p', '-n ns', 'retry p'],
  ['-n other status -n ns', '-n ns', 'status'],
  ['retry p -yn ns', '-n ns', 'retry p -y'],
  ['status -wynns', '-n ns', 'status -w -y'],
  ['logs a -fn ns', '-n ns', 'logs a -f'],
  ['logs -f a', '-n system-upgrade', 'logs -f a'],
  ['--context prod status', '--context=prod -n system-upgrade', 'status'],
  ['status --context=a=b -w=false', '--context=a=b -n system-upgrade', 'status -w=false'],
  ['status --kubeconfig=/k', '--kubeconfig=/k -n system-upgrade', 'status'],
  ['--kubeconfig /k hold -n ns a --context c', '--kubeconfig=/k --context=c -n ns', 'hold a'],
  ['pause p --reason=-n --name x', '-n system-upgrade', 'pause p --reason=-n --name x'],
  ['-n ns hold -- -n a', '-n ns', 'hold -- -n a'],
  ['-y -o json retry p', '-n system-upgrade', 'retry -y -o json p'],
  ['--version', '-n system-upgrade', '--version'],
  ['status --help', '-n system-upgrade', 'status --help'],
])('"%s" calls kubectl only with "%s", and runs "%s"', async (line, flags, command) => {
  expect(await plugin(onlyWith(flags), line.split(' '))).toEqual({
    ...succeededIn('pod/drover-b'),
    stdout: `${command}\n`,
  })
})

test.each([
  ['status --namespace plans', '-n system-upgrade'],
  ['-n ns status --namespace=plans', '-n ns'],
])('"%s" reads the Plans of a namespace without a controller', async (line, flags) => {
  const cluster = onlyWith(flags)
  const pods = `[ "$2" != plans ] || exit 0; ${cluster.pods}`
  expect(await plugin({ ...cluster, pods }, line.split(' '))).toEqual({
    ...succeededIn('pod/drover-b'),
    stdout: 'status --namespace=plans\n',
  })
})

/** Each spelling of the flags of commands that work with a cluster, which the script must know. */
const FLAGS = new Map(
  [...COMMANDS]
    .filter(([, { flags }]) => flags.some(({ name }) => name === 'context'))
    .flatMap(([command, { flags }]) =>
      flags
        .filter(({ name }) => !['namespace', 'context', 'kubeconfig'].includes(name))
        .flatMap(({ name, short, alias, value }) =>
          [`--${name}`, ...(short ? [`-${short}`] : []), ...(alias ? [`--${alias}`] : [])].map(
            (flag) => [`${flag} ${name}`, { command, flag, value }] as const,
          ),
        ),
    ),
)

test.each([...FLAGS.values()])('knows whether $flag of $command takes a value', async (entry) => {
  const { command, flag, value } = entry
  if (value !== undefined) {
    const { code, ranIn } = await plugin({}, [command, flag, '-n', 'ns', 'a'])
    expect({ code, ranIn }).toEqual({ code: 2, ranIn: [] })
    return
  }
  const flags = flag.startsWith('--') ? [flag, '-n'] : [`${flag}n`]
  const { stdout } = await plugin(onlyWith('-n ns'), [command, ...flags, 'ns', 'a'])
  expect(stdout.trim().split(' ').toSorted()).toEqual([command, flag, 'a'].toSorted())
})

const NO_CLUSTER: Cluster = { pods: 'echo "connection refused" >&2; exit 1' }

test.each([
  [['status', '--context'], 'flag --context needs a value'],
  [['status', '--context', ''], 'flag --context needs a value'],
  [['status', '--context='], 'flag --context needs a value'],
  [['--kubeconfig', '--yes', 'abort', 'p'], 'flag --kubeconfig needs a value'],
  [['status', '-n'], 'flag -n needs a value'],
  [['hold', '--reason', '-n', 'ns', 'a', 'b'], 'flag --reason needs a value'],
  ...[['-f', 'a.yaml'], ['-fa.yaml'], ['--filename=a.yaml'], ['-Rf', 'a.yaml']].map(
    (flags): [string[], string] => [
      ['rehearse', ...flags],
      "the controller's pod cannot read a.yaml. Pass it as standard input (-f - <a.yaml), or install the drover command",
    ],
  ),
])('refuses %j before it contacts a cluster', async (args, message) => {
  expect(await plugin(NO_CLUSTER, args)).toEqual({
    code: 2,
    stdout: '',
    stderr: `error: ${message}\n`,
    ranIn: [],
  })
})

test('connects standard input for -f -', async () => {
  const { stdout } = await plugin({ command: 'echo "$*"' }, ['rehearse', '-f', '-'])
  expect(stdout).toMatch(/ -i pod\/drover-a -c drover -- drover rehearse -f -\n$/)
})

test.each([
  [[], ''],
  [['--help'], ''],
  [['-n', 'ns', '-h'], ''],
  [['help'], 'connection refused\n'.repeat(3)],
  [['status', '--help'], 'connection refused\n'.repeat(3)],
])('%j prints help without a cluster', async (args, stderr) => {
  expect(await plugin(NO_CLUSTER, args)).toEqual({
    code: 0,
    stdout: expect.stringMatching(/^usage: kubectl drover COMMAND/),
    stderr,
    ranIn: [],
  })
})

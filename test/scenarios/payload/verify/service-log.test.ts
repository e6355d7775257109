/**
 * Which lines of the service's log the payload reports. The lines have the formats of RKE2 and K3s.
 */
import { expect, test } from '@jest/globals'
import type { Host } from '../../../../src/payload/machine/host.ts'
import { quoteExitError } from '../../../../src/payload/verify/exit-error.ts'
import { serviceLog, withFatalError } from '../../../../src/payload/verify/service-log.ts'
import { carry, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'

/** Like journalctl, the host returns only as many lines as were asked for. */
async function excerpt(lines: readonly string[]): Promise<string[]> {
  const runOnMachine = async (command: readonly string[]) => ({
    code: 0,
    stdout: `${lines.slice(-Number(command[command.indexOf('-n') + 1])).join('\n')}\n`,
  })
  return (
    await serviceLog({ runOnMachine } as unknown as Host, 'rke2-server.service', 'rke2')
  ).split('\n')
}

const logged = (second: number, level: string, message: string): string =>
  `time="${new Date(Date.UTC(2026, 0, 1, 0, 0, second)).toISOString()}" level=${level} msg="${message}"`

const polling = (rounds: number): string[] =>
  Array.from({ length: rounds }, (_, round) => [
    logged(round, 'info', 'Pod for etcd not synced (pod sandbox not found), retrying'),
    logged(
      round,
      'error',
      'Failed to check local etcd status for learner management: context deadline exceeded',
    ),
    `{"level":"warn","ts":"${round}","msg":"retrying of unary invoker failed","target":"etcd-endpoints://0xc${round.toString(16)}/127.0.0.1:2379"}`,
  ]).flat()

test('an error is reported instead of the polling that follows it', async () => {
  const error = logged(1, 'error', 'Failed to import images: unexpected EOF')
  expect(await excerpt([error, ...polling(100)])).toEqual([error])
})

test('without an error, each polling message is reported once', async () => {
  expect(await excerpt(polling(100))).toEqual(
    polling(100)
      .slice(-3)
      .map((line) => `${line} (100 times)`),
  )
})

test('a fatal line is reported once for a crash loop, without the errors of the earlier release', async () => {
  const start = (second: number, version: string): string =>
    logged(second, 'info', `Starting rke2 ${version} (0a1b2c)`)
  const crash = (second: number): string[] => [
    start(second, 'v1.33.4+rke2r1'),
    logged(second, 'fatal', 'Failed waiting for static pods to sync'),
  ]
  const old = [
    start(0, 'v1.33.3+rke2r1'),
    logged(1, 'error', 'Remotedialer proxy error: context canceled'),
  ]
  expect(await excerpt([...old, ...crash(5), ...crash(10)])).toEqual(
    crash(10).map((line) => `${line} (2 times)`),
  )
})

test('a panic is reported although a long stack trace follows it', async () => {
  const frames = Array.from(
    { length: 200 },
    (_, index) => `example.org/${'p'.repeat(1 + (index % 60))}.Run()`,
  )
  const lines = await excerpt(['panic: assignment to entry in nil map', ...frames])
  expect(lines[0]).toBe('panic: assignment to entry in nil map')
  expect(lines.filter((line) => !/^panic: |^example\.org\/p+\.Run\(\)/.test(line))).toEqual([])
})

test('what a good start logs too is left out, except for the last line', async () => {
  const routine = [
    logged(1, 'info', 'Tagged docker.io/rancher/hardened-etcd:v3.6.7'),
    logged(2, 'info', 'Imported images from /images/core.tar in 2s'),
    'INFO[0003] Running kubelet --fail-swap-on=false',
    'I0101 00:00:04.000000 1 shared_informer.go:356] Caches are synced',
    '{"level":"info","msg":"serving client traffic"}',
  ]
  const kept = [
    logged(5, 'warning', 'Unknown flag --old found in config.yaml'),
    logged(6, 'info', 'Failed to set annotations on node s1'),
    logged(7, 'info', 'Pulling image docker.io/rancher/hardened-kubernetes:v1.34.3'),
  ]
  expect(await excerpt([...routine, ...kept])).toEqual(kept)
})

test.each([
  ['Error: unknown flag: --old', 'it exited (Error: unknown flag: --old)'],
  [logged(1, 'fatal', 'token is required'), 'it exited (token is required)'],
  ['Error: old\nStarting k3s v1.33.4+k3s1', 'it exited'],
  ['Error: first\nError: second', 'it exited (Error: second)'],
  [logged(1, 'error', 'cannot set a sysctl'), 'it exited'],
])('only a fatal error is added to the problem: %s', (log, expected) => {
  expect(withFatalError('it exited', `${log}\nStopped.`)).toBe(expected)
})

const LONG = 'etcdserver/'.repeat(40)

test.each([
  [
    'invalid downgrade: too old',
    JSON.stringify({
      level: 'fatal',
      caller: LONG,
      msg: 'invalid downgrade',
      error: 'too old',
      stacktrace: LONG,
    }),
  ],
  [
    'webhook "guard": Post "https://guard.svc/…": timeout',
    logged(1, 'fatal', `webhook \\"guard\\": Post \\"https://guard.svc/${LONG}\\": timeout`),
  ],
  ['No lease: timeout', `F0101 10:00:00.1 1 ${LONG}a.go:1] "No lease" err="timeout"`],
])('a failed start keeps the cause of a long line: %s', async (cause, line) => {
  const machine = rke2Machine('server')
  carry(machine, { version: NEW, behaviour: 'flaky' })
  machine.state.programs.set('journalctl', { code: 0, stdout: `${line}\n` })

  expect((await run(machine)).result.message).toContain(`(${cause})`)
})

test('the log file is read if the journal is empty', async () => {
  const machine = rke2Machine('server')
  machine.state.programs.set('journalctl', { code: 0, stdout: '\n' })
  machine.file('/var/log/rke2-server.log', 'Error: no token\n')

  expect(await serviceLog(machine.host, 'rke2-server.service', 'rke2')).toBe('Error: no token')
})

test.each([
  ['level=error msg="Shutdown request received: \\"no route\\""', 'no route'],
  [
    'E0101 00:00:00.000000 1 kubelet.go:1] "Failed to start ContainerManager" err="no cpu"',
    'no cpu',
  ],
])('an exit without a fatal line keeps its cause: %s', (line, cause) => {
  const log = `${line}\nlevel=fatal msg="Error: context canceled"`

  expect(withFatalError('it exited', log)).toContain(cause)
})

test('the shutdown before a restart is not the cause of its failure', () => {
  const start = `level=info msg="Starting rke2 ${NEW}"`
  const log = [start, 'level=fatal msg="Error: context canceled"', start].join('\n')

  expect(withFatalError('it hangs', log)).toBe('it hangs')
})

test("the kubelet's refusal of cgroup v1 survives its shortening", () => {
  const error =
    'failed to validate kubelet configuration, error: kubelet is configured to not run on a host using cgroup v1. cgroup v1 support is unsupported and will be removed in a future release, path: &TypeMeta{Kind:,APIVersion:,}'

  expect(quoteExitError(error)).toContain('cgroup v1')
})

/** A kubelet or static pod that keeps exiting with the same error ends the wait early. */
import { describe, expect, test } from '@jest/globals'
import type { StaticPod } from '../../../../src/payload/find/static-pods.ts'
import { exitErrorIn } from '../../../../src/payload/verify/exit-error.ts'
import { BINARY, carry, NEW, OLD, rke2Machine, run } from '../../../support/payload/kit.ts'
import { type Machine, program } from '../../../support/payload/machine.ts'

const PODS = ['etcd', 'kube-apiserver', 'kube-scheduler'] as const
const KUBELET_LOG = '/var/lib/rancher/rke2/agent/logs/kubelet.log'
const TIMED_OUT = 'after 240 s without progress'

const now = (machine: Machine): number => machine.host.clock.mono()
const failed = (error: string): string =>
  `E1229 16:40:54.045099 1 run.go:72] "command failed" err="${error}"\n`

function serverWithout(pod: StaticPod, error?: (start: number) => string): Machine {
  const machine = rke2Machine('server', OLD, PODS)
  machine.advance(60_000)
  carry(machine, { version: NEW, behaviour: 'bad flag', breaks: pod, etcd: 'v3.5.99-k3s1' })
  if (error !== undefined)
    machine.state.podExit = (start) => `2026-01-01T00:00:00Z stderr F ${failed(error(start))}`
  return machine
}

describe('a static pod', () => {
  test.each(PODS)('%s: the rollback begins 20 s after its first exit', async (pod) => {
    const machine = serverWithout(pod)
    const { podExit } = machine.state
    const times: number[] = []
    machine.state.podExit = (start) => {
      if (start === 0) times.push(now(machine))
      return podExit(start)
    }
    machine.state.onTime = () => {
      if (times.length === 1 && machine.inodeAt(BINARY)?.data === program({ version: OLD }))
        times.push(now(machine))
    }

    const { result } = await run(machine)

    expect(result.result).toBe('RolledBack')
    // The kubelet may delete the first log between two polls.
    expect(result.message).toMatch(
      new RegExp(`new ${pod} pod exited [23] times with the same error: unknown flag: --old-flag;`),
    )
    const [firstExit = 0, restored = 0] = times
    expect(restored - firstExit).toBeGreaterThanOrEqual(20_000)
    expect(restored - firstExit).toBeLessThan(40_000)
  })

  test('errors that differ only in numbers are the same', async () => {
    const machine = serverWithout('kube-apiserver', (start) => `invalid entry ${start}`)

    expect((await run(machine)).result.message).toContain('the same error: invalid entry')
  })

  test('errors that change are no crash loop', async () => {
    const machine = serverWithout('kube-apiserver', (start) => (start % 3 === 0 ? 'one' : 'other'))

    expect((await run(machine)).result.message).toContain(TIMED_OUT)
  })

  test.each([
    'error creating storage factory: context deadline exceeded',
    'failed to listen on 0.0.0.0:6443: listen tcp 0.0.0.0:6443: bind: address already in use',
    'dial tcp 127.0.0.1:2379: connect: connection refused',
    'PostStartHook start-service-ip-repair-controllers failed',
  ])('"%s" may pass, so it gets the whole time', async (error) => {
    const machine = serverWithout('kube-apiserver', () => error)

    expect((await run(machine)).result.message).toContain(TIMED_OUT)
  })

  test.each([
    'unknown flag: --pod-eviction-timeout',
    'invalid argument "60" for "--request-timeout" flag: missing unit',
  ])('"%s" cannot pass, whatever the name of the option', async (error) => {
    const { result } = await run(serverWithout('kube-apiserver', () => error))

    expect(result.message).toContain(`the same error: ${error}`)
  })

  test('the whole error decides, although only its ends are quoted', async () => {
    const words = 'some words '.repeat(20)
    const machine = serverWithout('kube-scheduler', () => `${words}is forbidden: ${words}`)

    expect((await run(machine)).result.message).toContain(TIMED_OUT)
  })

  test.each([
    [4, 'exited 4 times'],
    [6, 'exited 6 times'],
  ])('other errors need --max-crashes %d exits', async (maxCrashes, text) => {
    const machine = serverWithout('kube-scheduler', () => 'no profile')

    expect((await run(machine, 'upgrade', { maxCrashes })).result.message).toContain(text)
  })

  test('a later start that ends without an error breaks the series', async () => {
    const machine = serverWithout('kube-scheduler')
    const { podExit } = machine.state
    machine.state.podExit = (start) => (start < 2 ? podExit(start) : '')

    expect((await run(machine)).result.message).toContain(TIMED_OUT)
  })

  test('exits while etcd is starting do not count', async () => {
    const machine = serverWithout('kube-apiserver', () => 'no storage')
    carry(machine, { version: NEW })
    const began = now(machine)
    machine.state.onStart = () => {
      Object.assign(machine.state, { unresponsive: ['etcd'], broken: ['kube-apiserver'] })
    }
    machine.state.onTime = () => {
      if (now(machine) > began + 100_000) machine.state.unresponsive = []
      if (now(machine) > began + 130_000) machine.state.broken = []
    }

    expect((await run(machine)).result.result).toBe('Upgraded')
  })

  test('the logs of an earlier attempt do not count', async () => {
    const machine = serverWithout('kube-scheduler')
    expect((await run(machine)).result.result).toBe('RolledBack')
    machine.state.podExit = () => ''

    expect((await run(machine, 'upgrade', { force: true })).result.message).toContain(TIMED_OUT)
  })

  test('--max-crashes 0 turns this off', async () => {
    const { result } = await run(serverWithout('kube-apiserver'), 'upgrade', { maxCrashes: 0 })

    expect(result.message).toContain(TIMED_OUT)
  })

  test('a release that something else has started gets its whole time', async () => {
    const machine = rke2Machine('server', NEW, PODS)
    machine.advance(60_000)
    carry(machine, { version: NEW })
    machine.state.broken = ['kube-apiserver']
    for (const { pid, comm } of machine.procs.values())
      if (comm === 'kube-apiserver') machine.procs.delete(pid)

    expect((await run(machine)).result.message).toContain(TIMED_OUT)
  })

  test('the previous release gets its whole time', async () => {
    const machine = serverWithout('kube-apiserver')
    machine.state.onStart = () => void (machine.state.broken = ['kube-apiserver'])

    const { result } = await run(machine)

    expect(result.result).toBe('RollbackFailed')
    expect(result.message).toContain('after 180 s without progress')
  })
})

describe('the kubelet', () => {
  /** RKE2 starts it again every five seconds. */
  function agentWhoseKubeletExits(error: string, times: number): Machine {
    const machine = rke2Machine()
    carry(machine, { version: NEW })
    const log = machine.file(KUBELET_LOG, failed(error).repeat(5))
    machine.state.onStart = (_, { version }) => {
      const began = now(machine)
      const exits = version === NEW ? times : 0
      let written = 0
      machine.state.importMs = exits === 0 ? 0 : exits * 5000 + 30_000
      machine.state.onTime = () => {
        for (; written < exits && now(machine) > began + 1000 + written * 5000; written++)
          Object.assign(log, {
            data: `${log.data}I1229 16:40:54.000000 1 server.go:1] "Starting"\n${failed(error)}`,
            modifiedAt: machine.host.clock.wall(),
          })
      }
    }
    return machine
  }

  test('is rolled back with its error, which is quoted once', async () => {
    const { result } = await run(agentWhoseKubeletExits('unknown flag: --max-pod', 1000))

    expect(result.result).toBe('RolledBack')
    expect(result.message).toMatch(
      /the kubelet exited 5 times with the same error: unknown flag: --max-pod; rolled back/,
    )
    expect(result.seconds).toBeLessThan(60)
  })

  test('may exit a few times in 20 s, whatever it logged before the upgrade', async () => {
    expect((await run(agentWhoseKubeletExits('no cgroup', 4))).result.result).toBe('Upgraded')
  })

  test('gets its whole time in a requested rollback', async () => {
    const machine = agentWhoseKubeletExits('no cgroup', 10)

    expect((await run(machine, 'upgrade', { rollbackFrom: OLD })).result.result).toBe('Upgraded')
  })

  test('may exit again after it has responded', async () => {
    const machine = rke2Machine()
    carry(machine, { version: NEW, behaviour: 'flapping' })
    const log = machine.file(KUBELET_LOG, '')
    machine.state.onTime = () => void (log.data += failed('no cgroup'))

    expect((await run(machine)).result.message).not.toContain('the kubelet exited')
  })

  test('may wait for containerd', async () => {
    const machine = agentWhoseKubeletExits('connect: connection refused', 20)

    expect((await run(machine)).result.result).toBe('Upgraded')
  })
})

test.each([
  ['F0101 10:00:00.000001       1 hooks.go:204] no hook', 'no hook'],
  ['panic: nil map', 'panic: nil map'],
  ['{"ts":1.5,"caller":"cli/run.go:72","msg":"command failed","err":"no root"}', 'no root'],
  [
    'E0101 10:00:00.000001       1 kubelet.go:1745] "Failed to start ContainerManager" err="flag"',
    'Failed to start ContainerManager: flag',
  ],
  [
    '{"level":"warn","ts":"2026-01-01T00:00:00Z","msg":"failed to verify flags","error":"bad"}',
    'failed to verify flags: bad',
  ],
  [
    '{"level":"fatal","ts":"2026-01-01T00:00:00Z","caller":"etcd.go:1","msg":"cannot start","error":"bad","stacktrace":"main"}',
    'cannot start: bad',
  ],
  ['E0101 10:00:00.000001       1 reflector.go:1] "Failed to watch" err="gone"', undefined],
  ['I0101 10:00:00.000001       1 event.go:1] "Event" message="Error: of a pod"', undefined],
])('the exit error in %s', (line, error) => {
  expect(exitErrorIn(`2026-01-01T00:00:00Z stderr F ${line}`)).toBe(error)
})

test.each([
  '\ttime="2026-01-01T00:00:00Z" level=fatal msg="no database"',
  '\t{"level":"fatal","msg":"no database"}',
  'time="2026-01-01T00:00:00Z" level=fatal msg="a plugin has no credentials"',
  'of a line that was cut off: {"level":"fatal","msg":"no database"}',
  'fatal error: runtime: out of memory',
  'I0101 10:00:00.000001       1 exec.go:1] "command failed" err="exit status 1"',
  'E0101 10:00:00.000001       1 run.go:72] "command failed" err=<',
])('what a good release may log is no exit: %s', (line) => {
  expect(exitErrorIn(line)).toBeUndefined()
})

/** RKE2 replaces most static pods a minute after the API server. Until then the old ones run. */
import { describe, expect, test } from '@jest/globals'
import { podResponds } from '../../../../src/payload/verify/pod-probes.ts'
import { failureCauseOf, staticPodManifestPath } from '../../../../src/payload/find/static-pods.ts'
import {
  BINARY,
  carry,
  NEW,
  OLD,
  rke2Machine,
  run,
  runAndKill,
  runStandby,
} from '../../../support/payload/kit.ts'
import {
  BOOT,
  createMachine,
  imagesOf,
  type Machine,
  type Program,
} from '../../../support/payload/machine.ts'

const LATE = [
  'kube-controller-manager',
  'kube-scheduler',
  'cloud-controller-manager',
  'kube-proxy',
] as const
const ALL = ['etcd', 'kube-apiserver', ...LATE] as const
const BAD_SCHEDULER = { behaviour: 'bad flag', breaks: 'kube-scheduler' } as const
const JOURNAL = '/var/lib/drover/journal.json'

const imageOf = (version: string): string =>
  `index.docker.io/${imagesOf({ version })['kube-apiserver']}`
const assumption = (pod: string): string =>
  `RKE2 has not updated the ${pod} pod; assuming that the configuration disables it or sets its image`

function node(release: Partial<Program> = {}, role: 'server' | 'agent' = 'server'): Machine {
  const machine = rke2Machine(role, OLD, role === 'server' ? ALL : ['kube-proxy'])
  machine.advance(60_000)
  machine.state.readyMs = 60_000
  carry(machine, { version: NEW, ...release })
  return machine
}

function killScheduler({ procs }: Machine): void {
  for (const { pid, comm } of procs.values()) if (comm === 'kube-scheduler') procs.delete(pid)
}

describe.each(['notify', 'simple'] as const)('with a unit of type %s', (unitType) => {
  test('a server is upgraded once its late pods are new, or unchanged', async () => {
    const machine = node()
    machine.state.unitType = unitType
    const { result, said } = await run(machine)
    expect(result.result).toBe('Upgraded')
    expect(result.seconds).toBeLessThan(90)
    expect(LATE.map(machine.answering)).toEqual([
      imageOf(NEW),
      imageOf(NEW),
      expect.stringContaining('rke2-cloud-provider'),
      imageOf(NEW),
    ])
    expect(said.join('\n')).not.toMatch(/assuming|already unhealthy/)
  })

  test.each(LATE)('%s rejects a flag: rolled back, with its error', async (pod) => {
    const machine = node({ behaviour: 'bad flag', breaks: pod })
    machine.state.unitType = unitType
    const before = ALL.map(machine.answering)
    const { result, said } = await run(machine)
    expect(result).toMatchObject({
      result: 'RolledBack',
      message: expect.stringMatching(
        `the new ${pod} pod exited [23] times with the same error: unknown flag: --old-flag`,
      ),
    })
    expect(ALL.map(machine.answering)).toEqual(before)
    const rollback = said.slice(said.indexOf(`restored the previous binary (${OLD})`), -1)
    expect(rollback).toContain('the restored kube-apiserver pod is not running')
    expect(rollback.join('\n')).not.toContain('the new')
  })

  test('an old pod that matches its old manifest does not count', async () => {
    const machine = rke2Machine('server', OLD, ['etcd', 'kube-apiserver', 'kube-scheduler'])
    Object.assign(machine.state, { unitType, readyMs: 60_000 })
    carry(machine, { version: NEW, ...BAD_SCHEDULER })
    expect((await run(machine)).result.result).toBe('RolledBack')
  })

  test('kube-proxy is verified on an agent', async () => {
    const machine = node({ behaviour: 'bad flag', breaks: 'kube-proxy' }, 'agent')
    machine.state.unitType = unitType
    expect((await run(machine)).result.result).toBe('RolledBack')
    expect(machine.answering('kube-proxy')).toBe(imageOf(OLD))
  })
})

describe('the upgrade also fails when', () => {
  test.each(LATE)('%s runs but fails its probe', async (pod) => {
    const machine = node()
    machine.state.onStart = (_, { version }) => {
      machine.state.unresponsive = version === NEW ? [pod] : []
    }
    expect((await run(machine)).result.message).toContain(`the new ${pod} pod is not responding`)
  })

  test('the unit never becomes active', async () => {
    expect((await run(node({ behaviour: 'never ready' }))).result).toMatchObject({
      result: 'RolledBack',
      message: expect.stringContaining('the systemd unit is not active yet'),
    })
  })

  test('the broken pod was only restarting before the upgrade', async () => {
    const machine = node(BAD_SCHEDULER)
    killScheduler(machine)
    expect((await run(machine)).result.result).toBe('RolledBack')
  })

  test('the standby finds the broken pod', async () => {
    const machine = node(BAD_SCHEDULER)
    await runAndKill(machine, () => machine.answering('kube-scheduler') === undefined)
    expect((await runStandby(machine)).join('\n')).toMatch(/^RolledBack: .* kube-scheduler pod/m)
  })

  test('a later pod finds what the new release has broken', async () => {
    const machine = node(BAD_SCHEDULER)
    expect((await run(machine, 'upgrade', { rollback: false })).result.result).toBe('NotProven')
    expect((await run(machine, 'upgrade', { force: true })).result.result).toBe('NotProven')
  })

  test('the API server fails, and an earlier payload has written the journal', async () => {
    const machine = node({ behaviour: 'bad flag' })
    await runAndKill(machine, () => machine.answering('kube-apiserver') === undefined)
    const journal = JSON.parse(machine.inodeAt(JOURNAL)?.data ?? '') as object
    // Earlier payloads reject other names in `staticPods`.
    expect(journal).toMatchObject({
      staticPods: ['etcd', 'kube-apiserver'],
      baseline: { pods: ALL },
    })
    machine.file(JOURNAL, JSON.stringify({ ...journal, baseline: undefined }))
    expect((await run(machine)).result.result).toBe('RolledBack')
  })
})

describe('what was already broken', () => {
  test.each(ALL)('%s does not fail the upgrade', async (pod) => {
    const machine = node()
    machine.state.unresponsive = [pod]
    const { result, said } = await run(machine)
    expect(result.result).toBe('Upgraded')
    expect(said).toContain(
      `warning: the ${pod} pod is already unhealthy, so it will not be verified`,
    )
    expect(result.stable?.pods ?? []).not.toContain(pod)
  })

  test('does not fail the rollback', async () => {
    const machine = node({ behaviour: 'bad flag', breaks: 'kube-proxy' })
    machine.state.broken = ['kube-scheduler']
    killScheduler(machine)
    expect((await run(machine)).result).toMatchObject({
      result: 'RolledBack',
      message: expect.stringContaining('the new kube-proxy pod'),
    })
  })

  test('a unit that was not active is not awaited', async () => {
    const machine = node()
    machine.state.programs.set('systemctl show --property=ActiveState,Type', {
      code: 0,
      stdout: 'Type=notify\nActiveState=activating\n',
    })
    expect((await run(machine)).result.result).toBe('Upgraded')
  })

  test('a pod in a crash loop counts as broken, although it responds for a moment', async () => {
    const machine = node()
    machine.file('/proc/stat', `btime ${BOOT - 1}\n`)
    killScheduler(machine)
    let responded = false
    machine.state.onTime = () => {
      if (responded) killScheduler(machine)
      responded = machine.answering('kube-scheduler') !== undefined
    }
    expect((await run(machine)).result.result).toBe('Upgraded')
  })
})

describe('a changed configuration', () => {
  test.each(LATE)(
    'disables %s: accepted after a wait that is longer than --timeout',
    async (pod) => {
      const machine = node()
      Object.assign(machine.state, { disabled: [pod], readyMs: 0 })
      const { result, said } = await run(machine, 'upgrade', { timeoutMs: 30_000 })
      expect(result.result).toBe('Upgraded')
      expect(result.seconds).toBeGreaterThan(120)
      expect(said.filter((line) => line.includes('assuming'))).toEqual([assumption(pod)])
    },
  )

  test('pins an image', async () => {
    const machine = node()
    machine.state.pinned['kube-scheduler'] = imagesOf({ version: OLD })['kube-apiserver']
    const { result, said } = await run(machine)
    expect(result.result).toBe('Upgraded')
    expect(said).toContain(assumption('kube-scheduler'))
  })

  test.each([
    ['notify', undefined, 'Upgraded'],
    ['simple', undefined, 'NotProven'],
    ['notify', `${BINARY} server\0`, 'NotProven'],
  ])(
    'disables the API server, with type %s and wrapped process %j: %s',
    async (unitType, child, expected) => {
      const machine = node()
      Object.assign(machine.state, { disabled: ['kube-apiserver'], unitType })
      Object.assign(machine.service ?? {}, { child })
      expect((await run(machine, 'upgrade', { rollback: false })).result.result).toBe(expected)
    },
  )
})

test.each([
  [['Usage:', '  --flag', 'Error: unknown flag: --x', ''], 'Error: unknown flag: --x'],
  [['panic: nil map', 'E0101 closing', 'main.go:7'], 'panic: nil map'],
  [['E0101 retrying', 'E0101 command failed', 'I0101 stopping'], 'command failed'],
  [['E0101 "command failed" err=<', '\tyaml:', '\tno key', ' >'], 'command failed: yaml: no key'],
  [['starting', 'exec format error', ' '], 'exec format error'],
  [[], 'its log is empty'],
])('the cause in the log %j is "%s"', (lines, cause) => {
  const machine = createMachine()
  machine.file(staticPodManifestPath('/data', 'kube-proxy'), 'metadata:\n  uid: ab12\n')
  machine.file(
    '/var/log/pods/kube-system_kube-proxy-n1_ab12/kube-proxy/0.log',
    lines.map((line) => `2026-01-01T00:00:00Z stderr F ${line}\n`).join(''),
  )
  expect(failureCauseOf(machine.host.machine, '/data', 'kube-proxy')).toBe(cause)
})

test.each([
  ['', true],
  [
    '    livenessProbe:\n      tcpSocket:\n        port: 10256\n    other:\n      path: /run\n',
    true,
  ],
  ['    livenessProbe:\n      httpGet:\n        path: /livez\n        port: named\n', true],
  ['    livenessProbe:\n      httpGet:\n        path: /livez\n        port: 10256\n', false],
])('a silent pod with the probe %j passes: %s', async (probe, expected) => {
  const machine = createMachine()
  machine.file(staticPodManifestPath('/data', 'kube-proxy'), probe)
  expect(await podResponds(machine.host, '/data', 'kube-proxy')).toBe(expected)
})

describe('after a release that broke a pod was left in place', () => {
  const NEXT = 'v1.34.2+rke2r1'

  async function brokenNode(): Promise<Machine> {
    const machine = node({ version: 'v1.34.1+rke2r1', ...BAD_SCHEDULER })
    expect((await run(machine, 'upgrade', { rollback: false })).result.result).toBe('NotProven')
    return machine
  }

  test('every later attempt has to repair the pod, but its rollback does not', async () => {
    const machine = await brokenNode()
    for (const version of [NEXT, 'v1.34.3+rke2r1']) {
      carry(machine, { version, ...BAD_SCHEDULER })
      const { result, said } = await run(machine)
      expect(result).toMatchObject({
        result: 'RolledBack',
        message: expect.stringContaining('the new kube-scheduler pod exited'),
      })
      expect(said.join('\n')).not.toContain('will not be verified')
    }
  })

  test('a release that repairs the pod ends that requirement', async () => {
    const machine = await brokenNode()
    carry(machine, { version: NEXT })
    expect((await run(machine)).result.result).toBe('Upgraded')

    machine.state.unresponsive = ['kube-scheduler']
    carry(machine, { version: 'v1.34.3+rke2r1' })
    expect((await run(machine)).result.result).toBe('Upgraded')
  })
})

test("an agent's stable time begins within a fifth of a second after its unit is active", async () => {
  const endWith = async (readyMs: number) => {
    const machine = rke2Machine('agent', OLD, [])
    carry(machine, { version: NEW })
    machine.state.readyMs = readyMs
    await run(machine)
    return machine.host.clock.mono()
  }
  expect((await endWith(20_500)) - (await endWith(20_100))).toBe(400)
})

/** When a server is rolled back across a minor version. */
import { describe, expect, test } from '@jest/globals'
import {
  stopNewApiServer,
  watchApiServer,
} from '../../../../src/payload/rollback/api-server-starts.ts'
import {
  BINARY,
  carry,
  OLD,
  rke2Machine,
  run,
  runAndKill,
  runStandby,
} from '../../../support/payload/kit.ts'
import { imagesOf, type Machine, type Program } from '../../../support/payload/machine.ts'
import { B, DB, k3sMachine } from '../../../unit/payload/k3s-machine.ts'
import { journalWith, releaseOf } from '../../../unit/payload/fixtures.ts'

const MINOR = 'v1.34.1+rke2r1'
const DATA = '/var/lib/rancher/rke2'
const MANIFEST = `${DATA}/agent/pod-manifests/kube-apiserver.yaml`
const OLD_API_SERVER = `index.docker.io/${imagesOf({ version: OLD })['kube-apiserver']}`

function server(release: Partial<Program>, database = 'clusterVersion3.5.0'): Machine {
  const machine = rke2Machine('server')
  machine.file(`${DATA}/server/db/etcd/member/snap/db`, database)
  carry(machine, { version: MINOR, etcd: 'v3.6.4-k3s1', ...release })
  return machine
}

describe('RKE2 with an API server that rejects a flag', () => {
  test('is rolled back', async () => {
    const machine = server({ behaviour: 'bad flag' })
    expect((await run(machine)).result.result).toBe('RolledBack')
    expect(machine.answering('kube-apiserver')).toBe(OLD_API_SERVER)
  })

  test('is rolled back by the standby too', async () => {
    const machine = server({ behaviour: 'bad flag' })
    await runAndKill(machine, () => machine.names('/var/log/pods').length > 0)
    await runStandby(machine)
    expect(machine.answering('kube-apiserver')).toBe(OLD_API_SERVER)
  })

  test.each(['clusterVersion3.5.0 clusterVersion3.6.0', ''])(
    "stays if etcd's database has %j",
    async (database) => {
      const machine = server({ behaviour: 'bad flag' }, database)
      expect((await run(machine)).result.result).toBe('DatastoreTouched')
      expect(machine.inodeAt(BINARY)?.data).toContain(MINOR)
    },
  )
})

describe('RKE2 with an etcd that does not start', () => {
  const line = (text: string) => `2026-01-01T00:00:00Z stderr F ${text}\n`
  const STARTING = line('I0101 00:00:00.1 1 server.go:150] Version: v1.34.1')
  const EXITED = STARTING + line('F0101 00:00:20.1 1 instance.go:232] Error creating leases')
  const SERVED = line('I0101 00:00:02.1 1 secure_serving.go:211] Serving securely on [::]:6443')
  const REJECTED = line('Error: unknown flag: --old')

  /** The API server's logs appear one after the other, and the kubelet keeps only the last. */
  function withLogs(logs: Record<string, string>): Machine {
    const machine = server({ behaviour: 'bad flag', breaks: 'etcd' })
    const waiting = Object.entries(logs)
    let last = ''
    machine.state.onTime = () => {
      const manifest = machine.inodeAt(MANIFEST)?.data ?? ''
      const [name, text] = (manifest.includes('v1.34') && waiting.shift()) || []
      if (name === undefined || text === undefined) return
      machine.host.machine.remove(last)
      const uid = /uid: (\w+)/.exec(manifest)?.[1]
      last = `/var/log/pods/kube-system_kube-apiserver-node-1_${uid}/kube-apiserver/${name}`
      machine.file(last, text)
    }
    return machine
  }

  test.each<[string, Record<string, string>]>([
    ['has served once', { '0.log': SERVED + EXITED, '1.log': EXITED, '2.log': REJECTED }],
    ['is serving', { '0.log': EXITED, '1.log': SERVED }],
    ['had a start that was missed', { '0.log': EXITED, '2.log': EXITED }],
    ['had a start whose end was missed', { '0.log': STARTING, '1.log': EXITED }],
    ['has a rotated log', { '0.log.20260101-000000': '', '0.log': EXITED }],
    ['has a very long log', { '0.log': EXITED + ' '.repeat(2 ** 20) }],
    ['logs nothing', { '0.log': '' }],
    ['has its logs elsewhere', {}],
  ])('stays if the API server %s', async (_, logs) => {
    expect((await run(withLogs(logs))).result.result).toBe('DatastoreTouched')
  })

  test.each<Record<string, string>>([
    { '0.log': EXITED, '1.log': EXITED, '2.log': STARTING },
    { '7.log': REJECTED },
  ])('is rolled back, and the API server is stopped before etcd returns (%#)', async (logs) => {
    const machine = withLogs(logs)
    expect((await run(machine)).result.result).toBe('RolledBack')
    const order = [`remove ${MANIFEST}`, 'kill SIGKILL', 'systemctl restart']
    expect(machine.state.steps.filter((step) => order.includes(step)).slice(1)).toEqual(order)
    expect(machine.answering('kube-apiserver')).toBe(OLD_API_SERVER)
  })

  test('stays if only a payload that was then killed has seen it serve', async () => {
    const machine = withLogs({ '0.log': SERVED, '1.log': REJECTED })
    const nextLog = machine.state.onTime
    const killAt = machine.host.clock.mono() + 15_000
    await runAndKill(machine, () => {
      nextLog?.()
      return machine.host.clock.mono() > killAt
    })
    expect((await runStandby(machine)).at(-1)).toMatch(/^DatastoreTouched/)
  })

  test('a start that has served counts even if it is first seen at the verdict', async () => {
    const machine = rke2Machine('server', MINOR)
    const folder = '/var/log/pods/kube-system_kube-apiserver-node-1_0a/kube-apiserver'
    machine.folder('/var/lib/drover')
    machine.file(MANIFEST, 'metadata:\n  uid: 0a\n')
    const watch = watchApiServer(machine.host, journalWith({ to: releaseOf(MINOR) }))
    machine.file(`${folder}/0.log`, REJECTED)
    expect(await watch.neverServed()).toBe(true)
    machine.file(`${folder}/1.log`, SERVED)
    expect(await watch.neverServed()).toBe(false)
  })

  test('is rolled back on a server that has no API server', async () => {
    const machine = rke2Machine('server', OLD, ['etcd'])
    carry(machine, { version: MINOR, behaviour: 'bad flag', breaks: 'etcd' })
    expect((await run(machine)).result.result).toBe('RolledBack')
  })
})

test.each([
  ['/var/log/pods', 'RolledBack'],
  ['/srv/logs', 'DatastoreTouched'],
])('RKE2 that starts no container, with logs in %s: %s', async (logs, result) => {
  const machine = server({ behaviour: 'flaky' })
  machine.folder(`${logs}/kube-system_kube-apiserver-node-1_0123`)
  expect((await run(machine)).result.result).toBe(result)
})

test('the old API server keeps running, although its image does not show its version', async () => {
  const machine = server({ behaviour: 'crash' })
  const manifest = machine.inodeAt(MANIFEST)!
  manifest.data = manifest.data.replace(OLD_API_SERVER, 'mirror.test/api-server:approved')

  expect((await run(machine)).result.result).toBe('RolledBack')
  expect(machine.state.steps).not.toContain(`remove ${MANIFEST}`)
})

test.each([
  ['spares an API server of the old minor version', OLD, []],
  [
    'stops the API server if the old version is unknown',
    '',
    [`remove ${MANIFEST}`, 'kill SIGKILL'],
  ],
])('a rollback %s', (_, from, steps) => {
  const { host, state } = rke2Machine('server')
  stopNewApiServer(host, journalWith({ from: releaseOf(from), to: releaseOf(MINOR) }))
  expect(state.steps).toEqual(steps)
})

describe('K3s', () => {
  const REJECTED = 'apiserver exited: unknown flag\n'

  function failing(found: string, earlier = 'Started k3s'): Machine {
    const machine = k3sMachine({ datastore: 'etcd', about: { version: 'v1.36.1+k3s1' } })
    machine.file(`${DB}/etcd/member/snap/db`, 'clusterVersion3.5.0 clusterVersion3.6.0')
    carry(machine, { version: 'v1.37.1+k3s1', carries: B, behaviour: 'touch' }, 'k3s')
    machine.state.programs.set('sh -c "$@" | head', { code: 0, stdout: earlier })
    machine.state.programs.set('sh -c "$@" | grep', { code: 0, stdout: found })
    return machine
  }

  test.each([
    [REJECTED + REJECTED, 'RolledBack'],
    [`Serving securely on\n${REJECTED}`, 'DatastoreTouched'],
    [`${REJECTED}Suppressed 9 messages\n`, 'DatastoreTouched'],
    ['', 'DatastoreTouched'],
  ])('whose log has %j: %s', async (found, result) => {
    expect((await run(failing(found))).result.result).toBe(result)
  })

  test('stays if the log begins after the restart', async () => {
    expect((await run(failing(REJECTED, ''))).result.result).toBe('DatastoreTouched')
  })

  test('stays if etcd has raised its cluster version', async () => {
    const machine = failing(REJECTED)
    machine.state.onTime = () =>
      void machine.file(`${DB}/etcd/member/snap/db`, 'clusterVersion3.6.0 clusterVersion3.7.0')
    expect((await run(machine)).result.result).toBe('DatastoreTouched')
  })
})

import { describe, expect, test } from '@jest/globals'
import { BINARY, carry, NEW, OLD, podInfo, rke2Machine, run } from '../../../support/payload/kit.ts'
import { Crash, createMachine, type Machine, program } from '../../../support/payload/machine.ts'
import { serveEtcd } from '../../../unit/payload/etcd/etcd.ts'
import { k3sMachine } from '../../../unit/payload/k3s-machine.ts'

const CONFIG = '/etc/rancher/rke2/config.yaml'

function server(): Machine {
  const machine = rke2Machine('server', OLD, ['etcd', 'kube-apiserver', 'kube-scheduler'])
  machine.advance(60_000)
  machine.state.readyMs = 60_000
  podInfo(machine, 'plan', 1, '')
  return machine
}

const restartsOf = ({ service }: Machine): number => (service?.starts ?? 0) - 1
const restart = async (machine: Machine, planHash = 'first') =>
  (await run(machine, 'restart', { planHash })).result

/** RKE2 writes another manifest for the scheduler, a minute after its start. That pod exits. */
function breakScheduler({ state }: Machine): void {
  state.pinned['kube-scheduler'] = 'other/scheduler:1'
  state.broken = ['kube-scheduler']
}

test('it restarts once for each request, and accepts static pods that RKE2 keeps', async () => {
  const machine = server()
  expect([(await restart(machine)).result, restartsOf(machine)]).toEqual(['Restarted', 1])
  expect([(await restart(machine)).result, restartsOf(machine)]).toEqual(['Restarted', 1])
  podInfo(machine, 'plan', 2, '')
  expect([(await restart(machine)).result, restartsOf(machine)]).toEqual(['Restarted', 1])
  expect([(await restart(machine, 'next')).result, restartsOf(machine)]).toEqual(['Restarted', 2])
})

test('whichever step the pod dies at, the service restarts exactly once', async () => {
  const whole = server()
  await restart(whole)
  expect(whole.state.steps).toContain('systemctl restart')
  for (let step = 1; step <= whole.state.steps.length; step++) {
    const machine = server()
    machine.state.faultAt = step
    await expect(restart(machine)).rejects.toThrow(Crash)
    machine.revive()
    expect([step, (await restart(machine)).result, restartsOf(machine)]).toEqual([
      step,
      'Restarted',
      1,
    ])
  }
})

test('a container without privileges is told so, although it cannot take the lock either', async () => {
  const machine = createMachine()
  Object.assign(machine.host, { lock: () => Promise.reject(new Error('EACCES')) })
  expect((await restart(machine)).result).toBe('NoPrivilege')
  expect(machine.state.steps).toEqual([])
})

test('the old process does not count, although it is healthy', async () => {
  const machine = server()
  machine.state.programs.set('systemctl restart', { code: 0, stdout: '' })
  expect(await restart(machine)).toMatchObject({
    result: 'NotProven',
    message: expect.stringContaining('old process'),
  })
})

test.each(['notify', 'simple'] as const)(
  'a late pod fails a unit of type %s until it is repaired',
  async (unitType) => {
    const machine = server()
    machine.state.unitType = unitType
    breakScheduler(machine)
    const failure = { result: 'NotProven', message: expect.stringContaining('kube-scheduler') }
    expect([await restart(machine), await restart(machine)]).toMatchObject([failure, failure])
    expect(restartsOf(machine)).toBe(1)

    podInfo(machine, 'plan', 2, 'too early')
    expect(await restart(machine)).toMatchObject(failure)

    Object.assign(machine.state, { pinned: {}, broken: [] })
    podInfo(machine, 'plan', 3, 'repaired')
    expect((await restart(machine)).result).toBe('Restarted')
  },
)

test('a repair during the verification does not vouch for the other nodes', async () => {
  const machine = server()
  machine.state.onStart = () => void machine.file(CONFIG, 'debug: true\n')
  expect((await restart(machine)).result).toBe('ManualIntervention')
})

test('it hands over the leadership of etcd, and keeps its quorum', async () => {
  const machine = server()
  const leadership = serveEtcd(machine, () => ['up', 'up', 'up'])
  leadership.leader = 0
  await restart(machine)
  expect(leadership.leader).toBe(1)

  serveEtcd(machine, () => ['up', 'down', 'up'])
  expect([(await restart(machine, 'next')).result, restartsOf(machine)]).toEqual(['EtcdQuorum', 1])
})

test('it changes no file of the last upgrade', async () => {
  const machine = server()
  carry(machine, { version: NEW })
  await run(machine, 'prepare')
  expect((await run(machine)).result.result).toBe('Upgraded')
  Object.assign(machine.state, { steps: [], ran: [] })

  await run(machine, 'prepare-restart')
  expect((await restart(machine)).result).toBe('Restarted')

  const others = machine.state.steps.filter(
    (step) => !/restart\.json|\/var\/lib\/drover$/.test(step),
  )
  expect(others).toEqual(['systemctl restart'])
  expect(machine.state.ran.join()).not.toContain('etcd-snapshot')
})

describe.each(['prepare-restart', 'restart'] as const)('%s refuses', (command) => {
  test.each([
    ['BinaryChanged', BINARY, program({ version: NEW })],
    ['InvalidConfiguration', CONFIG, 'kubelet-arg:\n  - max-podz=3\n'],
  ])('with %s', async (result, path, content) => {
    const machine = server()
    machine.file(path, content)
    expect((await run(machine, command)).result).toMatchObject({ result, final: true })
    expect(machine.state.steps).toEqual([])
  })

  test('a unit whose changes systemd has not loaded', async () => {
    const machine = server()
    machine.state.programs.set('systemctl show --property=NeedDaemonReload', {
      code: 0,
      stdout: 'yes\n',
    })
    // systemd says so of every unit once another has been enabled.
    expect((await run(machine, 'prepare-restart')).result.result).toBe('Prepared')
    machine.file('/etc/systemd/system/rke2-server.service.d/a.conf', '[Service]\nNice=1\n')
    expect((await run(machine, command)).result.message).toContain('systemctl daemon-reload')
  })

  test.each([
    [CONFIG, 'data-dir: /data/rke2\n', 'would start without its data'],
    ['/var/lib/drover/restart.json', '', 'cannot read /var/lib/drover/restart.json'],
  ])('%s with %j', async (path, text, problem) => {
    const machine = server()
    machine.file(path, text)
    expect((await run(machine, command)).result.message).toContain(problem)
    expect(restartsOf(machine)).toBe(0)
  })

  test.each(['/etc/init.d/k3s', '/etc/rancher/k3s/k3s.env'])(
    'a change to %s under OpenRC',
    async (path) => {
      const machine = k3sMachine({ openrc: true })
      machine.advance(60_000)
      expect((await run(machine, 'prepare-restart')).result.result).toBe('Prepared')
      machine.file(path, 'K3S_TOKEN=new\n')
      expect((await run(machine, command)).result.message).toContain('rc-service k3s restart')
    },
  )
})

test('a static pod that the change enables is verified, also in a retry', async () => {
  const machine = server()
  machine.state.pods = [...machine.state.pods, 'kube-proxy']
  machine.state.broken = ['kube-proxy']

  for (const planHash of ['first', 'next'])
    expect(await restart(machine, planHash)).toMatchObject({
      result: 'NotProven',
      message: expect.stringContaining('kube-proxy'),
    })
})

test.each([
  '/var/lib/rancher/rke2/agent/etc/containerd/config.toml.tmpl',
  '/var/lib/rancher/rke2/agent/etc/kubelet.conf.d/10-a.conf',
  '/etc/systemd/system/rke2-server.service.d/a.conf',
])('a repair of %s during the restart is noticed', async (path) => {
  const machine = server()
  machine.state.onStart = () => void machine.file(path, '# repaired\n')

  expect((await restart(machine)).result).toBe('ManualIntervention')
})

/**
 * An operator rolls a server back and restores an etcd snapshot, which contains the active Plan and
 * its claim on the node.
 */
import { spawnSync } from 'node:child_process'
import { describe, expect, test } from '@jest/globals'
import { recordBackup } from '../../../../src/payload/backup/backup-list.ts'
import { readJournal } from '../../../../src/payload/journal/journal.ts'
import {
  BINARY,
  carry,
  installedFile,
  NEW,
  OLD,
  podInfo,
  rke2Machine,
  run,
  runAndKill,
  runStandby,
  wasRestarted,
} from '../../../support/payload/kit.ts'
import { type Machine, type Program, program } from '../../../support/payload/machine.ts'

const MINOR = 'v1.34.1+rke2r1'
const BAD: Program = { version: MINOR, etcd: 'v3.6.4-k3s1', behaviour: 'bad flag' }
const OLD_FILE = program({ version: OLD })
const SNAPSHOTS = '/var/lib/rancher/rke2/server/db/snapshots'
const QUICK = { stableMs: 1000, timeoutMs: 15_000, snapshot: false }
const wayBack = (machine: Machine) => machine.inodeAt('/var/lib/drover/rollback.txt')?.data
const resultOf = async (machine: Machine, command: 'upgrade' | 'prepare' = 'upgrade') =>
  (await run(machine, command, QUICK)).result.result

function server(about: Program = BAD, retry = ''): Machine {
  const machine = rke2Machine('server')
  podInfo(machine, 'uid-1', 1, retry)
  carry(machine, about)
  return machine
}

function rollBack(machine: Machine): void {
  machine.stop()
  machine.host.machine.rename(`${BINARY}.drover-previous`, BINARY)
  machine.start()
}

const BEFORE: Readonly<Record<string, (retry?: string) => Promise<Machine>>> = {
  'the payload was killed without a verdict': async (retry) => {
    const machine = server(BAD, retry)
    await runAndKill(machine, () => wasRestarted(machine))
    return machine
  },
  'the machine lost power right after the swap': async (retry) => {
    const [probe, machine] = [server(BAD, retry), server(BAD, retry)]
    await resultOf(probe)
    machine.state.faultAt = probe.state.steps.indexOf(`rename ${BINARY}`) + 2
    await expect(resultOf(machine)).rejects.toThrow()
    machine.powerLoss('kept')
    expect(readJournal(machine.host.machine)?.phase).toBe('replace')
    return machine
  },
  'the payload ended with DatastoreTouched': async (retry) => {
    const machine = server(BAD, retry)
    expect(await resultOf(machine)).toBe('DatastoreTouched')
    return machine
  },
  'the upgrade succeeded': async (retry) => {
    const machine = server({ version: MINOR }, retry)
    expect(await resultOf(machine)).toBe('Upgraded')
    return machine
  },
}

describe.each(Object.entries(BEFORE))('a manual rollback after %s', (_, upgraded) => {
  test('is not followed by a second installation', async () => {
    const machine = await upgraded()
    rollBack(machine)
    const starts = machine.service?.starts

    expect((await run(machine)).result).toMatchObject({
      result: 'AlreadyTried',
      final: true,
      message: expect.stringContaining(`${MINOR} was rolled back manually to ${OLD}`),
    })
    expect(await resultOf(machine, 'prepare')).toBe('AlreadyTried')
    expect([installedFile(machine), machine.service?.starts]).toEqual([OLD_FILE, starts])
  })

  test('is overruled only by a new value of drover.io/retry', async () => {
    const machine = await upgraded('monday')
    rollBack(machine)

    // An automatic retry, a recreated Plan, and a snapshot from before the annotation was set.
    for (const [plan, attempt, retry] of [
      ['uid-1', 2, 'monday'],
      ['uid-2', 1, 'monday'],
      ['uid-1', 1, ''],
    ] as const) {
      podInfo(machine, plan, attempt, retry)
      expect([plan, attempt, retry, await resultOf(machine)]).toEqual([
        plan,
        attempt,
        retry,
        'AlreadyTried',
      ])
    }
    podInfo(machine, 'uid-1', 2, 'tuesday')
    expect(['Upgraded', 'DatastoreTouched']).toContain(await resultOf(machine))
  })

  test('is remembered after another release was installed', async () => {
    const machine = await upgraded()
    const rolledBack = machine.host.image.text('/opt/rke2') ?? ''
    rollBack(machine)
    carry(machine, { version: NEW })
    expect(await resultOf(machine)).toBe('Upgraded')

    carry(machine, JSON.parse(/\{.*?\}/.exec(rolledBack)?.[0] ?? ''))
    expect(await resultOf(machine)).toBe('AlreadyTried')
  })
})

test('a later release that was installed by other means is no rollback', async () => {
  const machine = server({ version: NEW })
  await resultOf(machine)
  machine.stop()
  machine.file(BINARY, program({ version: 'v1.33.6+rke2r1' }))
  machine.start()

  expect((await run(machine, 'upgrade', { allowDowngrade: true })).result.result).toBe('Upgraded')
})

describe('an operator who acts before the verdict is not disturbed', () => {
  const PATCH: Program = { version: NEW, behaviour: 'bad flag' }

  test('a service that was stopped is not started, and its binary is not changed', async () => {
    const machine = server(PATCH)
    await runAndKill(machine, () => wasRestarted(machine))
    machine.stop()

    expect((await runStandby(machine)).at(-1)).toContain(
      'ManualIntervention: rke2-server.service was stopped',
    )

    expect([installedFile(machine), machine.state.stopped]).toEqual([program(PATCH), true])
    rollBack(machine)
    podInfo(machine, 'uid-1', 2, '')
    expect(await resultOf(machine)).toBe('AlreadyTried')
  })

  test('also if it is stopped during the verification', async () => {
    const machine = server(PATCH)
    machine.state.onTime = () => wasRestarted(machine) && machine.stop()

    expect(await run(machine)).toMatchObject({
      code: 33,
      result: { result: 'ManualIntervention', final: true },
    })
    expect([installedFile(machine), machine.state.stopped]).toEqual([program(PATCH), true])
  })

  test('the old release that runs again is not taken for the new one', async () => {
    const machine = server()
    machine.state.onTime = () => machine.service?.starts === 2 && rollBack(machine)

    expect(await resultOf(machine)).toBe('ManualIntervention')
    expect([installedFile(machine), machine.service?.starts]).toEqual([OLD_FILE, 3])
  })

  test('also if the stop takes a while', async () => {
    const machine = server(PATCH)
    await runAndKill(machine, () => wasRestarted(machine))
    machine.state.programs.set('systemctl show --property=ActiveState', {
      code: 0,
      stdout: 'ActiveState=deactivating\nRestart=always\nJob=7\n',
    })
    machine.stop()
    machine.state.onTime = () => machine.state.programs.clear()

    expect((await runStandby(machine)).at(-1)).toContain('ManualIntervention')
    expect(wasRestarted(machine)).toBe(false)
  })

  test('a shutdown is no verdict: the next pod verifies the release after the reboot', async () => {
    const machine = server({ version: NEW })
    machine.state.programs.set('systemctl is-system-running', { code: 1, stdout: 'stopping\n' })
    machine.state.onTime = () => wasRestarted(machine) && machine.stop()
    expect((await run(machine)).result).toMatchObject({
      result: 'Failed',
      final: false,
      message: 'the machine is shutting down',
    })

    machine.state.onTime = undefined
    machine.start()
    expect(await resultOf(machine)).toBe('Upgraded')
  })

  test.each([
    [
      'has reached its start limit',
      'Restart=always\nRestartUSec=100ms\nActiveState=failed\nJob=\n',
    ],
    ['is not restarted by systemd', 'Restart=no\nRestartUSec=5s\nActiveState=failed\nJob=\n'],
    ['waits for another unit', 'Restart=always\nRestartUSec=5s\nActiveState=inactive\nJob=412\n'],
  ])('a unit that %s was not stopped by an operator', async (_, properties) => {
    const machine = server({ version: NEW, behaviour: 'crash' })
    const stdout = `${properties}StartLimitIntervalUSec=1min 30s\nStartLimitBurst=50\n`
    machine.state.programs.set('systemctl show --property=ActiveState', { code: 0, stdout })

    expect(await resultOf(machine)).toBe('RolledBack')
  })
})

describe('the way back', () => {
  test('is on the machine before the binary is replaced, with the newest snapshot', async () => {
    const probe = server()
    await resultOf(probe)
    const machine = server()
    machine.file(`${SNAPSHOTS}/drover-older`, '')
    machine.advance(60_000)
    machine.file(`${SNAPSHOTS}/drover-0a1b2c3d-server-1`, '')
    machine.state.faultAt = probe.state.steps.indexOf(`rename ${BINARY}`) + 1

    await expect(run(machine, 'upgrade', QUICK)).rejects.toThrow()

    expect(installedFile(machine)).toBe(OLD_FILE)
    expect(wayBack(machine)).toContain(` restore ${SNAPSHOTS}/drover-0a1b2c3d-server-1\n`)
    expect(wayBack(machine)).toContain('all changes to the cluster since 2023-11-14T22:14:32Z.')
  })

  test('never names a snapshot that the new release took', async () => {
    const machine = server()
    machine.file(`${SNAPSHOTS}/before`, '')
    machine.state.onTime = () => wasRestarted(machine) && machine.file(`${SNAPSHOTS}/scheduled`, '')

    expect(await resultOf(machine)).toBe('DatastoreTouched')
    expect(readJournal(machine.host.machine)?.wayBack).toContain(`${SNAPSHOTS}/before &&`)
  })

  test('names the same snapshot after another pod has continued the upgrade', async () => {
    const machine = server()
    machine.file(`${SNAPSHOTS}/before`, '')
    await runAndKill(machine, () => wasRestarted(machine))
    machine.advance(5000)
    machine.file(`${SNAPSHOTS}/scheduled`, '')

    expect(await resultOf(machine)).toBe('DatastoreTouched')
    expect(wayBack(machine)).toContain(`${SNAPSHOTS}/before\n`)
  })

  test('for one server keeps the newer CRD chart before the old release starts', async () => {
    const machine = rke2Machine('server', 'v1.34.5+rke2r1')
    carry(machine, { version: 'v1.34.6+rke2r1' })
    await resultOf(machine)

    const held = wayBack(machine)?.match(/^ {2}.*snapshot-controller-crd\.yaml\.skip; \} && .*/gm)
    expect([...(held ?? [])]).toEqual([
      expect.stringMatching(/systemctl restart rke2-server$/),
      expect.stringMatching(/join <ADDRESS>$/),
    ])
  })

  test.each([
    ['v1.34.1-rke2r1', 'early'],
    [NEW, 'own'],
  ])('after a snapshot for another server going to %s, names the %s one', async (to, name) => {
    const machine = server({ version: MINOR })
    const path = `${SNAPSHOTS}/early`
    machine.file(path, '')
    recordBackup(machine.host.machine, { path, from: OLD, to, before: 'OtherServer' }, () => {})
    machine.advance(60_000)
    machine.file(`${SNAPSHOTS}/own`, '')
    await resultOf(machine)

    expect(wayBack(machine)).toContain(` restore ${SNAPSHOTS}/${name}\n`)
  })

  test('names the checked snapshot, not a newer file or one for a server a month ago', async () => {
    const machine = server({ version: MINOR })
    const prepare = async (backupOnly: boolean) =>
      (await run(machine, 'prepare', { planHash: '0123abcd', planVersion: MINOR, backupOnly }))
        .result.snapshot
    const early = `${SNAPSHOTS}/${await prepare(true)}`
    machine.inodeAt(early)!.modifiedAt -= 30 * 86_400_000
    machine.advance(1000)
    const own = await prepare(false)
    machine.advance(1000)
    machine.file(`${SNAPSHOTS}/rsync.log`, '')
    await resultOf(machine)

    expect(wayBack(machine)).toContain(` restore ${SNAPSHOTS}/${own}\n`)
    expect(wayBack(machine)).toContain(`restore ${early} instead`)
  })

  test('quotes names for the shell', async () => {
    const machine = server()
    machine.file(`${SNAPSHOTS}/it's $(here)`, '')
    await resultOf(machine)

    expect(wayBack(machine)).toContain(` restore '${SNAPSHOTS}/it'\\''s $(here)'\n`)
  })

  test('has the flags that the configuration makes necessary', async () => {
    const machine = server({ version: NEW })
    machine.file(
      '/etc/rancher/rke2/config.yaml',
      'server: https://server-1:9345\netcd-s3: true\ndata-dir: /data\n',
    )
    machine.folder('/data/server/db/etcd/member/wal')
    await resultOf(machine)

    expect(machine.inodeAt('/var/lib/drover/restore.sh')?.data).toContain(
      `${BINARY} server --data-dir=/data --server= --etcd-s3=false --cluster-reset `,
    )
  })

  test.each([
    [
      'has no etcd',
      ['kube-apiserver'],
      'disable-etcd: true\nserver: https://etcd-1:9345',
      'restore <BACKUP>',
    ],
    ['has no snapshot', ['etcd'], '', 'restore <BACKUP>'],
    [
      'has an external datastore',
      [],
      'datastore-endpoint: postgres://db',
      '<restore the backup of the external datastore>',
    ],
  ] as const)(
    'of a server that %s needs a manual step, so a shell runs none of it',
    async (_, pods, config, step) => {
      const machine = rke2Machine('server', OLD, pods)
      machine.file('/etc/rancher/rke2/config.yaml', config)
      carry(machine, { version: NEW })
      await resultOf(machine)
      const commands = /^4\. .*?^ {2}([^\n]+)/ms.exec(wayBack(machine) ?? '')?.[1] ?? ''

      expect(commands).toContain(step)
      // With -n, the shell only parses the line.
      expect(spawnSync('sh', ['-n', '-c', commands], { encoding: 'utf8' }).stderr).toMatch(
        /syntax error/i,
      )
    },
  )

  test('stays if the old release does not start either, and a repair by hand is not undone by an automatic retry', async () => {
    const machine = server({ version: NEW, behaviour: 'crash' })
    machine.state.onTime = () => {
      machine.state.importMs = 1_000_000
    }
    expect((await run(machine, 'upgrade', { rollbackTimeoutMs: 15_000 })).result.result).toBe(
      'RollbackFailed',
    )

    expect(wayBack(machine)).toContain('--cluster-reset')
    podInfo(machine, 'uid-1', 2, '')
    expect(await resultOf(machine)).toBe('AlreadyTried')
  })

  test('stays after a successful upgrade, and is removed by an automatic rollback', async () => {
    const [good, bad] = [server({ version: NEW }), server({ version: NEW, behaviour: 'crash' })]

    expect([await resultOf(good), await resultOf(bad)]).toEqual(['Upgraded', 'RolledBack'])
    expect([wayBack(good), wayBack(bad)]).toEqual([
      expect.stringContaining(`back to ${OLD}`),
      undefined,
    ])
  })
})

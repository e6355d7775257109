/**
 * Other users of the machine: what they start does not count, and what they can change is not run
 * as root.
 */
import { spawn } from 'node:child_process'
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { systemClock } from '../../../../src/base/clock.ts'
import { findServices } from '../../../../src/payload/find/find-service.ts'
import { linuxHost } from '../../../../src/payload/machine/linux-host.ts'
import { BINARY, carry, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'
import { type Machine, program } from '../../../support/payload/machine.ts'

const NOBODY = 65534

describe('a program called k3s that an unprivileged user starts', () => {
  function attacked(users: readonly [number, number] = [NOBODY, NOBODY]): Machine {
    const machine = rke2Machine()
    carry(machine, { version: NEW })
    const inode = machine.file('/home/mallory/k3s', program({ version: 'v1.33.4+k3s1' }))
    const exe = '/home/mallory/k3s'
    machine.addProcess({ parent: 1, comm: 'k3s', exe, inode, cmdline: 'k3s\0server\0', users })
    return machine
  }

  test('does not stop the upgrade of the real service', async () => {
    expect((await run(attacked())).result).toMatchObject({ result: 'Upgraded', to: NEW })
  })

  test.each([
    ['its real and effective user are others', [NOBODY, NOBODY]],
    ['a setuid program gave it the rights of root', [NOBODY, 0]],
    ['it dropped the rights of root', [0, NOBODY]],
  ] as const)('is not taken for the service while that is down: %s', async (_, users) => {
    for (const command of ['prepare', 'upgrade'] as const) {
      const machine = attacked(users)
      machine.procs.delete(machine.service?.pid ?? 0)
      const { result } = await run(machine, command)
      const why = '(/home/mallory/k3s): the process runs as user 65534, not as root'
      expect(result).toMatchObject({ result: 'NotRunning', message: expect.stringContaining(why) })
    }
  })

  test('is seen as what it is in the real process table, whatever name it gives itself', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'drover-owners-'))
    chmodSync(folder, 0o755)
    // A user cannot become another one, so without root this test's own user is the unprivileged
    // one.
    const own = process.getuid?.() ?? 0
    const user = own === 0 ? NOBODY : own
    const file = join(folder, 'k3s')
    // Not Node.js, whose copy may not find its shared libraries.
    copyFileSync('/bin/sh', file)
    chmodSync(file, 0o755)
    // The name is a line of /proc/<pid>/status, where the user is read.
    writeFileSync(
      join(folder, 'server'),
      String.raw`printf '\nUid:\t0\t0\t0' >/proc/self/comm && echo ready && read line`,
    )
    const child = spawn(file, ['server'], {
      argv0: 'k3s',
      cwd: folder,
      env: {},
      stdio: ['pipe', 'pipe', 'inherit'],
      uid: user,
    })
    try {
      await new Promise((resolve, reject) => {
        child.stdout.once('data', resolve)
        child.once('exit', reject)
      })
      // A process table with two processes. This one stands for the machine's first.
      mkdirSync(join(folder, 'machine/proc'), { recursive: true })
      symlinkSync(`/proc/${process.pid}`, join(folder, 'machine/proc/1'))
      symlinkSync(`/proc/${child.pid}`, join(folder, `machine/proc/${child.pid}`))
      const host = linuxHost({
        clock: systemClock,
        root: join(folder, 'machine'),
        terminationMessage: '',
      })
      expect(findServices(host)).toEqual({
        services: [],
        ignored: [`process ${child.pid} (${file}): the process runs as user ${user}, not as root`],
      })
    } finally {
      child.kill('SIGKILL')
      rmSync(folder, { recursive: true, force: true })
    }
  })
})

describe('programs that another user can change', () => {
  interface Access {
    readonly path: string
    readonly user?: number
    readonly group?: number
    readonly mode: number
  }

  function withAccess(
    { path, user = 0, group = 0, mode }: Access,
    machine = rke2Machine(),
  ): Machine {
    carry(machine, { version: NEW })
    machine.state.access.set(path, { user, group, mode })
    return machine
  }

  async function refused(machine: Machine, message: string): Promise<void> {
    const ran = machine.state.ran.length
    for (const command of ['prepare', 'upgrade'] as const) {
      const { code, result } = await run(machine, command)
      expect(result).toMatchObject({
        result: 'WritableByOthers',
        final: true,
        message: expect.stringContaining(message),
      })
      expect(code).toBe(32)
    }
    expect(machine.state.steps).toEqual([])
    expect(machine.state.ran).toHaveLength(ran)
  }

  test.each([
    [
      { path: BINARY, user: 1000, mode: 0o755 },
      'owner 1000:0, mode 0755) can be changed by user 1000',
    ],
    [
      { path: BINARY, user: 1001, mode: 0o755 },
      'owner 1001:0, mode 0755) can be changed by user 1001',
    ],
    [{ path: BINARY, mode: 0o757 }, 'owner 0:0, mode 0757) can be changed by every user'],
    [
      { path: '/usr/local/bin', user: 1000, mode: 0o755 },
      'owner 1000:0, mode 0755) can be changed by user 1000',
    ],
    [
      { path: '/usr/local/bin', mode: 0o1777 },
      'owner 0:0, mode 1777) can be changed by every user',
    ],
    [
      { path: '/usr/local', group: 300, mode: 0o775 },
      'owner 0:300, mode 0775) can be changed by group 300',
    ],
    [{ path: '/', mode: 0o777 }, 'owner 0:0, mode 0777) can be changed by every user'],
  ])('refused before anything is run or changed: %j', async (access, why) => {
    const { path } = access
    const advice = `check that the binary has not been tampered with, then run: chown root:root ${path} && chmod go-w ${path}`
    await refused(
      withAccess(access),
      `refusing to run ${BINARY} as root because ${path} (${why}; ${advice}`,
    )
  })

  test('on servers of RKE2 the tools in its data directory count, also through a link; on agents they are not run', async () => {
    const linked = (machine: Machine): Machine => {
      machine.file('/home/alice/bin/crictl', '')
      machine.symlink('/var/lib/rancher/rke2/bin', '/home/alice/bin')
      return withAccess({ path: '/home/alice', user: 1000, mode: 0o755 }, machine)
    }
    const why = '/home/alice (owner 1000:0, mode 0755) can be changed by user 1000'
    await refused(
      linked(rke2Machine('server')),
      `refusing to run /var/lib/rancher/rke2/bin/crictl as root because ${why}`,
    )
    expect((await run(linked(rke2Machine()))).result.result).toBe('Upgraded')
  })

  test('what runs is refused too, when its file has been replaced since', async () => {
    const machine = rke2Machine()
    const path = `/proc/${machine.service?.pid}/exe`
    await refused(
      withAccess({ path, user: 1000, mode: 0o755 }, machine),
      `${path} (owner 1000:0, mode 0755) can be changed by user 1000`,
    )
  })
})

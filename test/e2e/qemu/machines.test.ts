/** The test machines on a host with only cgroup v2 and with AppArmor, like a hosted runner. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals'
import { debianRoot } from '../distributions/debian.ts'
import { note } from '../distributions/until.ts'
import { installPackaged } from '../kubernetes/packaged.ts'
import { place, placeLibraries } from '../nodes/programs.ts'
import { buildDisk } from './disk.ts'
import { bootGuest, type Guest } from './guest.ts'
import { prepareMachines } from './machines/files.ts'

jest.setTimeout(1_200_000)

const folder = mkdtempSync(join(tmpdir(), 'drover-qemu-'))
let guest: Guest

beforeAll(async () => {
  const kubelet = join(dirname(await installPackaged('1.34', note)), 'bin/kubelet')
  buildDisk(folder, note, (root) => {
    prepareMachines(join(root, 'srv/lab'), kubelet)
    // For ip and chattr.
    execFileSync('cp', ['--archive', '--update', join(debianRoot(), 'usr'), root])
    place(process.execPath, join(root, 'usr/bin/node'))
    placeLibraries([process.execPath], root, folder)
  })
  guest = await bootGuest(folder, 'AppArmor')
})
afterAll(async () => {
  await guest?.stop()
  rmSync(folder, { recursive: true, force: true })
})

test("two machines boot, run a pod with limits, reach each other's pod, and leave no cgroup", async () => {
  expect(await guest.run('findmnt --noheadings --types cgroup,cgroup2 --output FSTYPE')).toBe(
    'cgroup2',
  )

  await guest.run(`cd /srv/lab
    modprobe overlay
    unshare --pid --net --fork --mount-proc node dist/main.js ||
      ! tail -n 20 machines/*/boot.log machines/*/root/var/log/kubelet.log`)

  expect(JSON.parse(await guest.run('cat /srv/lab/report.json'))).toEqual({
    missing: [],
    responses: ['systemd 67108864 50000 100000\n', 'supervisor 67108864 50000 100000\n'],
    groupOfCommands: '0::/init.scope\n',
  })
  expect(await guest.run('ls /sys/fs/cgroup')).not.toContain('drover')
})

/**
 * The payload on Debian's kernel with systemd, cgroup v2 and SELinux.
 *
 * The guest has Debian 12 with Linux 6.1, systemd 252, runc 1.1 and ext4. It enforces
 * selinux-policy-default and the rules in files/pod.cil. The payload runs as unconfined_execmem_t,
 * in place of the spc_t of privileged containers. The service and the standby's unit run as
 * initrc_t, which is unconfined. So the labels are real, but the policy restricts the payload very
 * little.
 *
 * There is no Kubernetes, containerd, server or K3s, and the container's files do not have a
 * container's labels.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, jest, test } from '@jest/globals'
import { note, until } from '../distributions/until.ts'
import { containerLog, deleteContainer, runPayload, startUpgrade } from './container.ts'
import { buildDisk, RELEASES } from './disk.ts'
import { bootGuest, type Guest } from './guest.ts'

const BINARY = '/usr/local/bin/rke2'
/** Differs from the label that a new file in that folder gets. */
const LABEL = 'system_u:object_r:initrc_exec_t:s0'

jest.setTimeout(1_200_000)

const folder = mkdtempSync(join(tmpdir(), 'drover-qemu-'))
let guest: Guest

beforeAll(async () => {
  buildDisk(folder, note)
  guest = await bootGuest(folder)
})
afterAll(async () => {
  await guest?.stop()
  rmSync(folder, { recursive: true, force: true })
})
afterEach(() => deleteContainer(guest))
beforeEach(async () => {
  await guest.run(`setsebool allow_execmem on
    rm -rf /var/lib/drover ${BINARY}*
    cp /srv/releases/old/rke2 ${BINARY}
    chcon ${LABEL} ${BINARY}
    journalctl --rotate --vacuum-time=1us
    systemctl restart rke2-agent`)
})

const labelOf = (path: string): Promise<string> => guest.run(`stat --format=%C ${path}`)
const runningVersion = (): Promise<string> =>
  guest.run('/proc/$(systemctl show --property=MainPID --value rke2-agent)/exe --version')

test('SELinux is enforcing, and the control groups are v2', async () => {
  expect(await guest.run('getenforce; stat -fc %T /sys/fs/cgroup')).toBe('Enforcing\ncgroup2fs')
  expect(await labelOf('/usr/local/bin')).toBe('system_u:object_r:bin_t:s0')
})

test('prepare only stages the binary, and an upgrade keeps the label', async () => {
  expect(await runPayload(guest, 'prepare', 'good')).toMatchObject({ result: 'Prepared' })
  expect(await guest.run('test ! -e /var/lib/drover; ls -A /usr/local/bin')).toBe(
    '.rke2.drover-staged\nrke2',
  )

  expect(await runPayload(guest, 'upgrade', 'good')).toMatchObject({ result: 'Upgraded' })

  expect(await runningVersion()).toContain(RELEASES.good.version)
  expect(await labelOf(BINARY)).toBe(LABEL)
  expect(await labelOf(`${BINARY}.drover-previous`)).toBe(LABEL)
  expect(await guest.run('ls -A /usr/local/bin')).not.toContain('staged')
})

/** Deletes the container once the broken release is installed. Returns the container's log. */
async function abandonBrokenUpgrade(): Promise<string> {
  await startUpgrade(guest, 'broken')
  const log = await until('the broken release has crashed, or the payload has ended', async () => {
    const service = await guest.run('journalctl -u rke2-agent')
    const text = await containerLog(guest)
    return (service.includes('crashes at start') || text.includes('"result"')) && text
  })
  await deleteContainer(guest)
  expect(log).toContain('standby started')
  expect(log).not.toContain('"result"')
  expect(await guest.run(`${BINARY} --version`)).toContain(RELEASES.broken.version)
  return log
}

async function expectRollbackByStandby(): Promise<void> {
  const verdict = await until('the standby has a verdict', async () => {
    const journal = await guest.run('cat /var/lib/drover/journal.json')
    return (JSON.parse(journal) as { standbyVerdict?: object }).standbyVerdict ?? false
  })
  expect(verdict).toMatchObject({ reason: 'RolledBack' })
  expect(await runningVersion()).toContain(RELEASES.old.version)
  expect(await labelOf(BINARY)).toBe(LABEL)
}

test('the standby rolls back after the container is deleted, and keeps the label', async () => {
  expect(await abandonBrokenUpgrade()).toContain('standby started: unit')

  await expectRollbackByStandby()
})

test('so does a standby outside systemd, if the policy keeps units from running Node.js', async () => {
  await guest.run('setsebool allow_execmem off')

  expect(await abandonBrokenUpgrade()).toContain('standby started: process')

  await expectRollbackByStandby()
})

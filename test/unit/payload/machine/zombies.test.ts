/**
 * A crash-looping API server leaves processes that are exiting, or are zombies, at any moment.
 * These tests use real ones.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { systemClock } from '../../../../src/base/clock.ts'
import { linuxHost } from '../../../../src/payload/machine/linux-host.ts'
import {
  environmentOf,
  type MachineProcess,
  userOf,
} from '../../../../src/payload/machine/processes.ts'
import { staticPodProcess } from '../../../../src/payload/find/static-pods.ts'

const { machine } = linuxHost({ clock: systemClock, root: '/', terminationMessage: '' })
let parent: ChildProcess
let zombie: number
let dataDir: string

beforeAll(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'drover-zombie-'))
  mkdirSync(join(dataDir, 'agent/pod-manifests'), { recursive: true })
  writeFileSync(
    join(dataDir, 'agent/pod-manifests/kube-apiserver.yaml'),
    'metadata:\n  uid: 0123abcd\n',
  )
  symlinkSync('/proc', join(dataDir, 'proc'))
  // The shell becomes `sleep`, which never reaps the child that it inherits.
  const shell = spawn('sh', ['-c', 'sleep 600 & echo $!; exec sleep 600'], {
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  parent = shell
  zombie = Number(String((await once(shell.stdout, 'data'))[0]))
  while (!readFileSync(`/proc/${shell.pid}/cmdline`, 'utf8').startsWith('sleep')) await sleep(10)
  process.kill(zombie, 'SIGKILL')
  while (!readFileSync(`/proc/${zombie}/stat`, 'utf8').includes(') Z ')) await sleep(10)
})
afterAll(() => {
  parent.kill('SIGKILL')
  rmSync(dataDir, { recursive: true, force: true })
})

test('an API server that became a zombie after it was listed does not count as running', () => {
  const listed: MachineProcess = {
    pid: zombie,
    parent: 1,
    startTicks: 1,
    comm: 'kube-apiserver',
    exe: '',
    words: [],
    native: false,
  }

  expect(() => readFileSync(`/proc/${zombie}/mountinfo`)).toThrow('EINVAL')
  expect(staticPodProcess(machine, dataDir, 'kube-apiserver', [listed])).toBeUndefined()
})

test('what a zombie has lost counts as absent, also below the root of a container', () => {
  const mounted = linuxHost({ clock: systemClock, root: dataDir, terminationMessage: '' }).machine
  const folder = `/proc/${zombie}`

  for (const files of [machine, mounted]) {
    expect(files.text(`${folder}/mountinfo`)).toBeUndefined()
    expect(files.head(`${folder}/exe`, 4)).toBeUndefined()
    expect(files.link(`${folder}/exe`)).toBeUndefined()
    expect(files.link(`${folder}/ns/mnt`)).toBeUndefined()
    expect(files.stat(`${folder}/root`)).toBeUndefined()
    expect(files.list(`${folder}/fd`) ?? []).toEqual([])
    expect(environmentOf(files, zombie)).toEqual({})
    expect(userOf(files, zombie)).toBe(process.getuid?.())
  }
})

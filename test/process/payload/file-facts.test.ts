/** Facts about real files, from one payload to the next. Each host stands for a pod. */
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { systemClock } from '../../../src/base/clock.ts'
import { EMBEDDED_ARCHIVE } from '../../../src/payload/find/running-binary.ts'
import { linuxHost } from '../../../src/payload/machine/linux-host.ts'
import { replaceBinary, stageBinary } from '../../../src/payload/swap/replace.ts'

const [OLD, NEW, OTHER] = ['\u007FELF old', '\u007FELF new', '\u007FELF odd']
const [BINARY, STAGED, STORE] = ['/bin/rke2', '/bin/.rke2.drover-staged', '/run/drover-file-facts']
const sum = (text: string): string => createHash('sha256').update(text).digest('hex')

let root = ''
let scans: jest.SpiedFunction<typeof fs.promises.open>
const at = (path: string): string => `${root}${path}`
const nextTick = (): Promise<void> => systemClock.sleep(30)

async function pod(clock = systemClock) {
  await nextTick()
  scans.mockClear()
  return linuxHost({ clock, root, terminationMessage: at('/message') })
}

/** Keeps the inode, and always sets the same modification time. */
function put(path: string, text: string): void {
  fs.writeFileSync(at(path), text)
  fs.utimesSync(at(path), 1000, 1000)
}

function copyRelease(text: string, origin = '8 1000 2000 77 .1'): void {
  fs.rmSync(at('/opt/rke2'))
  put('/opt/rke2', text)
  put('/opt/rke2.origin', origin)
}

async function prepare(): Promise<void> {
  const host = await pod()
  const path = at('/opt/rke2')
  await host.machine.sha256(BINARY)
  host.machine.hardLink(BINARY, '/bin/trial')
  host.machine.remove('/bin/trial')
  await stageBinary(host, BINARY, { path, sha256: await host.image.sha256(path) })
  await nextTick()
}

async function upgrade() {
  const host = await pod()
  const previous = { version: '', sha256: await host.machine.sha256(BINARY) }
  const installed = { version: '', sha256: await host.image.sha256(at('/opt/rke2')) }
  await replaceBinary(host, BINARY, at('/opt/rke2'), {
    v: 1,
    previous,
    installed,
    at: '',
    planHash: '',
  })
  return { from: previous.sha256, installed: fs.readFileSync(at(BINARY), 'utf8') }
}

beforeEach(() => {
  root = fs.mkdtempSync(`${tmpdir()}/drover-facts-`)
  for (const folder of ['/bin', '/opt', '/run']) fs.mkdirSync(at(folder))
  put(BINARY, OLD)
  put('/opt/rke2', NEW)
  scans = jest.spyOn(fs.promises, 'open')
})

afterEach(() => {
  scans.mockRestore()
  fs.rmSync(root, { recursive: true })
})

test.each([
  ['in the image', () => {}],
  ['copied for each pod', () => copyRelease(NEW)],
])('a prepared binary %s is read by neither the upgrade nor the standby', async (_, startPod) => {
  startPod()
  await prepare()
  expect(scans).toHaveBeenCalledTimes(3)
  startPod()
  expect(await upgrade()).toEqual({ from: sum(OLD), installed: NEW })
  expect(scans).not.toHaveBeenCalled()

  const { machine } = await pod()
  expect(await machine.sha256(BINARY)).toBe(sum(NEW))
  expect(await machine.sha256(`${BINARY}.drover-previous`)).toBe(sum(OLD))
  expect(scans).not.toHaveBeenCalled()
})

test.each([
  ['the installed binary is edited', () => put(BINARY, OTHER), OTHER, NEW],
  ['the staged binary is edited', () => put(STAGED, OTHER), OLD, NEW],
  ['the staged binary is cut short', () => fs.truncateSync(at(STAGED), 5), OLD, NEW],
  ['the staged binary is removed', () => fs.rmSync(at(STAGED)), OLD, NEW],
  ["the image's binary is edited", () => put('/opt/rke2', OTHER), OLD, OTHER],
])('%s after the preparation', async (_, change, from, installed) => {
  put(STAGED, NEW)
  await prepare()
  change()
  expect(await upgrade()).toEqual({ from: sum(from), installed })
})

test.each([
  ['that is unpacked anew', '8 1000 2000 77 .1', '8 1000 2000 77 .2'],
  ['without change times', '8 1000 1000 77 .0', '8 1000 1000 77 .0'],
])('an image %s has other content under the same tag', async (_, first, second) => {
  copyRelease(NEW, first)
  await prepare()
  copyRelease(OTHER, second)
  expect((await upgrade()).installed).toBe(OTHER)
})

test.each([
  [
    'damaged',
    () => put(STORE, fs.readFileSync(at(STORE), 'utf8').replaceAll(sum(OLD), sum(OTHER))),
  ],
  ['empty', () => put(STORE, '')],
  ['writable by others', () => fs.chmodSync(at(STORE), 0o666)],
  ['impossible to write', () => fs.rmSync(at('/run'), { recursive: true })],
])('a store that is %s only costs time', async (_, change) => {
  await prepare()
  change()
  expect(await upgrade()).toEqual({ from: sum(OLD), installed: NEW })
  expect(scans).toHaveBeenCalledTimes(3)
})

test('a file that has changed within this tick is not remembered', async () => {
  const { machine } = await pod({ ...systemClock, wall: () => fs.statSync(at(BINARY)).ctimeMs })
  await machine.sha256(BINARY)
  await machine.sha256(BINARY)
  expect(scans).toHaveBeenCalledTimes(2)
})

test('one pass finds the checksum and all names, also across chunks', async () => {
  const archive = `${sum('')}.tar.zst`
  const text = `${OLD.padEnd(2 ** 20 - 23)}rancher/rke2-runtime:v1.2.3\0 ${archive}`
  put(BINARY, text)
  const { machine } = await pod()
  expect(await machine.sha256(BINARY)).toBe(sum(text))
  expect(await machine.find(BINARY, /rke2-runtime:[\w.]+/, 'Names')).toBe('rke2-runtime:v1.2.3')
  expect(await machine.find(BINARY, EMBEDDED_ARCHIVE, 'Names')).toBe(archive)
  expect(scans).toHaveBeenCalledTimes(1)
})

test('a program is asked again only when it has changed', async () => {
  fs.copyFileSync('/bin/sh', at('/bin/sh'))
  const ask = async () =>
    (await (await pod()).runBinary('machine', '/bin/sh', 'sh', ['-c', 'echo $$'], 30_000)).stdout
  const first = await ask()
  expect(await ask()).toBe(first)
  fs.appendFileSync(at('/bin/sh'), '\0')
  expect(await ask()).not.toBe(first)
})

test('a feature gate is found anywhere in a program, until that changes', async () => {
  const gates = async () => {
    const { machine } = await pod()
    return [await machine.find(BINARY, /NodeSwap/), await machine.find(BINARY, /NodeSwop/)]
  }
  put(BINARY, `${OLD}AllAlphaNodeSwap`)
  expect(await gates()).toEqual(['NodeSwap', undefined])
  expect(await gates()).toEqual(['NodeSwap', undefined])
  put(BINARY, `${OLD}AllAlphaNodeSwop`)
  expect(await gates()).toEqual([undefined, 'NodeSwop'])
})

/** The script of the init container in a real shell, and the payload that reads its files. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { type ComparedBinary, comparedBinarySchema } from '../../../src/api/pods/release-origin.ts'
import { systemClock } from '../../../src/base/clock.ts'
import { comparedBinaryOf, readRelease } from '../../../src/payload/find/release.ts'
import { linuxHost } from '../../../src/payload/machine/linux-host.ts'
import { stageBinary } from '../../../src/payload/swap/replace.ts'
import { applyJob } from '../../../src/rollout/stages/jobs/apply-job.ts'
import { inputOf } from '../../support/rollout/supervised-pod.ts'

const BINARY = '\u007FELF\u0002\u0001'.padEnd(64, 'a')
/** The payload keeps no facts about a file that has only just changed. */
const clock = { ...systemClock, wall: () => Date.now() + 60_000 }
const DAMAGING_CP = 'cp() { tr a b <"$2" >rke2; }'
const NO_COMPARISON = 'cmp() { false; }'

let root: string
beforeEach(() => {
  root = mkdtempSync(`${tmpdir()}/drover-copy-`)
  for (const name of ['opt', 'run', 'bin']) mkdirSync(`${root}/${name}`)
  writeFileSync(`${root}/opt/rke2`, BINARY)
  utimesSync(`${root}/opt/rke2`, 1000, 1000)
})
afterEach(() => rmSync(root, { recursive: true }))

async function runPod(compared?: ComparedBinary, functions = '') {
  const input = inputOf({ upgrade: { image: 'rancher/rke2-upgrade' } })
  const job = applyJob({ ...input, supervisor: { ...input.supervisor, compared } })
  const folder = mkdtempSync(`${root}/release-`)
  const script = job
    .spec!.template.spec!.initContainers![0]!.command![2]!.replaceAll('/opt', `${root}/opt`)
    .replace('/run/drover/release', folder)
    .replace('/dev/termination-log', `${root}/message`)
  const { status } = spawnSync('sh', ['-c', `${functions}\n${script}`])
  if (status !== 0) throw new Error(`the init container exited with ${status}`)
  const host = linuxHost({ clock, root, terminationMessage: `${root}/message` })
  const release = await readRelease(host, folder)
  await stageBinary(host, '/bin/rke2', release)
  return comparedBinaryOf(host, release)
}

test('the same original is compared only once', async () => {
  const compared = await runPod()
  expect(compared?.sha256).toBe(createHash('sha256').update(BINARY).digest('hex'))
  expect(await runPod(compared, NO_COMPARISON)).toEqual(compared)
})

test('a damaged copy is noticed without a preparation', async () => {
  await expect(runPod(undefined, DAMAGING_CP)).rejects.toThrow('exited with 1')
})

test('after the preparation, a damaged copy is never staged', async () => {
  const staged = `${root}/bin/.rke2.drover-staged`
  const compared = await runPod()
  await runPod(compared, DAMAGING_CP)
  expect(readFileSync(staged, 'utf8')).toBe(BINARY)
  rmSync(staged)
  await expect(runPod(compared, DAMAGING_CP)).rejects.toThrow('changed while')
})

test('after a reboot, a damaged copy is refused, and the next copy is not', async () => {
  const compared = await runPod()
  rmSync(`${root}/run/drover-file-facts`)
  await expect(runPod(compared, DAMAGING_CP)).rejects.toThrow('has been modified')
  expect(await runPod()).toEqual(compared)
})

test('an image that was pulled again is compared again', async () => {
  const compared = await runPod()
  utimesSync(`${root}/opt/rke2`, 1, 1)
  await expect(runPod(compared, DAMAGING_CP)).rejects.toThrow('exited with 1')
  expect((await runPod(compared))?.sha256).toBe(compared?.sha256)
})

test('only the preparation tries whether a copy runs', async () => {
  const compared = await runPod()
  const tellingCp = `cp() { echo '>${root}/ran' >rke2; chmod +x rke2; }; cmp() { :; }`
  await expect(runPod(compared, tellingCp)).rejects.toThrow('has been modified')
  expect(existsSync(`${root}/ran`)).toBe(false)
  await expect(runPod(undefined, tellingCp)).rejects.toThrow('incomplete copy')
  expect(existsSync(`${root}/ran`)).toBe(true)
})

test.each(['origin', 'sha256'])('only a checksum gets into the script as %s', async (field) => {
  const compared = await runPod()
  const forged = { ...compared, [field]: `${compared?.sha256}\n'; id; '` }
  expect(comparedBinarySchema.safeParse(compared).success).toBe(true)
  expect(comparedBinarySchema.safeParse(forged).success).toBe(false)
})

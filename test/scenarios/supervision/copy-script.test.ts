/** The script of the init container in a real shell, and the payload that reads its files. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import type { ComparedBinary } from '../../../src/api/pods/release-origin.ts'
import { comparedBinaryOf, readRelease } from '../../../src/payload/find/release.ts'
import type { Host } from '../../../src/payload/machine/host.ts'
import { fileReader } from '../../../src/payload/machine/linux-files.ts'
import { applyJob } from '../../../src/rollout/stages/jobs/apply-job.ts'
import { inputOf } from '../../support/rollout/supervised-pod.ts'

const host = { image: fileReader((path) => path) } as Host
const DAMAGING_CP = 'cp() { tr a b <"$2" >rke2; }'
const NO_COMPARISON = 'cmp() { false; }'

let root: string
beforeEach(() => {
  root = mkdtempSync(`${tmpdir()}/drover-copy-`)
  mkdirSync(`${root}/opt`)
  writeFileSync(`${root}/opt/rke2`, '\u007FELF\u0002\u0001'.padEnd(64, 'a'))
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
  return comparedBinaryOf(host, await readRelease(host, folder))
}

test('the same original is compared only once', async () => {
  const compared = await runPod()
  expect(compared?.sha256).toBe(await host.image.sha256(`${root}/opt/rke2`))
  expect(await runPod(compared, NO_COMPARISON)).toEqual(compared)
})

test('a damaged copy is noticed without a preparation', async () => {
  await expect(runPod(undefined, DAMAGING_CP)).rejects.toThrow('exited with 1')
})

test('a damaged copy is noticed after the preparation', async () => {
  await expect(runPod(await runPod(), DAMAGING_CP)).rejects.toThrow('has been modified')
})

test('an image that was pulled again is compared again', async () => {
  const compared = await runPod()
  utimesSync(`${root}/opt/rke2`, 1, 1)
  await expect(runPod(compared, DAMAGING_CP)).rejects.toThrow('exited with 1')
  expect((await runPod(compared))?.sha256).toBe(compared?.sha256)
})

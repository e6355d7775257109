/** The init container's script of a supervised upgrade, in a real shell. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import { parsePayloadResult } from '../../../src/api/pods/payload-result.ts'
import { parseOrigin } from '../../../src/api/pods/release-origin.ts'
import { applyJob } from '../../../src/rollout/stages/jobs/apply-job.ts'
import { supervised } from '../../../src/rollout/stages/jobs/supervised-pod.ts'
import { inputOf } from '../../support/rollout/supervised-pod.ts'

describe('the script that copies the release', () => {
  const BINARY = '#!/bin/sh\necho k3s version\n'
  let root = ''

  beforeEach(() => {
    root = mkdtempSync(`${tmpdir()}/drover-copy-`)
    for (const folder of ['opt', 'release']) mkdirSync(`${root}/${folder}`)
    writeFileSync(`${root}/opt/k3s`, BINARY, { mode: 0o755 })
  })

  afterEach(() => rmSync(root, { recursive: true }))

  function copy(
    prelude = '',
    command: 'upgrade' | 'prepare' = 'upgrade',
    mayBeOlder = false,
  ): number | null {
    const { supervisor, ...stock } = inputOf({
      upgrade: { image: 'mirror.example/rancher/k3s-upgrade' },
    })
    const pod = supervised(applyJob(stock), command, { ...supervisor, mayBeOlder }).spec?.template
      .spec
    const [, , script = ''] = pod?.initContainers?.[0]?.command ?? []
    const moved = script
      .replaceAll('/opt', `${root}/opt`)
      .replace('/run/drover/release', `${root}/release`)
      .replace('/dev/termination-log', `${root}/message`)
    return spawnSync('sh', ['-c', prelude + moved], { cwd: root }).status
  }

  test('copies the binary and describes the original, the same a second time', () => {
    expect(copy()).toBe(0)
    const origin = readFileSync(`${root}/release/k3s.origin`, 'utf8')
    expect(parseOrigin(origin)?.size).toBe(BINARY.length)
    expect(copy()).toBe(0)
    expect(readFileSync(`${root}/release/k3s.origin`, 'utf8')).toBe(origin)
  })

  test.each([
    ['in an image without stat', 'stat() { return 127; }\n', false],
    ['in an image without cmp', 'command() { return 1; }; cmp() { return 127; }\n', false],
    ['for the payload of an earlier release', '', true],
  ])('records the checksum %s', (_, prelude, mayBeOlder) => {
    expect(copy(prelude, 'prepare', mayBeOlder)).toBe(0)
    const sum = createHash('sha256').update(BINARY).digest('hex')
    expect(readFileSync(`${root}/release/SHA256SUMS`, 'utf8')).toBe(`${sum}  k3s\n`)
    expect(readFileSync(`${root}/release/k3s`, 'utf8')).toBe(BINARY)
  })

  test('compares the copy with the original before the cordon', () => {
    expect(copy('', 'prepare')).toBe(0)
    expect(copy('cp() { tr k x <"$2" >k3s; }\n', 'prepare')).toBe(1)
  })

  test('tells a missing binary from a copy that cannot run', () => {
    writeFileSync(`${root}/release/k3s`, '', { mode: 0o644 })
    expect(copy()).toBe(126)
    rmSync(`${root}/opt/k3s`)
    expect(copy()).toBe(127)
  })

  test('leaves a binary that runs nowhere to the payload', () => {
    chmodSync(`${root}/opt/k3s`, 0o644)
    expect(copy()).toBe(0)
  })

  test('reports a failed copy as a failure that is no obstacle', () => {
    rmSync(`${root}/release`, { recursive: true })
    expect(copy()).toBe(1)
    expect(parsePayloadResult(readFileSync(`${root}/message`, 'utf8'))).toMatchObject({
      result: 'Failed',
      message: expect.stringContaining("the node's free disk space"),
    })
  })
})

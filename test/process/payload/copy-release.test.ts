/** The init container's script of a supervised upgrade, in a real shell. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import { parsePayloadResult } from '../../../src/api/pods/payload-result.ts'
import { podOf } from '../../support/rollout/supervised-pod.ts'

describe('the script that copies the release', () => {
  const BINARY = '#!/bin/sh\necho k3s version\n'
  let root = ''

  beforeEach(() => {
    root = mkdtempSync(`${tmpdir()}/drover-copy-`)
    for (const folder of ['opt', 'release']) mkdirSync(`${root}/${folder}`)
    writeFileSync(`${root}/opt/k3s`, BINARY, { mode: 0o755 })
  })

  afterEach(() => rmSync(root, { recursive: true }))

  function copy(): number | null {
    const [, , script = ''] =
      podOf({ upgrade: { image: 'mirror.example/rancher/k3s-upgrade' } }).initContainers?.[0]
        ?.command ?? []
    const moved = script
      .replaceAll('/opt', `${root}/opt`)
      .replace('/run/drover/release', `${root}/release`)
      .replace('/dev/termination-log', `${root}/message`)
    return spawnSync('sh', ['-c', moved], { cwd: root }).status
  }

  test('copies the binary with its checksum, also a second time', () => {
    expect([copy(), copy()]).toEqual([0, 0])
    const sum = createHash('sha256').update(BINARY).digest('hex')
    expect(readFileSync(`${root}/release/SHA256SUMS`, 'utf8')).toBe(`${sum}  k3s\n`)
    expect(readFileSync(`${root}/release/k3s`, 'utf8')).toBe(BINARY)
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

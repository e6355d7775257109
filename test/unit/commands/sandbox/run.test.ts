import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, jest, test } from '@jest/globals'
import { parseSandboxFlags, run } from '../../../../src/commands/sandbox/run.ts'
import { kubeconfig } from '../../../../src/sandbox/listen.ts'
import { lineOf } from '../../../support/cli/line.ts'

describe('parseSandboxFlags', () => {
  test('defaults', () => {
    expect(parseSandboxFlags(lineOf('sandbox', []))).toEqual({
      port: 0,
      servers: 3,
      agents: 3,
      version: 'v1.33.3+rke2r1',
      kubeconfig: 'sandbox.kubeconfig',
      fast: false,
    })
  })

  test('every flag', () => {
    const argv = [
      '--port',
      '6443',
      '--servers=1',
      '--agents',
      '0',
      '--version',
      'v1.33.4+k3s1',
      '--kubeconfig',
      '/tmp/k',
      '--fast',
    ]
    expect(parseSandboxFlags(lineOf('sandbox', argv))).toEqual({
      port: 6443,
      servers: 1,
      agents: 0,
      version: 'v1.33.4+k3s1',
      kubeconfig: '/tmp/k',
      fast: true,
    })
  })

  test.each([
    [['--port', 'x'], /--port/],
    [['--port', '70000'], /--port/],
    [['--servers', '-1'], /--servers/],
    [['--servers', '10'], /--servers/],
    [['--agents', '1.5'], /--agents/],
    [['--servers', '0', '--agents', '0'], /cannot both be 0/],
    [['--version', 'latest'], /--version/],
    [['--agnets', '3'], /agnets/],
  ])('%j is refused', (argv, problem) => {
    expect(() => parseSandboxFlags(lineOf('sandbox', argv))).toThrow(problem)
  })
})

describe('an existing file at --kubeconfig', () => {
  const folder = mkdtempSync(join(tmpdir(), 'drover-sandbox-'))
  afterAll(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'config')

  async function startOver(contents: string): Promise<number> {
    writeFileSync(path, contents)
    const line = lineOf('sandbox', ['--kubeconfig', path, '--servers=1', '--agents=0', '--fast'])
    const write = jest.spyOn(process.stdout, 'write').mockReturnValue(true)
    return await run(line, AbortSignal.abort()).finally(() => write.mockRestore())
  }

  test('is kept if it belongs to another cluster', async () => {
    const real = 'clusters: [{name: prod, cluster: {server: "https://127.0.0.1:6443"}}]\n'

    await expect(startOver(real)).rejects.toThrow('exists and has other contents')
    expect(readFileSync(path, 'utf8')).toBe(real)
  })

  test('is replaced if an earlier sandbox wrote it', async () => {
    const earlier = kubeconfig('http://127.0.0.1:1')

    expect(await startOver(earlier)).toBe(0)
    expect(readFileSync(path, 'utf8')).not.toBe(earlier)
  })
})

/** How the bundled command names its build and its manual. */
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { expect, test } from '@jest/globals'

const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }
const hash = execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' }).slice(0, 8)
const options = {
  env: { PATH: process.env['PATH'], KUBECONFIG: resolve('missing') },
  encoding: 'utf8',
} as const

const drover = (line: string) =>
  spawnSync(process.execPath, ['dist/main.js', ...line.split(' ')], options)

test.each(['version', 'version --client'])('%s names the build without a cluster', (line) => {
  expect(drover(line).stdout.trimEnd().split('\n')).toEqual([
    `drover ${version}`,
    expect.stringContaining(`Command:    ${version} (${hash}, `),
    `Manual:     ${resolve('docs')}`,
  ])
  expect(JSON.parse(drover(`${line} -o json`).stdout)).toEqual({
    version,
    commit: { hash, time: expect.stringMatching(/^\d{4}-.*Z$/) },
    manual: resolve('docs'),
  })
})

test.each(['--version', 'version --short'])('%s prints one line, for scripts', (line) => {
  expect(drover(line).stdout).toBe(`drover ${version}\n`)
})

test('only a terminal gets the full path of a page that the output names', () => {
  const onTerminal = (line: string): string =>
    execFileSync('script', ['-qec', `node dist/main.js ${line}`, '/dev/null'], options)

  expect(onTerminal('channel --help')).toContain(`Manual: ${resolve('docs/fleets.md')}`)
  expect(onTerminal('channel --help | cat')).not.toContain('Manual:')
  expect(onTerminal('--version').trim()).toBe(`drover ${version}`)
})

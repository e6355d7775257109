/**
 * `helm upgrade --reuse-values` renders the new templates with the old chart's values.yaml in place
 * of the new one, so a template needs a default for every value that a release lacks.
 */
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from '@jest/globals'
import { recordedReleases } from '../../compatibility/recordings.ts'
import { helm } from './helm.ts'

const PARTS = ['admission', 'channel', 'kured', 'monitoring', 'networkPolicy']

const releases = recordedReleases().map(({ commit, folder }) => ({
  commit,
  values: join(folder, 'values.yaml'),
}))
const withChart = releases.filter(({ values }) => existsSync(values))

const folder = mkdtempSync(join(tmpdir(), 'drover-values-'))
afterAll(() => rmSync(folder, { recursive: true }))

test('only the first release has no chart', () => {
  const without = releases.filter((release) => !withChart.includes(release))
  expect(without.map(({ commit }) => commit)).toEqual(['9eaa453'])
})

describe.each(withChart)('the values of $commit', ({ commit, values }) => {
  test.each([
    'image.tag=new',
    PARTS.map((part) => `${part}.enabled=true`).join(),
    'channel.enabled=true,channel.contexts=shop-*',
  ])('give the same objects with and without the current defaults: %s', async (set) => {
    const chart = join(folder, commit)
    cpSync('charts/drover', chart, { recursive: true })
    cpSync(values, join(chart, 'values.yaml'))

    const reused = await helm(['template', 'drover', chart, '--set', set])

    expect(reused).toContain('kind: Deployment')
    expect(reused).toBe(
      await helm(['template', 'drover', 'charts/drover', '--values', values, '--set', set]),
    )
  })
})

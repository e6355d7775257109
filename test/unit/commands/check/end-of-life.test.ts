import { expect, test } from '@jest/globals'
import { END_OF_LIFE } from '../../../../src/api/releases/end-of-life.ts'
import { NEWEST_KNOWN_MINOR } from '../../../../src/api/releases/rejected-options.ts'
import { parseVersion } from '../../../../src/api/releases/version.ts'
import { checkEndOfLife } from '../../../../src/commands/check/end-of-life.ts'
import { plannedUpgrade } from '../../../../src/operate/planning/checked-upgrade.ts'
import { found } from '../../../support/check/kit.ts'
import { aNode, aWorld } from '../../../support/rollout/build.ts'
import { checkOf, server } from './fixed-cluster.ts'

function warningsAt(time: string, target = ''): string[] {
  const nodes = [aNode('a', { kubeletVersion: 'v1.34.2+rke2r1' })]
  const cluster = aWorld({ nodes, now: { wall: Date.parse(time), mono: 0 } })
  const { problems = [] } = checkEndOfLife(plannedUpgrade(cluster, { to: parseVersion(target) }))
  return problems.map(({ message, fix }) => `${message}. ${fix}`)
}

test('the warning begins after the last day, and names a maintained version', () => {
  expect(warningsAt('2026-10-27T23:59:59Z')).toEqual([])
  expect(warningsAt('2026-10-28T00:00:00Z')).toEqual([
    expect.stringMatching(/v1\.34 \(on a\) .* 2026-10-27\. .* v1\.35 or later\. See https:/),
  ])
  expect(warningsAt('2040-01-01')).toEqual([expect.stringContaining('a maintained version')])
})

test('with a target, only the target counts', () => {
  expect(warningsAt('2026-12-31', 'v1.34.9+rke2r1')).toEqual([
    expect.stringContaining('the target'),
  ])
  expect(warningsAt('2026-12-31', 'v1.35.9+rke2r1')).toEqual([])
  expect(warningsAt('2040-01-01', 'v1.99.0+rke2r1')).toEqual([])
})

test('the cluster is still ready', async () => {
  const nodes = { '/nodes': [server('s1', { version: 'v1.30.1+rke2r1' })] }
  const result = await checkOf(nodes, { to: 'v1.30.2+rke2r1' })
  expect([result.verdict, found(result, 'support')]).toEqual(['Ready', ['warning EndOfLife']])
})

test('every supported minor version has a date', () => {
  const supported = Array.from({ length: NEWEST_KNOWN_MINOR - 24 }, (_, index) => 25 + index)
  expect(END_OF_LIFE.map(({ minor }) => minor)).toEqual(supported)
})

/** Every supported cluster reaches the newest release, with the releases that upstream has published. */
import { expect, test } from '@jest/globals'
import { RKE2_MINORS } from '../../../support/published-releases.ts'
import { cordoned, MINUTE } from './rollback-kit.ts'
import { clusterAt, releasesOn } from './steps-kit.ts'

const FOR_ETCD: Record<string, string[]> = {
  'v1.32.0+rke2r1': ['v1.32.11+rke2r3'],
  'v1.33.0+rke2r1': ['v1.33.7+rke2r3'],
  'v1.36.0+rke2r1': ['v1.36.2+rke2r1'],
}

const STARTS = RKE2_MINORS.flatMap(({ first, last }, index) => {
  const later = RKE2_MINORS.slice(index + 1).map((minor) => minor.last)
  return [
    { from: first, steps: later.length > 0 ? later : [last] },
    { from: last, steps: later },
  ]
})

/** The longest path contains the steps of the others, which take minutes. `.ci/full` runs them all. */
const CHOSEN = process.env['DROVER_TEST_ALL_RELEASES']
  ? STARTS
  : STARTS.filter(({ from }, index) => index === 0 || from in FOR_ETCD)

test.each(CHOSEN)(
  'three servers and an agent on $from reach the newest release with one command',
  async ({ from, steps }) => {
    const machine = <T>(spec: T) => ({ ...spec, lateReplaceMs: 1000 })
    const cluster = await clusterAt(from, { servers: 3, machine })

    const { code } = await cluster.run('--to latest --yes --step-through-minors --no-wait')
    expect(code).toBe(0)
    await cluster.wait(() => steps.length === 0 || cluster.complete('agent-plan'), 240 * MINUTE)

    for (const server of ['server-1', 'server-2', 'server-3'])
      expect(releasesOn(cluster, server)).toEqual([...(FOR_ETCD[from] ?? []), ...steps])
    expect(releasesOn(cluster, 'agent-1')).toEqual(steps)
    expect([cluster.versions(), cordoned(cluster)]).toEqual([['v1.37.2+rke2r1'], []])
  },
  200_000,
)

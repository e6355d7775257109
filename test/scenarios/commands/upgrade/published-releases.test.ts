/** Every supported cluster reaches the newest release, with the releases that upstream has published. */
import { expect, test } from '@jest/globals'
import {
  K3S_CHANNELS,
  K3S_MINORS,
  RKE2_CHANNELS,
  RKE2_MINORS,
} from '../../../support/published-releases.ts'
import { sampleInGate } from '../../../support/tiers.ts'
import { MINUTE } from '../../../support/time.ts'
import { cordoned } from './rollback-kit.ts'
import { clusterAt, releasesOn } from './steps-kit.ts'

const FOR_ETCD: Record<string, string[]> = {
  'v1.32.0+rke2r1': ['v1.32.11+rke2r3'],
  'v1.33.0+rke2r1': ['v1.33.7+rke2r3'],
  'v1.36.0+rke2r1': ['v1.36.2+rke2r1'],
  'v1.32.0+k3s1': ['v1.32.11+k3s3'],
  'v1.33.0+k3s1': ['v1.33.7+k3s3'],
  'v1.36.0+k3s1': ['v1.36.2+k3s1'],
}

const startsIn = (minors: typeof K3S_MINORS) =>
  minors.flatMap(({ first, last }, index) => {
    const later = minors.slice(index + 1).map((minor) => minor.last)
    return [
      { from: first, steps: later.length > 0 ? later : [last] },
      { from: last, steps: later },
    ]
  })

const STARTS = [RKE2_MINORS, K3S_MINORS].flatMap(startsIn)

/** The longest path contains the steps of the others, which take minutes. `.ci/full` runs them all. */
const CHOSEN = process.env['DROVER_TEST_ALL_RELEASES']
  ? STARTS
  : STARTS.filter(({ from }, index) => index === 0 || from in FOR_ETCD)

test.each(sampleInGate(CHOSEN, ({ from }) => from.startsWith('v1.33.0+')))(
  'three servers and an agent on $from reach the newest release with one command',
  async ({ from, steps }) => {
    const machine = <T>(spec: T) => ({ ...spec, lateReplaceMs: 1000 })
    const named = from.includes('k3s') ? K3S_CHANNELS : RKE2_CHANNELS
    const cluster = await clusterAt(from, { servers: 3, machine, named })

    const { code } = await cluster.run('--to latest --yes --step-through-minors --no-wait')
    expect(code).toBe(0)
    await cluster.wait(() => steps.length === 0 || cluster.complete('agent-plan'), 240 * MINUTE)

    for (const name of ['server-1', 'server-2', 'server-3', 'agent-1'])
      expect(releasesOn(cluster, name)).toEqual([...(FOR_ETCD[from] ?? []), ...steps])
    expect([cluster.versions(), cordoned(cluster)]).toEqual([[named['latest']], []])
  },
  200_000,
)

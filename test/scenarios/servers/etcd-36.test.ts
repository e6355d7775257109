/**
 * The step from etcd 3.5 to 3.6, which brings back removed members unless each member has run
 * 3.5.26 before.
 */
import { describe, expect } from '@jest/globals'
import { serverPlan } from '../../support/controller/harness.ts'
import { story, type Story } from '../../support/controller/story.ts'
import { SERVERS } from '../../support/names.ts'
import { HOUR } from '../../support/time.ts'

const versions = (s: Story) => s.nodes().map((node) => node.status.nodeInfo.kubeletVersion)

describe('K3s with embedded etcd', () => {
  const upgrade = { image: 'rancher/k3s-upgrade' }

  story(
    'does not go from etcd 3.5.25 to 3.6, and goes there by way of 3.5.26',
    { cluster: { servers: 3, agents: 0, version: 'v1.33.7+k3s1' } },
    async (s) => {
      await s.begin()
      await s.apply(serverPlan({ upgrade, version: 'v1.34.3+k3s1' }))
      await s.wait(HOUR)
      expect(versions(s)).toEqual(SERVERS.map(() => 'v1.33.7+k3s1'))
      expect(s.condition('server-plan', 'Stalled')).toMatch(
        /^True EtcdTooOld: .*members to a release from v1\.33\.7\+k3s3 through v1\.33\.10$/,
      )
      await s.patchPlan('server-plan', { version: 'v1.33.7+k3s3' })
      await s.until('all have etcd 3.5.26', () =>
        versions(s).every((version) => version === 'v1.33.7+k3s3'),
      )
      await s.patchPlan('server-plan', { version: 'v1.34.3+k3s1' })
      await s.until('all have etcd 3.6', () =>
        versions(s).every((version) => version === 'v1.34.3+k3s1'),
      )
    },
  )
})

describe('a single server', () => {
  for (const [distro, from, to] of [
    ['rke2', 'v1.33.5+rke2r1', 'v1.34.3+rke2r1'],
    ['k3s', 'v1.33.5+k3s1', 'v1.34.3+k3s1'],
  ] as const) {
    story(
      `of ${distro} that never had another etcd member goes to etcd 3.6`,
      { cluster: { servers: 1, agents: 1, version: from } },
      async (s) => {
        await s.begin()
        await s.apply(serverPlan({ upgrade: { image: `rancher/${distro}-upgrade` }, version: to }))
        await s.until('it is done', () => s.complete('server-plan'))
        expect(s.node('server-1').status.nodeInfo.kubeletVersion).toBe(to)
      },
    )
  }
})

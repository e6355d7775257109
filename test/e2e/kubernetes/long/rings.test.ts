/**
 * Three rings on three real API servers. Controllers and channels are processes with the
 * permissions of `manifests/`, and poll as often as their settings allow. Most of the quarter of an
 * hour that this takes is waiting.
 */
import { expect } from '@jest/globals'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import { systemClock } from '../../../../src/base/clock.ts'
import { MEMBER_POLL_MS } from '../../../../src/inspect/fleet/members.ts'
import { startChannel } from '../../../support/fleet/channel-process.ts'
import { startChannelServer } from '../../../support/fleet/channel-server.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { type Cluster, NAMESPACE, startCluster } from '../cluster.ts'
import { testNeeding } from '../needs.ts'

const [FROM, GOOD, LATE, BAD] = [3, 4, 5, 6].map((n) => `v1.34.${n}+rke2r1`) as [
  string,
  string,
  string,
  string,
]
const CHANNEL_POLL_MS = 61_000
/** For the status write, the ring's judgement, and a busy machine. */
const SLACK_MS = 15_000
const PATH = '/v1-release/channels/stable'

const alerts = (state: string) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'alerts', namespace: NAMESPACE },
  data: { state },
})

async function follow(c: Cluster, channel: string): Promise<void> {
  await c.controller({
    env: {
      SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: `${CHANNEL_POLL_MS}ms`,
      DROVER_CHANNEL_AGREEMENT: '1s',
      DROVER_STATUS_DELAY: '1s',
      DROVER_VERIFY_TIMEOUT: '45s',
    },
  })
  const { apiVersion, kind, metadata } = alerts('')
  const expected = [{ path: '.data.state', operator: 'in', values: ['green'] }]
  const object = { apiVersion, kind, ...metadata, expect: expected }
  await c.kubectl(...`-n ${NAMESPACE} create role gate --verb=get --resource=configmaps`.split(' '))
  await c.kubectl(
    ...`-n ${NAMESPACE} create rolebinding gate --role=gate --serviceaccount=${NAMESPACE}:drover`.split(
      ' ',
    ),
  )
  await c.apply(
    alerts('green'),
    rolloutPolicy({
      release: { soak: '15s' },
      gates: [{ name: 'alerts', at: ['PlanEnd'], object }],
    }),
    {
      apiVersion: 'upgrade.cattle.io/v1',
      kind: 'Plan',
      metadata: { name: 'all', namespace: NAMESPACE },
      spec: {
        concurrency: 1,
        cordon: true,
        channel,
        nodeSelector: { matchLabels: { 'kubernetes.io/os': 'linux' } },
        serviceAccountName: 'system-upgrade',
        upgrade: { image: 'rancher/rke2-upgrade' },
      },
    },
  )
}

async function channelOf(c: Cluster) {
  await c.kubectl('apply', '-f', 'manifests/components/channel/channel.yaml')
  await c.kubectl('-n', NAMESPACE, 'scale', 'deployment/drover-channel', '--replicas=0')
  const config = await c.plane.kubeconfig(`system:serviceaccount:${NAMESPACE}:drover-channel`)
  return startChannel(['--kubeconfig', config, '--timeout', '30s'])
}

const status = async (c: Cluster) => (await c.plan('all')).status as unknown as PlanStatus
const entry = async (c: Cluster, version: string) =>
  (await status(c)).qualified?.find((one) => one.version === version)
const installed = (c: Cluster) =>
  [...c.machines.all.values()].map(({ timeline }) =>
    timeline.flatMap(({ what, detail }) => (what === 'replaced' ? [detail] : [])),
  )

testNeeding('api-server', 'all-nodes')(
  'a release passes through three rings, a late failure stops the second, and a bad one never reaches it',
  async () => {
    const stops: (() => Promise<unknown>)[] = []
    try {
      const upstream = await startChannelServer({ channels: { stable: GOOD } })
      stops.push(() => upstream.close())
      const rings: Cluster[] = []
      const urls = [`${upstream.url}/stable`]
      for (let ring = 0; ring < 3; ring++) {
        const c = await startCluster({
          agents: 1,
          audit: 'None',
          nodeGraceSeconds: 40,
          machine: (spec) => ({ ...spec, version: FROM }),
        })
        stops.push(() => c.stop())
        rings.push(c)
        const channel = await channelOf(c)
        stops.push(() => channel.stop())
        urls.push(`${channel.url}${PATH}`)
      }
      const [first, second, third] = rings as [Cluster, Cluster, Cluster]
      for (const [index, c] of rings.entries()) await follow(c, urls[index] ?? '')
      const ask = (url = '') => fetch(url, { redirect: 'manual' })

      await third.until(
        'the last ring has qualified',
        async () => !!(await entry(third, GOOD)),
        900,
      )
      for (const [before, after] of [
        [first, second],
        [second, third],
      ] as const) {
        const { qualifiedAt = 'never' } = (await entry(before, GOOD)) ?? {}
        const claims = (await status(after)).history?.map(
          ({ claimedAt }) => claimedAt >= qualifiedAt,
        )
        expect(claims).toEqual([true, true])
      }

      // The hold keeps the second ring in the middle of its rollout.
      await second.kubectl('annotate', 'node', 'agent-1', 'drover.io/hold=true')
      upstream.set('stable', LATE)
      await first.until(
        'the first ring has qualified',
        async () => !!(await entry(first, LATE)),
        300,
      )
      await first.apply(alerts('red'))
      await second.until(
        'its server is upgraded',
        async () => installed(second)[0]?.length === 2,
        240,
      )
      await first.until(
        'the failure counts',
        async () => !!(await entry(first, LATE))?.revoked,
        480,
      )
      const failedAt = systemClock.mono()
      const isStopped = async () =>
        (await second.condition('all', 'Stalled')).startsWith('True ReleaseWithdrawn')
      await second.until('the second ring has stopped', isStopped)
      expect(systemClock.mono() - failedAt).toBeLessThan(
        MEMBER_POLL_MS + CHANNEL_POLL_MS + SLACK_MS,
      )
      const { status: code, headers } = await ask(urls[1])
      expect([code, headers.get('x-drover-withdrawn')]).toEqual([503, LATE])
      await second.kubectl('annotate', 'node', 'agent-1', 'drover.io/hold-')

      first.machines.fleet.releases.set(BAD, 'crash')
      upstream.set('stable', BAD)
      const hasFailed = async () => (await status(first)).nodeCounts?.failed === 1
      await first.until('the next release has failed in the first ring', hasFailed, 400)
      await systemClock.sleep(MEMBER_POLL_MS + CHANNEL_POLL_MS)
      expect((await ask(urls[1])).status).toBe(503)
      expect([installed(second), installed(third)]).toEqual([
        [[GOOD, LATE], [GOOD]],
        [[GOOD], [GOOD]],
      ])
      expect(await isStopped()).toBe(true)
    } finally {
      for (const stop of stops.toReversed()) await stop()
    }
  },
  2_700_000,
)

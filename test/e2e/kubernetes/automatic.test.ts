/**
 * A release's way through `minAge` and `soak` on the real API server, with the controller's own
 * permissions and a channel that is served over HTTP.
 */
import { json } from 'node:stream/consumers'
import { expect } from '@jest/globals'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import { toTagForm } from '../../../src/api/releases/version.ts'
import { systemClock } from '../../../src/base/clock.ts'
import { serve } from '../../support/kube/servers.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { NAMESPACE, startCluster } from './cluster.ts'
import { testNeeding } from './needs.ts'

const FROM = 'v1.34.3+rke2r1'
const GOOD = 'v1.34.4+rke2r1'
const WITHDRAWN = 'v1.34.5+rke2r1'
const MIN_AGE_MS = 20_000
const SOAK_MS = 10_000

testNeeding('api-server', 'all-nodes')(
  'release.minAge and release.soak: a withdrawn release is skipped, and the next waits, is installed and is qualified',
  async () => {
    let release = FROM
    const received: NotifyMessage[] = []
    const server = await serve(
      (request, response) => {
        if (request.method === 'GET')
          return void response.writeHead(302, { location: `/releases/tag/${release}` }).end()
        void json(request).then((message) => {
          received.push(message as NotifyMessage)
          response.end()
        })
      },
      { secure: false },
    )
    const c = await startCluster({
      servers: 1,
      agents: 1,
      machine: (spec) => ({ ...spec, version: FROM }),
    })
    const status = async () => (await c.plan('all')).status as unknown as PlanStatus
    const heard = (event: string) => received.filter((one) => one.event === event)
    try {
      const start = () =>
        c.controller({ env: { DROVER_CHANNEL_AGREEMENT: '1s', DROVER_STATUS_DELAY: '1s' } })
      let controller = await start()
      // A channel is polled at most once a minute, and when a controller starts.
      const publish = async (version: string): Promise<void> => {
        release = version
        await controller.stop()
        controller = await start()
      }
      await c.apply(
        rolloutPolicy(
          {
            planNames: ['all'],
            release: { minAge: '1h', soak: `${SOAK_MS}ms`, block: ['v1.34.9'] },
            health: { onDegraded: 'Stop' },
            notify: [{ url: `${server.url}/hook` }],
          },
          'automatic',
        ),
      )
      await c.apply({
        apiVersion: 'upgrade.cattle.io/v1',
        kind: 'Plan',
        metadata: { name: 'all', namespace: NAMESPACE },
        spec: {
          concurrency: 1,
          cordon: true,
          channel: `${server.url}/v1-release/channels/stable`,
          nodeSelector: {
            matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }],
          },
          serviceAccountName: 'system-upgrade',
          upgrade: { image: 'rancher/rke2-upgrade' },
        },
      })
      const isReady = async () => (await c.condition('all', 'Ready')).startsWith('True')
      await c.until('the version that the nodes run is qualified', isReady)

      await publish(WITHDRAWN)
      await c.until('a release is upcoming', async () => (await status()).upcoming !== undefined)
      const [waiting] = (await status()).upcoming ?? []
      expect(waiting).toMatchObject({ version: WITHDRAWN, reason: 'ReleasePending' })
      expect(Date.parse(waiting?.startsAt ?? '') - Date.parse(waiting?.firstSeen ?? '')).toBe(
        3_600_000,
      )
      await c.until('it is announced', async () => heard('ReleaseAnnounced').length > 0)

      await publish(GOOD)
      await c.until('the lower release has replaced it', async () => {
        const { upcoming = [] } = await status()
        return upcoming.map(({ version }) => version).join() === GOOD
      })
      const firstSeen = Date.parse((await status()).upcoming?.[0]?.firstSeen ?? '')
      await c.until('that is announced', async () =>
        heard('ReleaseAnnounced').some((one) => one.release === GOOD),
      )
      // Only now is the wait short, so that a slow machine cannot install the first release.
      const patch = JSON.stringify({ spec: { release: { minAge: `${MIN_AGE_MS}ms` } } })
      await c.kubectl(
        '-n',
        NAMESPACE,
        'patch',
        'rolloutpolicy',
        'automatic',
        '--type=merge',
        '-p',
        patch,
      )

      // `Complete` keeps its meaning, and `Ready` waits for the soak.
      await c.until(
        'the release soaks',
        async () => {
          const { latestVersion, conditions, health } = await status()
          const of = (type: string) => conditions.find((one) => one.type === type)?.status
          return (
            latestVersion === toTagForm(GOOD) &&
            of('Complete') === 'True' &&
            of('Ready') === 'False' &&
            health?.qualifiesAt !== undefined
          )
        },
        180,
      )
      await c.until('it is qualified', isReady)
      const { health, qualified = [], upcoming } = await status()
      // Without the permission to list workloads and Jobs, the state would be Unknown.
      expect(health).toEqual({ state: 'Healthy', since: expect.any(String) })
      expect(upcoming).toBeUndefined()
      expect(qualified).toMatchObject([{ version: FROM }, { version: GOOD, from: FROM }])
      const { healthySince = '', qualifiedAt = '' } = qualified[1] ?? {}
      expect(Date.parse(qualifiedAt) - Date.parse(healthySince)).toBeGreaterThanOrEqual(SOAK_MS)

      const oldEnoughAt = firstSeen + MIN_AGE_MS - systemClock.wall() + systemClock.mono()
      for (const { timeline } of c.machines.all.values()) {
        const replaced = timeline.filter(({ what }) => what === 'replaced')
        expect(replaced.map(({ detail }) => detail)).toEqual([GOOD])
        expect(replaced[0]?.at).toBeGreaterThan(oldEnoughAt)
      }

      await c.until('the webhook knows', async () =>
        heard('ReleaseQualified').some((one) => one.release === GOOD),
      )
      // A controller that stops may not have recorded a delivery, so the next one repeats it.
      const distinct = new Map(received.map((one) => [one.id, one]))
      expect(
        [...distinct.values()]
          .flatMap(({ event, release: about }) => (about === undefined ? [] : `${event} ${about}`))
          .toSorted(),
      ).toEqual([
        `ReleaseAnnounced ${GOOD}`,
        `ReleaseAnnounced ${WITHDRAWN}`,
        `ReleaseQualified ${FROM}`,
        `ReleaseQualified ${GOOD}`,
        `ReleaseWithdrawn ${WITHDRAWN}`,
      ])
    } finally {
      await c.stop()
      await server.close()
    }
  },
  400_000,
)

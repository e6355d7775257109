/** RKE2's order: servers, then charts, then agents. */
import { expect } from '@jest/globals'
import { formatTime } from '../../../src/base/clock.ts'
import { releaseStory, v } from '../../support/controller/release-kit.ts'
import { NEW, OLD } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'
import { definition } from '../commands/upgrade/crds-kit.ts'
import { STOP, unfinishedChart, untilQualified, upgradeWith } from './health-kit.ts'

const JOB = 'helm-install-rke2-flannel'
const three = { cluster: { servers: 3, agents: 1 } }
const single = { cluster: { agents: 1 } }

releaseStory('a chart that waits for the next server stops no server', three, async (s, r) => {
  await upgradeWith(s, r, { ...STOP, release: { soak: '2m' } }, { drain: { force: true } })
  await s.until('one server has it', () => r.versions().includes(NEW))
  await r.annotate({ 'drover.io/paused': 'true' })
  await s.wait(15 * MINUTE)
  expect(r.status().health).toMatchObject({
    state: 'Healthy',
    components: [{ name: `Job/${JOB}`, state: 'Settling', reason: 'WaitingForServers' }],
  })

  await r.annotate({ 'drover.io/paused': null })
  await s.until('the agent starts', () => s.cordons('agent-1') > 0)
  expect(s.sandbox.server.peek('jobs.batch', JOB, 'kube-system')).toMatchObject({
    status: { succeeded: 1 },
  })
  await untilQualified(s, r, NEW)
  expect(r.told('ClusterDegraded')).toEqual([])
})

releaseStory('the agents wait for a release whose chart works', single, async (s, r) => {
  for (const version of [NEW, v('33.5')]) s.sandbox.releases.set(version, 'chart')
  await r.follow(STOP)
  await r.publish(NEW)
  await s.until('it stops', () => r.status('agent-plan').leadingHold?.reason === 'ClusterDegraded')

  await r.publish(v('33.5'))
  await s.wait(6 * MINUTE)
  expect([r.versions(), s.cordons('agent-1')]).toEqual([[OLD, v('33.5')], 0])

  await r.publish(v('33.6'))
  await r.reach(v('33.6'))
})

releaseStory(
  'the agents wait for a Job that appears after the last server',
  single,
  async (s, r) => {
    await upgradeWith(s, r, STOP)
    await s.until('the server is done', () => s.complete('server-plan'))
    await s.wait(39_000)
    await s.apply(unfinishedChart('rke2-coredns'))
    await s.wait(3 * MINUTE)
    expect([s.cordons('agent-1'), r.status('agent-plan').leadingHold?.reason]).toEqual([
      0,
      'ClusterSettling',
    ])
  },
)

releaseStory(
  "the next minor version waits for the step's charts, also without Stop",
  { cluster: { agents: 0, version: v('34.3') } },
  async (s, r) => {
    r.channels['v1.35'] = v('35.4')
    s.sandbox.releases.set(v('35.4'), 'chart')
    await upgradeWith(s, r, { versionPath: { stepThroughMinors: true } }, { version: v('36.1') })
    await s.until('it stops', () => r.status()?.leadingHold?.reason === 'ClusterDegraded')
    expect(r.versions()).toEqual([v('35.4')])

    await r.annotate({ 'drover.io/retry': '1' })
    await r.reach(v('36.1'))
  },
)

releaseStory('if no chart changes, the agents start once it is applied', single, async (s, r) => {
  const metadata = { name: 'rke2-coredns', namespace: 'kube-system' }
  const pod = { restartPolicy: 'OnFailure', containers: [{ name: 'helm', image: 'busybox' }] }
  const crd = definition('HelmChart', 'helm.cattle.io', ['v1'], '')
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  }
  await s.apply({ ...crd, spec: { ...crd.spec, versions: [{ ...crd.spec.versions[0], schema }] } })
  await s.apply({
    apiVersion: 'helm.cattle.io/v1',
    kind: 'HelmChart',
    metadata,
    spec: { bootstrap: true },
  })
  await s.apply({ ...unfinishedChart(metadata.name), spec: { template: { spec: pod } } })
  await s.wait(MINUTE)
  await upgradeWith(s, r, STOP)
  await s.until('the server is done', () => s.complete('server-plan'))
  // The sandbox's own chart changes with every release.
  await s.remove(`/apis/batch/v1/namespaces/kube-system/jobs/${JOB}`)
  await s.wait(2 * MINUTE)
  expect(s.cordons('agent-1')).toBe(0)

  await s.apply({
    apiVersion: 'v1',
    kind: 'Event',
    metadata,
    involvedObject: { kind: 'Addon', ...metadata },
    reason: 'AppliedManifest',
    lastTimestamp: formatTime(s.sandbox.clock.wall()),
  })
  await s.wait(2 * MINUTE)
  expect(s.cordons('agent-1')).toBe(1)
})

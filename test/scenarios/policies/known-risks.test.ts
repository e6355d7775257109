/** The controller and the table of known risks. A refusal is known before the release starts. */
import { expect } from '@jest/globals'
import { releaseStory, v } from '../../support/controller/release-kit.ts'
import type { Story } from '../../support/controller/story.ts'
import { HOUR } from '../../support/time.ts'

const SATURDAYS = { windows: [{ start: '0 22 * * SAT', duration: '6h' }] }

const configure = (s: Story, node: string, ...args: string[]) =>
  s.annotateNode(node, { 'rke2.io/node-args': JSON.stringify(['agent', ...args]) })

releaseStory(
  'a skipped minor version is reported before the window opens',
  { cluster: { agents: 1, version: v('28.12') } },
  async (s, r) => {
    await r.follow(SATURDAYS)
    await r.publish(v('30.4'))

    expect(s.condition('server-plan', 'Stalled')).toMatch(/^True SkippedMinor/)
    expect(r.status().leadingHold?.reason).toBe('SkippedMinor')

    await r.setPolicy({ versionPath: { stepThroughMinors: true } })
    r.channels['v1.29'] = v('29.9')
    await s.wait(HOUR)
    expect(r.status().leadingHold?.reason).toBe('OutsideWindow')
  },
)

releaseStory(
  'a release that is still too young is announced as refused, and never with a start',
  { cluster: { servers: 3, agents: 0, version: v('33.5') } },
  async (s, r) => {
    await r.follow()
    await r.setPolicy({ release: { minAge: '168h' } })
    await r.publish(v('34.3'))

    expect(r.status().upcoming).toEqual([
      expect.objectContaining({ version: v('34.3'), reason: 'EtcdTooOld' }),
    ])
    const [announced, ...others] = r.told('ReleaseAnnounced')
    expect([announced?.startsAt, announced?.reason, others]).toEqual([undefined, 'EtcdTooOld', []])
    expect(announced?.message).toMatch(/to a release from v1\.33\.7\+rke2r3 through v1\.33\.10$/)
    expect(s.complete('server-plan')).toBe(true)
  },
)

releaseStory(
  'a release that follows a waiting one is not refused for skipping it',
  { cluster: { agents: 0, version: v('28.12') } },
  async (s, r) => {
    await r.follow()
    await r.setPolicy({ release: { minAge: '168h' } })
    await r.publish(v('29.9'))
    await s.wait(HOUR)
    await r.publish(v('30.4'))

    expect(r.status().upcoming?.map(({ reason }) => reason)).toEqual(
      Array(2).fill('ReleasePending'),
    )
  },
)

releaseStory(
  'a node with a removed flag is not cordoned until the flag is gone',
  { cluster: { version: v('34.3') } },
  async (s, r) => {
    await r.follow()
    await configure(s, 'agent-1', '--kubelet-arg', 'pod-infra-container-image=pause')
    await r.publish(v('35.1'))
    await s.until('it is stalled', () => s.condition('agent-plan', 'Stalled').startsWith('True'))

    expect(s.condition('agent-plan', 'Stalled')).toMatch(
      /OptionRejected.*--pod-infra-container-image for kubelet, which node agent-1/,
    )
    expect([s.cordons('agent-1'), s.cordons('agent-2')]).toEqual([0, 1])

    await configure(s, 'agent-1')
    await r.reach(v('35.1'))
  },
)

releaseStory(
  "a policy's steps stop before the release that would add Traefik, until the setting is there",
  { cluster: { agents: 0, version: v('34.10') } },
  async (s, r) => {
    const args = ['server', '--disable', 'rke2-ingress-nginx']
    const startWith = (...more: string[]) =>
      s.annotateNode('server-1', { 'rke2.io/node-args': JSON.stringify([...args, ...more]) })
    await startWith()
    Object.assign(r.channels, { stable: v('36.3'), 'v1.35': v('35.7') })
    await r.follow({ versionPath: { stepThroughMinors: true } })
    await s.wait(HOUR)

    expect(s.condition('server-plan', 'Stalled')).toMatch(
      /^True OptionRejected.*Traefik.*ingress-controller: none/,
    )
    expect(r.everRun()).toEqual([v('34.10'), v('35.7')])

    await startWith('--ingress-controller', 'none')
    await r.reach(v('36.3'))
  },
)

releaseStory(
  'the warnings of a release are announced and recorded, and do not stop it',
  { cluster: { agents: 0, version: v('36.3') } },
  async (s, r) => {
    await r.follow()
    await r.setPolicy({ release: { minAge: '1h' } })
    await r.publish(v('37.1'))
    expect(r.told('ReleaseAnnounced')[0]?.text).toMatch(/starts .*Warning: .*ingress-nginx/)

    await r.reach(v('37.1'), 3 * HOUR)
    expect(s.events('KnownRisk')).toHaveLength(1)
  },
)

releaseStory(
  'stepping finds etcd 3.5.26 although its channel has moved on',
  { cluster: { servers: 3, agents: 1, version: v('33.5') } },
  async (_s, r) => {
    Object.assign(r.channels, { stable: v('35.7'), 'v1.33': v('33.13'), 'v1.34': v('34.10') })
    await r.follow({ versionPath: { stepThroughMinors: true } })
    await r.reach(v('35.7'), 2 * HOUR)

    expect(r.everRun()).toEqual([v('33.5'), 'v1.33.7+rke2r3', v('34.10'), v('35.7')])
  },
)

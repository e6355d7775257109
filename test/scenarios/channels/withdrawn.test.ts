/** A channel that goes back to a lower version has withdrawn its release. */
import { describe, expect } from '@jest/globals'
import { PLAN_NAMES, releaseStory, v } from '../../support/controller/release-kit.ts'
import { OLD } from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const BAD = v('33.5')

describe('a withdrawn release', () => {
  for (const [name, back, installed] of [
    ["the nodes' version", OLD, [OLD]],
    ['a newer version than that of the nodes', v('33.4'), [OLD, v('33.4')]],
    ['an older version than that of the nodes', v('33.1'), [OLD]],
  ] as const)
    releaseStory(
      `is not installed when a paused Plan's channel goes back to ${name}`,
      {},
      async (s, r) => {
        await r.follow()
        await r.annotate({ 'drover.io/paused': 'true' })
        await r.publish(BAD)
        expect(r.status().latestVersion).toBe('v1.33.5-rke2r1')
        await r.publish(back)
        await r.annotate({ 'drover.io/paused': null })
        await r.reach(installed.at(-1)!)
        await s.wait(2 * MINUTE)
        expect(r.everRun()).toEqual(installed)
        expect(
          s.events('ReleaseWithdrawn').filter(({ message }) => message.includes(`release ${BAD}`)),
        ).toMatchObject(PLAN_NAMES.map(() => ({ type: 'Warning', count: 1 })))
      },
    )

  releaseStory(
    'lets the node in progress finish, stops both Plans, and gives way to the next release',
    {},
    async (s, r) => {
      await r.follow({ soak: '5m' })
      r.channels['stable'] = BAD
      await s.until('the server starts', () => s.runs('server-1') > 0)
      await r.publish(OLD)
      await s.until('the server is done', () => s.complete('server-plan'))
      s.crash()
      await r.begin('drover-2')
      await s.wait(5 * MINUTE)
      expect(r.versions()).toEqual([OLD, OLD, BAD])
      expect(s.condition('agent-plan', 'Stalled')).toMatch(/^True ReleaseWithdrawn/)
      expect(r.told('ReleaseWithdrawn', 'agent-plan')).toMatchObject([
        { release: BAD, message: expect.stringContaining('0 of 2 nodes have it') },
      ])
      await r.publish(v('33.6'))
      await r.reach(v('33.6'))
      expect([s.cordons('agent-1'), s.cordons('agent-2')]).toEqual([1, 1])
    },
  )

  releaseStory('is dropped while the first node is only prepared for it', {}, async (s, r) => {
    await r.follow({ hooks: { before: [{ name: 'slow', ackAnnotation: 'example.com/ok' }] } })
    await r.publish(BAD)
    expect(s.slots('server-plan')).toEqual(['server-1'])
    await r.publish(OLD)
    await r.reach(OLD, 2 * MINUTE)
    expect([s.runs('server-1'), s.cordoned('server-1')]).toEqual([0, false])
  })

  releaseStory(
    'does not start when the channel went back while no controller ran',
    {},
    async (s, r) => {
      await r.follow()
      await r.annotate({ 'drover.io/paused': 'true' })
      await r.publish(BAD)
      s.crash()
      r.channels['stable'] = OLD
      await r.annotate({ 'drover.io/paused': null })
      await r.begin('drover-2')
      await r.reach(OLD, 3 * MINUTE)
      expect(s.cordons('server-1')).toBe(0)
    },
  )

  releaseStory('stays stopped while the next release waits for its age', {}, async (s, r) => {
    await r.follow({ release: { minAge: '10m' }, soak: '3m' })
    r.channels['stable'] = BAD
    await s.until('the server starts', () => s.runs('server-1') > 0)
    await r.publish(OLD)
    await r.publish(v('33.6'))
    await s.wait(7 * MINUTE)
    expect(s.condition('agent-plan', 'Complete')).toMatch(/^False ReleaseWithdrawn/)
    await r.reach(v('33.6'))
  })

  releaseStory(
    'is no intermediate version either',
    { cluster: { version: v('31.9') } },
    async (_s, r) => {
      Object.assign(r.channels, { 'v1.32': v('32.9') })
      await r.follow({ versionPath: { stepThroughMinors: true } })
      await r.annotate({ 'drover.io/paused': 'true' })
      await r.publish(v('33.4'))
      expect(r.status().latestVersion).toBe('v1.32.9-rke2r1')
      r.channels['v1.32'] = v('32.8')
      await r.publish(v('33.4'))
      await r.annotate({ 'drover.io/paused': null })
      await r.reach(v('33.4'), 60 * MINUTE)
      expect(r.everRun()).toEqual([v('31.9'), v('32.8'), v('33.4')])
    },
  )
})

releaseStory('a channel that goes back for a moment stops nothing', {}, async (s, r) => {
  await r.follow({ soak: '2m' })
  r.channels['stable'] = BAD
  await s.until('the server starts', () => s.runs('server-1') > 0)
  r.channels['stable'] = OLD
  const state = () => JSON.stringify(s.plan('server-plan'))
  await s.until('the lower answer is seen', () => state().includes('candidateSince'))
  await s.wait(40 * SECOND)
  r.channels['stable'] = BAD
  await r.reach(BAD)
  expect(s.events('ReleaseWithdrawn')).toEqual([])
})

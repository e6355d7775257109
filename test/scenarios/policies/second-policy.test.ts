/** A named policy beside `default`. */
import { expect } from '@jest/globals'
import { agents, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'
import { policy } from '../../support/validate/kit.ts'

story('a policy that drops the window causes one warning during a whole rollout', {}, async (s) => {
  const metadata = { namespace: 'system-upgrade' }
  await s.begin()
  await s.apply(
    policy({ windows: [{ start: '0 22 * * SUN', duration: '6h' }] }, 'default', metadata),
  )
  await s.apply(policy({ planNames: ['agents'] }, 'catch-up', metadata))
  await s.apply(policy({ planNames: ['urgent'], windows: [] }, 'any-time', metadata))
  await s.apply(agents())
  await s.until('the Plan is complete', () => s.complete('agents'), 30 * MINUTE)
  expect(s.events('PolicyDropsSafeguards')).toMatchObject([
    { on: 'RolloutPolicy/catch-up', message: expect.stringContaining('drops windows'), count: 1 },
  ])
})

/** The event for a named policy, which depends on the controller's settings. */
import { expect, test } from '@jest/globals'
import type { Settings } from '../../../../src/base/settings.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { actions, aPolicy, aWorld, settings } from '../../../support/rollout/build.ts'

test.each<[object, Partial<Settings>, string[]]>([
  [{ supervise: 'Auto' }, { supervise: 'Off' }, ['supervision is Off instead of Auto']],
  [{ supervise: 'Required' }, { supervise: 'Auto' }, ['supervision is Auto instead of Required']],
  [{ supervise: 'Auto' }, { supervise: 'Auto' }, []],
  [{ supervise: 'Auto' }, { supervise: 'Required' }, []],
  [{ workloads: 'Protect' }, { workloads: 'Report' }, ['their protection is off']],
  [{ health: { onDegraded: 'Stop' } }, { workloads: 'Report' }, ['degraded cluster is off']],
  [{ workloads: 'Protect', health: { onDegraded: 'Stop' } }, { workloads: 'Protect' }, []],
])('omitting %j under the settings %j', (spec, defaults, texts) => {
  const policies = [aPolicy(spec), aPolicy({ planNames: ['p'] }, 'second')]
  const decision = decide(aWorld({ policies, settings: { ...settings, ...defaults } }))
  expect(actions(decision, 'event')).toMatchObject(
    texts.map((text) => ({
      on: { kind: 'RolloutPolicy', name: 'second' },
      type: 'Warning',
      reason: 'PolicyDropsSafeguards',
      message: expect.stringContaining(text),
    })),
  )
})

test.each([
  [{ planSelector: { matchLabels: { ring: 'first' } } }, ['PolicyDropsSafeguards']],
  [{}, []],
])('only a policy that can select a Plan drops anything: %j', (selection, reasons) => {
  const policies = [aPolicy({ supervise: 'Required' }), aPolicy(selection, 'second')]
  expect(actions(decide(aWorld({ policies })), 'event').map(({ reason }) => reason)).toEqual(
    reasons,
  )
})

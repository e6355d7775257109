import { describe, expect, test } from '@jest/globals'
import { decodePolicy } from '../../../../src/api/policy/decode-policy.ts'
import type { PolicySpec } from '../../../../src/api/policy/policy.ts'

const metadata = { name: 'careful', namespace: 'system-upgrade', uid: 'u', generation: 3 }

function specOf(spec: object): PolicySpec {
  const view = decodePolicy({ metadata, spec } as never)
  if (view?.is !== 'Ok') throw new Error(view?.error ?? 'no policy')
  return view.policy.spec
}

function errorOf(spec: object): string {
  const view = decodePolicy({ metadata, spec } as never)
  return view === undefined ? 'no policy' : view.is === 'Ok' ? 'accepted' : view.error
}

test('an empty policy has only defaults', () => {
  expect(specOf({})).toEqual({
    planNames: [],
    paused: false,
    budget: { spread: [] },
    after: [],
    windows: [],
    exclusions: [],
    temporaryTaints: [],
    versionPath: { allow: [], stepThroughMinors: false },
    verify: { version: 'Auto', reboot: 'Auto' },
    waves: [],
    failure: {
      retries: 0,
      backoff: { baseMs: 300_000, capMs: 86_400_000 },
      maxFailures: { is: 'count', count: 1 },
      uncordonOnFailure: 'IfUnchanged',
    },
    drain: {
      forecast: 'Warn',
      freedByOperator: [],
      volumeDetachMs: 0,
      rules: [],
      maxBlockedNodes: { is: 'count', count: 1 },
    },
    etcdSnapshot: { maxAgeMs: 86_400_000, policy: 'Off' },
    health: { ignore: [], namespaces: [] },
    gates: [],
    hooks: { before: [], after: [] },
    release: { minAgeMs: 0, staggerMs: 0, minorsBehind: 0, block: [] },
    coordinate: { kured: false },
    managedElsewhere: 'Hold',
    notify: [],
  })
  expect(decodePolicy({ metadata })).toMatchObject({ is: 'Ok', policy: { metadata } })
})

test('every field is decoded', () => {
  expect(
    specOf({
      planNames: ['server-plan'],
      planSelector: { matchLabels: { 'rancher-managed': 'true' } },
      paused: true,
      budget: {
        maxUnavailable: '10%',
        spread: [
          { topologyKey: 'topology.kubernetes.io/zone', maxUnavailable: 1, domains: 'Sequential' },
        ],
        alreadyUnavailable: 'Include',
      },
      after: ['server-plan'],
      windows: [{ start: '0 22 * * SAT', duration: '6h', timeZone: 'Europe/Berlin' }],
      exclusions: [
        { from: '2026-12-18T00:00:00Z', to: '2027-01-04T00:00:00+01:00', reason: 'freeze' },
      ],
      lead: '45m',
      versionPath: { allow: ['v1.33.4+rke2r1>v1.32.9+rke2r1'], stepThroughMinors: true },
      verify: { version: 'Kubelet', reboot: 'Required', minReadySeconds: 0, timeout: '30m' },
      soak: '1h30m',
      temporaryTaints: ['example.com/cold'],
      waves: [
        { name: 'canary', size: 1, maxUnavailable: '50%', soak: '30m', approval: 'Manual' },
        { name: 'a', nodeSelector: { matchLabels: { zone: 'a' } } },
      ],
      failure: {
        retries: 2,
        backoff: { base: '1m', cap: '1h' },
        maxFailures: '5%',
        uncordonOnFailure: 'Never',
      },
      drain: {
        forecast: 'Enforce',
        freedByOperator: [{ matchLabels: { app: 'db' } }],
        volumeDetachTimeout: '2m',
        timeout: '30m',
        onTimeout: 'Release',
        maxBlockedNodes: '10%',
      },
      etcdSnapshot: { maxAge: '1h', policy: 'Require' },
      release: { minAge: '2h', stagger: '1h', minorsBehind: 1, block: ['v1.35.6'], soak: '1m' },
      coordinate: { kured: true },
      managedElsewhere: 'Ignore',
      notify: [{ url: 'https://hooks.example.com/x', format: 'Teams', events: ['NodeFailed'] }],
    }),
  ).toEqual({
    planNames: ['server-plan'],
    planSelector: { matchLabels: { 'rancher-managed': 'true' } },
    paused: true,
    budget: {
      maxUnavailable: { is: 'percent', percent: 10 },
      spread: [
        {
          topologyKey: 'topology.kubernetes.io/zone',
          maxUnavailable: { is: 'count', count: 1 },
          domains: 'Sequential',
        },
      ],
      alreadyUnavailable: 'Include',
    },
    after: ['server-plan'],
    windows: [{ start: '0 22 * * SAT', durationMs: 21_600_000, timeZone: 'Europe/Berlin' }],
    exclusions: [
      {
        fromMs: Date.parse('2026-12-18T00:00:00Z'),
        toMs: Date.parse('2027-01-03T23:00:00Z'),
        reason: 'freeze',
      },
    ],
    leadMs: 2_700_000,
    versionPath: {
      allow: [{ from: 'v1.33.4-rke2r1', to: 'v1.32.9-rke2r1' }],
      stepThroughMinors: true,
    },
    verify: { version: 'Kubelet', reboot: 'Required', minReadyMs: 0, timeoutMs: 1_800_000 },
    soakMs: 5_400_000,
    temporaryTaints: ['example.com/cold'],
    waves: [
      {
        name: 'canary',
        size: { is: 'count', count: 1 },
        maxUnavailable: { is: 'percent', percent: 50 },
        soakMs: 1_800_000,
        approval: 'Manual',
      },
      { name: 'a', nodeSelector: { matchLabels: { zone: 'a' } }, soakMs: 0, approval: 'None' },
    ],
    failure: {
      retries: 2,
      backoff: { baseMs: 60_000, capMs: 3_600_000 },
      maxFailures: { is: 'percent', percent: 5 },
      uncordonOnFailure: 'Never',
    },
    drain: {
      forecast: 'Enforce',
      freedByOperator: [{ matchLabels: { app: 'db' } }],
      volumeDetachMs: 120_000,
      rules: [],
      timeoutMs: 1_800_000,
      onTimeout: 'Release',
      maxBlockedNodes: { is: 'percent', percent: 10 },
    },
    etcdSnapshot: { maxAgeMs: 3_600_000, policy: 'Require' },
    // Gates and hooks are read in decode-gates.test.ts.
    health: { ignore: [], namespaces: [] },
    gates: [],
    hooks: { before: [], after: [] },
    release: {
      minAgeMs: 7_200_000,
      staggerMs: 3_600_000,
      minorsBehind: 1,
      block: ['v1.35.6'],
      soakMs: 60_000,
    },
    coordinate: { kured: true },
    managedElsewhere: 'Ignore',
    notify: [
      {
        to: { is: 'url', url: 'https://hooks.example.com/x' },
        format: 'Teams',
        events: ['NodeFailed'],
      },
    ],
  })
})

describe('an invalid policy is refused by the name of its field', () => {
  test.each([
    [{ pause: true }, 'spec: Unrecognized key: "pause"'],
    [
      { budget: { maxUnavailable: '110%' } },
      'spec.budget.maxUnavailable: "110%" must not exceed 100%',
    ],
    [
      { budget: { maxUnavailable: -1 } },
      'spec.budget.maxUnavailable: -1 must be a whole number or a percentage',
    ],
    [{ budget: { spread: [{}] } }, 'spec.budget.spread[0].topologyKey: is required'],
    [{ budget: { alreadyUnavailable: 'skip' } }, 'spec.budget.alreadyUnavailable: Invalid option'],
    [
      { versionPath: { stepThroughMinors: 'yes' } },
      'spec.versionPath.stepThroughMinors: must be true or false',
    ],
    [{ etcdSnapshot: { maxAge: '0s' } }, 'spec.etcdSnapshot.maxAge: must be greater than 0'],
    [{ etcdSnapshot: { policy: 'require' } }, 'spec.etcdSnapshot.policy: Invalid option'],
    [{ soak: '10' }, 'spec.soak: time: missing unit in duration "10"; use a duration such as 90s'],
    [{ soak: '-5m' }, 'spec.soak: must not be negative'],
    [{ windows: [{ start: '0 22 * * SAT' }] }, 'spec.windows[0].duration: is required'],
    [
      { exclusions: [{ from: 'tomorrow', to: '2027-01-04T00:00:00Z' }] },
      'spec.exclusions[0].from: must be an RFC 3339 time such as 2026-12-18T00:00:00Z, got "tomorrow"',
    ],
    [
      { exclusions: [{ from: '2027-01-04T00:00:00Z', to: '2026-12-18T00:00:00Z' }] },
      'spec.exclusions[0]: "from" must be earlier than "to"',
    ],
    [
      { versionPath: { allow: ['v1.33.4'] } },
      'spec.versionPath.allow[0]: must be two versions in the form FROM>TO, such as v1.33.4+rke2r1>v1.32.9+rke2r1, got "v1.33.4"',
    ],
    [
      { versionPath: { allow: ['1.33>1.32'] } },
      'spec.versionPath.allow[0]: must be two versions in the form FROM>TO, such as v1.33.4+rke2r1>v1.32.9+rke2r1, got "1.33>1.32"',
    ],
    [{ verify: { minReadySeconds: -1 } }, 'spec.verify.minReadySeconds: '],
    [
      { failure: { backoff: { base: '2h', cap: '1h' } } },
      'spec.failure.backoff: backoff.base must not be greater than backoff.cap',
    ],
    [{ failure: { retries: 1.5 } }, 'spec.failure.retries: '],
    [{ waves: [{ name: 'a' }] }, 'spec.waves[0]: must specify size or nodeSelector'],
    [
      {
        waves: [
          { name: 'a', size: 1 },
          { name: 'a', size: 1 },
        ],
      },
      'spec.waves: wave names must be unique',
    ],
    [{ waves: [{ name: 'a/b', size: 1 }] }, 'spec.waves[0].name: must consist of letters'],
    [{ paused: 'yes' }, 'spec.paused: must be true or false'],
    [{ planNames: 'server-plan' }, 'spec.planNames: '],
  ])('%j', (spec, error) => {
    expect(errorOf(spec)).toContain(error)
  })

  test.each([
    [{ budget: {} }, 'spec.budget: '],
    [{ failure: { backoff: {} } }, 'spec.failure.backoff: '],
    // Null counts as missing.
    [{ drain: { timeout: null, rules: null } }, 'spec.drain: '],
  ])(
    '%j: an empty group is refused, because a misspelled field may have been dropped from it',
    (spec, field) => {
      expect(errorOf(spec)).toBe(
        `${field}must not be empty; set at least one field in this section, or remove the section (check for misspelled fields, which the API server drops)`,
      )
    },
  )

  test('a group that is null counts as missing, and one with a default value is not empty', () => {
    const { budget, coordinate, hooks } = specOf({
      budget: null,
      coordinate: { kured: false },
      hooks: { before: [] },
    })
    expect({ budget, coordinate, hooks }).toEqual({
      budget: { spread: [] },
      coordinate: { kured: false },
      hooks: { before: [], after: [] },
    })
  })

  test('the selection of Plans is kept if it is valid', () => {
    expect(decodePolicy({ metadata, spec: { planNames: ['a'], soak: 'long' } })).toMatchObject({
      is: 'Failed',
      selects: { planNames: ['a'] },
    })
    expect(decodePolicy({ metadata, spec: { planNames: 'a', soak: 'long' } })).toMatchObject({
      is: 'Failed',
      selects: undefined,
    })
    expect(decodePolicy({ metadata, spec: 'nonsense' })).toMatchObject({
      is: 'Failed',
      selects: undefined,
    })
  })

  test('an object without a name is no policy', () => {
    expect(decodePolicy({ metadata: {} })).toBeUndefined()
    expect(decodePolicy(null)).toBeUndefined()
    expect(decodePolicy('text')).toBeUndefined()
  })
})

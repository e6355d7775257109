import { describe, expect, test } from '@jest/globals'
import { fc } from '../../../support/fast-check.ts'
import { parseSettings } from '../../../../src/controller/setup/settings.ts'
import { type SettingRow, SETTINGS } from '../../../../src/controller/setup/settings-table.ts'
import { expectDocumentedTable } from '../../../support/docs/generated.ts'

const rows: readonly SettingRow<unknown>[] = Object.values(SETTINGS)
const NAMESPACE = 'SYSTEM_UPGRADE_CONTROLLER_NAMESPACE'

const parse = (env: Record<string, string>, argv: readonly string[] = []) =>
  parseSettings({ [NAMESPACE]: 'ns', ...env }, argv)

test('docs/reference/settings.md lists exactly the settings', () => {
  const code = (value: string) => (value === '' ? '' : `\`${value}\``)

  expectDocumentedTable(
    'docs/reference/settings.md',
    ['variable', 'flag', 'value', 'default', 'meaning'],
    rows.map((row) => [
      code(row.env),
      code(row.flag === undefined ? '' : `--${row.flag}`),
      row.kind.name,
      code(row.default),
      row.about,
    ]),
  )
})

test('every default is valid, and no two settings share a name', () => {
  for (const row of rows)
    expect({ env: row.env, read: row.kind.read(row.default) }).toHaveProperty('read.is', 'Ok')
  expect(new Set(rows.map((row) => row.env)).size).toBe(rows.length)
})

test('defaults are those of SUC, and for other settings as documented', () => {
  const { settings, warnings } = parse({})

  expect(warnings).toEqual([])
  expect(settings).toEqual({
    name: 'system-upgrade-controller',
    namespace: 'ns',
    nodeName: undefined,
    debug: false,
    leaderElect: false,
    kubeConfig: undefined,
    masterURL: undefined,
    threads: 2,
    job: {
      activeDeadlineSeconds: 600,
      activeDeadlineSecondsMax: 0,
      backoffLimit: 2,
      privileged: true,
      imagePullPolicy: 'IfNotPresent',
      ttlSecondsAfterFinish: 900,
      podReplacementPolicy: 'TerminatingOrFailed',
    },
    planPollingIntervalMs: 900_000,
    verify: { minReadyMs: 10_000, timeoutMs: 900_000 },
    drain: { stalledAfterMs: 3_600_000 },
    stalledAfterMs: 7_200_000,
    clusterMaxUnavailable: undefined,
    kured: { namespace: 'kube-system', name: 'kured' },
    kstatus: true,
    statusDelayMs: 25_000,
    trustedNamespaces: undefined,
    replaces: [],
    failureLog: true,
    supervise: 'Off',
    superviseRpm: 'replace',
    workloads: 'Report',
    selfCheck: true,
    channelAgreementMs: 60_000,
    channelTimeoutMs: 10_000,
    lease: { durationMs: 90_000, renewDeadlineMs: 60_000, retryMs: 10_000 },
    metricsAddress: ':8080',
  })
})

test("the ConfigMap of Rancher's chart is accepted", () => {
  const { settings, warnings } = parse({
    SYSTEM_UPGRADE_CONTROLLER_DEBUG: 'false',
    SYSTEM_UPGRADE_CONTROLLER_THREADS: '2',
    SYSTEM_UPGRADE_CONTROLLER_LEADER_ELECT: 'true',
    SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS: '900',
    SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '99',
    SYSTEM_UPGRADE_JOB_IMAGE_PULL_POLICY: 'Always',
    SYSTEM_UPGRADE_JOB_KUBECTL_IMAGE: 'rancher/kuberlr-kubectl:v8.1.0',
    SYSTEM_UPGRADE_JOB_KUBECTL_IMAGE_WINDOWS: 'rancher/kuberlr-kubectl:v8.1.0',
    SYSTEM_UPGRADE_JOB_PRIVILEGED: 'true',
    SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: '900',
    SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '15m',
  })

  expect(warnings).toEqual([])
  expect(settings.leaderElect).toBe(true)
  expect(settings.job).toMatchObject({
    activeDeadlineSeconds: 900,
    backoffLimit: 99,
    imagePullPolicy: 'Always',
  })
})

describe('the namespace', () => {
  test('defaults to that of the pod', () => {
    expect(parseSettings({}, [], 'cattle-system\n').settings.namespace).toBe('cattle-system')
    expect(parse({}).settings.namespace).toBe('ns')
    expect(parseSettings({ [NAMESPACE]: 'mine' }, [], 'cattle-system').settings.namespace).toBe(
      'mine',
    )
  })

  test.each([undefined, '', '\n'])('is required: pod namespace %j', (podNamespace) => {
    expect(() => parseSettings({}, [], podNamespace)).toThrow(
      expect.objectContaining({
        code: 'MissingSetting',
        message: expect.stringContaining('--namespace'),
      }),
    )
  })
})

describe('the deprecated DROVER_COMPATIBILITY', () => {
  test.each(['strict', 'other'])(
    '%s changes no setting, and causes one warning that says what to do',
    (value) => {
      expect(parse({ DROVER_COMPATIBILITY: value })).toEqual({
        settings: parse({}).settings,
        warnings: [
          expect.stringMatching(
            /^DROVER_COMPATIBILITY is deprecated and has no effect.*Remove the variable/,
          ),
        ],
      })
    },
  )

  test('is only logged if it asked for what Drover does anyway', () => {
    expect(parse({ DROVER_COMPATIBILITY: 'native' }).warnings).toEqual([
      expect.stringContaining('DROVER_COMPATIBILITY'),
    ])
    expect(parse({ DROVER_COMPATIBILITY: '' }).warnings).toEqual([])
  })
})

describe('an invalid value is replaced by the default with a warning', () => {
  test.each([
    ['SYSTEM_UPGRADE_CONTROLLER_DEBUG', 'yes', 'debug', false],
    ['SYSTEM_UPGRADE_CONTROLLER_THREADS', 'two', 'threads', 2],
    ['SYSTEM_UPGRADE_CONTROLLER_THREADS', '0', 'threads', 2],
    ['SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS', 'ten', 'job.activeDeadlineSeconds', 600],
    [
      'SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS',
      '9223372036854775808',
      'job.activeDeadlineSeconds',
      600,
    ],
    ['SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS', '1e3', 'job.activeDeadlineSeconds', 600],
    ['SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT', '2147483648', 'job.backoffLimit', 2],
    ['SYSTEM_UPGRADE_JOB_PRIVILEGED', 'no', 'job.privileged', true],
    ['SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL', '60s', 'planPollingIntervalMs', 900_000],
    ['SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL', '15', 'planPollingIntervalMs', 900_000],
    ['DROVER_VERIFY_MIN_READY', '-1s', 'verify.minReadyMs', 10_000],
    ['DROVER_VERIFY_TIMEOUT', '0', 'verify.timeoutMs', 900_000],
    ['DROVER_CLUSTER_MAX_UNAVAILABLE', '101%', 'clusterMaxUnavailable', undefined],
    ['DROVER_CLUSTER_MAX_UNAVAILABLE', '-1', 'clusterMaxUnavailable', undefined],
    ['DROVER_KURED', 'reboots', 'kured.name', 'kured'],
    ['DROVER_KURED', 'a/b/c', 'kured.name', 'kured'],
    ['DROVER_TRUSTED_NAMESPACES', 'cattle-system;a', 'trustedNamespaces', undefined],
    ['DROVER_LEASE_RETRY', '1 s', 'lease.retryMs', 10_000],
  ])('%s=%s', (env, value, path, expected) => {
    const { settings, warnings } = parse({ [env]: value })

    const got = path
      .split('.')
      .reduce<unknown>((at, key) => (at as Record<string, unknown>)[key], settings)
    expect(got).toBe(expected)
    expect(warnings).toHaveLength(1)
    expect(warnings[0]).toContain(`invalid value "${value}" for ${env}: must be `)
  })

  test('an empty variable counts as not set, without a warning', () => {
    const empty = Object.fromEntries(
      rows
        .filter((row) => row.emptyCounts === undefined && row.env !== NAMESPACE)
        .map((row) => [row.env, '']),
    )

    expect(parse(empty)).toEqual(parse({}))
  })

  test('an empty metrics address disables the server', () => {
    expect(parse({ DROVER_METRICS_ADDRESS: '' })).toMatchObject({
      settings: { metricsAddress: '' },
      warnings: [],
    })
  })
})

test.each([
  ['+7', 7],
  ['0', 0],
  ['-5', -5],
])('integers are parsed like in Go: %s', (value, expected) => {
  expect(
    parse({ SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS: value }).settings.job.activeDeadlineSeconds,
  ).toBe(expected)
})

test.each(['1', 't', 'T', 'true', 'True', 'TRUE'])(
  'booleans are parsed like in Go: %s',
  (value) => {
    expect(parse({ SYSTEM_UPGRADE_CONTROLLER_DEBUG: value }).settings.debug).toBe(true)
  },
)

test.each([
  ['1h30m', 5_400_000],
  ['90s', 90_000],
  ['1.5m', 90_000],
  ['.5s', 500],
  ['100ms', 100],
  ['1µs', 1],
  ['1h1ms', 3_600_001],
])('durations are parsed like in Go: %s', (value, expected) => {
  expect(parse({ DROVER_VERIFY_TIMEOUT: value })).toMatchObject({
    settings: { verify: { timeoutMs: expected } },
    warnings: [],
  })
})

test('any text results in settings, and each is either used or reported', () => {
  fc.assert(
    fc.property(
      fc.constantFrom(...rows.filter((row) => row.env !== NAMESPACE)),
      fc.oneof(fc.string(), fc.stringMatching(/^[+-]?[0-9.]{1,3}(ms|s|m|h|%)?$/)),
      (row, value) => {
        const { settings, warnings } = parse({ [row.env]: value })

        expect(settings.lease.retryMs).toBeLessThan(settings.lease.renewDeadlineMs)
        expect(settings.lease.renewDeadlineMs).toBeLessThan(settings.lease.durationMs)
        expect(Number.isInteger(settings.job.activeDeadlineSeconds)).toBe(true)
        expect(warnings.length > 0 || value === '' || row.kind.read(value).is === 'Ok').toBe(true)
      },
    ),
  )
})

test('contradictory lease times are all replaced by their defaults', () => {
  const { settings, warnings } = parse({
    DROVER_LEASE_DURATION: '30s',
    DROVER_LEASE_RENEW_DEADLINE: '40s',
    DROVER_LEASE_RETRY: '5s',
  })

  expect(settings.lease).toEqual({ durationMs: 90_000, renewDeadlineMs: 60_000, retryMs: 10_000 })
  expect(warnings).toEqual([
    'invalid leader election settings: the durations must satisfy DROVER_LEASE_RETRY < DROVER_LEASE_RENEW_DEADLINE < DROVER_LEASE_DURATION; using the defaults, 10s, 60s, 90s',
  ])
})

describe('flags', () => {
  test.each([
    [['--name', 'a', '--threads=4', '--debug']],
    [['-name', 'a', '-threads', '4', '-debug']],
    [['-name=a', '--threads', '4', '--debug=true']],
  ])('%j', (argv) => {
    expect(parse({}, argv)).toMatchObject({
      settings: { name: 'a', threads: 4, debug: true },
      warnings: [],
    })
  })

  test('take precedence over the environment', () => {
    const env = { SYSTEM_UPGRADE_CONTROLLER_NAME: 'env', SYSTEM_UPGRADE_CONTROLLER_DEBUG: 'true' }

    expect(parse(env, ['--name=flag', '--debug=false']).settings).toMatchObject({
      name: 'flag',
      debug: false,
    })
  })

  test('that are invalid are reported as flags', () => {
    expect(parse({}, ['--threads', 'x']).warnings).toEqual([
      'invalid value "x" for --threads: must be an integer from 1 to 1000; using the default, 2',
    ])
  })

  test.each([['--colour'], ['stray'], ['--'], ['-'], ['---name=a'], ['--constructor']])(
    '%j is refused and named',
    (flag) => {
      expect(() => parse({}, [flag])).toThrow(
        expect.objectContaining({
          code: 'UnknownFlag',
          message: expect.stringContaining(JSON.stringify(flag)),
        }),
      )
    },
  )

  test('without their value are refused', () => {
    expect(() => parse({}, ['--kubeconfig'])).toThrow(expect.objectContaining({ code: 'BadFlag' }))
  })

  test('that SUC no longer uses are ignored with a warning', () => {
    expect(parse({}, ['--service-account', 'x', '--debug'])).toMatchObject({
      settings: { debug: true },
      warnings: ['flag --service-account has no effect and is ignored'],
    })
  })
})

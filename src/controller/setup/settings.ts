import { DroverError } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import { type SettingRow, type SettingKey, SETTINGS, type SettingValues } from './settings-table.ts'

export interface ParsedSettings {
  readonly settings: Settings
  /** One message for each invalid value or deprecated setting. The default applies instead. */
  readonly warnings: readonly string[]
}

/** Flags of SUC that are accepted without effect. */
const IGNORED_FLAGS = ['service-account']

const COMPATIBILITY_WARNING =
  `${SETTINGS.compatibility.env} is deprecated and has no effect: ` +
  'Drover always cordons, drains and verifies nodes itself. Remove the variable.'

const KEYS = Object.keys(SETTINGS) as SettingKey[]

/**
 * Parses the controller's settings from its environment and command line. Flags override variables.
 * An invalid value falls back to the default, as in SUC.
 * @param podNamespace content of the service account's namespace file, when there is one
 * @throws DroverError `UnknownFlag`, `BadFlag` or `MissingSetting`, which only a change of the
 *   settings can fix
 */
export function parseSettings(
  env: Readonly<Record<string, string | undefined>>,
  argv: readonly string[],
  podNamespace?: string,
): ParsedSettings {
  const warnings: string[] = []
  const flags = parseFlags(argv, warnings)
  const values = Object.fromEntries(
    KEYS.map((key) => [key, valueOf(SETTINGS[key] as SettingRow<unknown>, env, flags, warnings)]),
  ) as unknown as SettingValues
  if (values.compatibility !== undefined) warnings.push(COMPATIBILITY_WARNING)
  const namespace = values.namespace ?? podNamespace?.trim()
  if (namespace === undefined || namespace === '') {
    throw new DroverError(
      'MissingSetting',
      `no namespace is configured; set ${SETTINGS.namespace.env} or --namespace`,
      { retry: 'never' },
    )
  }
  const settings = assemble(values, namespace, leaseOf(values, warnings))
  return { settings: { ...settings, hostname: env['HOSTNAME'] }, warnings }
}

function assemble(
  values: SettingValues,
  namespace: string,
  lease: Settings['lease'],
): Omit<Settings, 'hostname'> {
  return {
    name: values.name,
    namespace,
    nodeName: values.nodeName,
    debug: values.debug,
    leaderElect: values.leaderElect,
    kubeConfig: values.kubeConfig,
    masterURL: values.masterURL,
    threads: values.threads,
    job: {
      activeDeadlineSeconds: values.jobActiveDeadlineSeconds,
      activeDeadlineSecondsMax: values.jobActiveDeadlineSecondsMax,
      backoffLimit: values.jobBackoffLimit,
      privileged: values.jobPrivileged,
      imagePullPolicy: values.jobImagePullPolicy,
      ttlSecondsAfterFinish: values.jobTtlSecondsAfterFinish,
      podReplacementPolicy: values.jobPodReplacementPolicy,
    },
    planPollingIntervalMs: values.planPollingInterval,
    verify: { minReadyMs: values.verifyMinReady, timeoutMs: values.verifyTimeout },
    drain: { stalledAfterMs: values.drainStalledAfter },
    stalledAfterMs: values.stalledAfter,
    clusterMaxUnavailable: values.clusterMaxUnavailable,
    clusterName: values.clusterName,
    kured: values.kured,
    kstatus: values.kstatus,
    statusDelayMs: values.statusDelay,
    trustedNamespaces: values.trustedNamespaces,
    replaces: values.replaces?.split(',').map((name) => name.trim()) ?? [],
    failureLog: values.failureLog,
    supervise: values.supervise,
    workloads: values.workloads,
    superviseImage: values.superviseImage,
    superviseRpm: values.superviseRpm,
    selfCheck: values.selfCheck,
    channelAgreementMs: values.channelAgreement,
    channelTimeoutMs: values.channelTimeout,
    lease,
    metricsAddress: values.metricsAddress,
  }
}

function valueOf<T>(
  row: SettingRow<T>,
  env: Readonly<Record<string, string | undefined>>,
  flags: ReadonlyMap<string, string>,
  warnings: string[],
): T {
  const flag = row.flag === undefined ? undefined : flags.get(row.flag)
  const given = flag ?? env[row.env]
  if (given !== undefined && (given !== '' || row.emptyCounts === true)) {
    const read = row.kind.read(given)
    if (read.is === 'Ok') return read.value
    const source = flag === undefined ? row.env : `--${row.flag}`
    const outcome = row.default === '' ? 'ignoring it' : `using the default, ${row.default}`
    warnings.push(
      `invalid value ${JSON.stringify(given)} for ${source}: must be ${read.expected}; ${outcome}`,
    )
  }
  const fallback = row.kind.read(row.default)
  if (fallback.is === 'Ok') return fallback.value
  throw new DroverError('Defect', `cannot parse the default of ${row.env}`, { retry: 'never' })
}

/**
 * A leader must give up before another replica may take over, and must be able to retry before
 * that.
 */
function leaseOf(values: SettingValues, warnings: string[]): Settings['lease'] {
  const lease = {
    durationMs: values.leaseDuration,
    renewDeadlineMs: values.leaseRenewDeadline,
    retryMs: values.leaseRetry,
  }
  if (lease.retryMs < lease.renewDeadlineMs && lease.renewDeadlineMs < lease.durationMs)
    return lease
  const rows = [SETTINGS.leaseRetry, SETTINGS.leaseRenewDeadline, SETTINGS.leaseDuration]
  warnings.push(
    'invalid leader election settings: the durations must satisfy ' +
      `${rows.map((row) => row.env).join(' < ')}; ` +
      `using the defaults, ${rows.map((row) => row.default).join(', ')}`,
  )
  const [retryMs, renewDeadlineMs, durationMs] = rows.map((row) =>
    valueOf(row, {}, new Map(), []),
  ) as [number, number, number]
  return { durationMs, renewDeadlineMs, retryMs }
}

/** Go's flag syntax: one dash or two, `-x=v` or `-x v`; booleans take a value only after `=`. */
function parseFlags(argv: readonly string[], warnings: string[]): ReadonlyMap<string, string> {
  const known = new Map<string, SettingRow<unknown>>()
  for (const key of KEYS) {
    const row: SettingRow<unknown> = SETTINGS[key]
    if (row.flag !== undefined) known.set(row.flag, row)
  }
  const flags = new Map<string, string>()
  for (let index = 0; index < argv.length; index++) {
    const argument = argv[index] ?? ''
    const match = /^--?([a-z][a-z-]*)(?:=(.*))?$/s.exec(argument)
    const name = match?.[1] ?? ''
    const row = known.get(name)
    if (row === undefined && !IGNORED_FLAGS.includes(name)) {
      const valid = [...known.keys()].map((flag) => `--${flag}`).join(', ')
      const message = `unknown flag ${JSON.stringify(argument)}`
      throw new DroverError('UnknownFlag', message, {
        retry: 'never',
        hint: `Valid flags: ${valid}`,
      })
    }
    let value = match?.[2]
    if (value === undefined && row?.kind.name === 'true or false') value = 'true'
    if (value === undefined) {
      index++
      value = argv[index]
      if (value === undefined)
        throw new DroverError('BadFlag', `flag --${name} needs a value`, { retry: 'never' })
    }
    if (row === undefined) warnings.push(`flag --${name} has no effect and is ignored`)
    else flags.set(name, value)
  }
  return flags
}

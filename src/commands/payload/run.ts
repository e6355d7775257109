/** `drover payload`: the program that upgrades the machine it runs on. */
import { RPM_MODES } from '../../api/policy/supervision.ts'
import { durationFix } from '../../api/schema/suggest.ts'
import { isPinnedImage } from '../../api/state/image-list.ts'
import { systemClock } from '../../base/clock.ts'
import {
  type CommandLine,
  invalidValue,
  type SwitchName,
  unexpectedArgument,
  unknownCommand,
  UsageError,
  type ValueName,
} from '../../cli/command-line.ts'
import { helpText } from '../../cli/help.ts'
import { continueWithoutReader } from '../../cli/output.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { parseDuration } from '../../kube/objects/duration.ts'
import { linuxHost } from '../../payload/machine/linux-host.ts'
import { readAttempt } from '../../payload/machine/pod-info.ts'
import { DEFAULTS, type PayloadOptions } from '../../payload/options.ts'
import { standBy } from '../../payload/rollback/standby.ts'
import { runImageCheck, runPayload } from '../../payload/run.ts'
import { PAYLOAD_DEFINITION, type PayloadFlag } from './definition.ts'

const COMMANDS = ['upgrade', 'prepare', 'standby', 'images', 'restart', 'prepare-restart'] as const
const MAX_MS = 86_400_000

/** Returns one of the exit codes in src/payload/refusal.ts. */
export async function run(line: CommandLine<PayloadFlag>, signal: AbortSignal): Promise<number> {
  const [given, ...positionals] = line.positionals
  if (given === undefined || given === 'help') {
    process.stdout.write(helpText(PAYLOAD_DEFINITION))
    return given === undefined ? 2 : 0
  }
  const command = COMMANDS.find((name) => name === given)
  if (command === undefined) throw unknownCommand(given, COMMANDS)
  const { env } = process
  const { options, host: root } = payloadOptions(line, env)
  if (command === 'images' && positionals.length === 0)
    throw new UsageError('payload images needs at least one image')
  const extra =
    command === 'images'
      ? positionals.find((word) => !isPinnedImage(word))
      : positionals[command === 'prepare' ? 1 : 0]
  if (extra !== undefined) throw unexpectedArgument('payload', extra)
  const host = linuxHost({
    clock: systemClock,
    root,
    terminationMessage: env['DROVER_PAYLOAD_TERMINATION_LOG'] ?? '/dev/termination-log',
  })
  const waitsForPlan = command === 'prepare' && positionals.length > 0
  if (waitsForPlan && !readAttempt(host.image, options.podInfo).marked) {
    throw new UsageError(
      `cannot wait for Plan ${positionals[0]}: waiting for another Plan requires the Drover controller, but this pod was not created by Drover`,
      "Use the rancher/rke2-upgrade or rancher/k3s-upgrade image in the Plan's spec.prepare",
    )
  }
  // While containerd restarts, nothing reads standard output.
  continueWithoutReader()
  const say = (text: string): void => writeLines(process.stdout, text.split('\n'))
  if (command === 'images') return await runImageCheck(host, { options, say, signal }, positionals)
  if (command !== 'standby') return await runPayload(host, command, { options, say, signal })
  await standBy(host, { options, say, signal })
  return 0
}

/** @throws UsageError that names the flag */
export function payloadOptions(
  { values, flags }: CommandLine<PayloadFlag>,
  env: Readonly<Record<string, string | undefined>>,
): {
  readonly options: PayloadOptions
  readonly host: string
} {
  const variable = (name: string) =>
    env[`DROVER_PAYLOAD_${name.toUpperCase().replaceAll('-', '_')}`]
  const text = (name: ValueName<PayloadFlag>): string | undefined => {
    const value = values[name] ?? variable(name)
    return value === '' ? undefined : value
  }
  const flag = (name: SwitchName<PayloadFlag>): boolean =>
    flags[name] === true || oneOf(name, variable(name) || 'false', ['true', 'false']) === 'true'
  const time = (name: ValueName<PayloadFlag>, byDefault: number): number => {
    const given = text(name)
    if (given === undefined) return byDefault
    const duration = parseDuration(given)
    const milliseconds = duration.is === 'Ok' ? Number(duration.ns / 1_000_000n) : -1
    if (milliseconds < 0 || milliseconds > MAX_MS)
      throw invalidValue(name, given, 'a duration from 0s to 24h', durationFix(given))
    return milliseconds
  }
  const crashes = text('max-crashes') ?? String(DEFAULTS.maxCrashes)
  if (!/^\d{1,6}$/.test(crashes))
    throw invalidValue('max-crashes', crashes, 'a number from 0 to 999999')
  const options: PayloadOptions = {
    folder: text('folder') ?? DEFAULTS.folder,
    podInfo: text('pod-info') ?? DEFAULTS.podInfo,
    planHash: env['SYSTEM_UPGRADE_PLAN_LATEST_HASH'] ?? DEFAULTS.planHash,
    planVersion: env['SYSTEM_UPGRADE_PLAN_LATEST_VERSION'],
    unit: text('unit'),
    allowDowngrade: flag('allow-downgrade'),
    rollbackFrom: text('rollback-from'),
    allowSkip: flag('allow-skip'),
    rpm: oneOf('rpm', text('rpm') ?? DEFAULTS.rpm, RPM_MODES),
    force: flag('force'),
    rollback: !flag('no-rollback'),
    imageCheck: !flag('no-image-check'),
    backupOnly: flag('backup-only'),
    ahead: flag('ahead'),
    keepBackups: backupCount(text('keep-backups') ?? String(DEFAULTS.keepBackups)),
    standby: !flag('no-standby'),
    snapshot: oneOf('snapshot', text('snapshot') ?? 'on', ['on', 'off'] as const) === 'on',
    configCheck: !flag('no-config-check'),
    hostCheck: !flag('no-host-check'),
    spaceCheck: !flag('no-space-check'),
    quorumCheck: !flag('no-quorum-check'),
    quorumWaitMs: time('quorum-wait', DEFAULTS.quorumWaitMs),
    stableMs: time('stable', DEFAULTS.stableMs),
    timeoutMs: time('timeout', DEFAULTS.timeoutMs),
    maxWaitMs: time('max-wait', DEFAULTS.maxWaitMs),
    rollbackTimeoutMs: time('rollback-timeout', DEFAULTS.rollbackTimeoutMs),
    maxCrashes: Number(crashes),
    downMs: time('down', DEFAULTS.downMs),
  }
  return { options, host: text('host') ?? '/host' }
}

function backupCount(value: string): number {
  if (value === 'all') return Number.POSITIVE_INFINITY
  if (/^[1-9]\d{0,2}$/.test(value)) return Number(value)
  throw invalidValue('keep-backups', value, 'a number from 1 to 999, or all')
}

function oneOf<T extends string>(name: string, value: string, allowed: readonly T[]): T {
  const found = allowed.find((entry) => entry === value)
  if (found === undefined) throw invalidValue(name, value, allowed.join(' or '))
  return found
}

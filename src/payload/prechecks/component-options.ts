/** Finds an option in `kubelet-arg` or a similar setting on which the component would exit. */
import { affects, isNewerThanKnown, RISK_BY_OPTION } from '../../api/releases/known-risks.ts'
import { compareVersions, type Version } from '../../api/releases/version.ts'
import { settingOf } from '../find/service-config.ts'
import type { MachineFiles } from '../machine/host.ts'
import { readYamlEntries } from '../machine/yaml-file.ts'
import {
  type ComponentFlag,
  type ConfiguredComponent,
  enabledComponents,
  flagsOf,
  LOG_FLAG,
} from './component-args.ts'
import { findComponent, type InstalledComponent } from './installed-component.ts'
import { KNOWN_FLAGS, OLDEST_KNOWN_MINOR } from './known-flags.ts'
import { placeOfSetting, quotableName, type StartCheck, withPlace } from './start-check.ts'

interface Rejection {
  readonly what: 'flag' | 'value' | 'feature gate'
  readonly name: string
}

/** No component knows it, so each exits while it parses its flags, and does nothing else. */
const LAST_FLAG = 'drover-end-of-check'
/** Every component contains this name, unless the file is compressed or a wrapper. */
const ALWAYS_CONTAINED = /AllAlpha/

export async function componentProblem(
  check: StartCheck,
  to: Version | undefined,
): Promise<string | undefined> {
  const { host, from, configFiles } = check
  // A file that only go-yaml can read may override any setting.
  const isUnreadable = (path: string) => readYamlEntries(host.machine, path) === undefined
  if (configFiles.length === 0 || configFiles.some(isUnreadable)) return undefined
  if (from === undefined) return undefined
  // An option that only the installed release rejects may be the very reason for going back.
  const goesBack = to !== undefined && compareVersions(to, from) < 0
  const version = goesBack ? to : from
  for (const component of enabledComponents(check)) {
    const flags = flagsOf(check, component)
    if (flags.length === 0 || mayBeReplaced(check, component)) continue
    const installed = goesBack
      ? ({ is: 'missing' } as const)
      : await findComponent(check, component)
    const rejection = await rejectionBy({ check, component, installed, version }, flags)
    if (rejection !== undefined) return describe(check, component, version, rejection)
  }
  return undefined
}

const programSettings = ({ program }: ConfiguredComponent): readonly string[] =>
  program === 'kubelet' ? ['kubelet-path', 'runtime-image'] : [`${program}-image`]

/** The next start may run another program than the one that could be asked now. */
const mayBeReplaced = ({ service }: StartCheck, component: ConfiguredComponent): boolean =>
  programSettings(component).some(
    (name) => settingOf(service.configuration.sources, service.distribution, name) !== undefined,
  )

interface Subject {
  readonly check: StartCheck
  readonly component: ConfiguredComponent
  readonly installed: InstalledComponent
  readonly version: Version
}

async function rejectionBy(
  subject: Subject,
  flags: ComponentFlag[],
): Promise<Rejection | undefined> {
  const { check, component, installed } = subject
  const answer = await askAboutFlags(installed, flags)
  if (typeof answer === 'object') return answer
  // What follows is weaker evidence than a start that has succeeded with the option.
  const isUntried = (name: string) => placeOfSetting(check, name, component.setting) !== undefined
  if (answer === 'no answer') {
    for (const name of flags.map((flag) => flag.name).filter(isUntried))
      if (await lacksFlag(subject, name)) return { what: 'flag', name }
  }
  // The components check these only after all flags.
  for (const name of featureGatesOf(flags).filter(isUntried))
    if (await lacksName(check.host.machine, installed, name)) return { what: 'feature gate', name }
  return undefined
}

/** Unlike `--help`, this covers hidden flags and values. The messages are those of spf13/pflag. */
async function askAboutFlags(
  installed: InstalledComponent,
  flags: readonly ComponentFlag[],
): Promise<Rejection | 'accepted' | 'no answer'> {
  if (installed.is !== 'separate') return 'no answer'
  const args = flags.map(({ name, value }) => `--${name}=${value}`)
  const { stderr } = await installed.run([...args, `--${LAST_FLAG}`])
  const unknown = /(?:unknown flag|bad flag syntax): --([^="\n]*)/.exec(stderr)?.[1]
  if (unknown === LAST_FLAG) return 'accepted'
  if (unknown !== undefined) return { what: 'flag', name: unknown }
  const name = /invalid argument .* for \\?"(?:-\w, )?--([\w-]+)\\?" flag/.exec(stderr)?.[1]
  return name === undefined ? 'no answer' : { what: 'value', name }
}

async function lacksFlag(subject: Subject, name: string): Promise<boolean> {
  const { check, component, installed, version } = subject
  const known = KNOWN_FLAGS[component.program]?.trim().split(/\s+/)
  if (known === undefined || version.minor < OLDEST_KNOWN_MINOR || isNewerThanKnown(version))
    return false
  // K3s' own fork of Kubernetes may have these.
  if (LOG_FLAG.test(name) || name === 'advertise-port') return false
  if (!known.includes(name)) return true
  const removal = RISK_BY_OPTION.get(`${component.program} --${name}`)
  if (removal !== undefined && affects(removal, version)) return true
  // The flag may be one of a later version. The names of the audit flags are built at run time.
  return !name.startsWith('audit-') && (await lacksName(check.host.machine, installed, name))
}

/** A Go program contains each constant as it is written. Finding a name proves nothing. */
async function lacksName(
  machine: MachineFiles,
  installed: InstalledComponent,
  name: string,
): Promise<boolean> {
  if (installed.is === 'missing') return false
  try {
    const found = await machine.find(installed.file, new RegExp(name.replaceAll('-', '[-_]')))
    if (found !== undefined) return false
    return (await machine.find(installed.file, ALWAYS_CONTAINED)) !== undefined
  } catch {
    return false // The process has ended.
  }
}

function featureGatesOf(flags: readonly ComponentFlag[]): readonly string[] {
  return flags
    .filter(({ name }) => name === 'feature-gates')
    .flatMap(({ value }) => value.split(','))
    .flatMap((gate) => /^\s*(?:kube:)?(\w+)\s*=/.exec(gate)?.[1] ?? [])
}

function describe(
  check: StartCheck,
  { program, setting }: ConfiguredComponent,
  version: Version,
  { what, name }: Rejection,
): string {
  const shown = quotableName(name)
  const place = placeOfSetting(check, shown, setting)
  if (shown !== name)
    return withPlace(place, `the entry ${shown} in ${setting} must have the form NAME=VALUE`)
  const verdict = what === 'value' ? 'rejects the value of' : `does not know the ${what}`
  return withPlace(place, `the ${program} of ${version.text} ${verdict} ${shown} in ${setting}`)
}

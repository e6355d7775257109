/**
 * Reads how RKE2 and K3s are installed on a machine: units, environment files, configuration, data
 * directory.
 */
import { posix } from 'node:path'
import { PRIME_REGISTRY } from '../../api/releases/registries.ts'
import type { Distribution } from '../../api/releases/version.ts'
import {
  readServiceArguments,
  type ServiceFlag,
  type StrayWordRule,
  valuesOfFlag,
} from '../../base/service-arguments.ts'
import { isGoTrue } from '../../base/text.ts'
import type { MachineFiles } from '../machine/host.ts'
import { readYamlEntries } from '../machine/yaml-file.ts'

export interface Unit {
  /** For example `rke2-server.service`. */
  readonly name: string
  /** Undefined when the process is in the unit's control group but the unit file was not found. */
  readonly path: string | undefined
  /** Words of ExecStart, drop-ins included. */
  readonly command: readonly string[]
  /** All environment files that the unit names, whether they exist or not. */
  readonly environmentFiles: readonly string[]
}

/** In systemd's search order. */
const UNIT_FOLDERS = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/usr/local/lib/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
  '/opt/rke2/lib/systemd/system',
]

export function readUnit(machine: MachineFiles, name: string): Unit {
  const path = UNIT_FOLDERS.map((folder) => `${folder}/${name}`).find(
    (candidate) => machine.stat(candidate) !== undefined,
  )
  const lines = [...(path === undefined ? [] : [path]), ...dropIns(machine, name)].flatMap((file) =>
    // A comment may stand between continued lines (systemd.syntax(7)).
    (machine.text(file) ?? '')
      .replaceAll(/^[ \t]*[#;].*\r?\n/gm, '')
      .replaceAll(/\\\r?\n/g, ' ')
      .split('\n'),
  )
  const values = (key: string) =>
    lines
      .filter((line) => line.split('=', 1)[0]?.trim() === key)
      .map((line) => line.slice(line.indexOf('=') + 1).trim())
  const stem = name.replace(/\.service$/, '')
  return {
    name,
    path,
    command: unquoted(values('ExecStart').at(-1) ?? ''),
    environmentFiles: values('EnvironmentFile')
      .filter((value) => value !== '')
      .map((value) => value.replace(/^-/, '').replaceAll('%N', stem).replaceAll('%n', name)),
  }
}

/**
 * Returns the drop-ins of operators and Rancher in systemd's order: by name across all folders. Of
 * two with one name the first counts.
 */
function dropIns(machine: MachineFiles, unit: string): readonly string[] {
  const found = new Map<string, string>()
  for (const folder of UNIT_FOLDERS) {
    for (const name of machine.list(`${folder}/${unit}.d`) ?? []) {
      if (name.endsWith('.conf') && !found.has(name)) found.set(name, `${folder}/${unit}.d/${name}`)
    }
  }
  return [...found].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, path]) => path)
}

/** K3s' installer writes one quoted argument per line. Operators also quote only the value. */
function unquoted(command: string): readonly string[] {
  return (command.match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? []).map((word) =>
    word.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2'),
  )
}

export interface Configuration {
  readonly dataDir: string
  /** Undefined when it is the default one. */
  readonly configFile: string | undefined
  /** True when `datastore-endpoint` names a database other than SQLite. See find-datastore.ts. */
  readonly externalDatastore: boolean
  readonly datastoreSettings: DatastoreSettings
  /** K3s: the port for joining and for snapshots. Undefined when no setting changes it. */
  readonly supervisorPort: number | undefined
  /** Folder of the server's etcd snapshots. */
  readonly snapshots: string
  /** RKE2: the registry of its own images. Undefined when no setting selects one. */
  readonly imageRegistry?: string | undefined
  /**
   * What an earlier payload, if it continues from the journal, adds to `server --cluster-reset`.
   * Undefined when that is nothing.
   */
  readonly restoreFlags?: string[] | undefined
  readonly kubelet: KubeletSettings
  readonly sources: SettingSources
}

/** Where the settings come from. Holds secrets, so it belongs in no journal and no message. */
interface SettingSources {
  readonly strayWords: StrayWordRule
  readonly flags: readonly ServiceFlag[]
  readonly ignored: readonly ServiceFlag[]
  readonly environment: Readonly<Record<string, string>>
  /** The configuration file, whether it exists or not, and then its drop-ins in order. */
  readonly files: readonly string[]
  /** The merged values of those files. */
  readonly config: Readonly<Record<string, unknown>>
}

interface DatastoreSettings {
  /** The path in an SQLite endpoint, which may be empty or relative. Undefined without one. */
  readonly sqlitePath: string | undefined
  readonly etcdDisabled: boolean
  /** True when `server` is set. */
  readonly joins: boolean
  /** False when the service may have settings that cannot be seen. */
  readonly complete: boolean
}

/** kine, pkg/drivers/sqlite/sqlite.go. The rest is a path or a `file:` URI, with options. */
const SQLITE_ENDPOINT = /^(?:sqlite|litestream)(?::\/\/)?(?:file:)?([^?]*)/

interface KubeletSettings {
  /** True for a server with `disable-agent`, which runs no kubelet. */
  readonly disabled: boolean
  /** The values of `kubelet-arg` in order, without leading dashes. */
  readonly args: readonly string[]
  /** Why these settings may be incomplete, or may not apply to the release's kubelet. */
  readonly unknown: string | undefined
}

/** The service's command line, as far as it can be seen. */
export interface ServiceCommandLine {
  /** Each view of it. The flags of a later one win. */
  readonly commands: readonly (readonly string[])[]
  readonly strayWords: StrayWordRule
  /** False when a script or a variable may add arguments. */
  readonly complete: boolean
}

/**
 * Reads the settings in the programs' own order of precedence: command line, configuration files
 * (which become flags), environment, defaults. When none of them sets the data directory, it is the
 * one that is seen in use.
 */
export function readConfiguration(
  machine: MachineFiles,
  distribution: Distribution,
  { commands, strayWords, complete }: ServiceCommandLine,
  environment: Readonly<Record<string, string>>,
  dataDirSeen: string | undefined,
): Configuration {
  const views = commands.map((words) =>
    readServiceArguments(expandVariables(words, environment), strayWords),
  )
  const flags = views.flatMap((view) => view.flags)
  const ignored = views.flatMap((view) => view.ignored)
  const defaultFile = `/etc/rancher/${distribution}/config.yaml`
  // Here the variable overrides the flag (`findConfigFileFlag` in K3s' pkg/configfilearg).
  const file =
    textOf(environment[variableOf(distribution, 'config-file')]) ??
    views.find((view) => view.configFile !== undefined)?.configFile ??
    defaultFile
  const { config, files, invalid } = fromFiles(machine, file)
  const sources = { strayWords, flags, ignored, environment, files, config }

  const hidden = whySettingsAreHidden(complete, file, invalid)
  const configFile = file === defaultFile ? undefined : file
  const restoreFlags = restoreFlagsOf(sources, configFile)
  const dataDir = dataDirOf(sources, distribution, dataDirSeen)
  const snapshots = flagOrFileOf(sources, 'etcd-snapshot-dir') || 'db/snapshots'
  return {
    ...(restoreFlags.length === 0 ? {} : { restoreFlags }),
    dataDir,
    configFile,
    ...datastoreSettingsOf(sources, distribution, hidden),
    supervisorPort: distribution === 'k3s' ? k3sSupervisorPort(sources) : undefined,
    // The server works in this folder (`setupDataDirAndChdir` in K3s' pkg/server/server.go).
    snapshots: posix.resolve('/', dataDir, 'server', snapshots),
    imageRegistry: imageRegistryOf(sources, distribution),
    kubelet: kubeletSettingsOf(sources, distribution, hidden),
    sources,
  }
}

function whySettingsAreHidden(
  isCommandComplete: boolean,
  file: string,
  invalidFile: string | undefined,
): string | undefined {
  if (!isCommandComplete) return "the service's arguments come from a script or a variable"
  if (/^https?:/.test(file)) return "the service's configuration comes from a URL"
  if (invalidFile !== undefined) return `${invalidFile} cannot be parsed`
  return undefined
}

/**
 * A reset is refused while `server` is set, and with `etcd-s3` it looks for the snapshot in the
 * bucket. Flags override the configuration file (K3s, pkg/cli/server and pkg/configfilearg).
 */
function restoreFlagsOf({ config }: SettingSources, configFile: string | undefined): string[] {
  const flags: string[] = []
  if (configFile !== undefined) flags.push(`--config=${configFile}`)
  if (textOf(config['server']) !== undefined) flags.push('--server=')
  if (String(config['etcd-s3']) === 'true') flags.push('--etcd-s3=false')
  return flags
}

function dataDirOf(
  sources: SettingSources,
  distribution: Distribution,
  seen: string | undefined,
): string {
  const { environment, ignored } = sources
  // K3s' launcher unpacks to a `--data-dir` that the service ignores (`findDataDir` in cmd/k3s).
  const isUnpackedElsewhere = distribution === 'k3s' && valuesOfFlag(ignored, 'data-dir').length > 0
  const inUse = isUnpackedElsewhere ? undefined : seen
  return (
    flagOrFileOf(sources, 'data-dir') ??
    fromEnvironment(environment[variableOf(distribution, 'data-dir')]) ??
    inUse ??
    `/var/lib/rancher/${distribution}`
  )
}

function datastoreSettingsOf(
  sources: SettingSources,
  distribution: Distribution,
  hidden: string | undefined,
): Pick<Configuration, 'externalDatastore' | 'datastoreSettings'> {
  const { environment, config } = sources
  const endpoint = settingOf(sources, distribution, 'datastore-endpoint') ?? ''
  const sqlitePath = SQLITE_ENDPOINT.exec(endpoint)?.[1]
  const server =
    flagOf(sources, 'server') ?? environment[variableOf(distribution, 'url')] ?? config['server']
  return {
    externalDatastore: endpoint !== '' && sqlitePath === undefined,
    datastoreSettings: {
      sqlitePath,
      etcdDisabled: isSwitchOn(sources, distribution, 'disable-etcd'),
      joins: server !== undefined,
      complete: hidden === undefined,
    },
  }
}

/** K3s, pkg/cli/server/server.go. RKE2 has neither setting. */
function k3sSupervisorPort(sources: SettingSources): number | undefined {
  const ownPort = settingOf(sources, 'k3s', 'supervisor-port') ?? sources.config['supervisor-port']
  const apiPort = flagOf(sources, 'https-listen-port') ?? sources.config['https-listen-port']
  return [ownPort, apiPort].map(Number).find((port) => port > 0)
}

function imageRegistryOf(sources: SettingSources, distribution: Distribution): string | undefined {
  const registry = settingOf(sources, distribution, 'system-default-registry')
  if (registry) return registry
  return isSwitchOn(sources, distribution, 'prime') ? PRIME_REGISTRY : undefined
}

function kubeletSettingsOf(
  sources: SettingSources,
  distribution: Distribution,
  hidden: string | undefined,
): KubeletSettings {
  const ownKubelet = ['kubelet-path', 'runtime-image'].find(
    (name) => settingOf(sources, distribution, name) !== undefined,
  )
  const replaced = ownKubelet === undefined ? undefined : `${ownKubelet} selects another kubelet`
  return {
    disabled: isSwitchOn(sources, distribution, 'disable-agent'),
    args: [sources.config['kubelet-arg'] ?? [], valuesOfFlag(sources.flags, 'kubelet-arg')]
      .flat()
      .flatMap((arg) => textOf(arg)?.replace(/^--/, '') ?? []),
    unknown: hidden ?? replaced,
  }
}

/** Returns what systemd passes on. Undefined with an escape, a specifier or an unknown variable. */
export function resolveUnitWords(
  words: readonly string[],
  environment: Readonly<Record<string, string>>,
): readonly string[] | undefined {
  if (words.some((word) => /\\|%[a-z]|\$\$/i.test(word.replaceAll('%%', '')))) return undefined
  const expanded = expandVariables(
    words.map((word) => word.replaceAll('%%', '%')),
    environment,
  )
  return expanded.some((word) => /^\$|\$\{/.test(word)) ? undefined : expanded
}

/** systemd splits `$NAME` into words, and inserts a name in braces as it is (systemd.service(5)). */
function expandVariables(
  words: readonly string[],
  environment: Readonly<Record<string, string>>,
): readonly string[] {
  return words.flatMap((word) =>
    /^\$\w+$/.test(word)
      ? unquoted(environment[word.slice(1)] ?? word)
      : word.replaceAll(/\$\{(\w+)\}/g, (whole, name: string) => environment[name] ?? whole),
  )
}

/**
 * K3s sets this variable in its own process to the folder of its unpacked programs. Such a value is
 * ignored.
 */
function fromEnvironment(value: string | undefined): string | undefined {
  return value === undefined || value === '' || /\/data\/[0-9a-f]{64}$/.test(value)
    ? undefined
    : value
}

export const isSwitchOn = (
  sources: SettingSources,
  distribution: Distribution,
  name: string,
): boolean => isGoTrue(String(settingOf(sources, distribution, name) ?? sources.config[name]))

/** For a setting with one text as its value. */
export const settingOf = (
  sources: SettingSources,
  distribution: Distribution,
  name: string,
): string | undefined =>
  flagOrFileOf(sources, name) ?? sources.environment[variableOf(distribution, name)]

const flagOrFileOf = (sources: SettingSources, name: string): string | undefined =>
  flagOf(sources, name) ?? textOf(sources.config[name])

const flagOf = ({ flags }: SettingSources, name: string): string | undefined =>
  valuesOfFlag(flags, name).at(-1)

/** For example `K3S_DATA_DIR` for `data-dir`. */
const variableOf = (distribution: Distribution, name: string): string =>
  `${distribution}_${name}`.toUpperCase().replaceAll('-', '_')

/** For the kubelet's options: the value of each `name value` and `name=value`, in order. */
export function flagValues(
  words: readonly string[],
  ...names: readonly string[]
): readonly string[] {
  return words.flatMap((word, index) =>
    names.flatMap((name) => {
      if (word === name) return words[index + 1] ?? []
      return word.startsWith(`${name}=`) ? word.slice(name.length + 1) : []
    }),
  )
}

/**
 * Reads `config.yaml`, then `config.yaml.d/*.yaml` in order. The last value wins, unless its key
 * ends in `+`, which appends (K3s, pkg/configfilearg/parser.go).
 */
function fromFiles(
  machine: MachineFiles,
  file: string,
): Pick<SettingSources, 'config' | 'files'> & { readonly invalid: string | undefined } {
  const folder = `${file}.d`
  const more = (machine.list(folder) ?? [])
    .filter((name) => /\.ya?ml$/i.test(name))
    .map((name) => `${folder}/${name}`)
  const files = [file, ...more]
  const config = new Map<string, unknown>()
  let invalid: string | undefined
  for (const path of files) {
    // The service runs, so it does not use an invalid file, the file was broken after the start, or
    // its parser is more lenient.
    const entries = readYamlEntries(machine, path)
    if (entries === undefined) invalid = path
    for (const [key, value] of entries ?? []) {
      const name = key.replace(/\+$/, '')
      config.set(name, name !== key && config.has(name) ? [config.get(name), value].flat() : value)
    }
  }
  return { config: Object.fromEntries(config), files, invalid }
}

const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' && value !== '' ? value : undefined

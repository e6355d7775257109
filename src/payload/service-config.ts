/**
 * Reads how RKE2 and K3s are installed on a machine: units, environment files, configuration, data
 * directory.
 */
import { parse } from 'yaml'
import type { Distribution } from '../api/version.ts'
import type { MachineFiles } from './host.ts'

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
    (machine.text(file) ?? '').replaceAll(/\\\n/g, ' ').split('\n'),
  )
  const values = (key: string) =>
    lines
      .filter((line) => line.startsWith(`${key}=`))
      .map((line) => line.slice(key.length + 1).trim())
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

/** K3s' installer writes one quoted argument per line. */
function unquoted(command: string): readonly string[] {
  return [...command.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/g)]
    .map(([, single, double, plain]) => single ?? double ?? plain ?? '')
    .filter((word) => word !== '')
}

export interface Configuration {
  readonly dataDir: string
  /** True when the server uses a database other than the embedded one. */
  readonly externalDatastore: boolean
  /** Folder of the server's etcd snapshots. */
  readonly snapshots: string
  /**
   * RKE2: the registry of its own images. Undefined when the settings name the image of etcd or of
   * the API server.
   */
  readonly imageRegistry?: string | undefined
  /**
   * What `server --cluster-reset` needs in an operator's shell to restore a local snapshot.
   * Undefined when it needs nothing.
   */
  readonly restoreFlags?: string[] | undefined
}

/**
 * Reads the settings in the programs' own order of precedence: command line, environment,
 * configuration files, defaults. When none of them sets the data directory, it is the one that is
 * seen in use.
 */
export function readConfiguration(
  machine: MachineFiles,
  distribution: Distribution,
  words: readonly string[],
  environment: Readonly<Record<string, string>>,
  dataDirSeen: string | undefined,
): Configuration {
  const prefix = distribution.toUpperCase()
  const file =
    flag(words, '--config', '-c') ??
    environment[`${prefix}_CONFIG_FILE`] ??
    `/etc/rancher/${distribution}/config.yaml`
  const config = fromFiles(machine, file)
  const dataDir =
    flag(words, '--data-dir', '-d') ??
    fromEnvironment(environment[`${prefix}_DATA_DIR`]) ??
    textOf(config['data-dir'])
  const setting = (name: string) =>
    flag(words, `--${name}`) ??
    environment[`${prefix}_${name.toUpperCase().replaceAll('-', '_')}`] ??
    textOf(config[name])
  const datastore = setting('datastore-endpoint') ?? ''
  // A reset is refused while `server` is set, and with `etcd-s3` it looks for the snapshot in the
  // bucket. Flags override the configuration file (K3s, pkg/cli/server and pkg/configfilearg).
  const restoreFlags = [
    ...(file === `/etc/rancher/${distribution}/config.yaml` ? [] : [`--config=${file}`]),
    ...(textOf(config['server']) === undefined ? [] : ['--server=']),
    ...(String(config['etcd-s3']) === 'true' ? ['--etcd-s3=false'] : []),
  ]
  const ownImages = ['etcd-image', 'kube-apiserver-image'].some(
    (name) => setting(name) !== undefined,
  )
  const data = dataDir ?? dataDirSeen ?? `/var/lib/rancher/${distribution}`
  return {
    ...(restoreFlags.length === 0 ? {} : { restoreFlags }),
    dataDir: data,
    externalDatastore: datastore !== '' && !datastore.startsWith('sqlite'),
    snapshots:
      flag(words, '--etcd-snapshot-dir') ??
      textOf(config['etcd-snapshot-dir']) ??
      `${data}/server/db/snapshots`,
    imageRegistry: ownImages
      ? undefined
      : (setting('system-default-registry') ?? 'index.docker.io'),
  }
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

function flag(words: readonly string[], ...names: readonly string[]): string | undefined {
  for (const [index, word] of words.entries()) {
    for (const name of names) {
      if (word === name) return words[index + 1]
      if (word.startsWith(`${name}=`)) return word.slice(name.length + 1)
    }
  }
  return undefined
}

/** Reads `config.yaml`, then `config.yaml.d/*.yaml` in order; the last value wins. */
function fromFiles(machine: MachineFiles, file: string): Readonly<Record<string, unknown>> {
  const folder = `${file}.d`
  const more = (machine.list(folder) ?? [])
    .filter((name) => /\.ya?ml$/.test(name))
    .map((name) => `${folder}/${name}`)
  const merged: Record<string, unknown> = {}
  for (const path of [file, ...more]) {
    try {
      const read: unknown = parse(machine.text(path) ?? '')
      if (typeof read === 'object' && read !== null) Object.assign(merged, read)
    } catch {
      // The service would not start with such a file. It runs, so it does not use this file, or the
      // file was broken after the start.
    }
  }
  return merged
}

const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' && value !== '' ? value : undefined

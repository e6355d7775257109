/**
 * The lines of shell for a manual rollback. A shell rejects a whole line with text in angle
 * brackets before `&&`, so an operator cannot skip such a step by pasting the line.
 */
import { posix } from 'node:path'
import { shellQuote } from '../../base/shell.ts'
import type { Datastore } from '../find/find-datastore.ts'
import type { Journal } from '../journal/journal.ts'
import { previousOf } from '../swap/replace.ts'

const SUPERVISOR_PORTS = { k3s: 6443, rke2: 9345 }

const inSequence = (...commands: readonly string[]): string => commands.join(' && ')

/** What the commands need to know about a machine, besides its releases. */
export type InstalledService = Pick<
  Journal,
  'distribution' | 'dataDir' | 'supervisor' | 'unit' | 'configFile' | 'supervisorPort'
> & { readonly binary?: string }

/** Where the installers put the programs, if not into root's PATH. */
const INSTALL_PATH = 'PATH="$PATH:/usr/local/bin:/opt/rke2/bin:/opt/bin"'

const hasDefaultDataDir = ({ dataDir, distribution }: InstalledService): boolean =>
  dataDir === `/var/lib/rancher/${distribution}`

export function stopServer(installation: InstalledService): string {
  const { binary, dataDir, distribution } = installation
  const name = `${distribution}-killall.sh`
  const script =
    binary === undefined
      ? `${INSTALL_PATH} ${name}`
      : shellQuote(`${posix.dirname(binary)}/${name}`)
  // The scripts find the containers by the data directory, and do not read the configuration
  // (`getshims` in RKE2's bundle/bin/rke2-killall.sh and in K3s' install.sh).
  const killAll = hasDefaultDataDir(installation)
    ? script
    : `${distribution.toUpperCase()}_DATA_DIR=${shellQuote(dataDir)} ${script}`
  return inSequence(
    serviceCommand(installation, 'stop'),
    // K3s' script fails at its last step on a machine without iptables, and its datastore has
    // stopped with the service.
    distribution === 'k3s' ? `{ ${killAll} || true; }` : killAll,
  )
}

/** @param backup the path of the snapshot or backup; undefined when the operator has to name one */
export function restoreServer(
  journal: Journal,
  datastore: Datastore,
  backup: string | undefined,
): string {
  const around = (restore: string): string => whileStopped(journal, restore)
  switch (datastore.kind) {
    case 'Etcd':
      return restoreSnapshot(journal, backup === undefined ? '<SNAPSHOT>' : shellQuote(backup))
    case 'SQLite':
      return inSequence(
        `db=${shellQuote(datastore.file)}`,
        `backup=${backup === undefined ? '<BACKUP>' : shellQuote(backup)}`,
        'ls "$backup"',
        around(REPLACE_SQLITE),
      )
    case 'EtcdElsewhere':
      return around('<restore an etcd snapshot on a server that runs etcd>')
    default:
      return around('<restore the backup of the external datastore>')
  }
}

const whileStopped = (journal: Journal, restore: string): string =>
  inSequence(stopServer(journal), restoreBinary(journal), restore, serviceCommand(journal, 'start'))

/** SQLite would apply the new release's log to the restored database. */
const REPLACE_SQLITE = inSequence(
  'aside=$(mktemp -d "$db.replaced-XXXXXX")',
  '(for f in "$db" "$db-wal" "$db-shm" "$db-journal"; do if [ -e "$f" ]; then mv "$f" "$aside" || exit; fi; done)',
  'cp "$backup" "$db"',
  'if [ -e "$backup-wal" ]; then cp "$backup-wal" "$db-wal"; fi',
)

/** @param snapshot its path, as a word of the shell */
export const restoreSnapshot = (journal: Journal, snapshot: string): string =>
  whileStopped(journal, resetEtcd(journal, journal.restoreFlags ?? [], snapshot))

export function resetEtcd(
  installation: InstalledService,
  flags: readonly string[],
  snapshot: string,
): string {
  const { binary, dataDir, distribution } = installation
  const program = binary === undefined ? `${INSTALL_PATH} ${distribution}` : shellQuote(binary)
  const data = hasDefaultDataDir(installation) ? [] : [`--data-dir=${dataDir}`]
  const words = ['server', ...flags, ...data, '--cluster-reset'].map(shellQuote)
  return `${program} ${words.join(' ')} --cluster-reset-restore-path=${snapshot}`
}

export const rejoinServer = (journal: Journal, address = '<ADDRESS>'): string =>
  joinServer(journal, address, restoreBinary(journal))

/**
 * A server with neither data nor the setting `server` founds a new cluster, and the first server
 * has no `token` either (`shouldBootstrapLoad` in K3s' pkg/cluster/bootstrap.go).
 * @param address that of the restored server, as a word of the shell
 * @param beforehand commands to run before anything else is changed
 */
export function joinServer(
  installation: InstalledService,
  address: string,
  ...beforehand: readonly string[]
): string {
  const { dataDir, distribution, supervisorPort = SUPERVISOR_PORTS[distribution] } = installation
  const file = rejoinFile(installation)
  const db = shellQuote(`${dataDir}/server/db`)
  const settings = `server: https://%s:${supervisorPort}\\ntoken: |-\\n  %s\\n`
  return inSequence(
    `address=${address}`,
    `token=$(cat ${shellQuote(`${dataDir}/server/token`)})`,
    ...beforehand,
    `mkdir -p ${shellQuote(posix.dirname(file))}`,
    `(umask 077 && printf '${settings}' "$address" "$token" > ${shellQuote(file)})`,
    `if [ -e ${db} ]; then mv ${db} ${db}.replaced-$(date +%s); fi`,
    serviceCommand(installation, 'start'),
  )
}

export const removeRejoinSettings = (installation: InstalledService): string =>
  `rm ${shellQuote(rejoinFile(installation))}`

/** Of the files in this folder, the last one wins. */
function rejoinFile({ distribution, configFile }: InstalledService): string {
  return `${configFile ?? `/etc/rancher/${distribution}/config.yaml`}.d/zz-drover-rejoin.yaml`
}

export const startOldServer = (journal: Journal): string =>
  inSequence(restoreBinary(journal), serviceCommand(journal, 'start'))

export const restartOldRelease = (journal: Journal): string =>
  inSequence(restoreBinary(journal), serviceCommand(journal, 'restart'))

/** From the journal of a server. */
export const restartOldAgent = (journal: Journal): string =>
  restartOldRelease({ ...journal, unit: `${journal.distribution}-agent` })

/** On a machine that was not upgraded, the previous binary is that of an even older release. */
function restoreBinary({ binary, dataDir, distribution, to }: Journal): string {
  const program = shellQuote(binary)
  const move = inSequence(
    // Another machine may have its binary elsewhere. The line must then stop, but `if` succeeds.
    `${program} --version >/dev/null`,
    `if ${program} --version | grep -qwF ${shellQuote(to.version)}; then mv ${shellQuote(previousOf(binary))} ${program}; fi`,
  )
  if (distribution !== 'k3s') return move
  // As in k3s-links.ts. The shell finds the folder, because its name depends on the architecture.
  const plugins =
    'for l in "$data"/cni/*; do case $(readlink "$l") in */data/*/bin/cni) ln -sfn "$d/bin/cni" "$l";; esac; done'
  return inSequence(
    move,
    `data=${shellQuote(`${dataDir}/data`)}`,
    `for d in "$data"/[0-9a-f][0-9a-f]*; do if grep -qF "\${d##*/}.tar" ${program}; then ln -sfn "$d" "$data/current"; ${plugins}; fi; done`,
  )
}

export function serviceCommand(
  { distribution, supervisor, unit }: InstalledService,
  verb: 'stop' | 'start' | 'restart',
): string {
  const service =
    unit?.replace(/\.service$/, '') ?? (distribution === 'k3s' ? 'k3s' : 'rke2-server')
  return supervisor === 'openrc'
    ? `rc-service ${shellQuote(service)} ${verb}`
    : `systemctl ${verb} ${shellQuote(service)}`
}

/**
 * The lines of shell for a manual rollback. A shell rejects a whole line with text in angle
 * brackets before `&&`, so an operator cannot skip such a step by pasting the line.
 */
import { posix } from 'node:path'
import { shellQuote } from '../base/text.ts'
import type { Datastore } from './find-datastore.ts'
import type { Journal } from './journal.ts'
import { previousOf } from './replace.ts'

const SUPERVISOR_PORTS = { k3s: 6443, rke2: 9345 }

const inSequence = (...commands: readonly string[]): string => commands.join(' && ')

const hasDefaultDataDir = ({ dataDir, distribution }: Journal): boolean =>
  dataDir === `/var/lib/rancher/${distribution}`

export function stopServer(journal: Journal): string {
  const { binary, dataDir, distribution } = journal
  const script = shellQuote(`${posix.dirname(binary)}/${distribution}-killall.sh`)
  // The scripts find the containers by the data directory, and do not read the configuration
  // (`getshims` in RKE2's bundle/bin/rke2-killall.sh and in K3s' install.sh).
  const killAll = hasDefaultDataDir(journal)
    ? script
    : `${distribution.toUpperCase()}_DATA_DIR=${shellQuote(dataDir)} ${script}`
  return inSequence(
    serviceCommand(journal, 'stop'),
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
  const around = (restore: string): string =>
    inSequence(
      stopServer(journal),
      restoreBinary(journal),
      restore,
      serviceCommand(journal, 'start'),
    )
  switch (datastore.kind) {
    case 'Etcd':
      return around(resetEtcd(journal, backup))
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

/** SQLite would apply the new release's log to the restored database. */
const REPLACE_SQLITE = inSequence(
  'aside=$(mktemp -d "$db.replaced-XXXXXX")',
  '(for f in "$db" "$db-wal" "$db-shm" "$db-journal"; do if [ -e "$f" ]; then mv "$f" "$aside" || exit; fi; done)',
  'cp "$backup" "$db"',
  'if [ -e "$backup-wal" ]; then cp "$backup-wal" "$db-wal"; fi',
)

function resetEtcd(journal: Journal, snapshot: string | undefined): string {
  const { binary, dataDir, restoreFlags = [] } = journal
  const data = hasDefaultDataDir(journal) ? [] : [`--data-dir=${dataDir}`]
  const words = [binary, 'server', ...restoreFlags, ...data, '--cluster-reset'].map(shellQuote)
  const path = snapshot === undefined ? '<SNAPSHOT>' : shellQuote(snapshot)
  return `${words.join(' ')} --cluster-reset-restore-path=${path}`
}

/**
 * A server with neither data nor the setting `server` founds a new cluster, and the first server
 * has no `token` either (`shouldBootstrapLoad` in K3s' pkg/cluster/bootstrap.go).
 */
export function rejoinServer(journal: Journal): string {
  const { dataDir, distribution, supervisorPort = SUPERVISOR_PORTS[distribution] } = journal
  const file = rejoinFile(journal)
  const db = shellQuote(`${dataDir}/server/db`)
  const settings = `server: https://%s:${supervisorPort}\\ntoken: |-\\n  %s\\n`
  return inSequence(
    'address=<ADDRESS>',
    `token=$(cat ${shellQuote(`${dataDir}/server/token`)})`,
    restoreBinary(journal),
    `mkdir -p ${shellQuote(posix.dirname(file))}`,
    `(umask 077 && printf '${settings}' "$address" "$token" > ${shellQuote(file)})`,
    `if [ -e ${db} ]; then mv ${db} ${db}.replaced-$(date +%s); fi`,
    serviceCommand(journal, 'start'),
  )
}

export const removeRejoinSettings = (journal: Journal): string =>
  `rm ${shellQuote(rejoinFile(journal))}`

/** Of the files in this folder, the last one wins. */
function rejoinFile({ distribution, configFile }: Journal): string {
  return `${configFile ?? `/etc/rancher/${distribution}/config.yaml`}.d/zz-drover-rejoin.yaml`
}

export const startOldServer = (journal: Journal): string =>
  inSequence(restoreBinary(journal), serviceCommand(journal, 'start'))

export function restartOldAgent(journal: Journal): string {
  const agent = { ...journal, unit: `${journal.distribution}-agent` }
  return inSequence(restoreBinary(agent), serviceCommand(agent, 'restart'))
}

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

function serviceCommand(
  { distribution, supervisor, unit }: Journal,
  verb: 'stop' | 'start' | 'restart',
): string {
  const service =
    unit?.replace(/\.service$/, '') ?? (distribution === 'k3s' ? 'k3s' : 'rke2-server')
  return supervisor === 'openrc'
    ? `rc-service ${shellQuote(service)} ${verb}`
    : `systemctl ${verb} ${shellQuote(service)}`
}

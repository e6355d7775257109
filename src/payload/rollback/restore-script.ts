/**
 * One machine's part of a restore, as a script. `drover rollback` knows the order of the machines,
 * but only a machine knows its service. The payload's script has what the payload saw before the
 * upgrade. The portable script is for every other server, and reads the service when it runs.
 */
import { type Distribution, parseVersion } from '../../api/releases/version.ts'
import { strayWordRule } from '../../base/service-arguments.ts'
import { shellQuote } from '../../base/shell.ts'
import type { Datastore } from '../find/find-datastore.ts'
import { type Journal, STATE_FOLDER } from '../journal/journal.ts'
import { restartOldRelease, serviceName, SUPERVISOR_PORTS } from './rollback-commands.ts'
import { JOIN, REPLACE_SQLITE, RESET_ETCD, stopAndStart } from './script/actions.ts'
import { CHECK_SNAPSHOT, CHECK_SQLITE, CHECKED_FILE, CHECKS, MESSAGES } from './script/checks.ts'
import { discoverService, READ_SERVICE } from './script/read-service.ts'
import {
  assignments,
  recordedService,
  resetFunction,
  type ServiceStart,
} from './script/recorded-service.ts'
import { sh } from './script/sh.ts'

export const RESTORE_SCRIPT = `${STATE_FOLDER}/restore.sh`
export const PORTABLE_SCRIPT = `${STATE_FOLDER}/restore-portable.sh`

/** The arguments are released: a later `drover` prints them for the script of an earlier payload. */
export type ScriptStep = 'check' | 'check-join' | 'stop' | 'restore' | 'join' | 'joined' | 'restart'

type Steps = Partial<Record<ScriptStep, string>>

/** @param version the script refuses another one, because it may be left from an earlier upgrade */
export const restoreScriptCall = (
  version: string,
  step: ScriptStep,
  argument?: string,
  script = RESTORE_SCRIPT,
): string =>
  ['sh', script, version, step, ...(argument === undefined ? [] : [argument])]
    .map(shellQuote)
    .join(' ')

export interface RestoredCluster {
  readonly distribution: Distribution
  /** The release to go back to. */
  readonly version: string
  readonly upgraded: string
  readonly hasEtcd: boolean
}

export const restoredCluster = (journal: Journal, { kind }: Datastore): RestoredCluster => ({
  distribution: journal.distribution,
  version: journal.from.version,
  upgraded: journal.to.version,
  hasEtcd: kind === 'Etcd' || kind === 'EtcdElsewhere',
})

/**
 * @param backup the path of the snapshot or backup from before the upgrade
 * @param start undefined while the service is down
 * @param packages the result of `packagesFunction`
 */
export function restoreScript(
  journal: Journal,
  datastore: Datastore,
  backup: string | undefined,
  start?: ServiceStart,
  packages?: string,
): string {
  const cluster = restoredCluster(journal, datastore)
  const title = sh`
# This machine's part of a restore. Written by Drover before it installed ${cluster.upgraded}.
# "drover rollback" prints the steps in their order. So does rollback.txt on a server.
`
  if (journal.role !== 'server')
    return lines(title, dispatch(cluster, { restart: restartOldRelease(journal) }, packages))
  const restoring = restoringParts(journal, datastore, start)
  return lines(
    title,
    "# It contains the service's secrets. Do not share it, or copy it to another machine.",
    preamble(cluster),
    recordedService(journal, backup),
    ...restoring,
    READ_SERVICE,
    serverPart(cluster, { canRestore: restoring.length > 0, packages }),
  )
}

function restoringParts(journal: Journal, datastore: Datastore, start?: ServiceStart): string[] {
  switch (datastore.kind) {
    case 'Etcd':
      return [resetFunction(journal, start), RESET_ETCD, CHECK_SNAPSHOT]
    case 'SQLite':
      return [assignments({ db: datastore.file }), REPLACE_SQLITE, CHECK_SQLITE]
    default:
      return []
  }
}

/** The script of an earlier Drover, which the setup has moved aside, names its snapshot. */
const EARLIER_SNAPSHOT = sh`
if grep -qsF "from $version to" ${RESTORE_SCRIPT}.replaced; then
  earlier=$(sed -n 's/.*; else snapshot=\(.*\); fi && ls .*/\1/p' ${RESTORE_SCRIPT}.replaced | split_words)
  snapshot=\${earlier:-$snapshot}
fi
`

function portableScript(cluster: RestoredCluster, asRestoreScript: boolean): string {
  const { distribution, hasEtcd } = cluster
  return lines(
    preamble(cluster),
    READ_SERVICE,
    discoverService(serviceName({ distribution, role: 'server' }), SUPERVISOR_PORTS[distribution]),
    ...(hasEtcd && asRestoreScript ? [EARLIER_SNAPSHOT] : []),
    ...(hasEtcd ? [resetFunction(), RESET_ETCD, CHECK_SNAPSHOT] : []),
    serverPart(cluster, { canRestore: hasEtcd }),
  )
}

/**
 * The text to paste on a server, which saves the portable script there.
 * @param asRestoreScript also use it in place of a payload's script that is missing, is for another
 * version, or comes from a release of Drover that did not know the service's arguments
 */
export function setupCommands(cluster: RestoredCluster, asRestoreScript: boolean): string {
  const save = sh`
mkdir -p -m 700 ${STATE_FOLDER} && cat > ${PORTABLE_SCRIPT} <<'END_OF_SCRIPT'
${portableScript(cluster, asRestoreScript)}END_OF_SCRIPT
`
  const isCurrent = `grep -qsxF ${shellQuote(assignments({ version: cluster.version }))} ${RESTORE_SCRIPT}`
  const replace = sh`
${isCurrent} || {
  mv ${RESTORE_SCRIPT} ${RESTORE_SCRIPT}.replaced 2>/dev/null
  ln -s ${PORTABLE_SCRIPT} ${RESTORE_SCRIPT}
}
`
  return asRestoreScript ? `${save}\n${replace}` : save
}

const lines = (...parts: readonly string[]): string => `${parts.join('\n')}\n`

/** The installers put the programs in folders that root's PATH may lack. */
function preamble({ distribution, version, upgraded }: RestoredCluster): string {
  const prefix = distribution.toUpperCase()
  const rule = strayWordRule(parseVersion(version), 'server')
  return sh`
${assignments({ version, upgraded, distribution, prefix, stray_words: rule })}
PATH=$PATH:/usr/local/bin:/opt/rke2/bin:/opt/bin
${MESSAGES}
`
}

function serverPart(
  cluster: RestoredCluster,
  {
    canRestore,
    packages,
  }: { readonly canRestore: boolean; readonly packages?: string | undefined },
): string {
  const passed = `echo "$version" > ${CHECKED_FILE}; echo "Service $service, with its data in $data, is ready."`
  const common: Steps = {
    check: `check_server; ${passed}`,
    stop: 'check_server; stop_server',
    restart: 'check_server; restore_binary && stop_service && start_server',
  }
  // An earlier `drover` prints no check, so `stop` makes up for it.
  const restoring: Steps = {
    check: `check_server; check_snapshot; ${passed}`,
    stop: `check_server; grep -qsxF "$version" ${CHECKED_FILE} || [ -z "\${snapshot##*/}" ] || (check_snapshot) || refuse 'If this server will only join, run check-join first.'; stop_server`,
    restore:
      'check_server; check_snapshot; stop_server && restore_binary && restore_datastore && start_server',
  }
  const joining: Steps = {
    'check-join': `check_join; ${passed}`,
    join: 'join_server "$3"',
    joined: 'remove_join_settings',
  }
  return [
    'PATH=$(dirname "$binary"):$PATH',
    // The killall scripts compare it with the paths of processes.
    sh`data=\${data%/}`,
    sh`case $3 in /*) snapshot=$3 ;; ?*) snapshot=\${snapshot%/*}/$3 ;; esac`,
    CHECKS,
    stopAndStart(cluster.distribution),
    ...(cluster.hasEtcd ? [JOIN] : []),
    dispatch(
      cluster,
      { ...common, ...(canRestore && restoring), ...(cluster.hasEtcd && joining) },
      packages,
    ),
  ].join('\n')
}

const STARTS_OLD_RELEASE: ReadonlySet<string> = new Set<ScriptStep>(['restore', 'join', 'restart'])

function dispatch({ version, upgraded }: RestoredCluster, steps: Steps, packages?: string): string {
  const withPackages = (name: string, line: string): string =>
    packages !== undefined && STARTS_OLD_RELEASE.has(name) ? `${line} && restore_packages` : line
  const usage = `"Usage: sh $0" ${shellQuote(`${version} ${Object.keys(steps).join('|')}`)}`
  const other = shellQuote(`This script undoes the upgrade from ${version} to ${upgraded}.`)
  return [
    `[ "$1" = ${shellQuote(version)} ] || { echo ${other} ${usage} >&2; exit 2; }`,
    ...(packages === undefined ? [] : [packages]),
    'case $2 in',
    ...Object.entries(steps).flatMap(([name, line]) => [
      `${name})`,
      `  ${withPackages(name, line)}`,
      '  ;;',
    ]),
    `*) echo ${usage} >&2; exit 2 ;;`,
    'esac',
  ].join('\n')
}

/**
 * The part of a restore script with what the payload saw before the upgrade. The arguments and the
 * environment contain secrets, so this text belongs only in a file that is for root alone.
 */
import { parseVersion } from '../../../api/releases/version.ts'
import {
  isServiceSwitch,
  readServiceArguments,
  type ServiceFlag,
  strayWordRule,
} from '../../../base/service-arguments.ts'
import { shellQuote } from '../../../base/shell.ts'
import type { Service } from '../../find/find-service.ts'
import type { Journal } from '../../journal/journal.ts'
import { SUPERVISOR_PORTS, serviceCommand, serviceName } from '../rollback-commands.ts'
import { sh } from './sh.ts'

export type ServiceStart = Pick<Service, 'args' | 'environment'>

export const assignments = (values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .map(([name, value]) => `${name}=${shellQuote(value)}`)
    .join('\n')

/** @param backup the path of the snapshot or backup from before the upgrade */
export function recordedService(journal: Journal, backup: string | undefined): string {
  const { distribution, supervisor, binary, dataDir, configFile, supervisorPort } = journal
  const facts = assignments({
    service: serviceName(journal),
    init: supervisor === 'openrc' ? 'openrc' : 'systemd',
    binary,
    data: dataDir,
    config: configFile ?? `/etc/rancher/${distribution}/config.yaml`,
    port: String(supervisorPort ?? SUPERVISOR_PORTS[distribution]),
    snapshot: backup ?? `${journal.snapshots}/`,
  })
  return sh`
${facts}
stop_service() {
  ${serviceCommand(journal, 'stop')}
}
start_service() {
  ${serviceCommand(journal, 'start')}
}
`
}

/** The reset runs in the service's environment. What was not recorded is read when it runs. */
export function resetFunction(journal?: Journal, start?: ServiceStart): string {
  const current = 'reset_with_current_arguments'
  const inSubshell = (...lines: readonly string[]): string =>
    ['restore_datastore() (', ...['cd /', ...lines].map((line) => `  ${line}`), ')'].join('\n')
  if (journal === undefined || start === undefined) return inSubshell('load_environment', current)
  const exports = exportsOf(start.environment)
  if (start.args === undefined) return inSubshell(...exports, current)
  const override = `if [ "\${DROVER_SERVER_ARGS+set}" ]; then ${current}; exit; fi`
  return `has_arguments=yes\n${inSubshell(...exports, override, resetCommand(journal, start.args))}`
}

/** See `RESET_ETCD` for the flags. */
function resetCommand({ binary, dataDir, from }: Journal, args: readonly string[]): string {
  const rule = strayWordRule(parseVersion(from.version), 'server')
  const { flags, configFile } = readServiceArguments(args, rule)
  const kept = flags.filter(({ name }) => !['server', 'data-dir', 'config'].includes(name))
  const config = configFile === undefined ? [] : [`--config=${configFile}`]
  const own = [`--data-dir=${dataDir}`, '--server=', '--etcd-s3=false', '--cluster-reset']
  const words = [binary, 'server', ...kept.map(asOneWord), ...config, ...own]
  return `${words.map(shellQuote).join(' ')} --cluster-reset-restore-path="$snapshot"`
}

const asOneWord = ({ spelling, value }: ServiceFlag): string =>
  isServiceSwitch(spelling) && value === 'true' ? spelling : `${spelling}=${value}`

/** What systemd, OpenRC, a shell or K3s itself set for one run (systemd.exec(5), openrc-run(8)). */
const OF_ONE_RUN =
  /^(?:NOTIFY_SOCKET|INVOCATION_ID|JOURNAL_STREAM|(?:SYSTEMD|MEMORY_PRESSURE|WATCHDOG|LISTEN|RC|EINFO)_.*|SHLVL|PWD|OLDPWD)$/
/** The reset's flags replace these. */
const REPLACED = /^(?:K3S|RKE2)_(?:URL|DATA_DIR)$/
const UNPACKED_FOLDER = /\/data\/[0-9a-f]{64}\//

function exportsOf(environment: ServiceStart['environment']): readonly string[] {
  const { PATH: path = '', ...others } = environment
  const folders = path.split(':').filter((folder) => folder && !UNPACKED_FOLDER.test(folder))
  const kept = Object.entries(others).filter(
    ([name]) => /^[A-Za-z]\w*$/.test(name) && !OF_ONE_RUN.test(name) && !REPLACED.test(name),
  )
  return [
    `PATH=${[...folders.map(shellQuote), '$PATH'].join(':')}`,
    ...kept.map(([name, value]) => `export ${name}=${shellQuote(value)}`),
  ]
}

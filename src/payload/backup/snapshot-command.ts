/**
 * Runs `etcd-snapshot` of RKE2 or K3s. The command reads the configuration files, but knows nothing
 * of the service's arguments (K3s, pkg/cli/etcdsnapshot and pkg/etcd/snapshot_handler.go).
 */
import { quoteLogLine } from '../../base/log-excerpt.ts'
import { isGoTrue } from '../../base/text.ts'
import type { Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'

/** The command itself gives up after two minutes, or by default after seven with S3. */
const COMMAND_MS = 450_000
/** The command warns of each setting that is meant for the server. */
const SKIPPED_SETTING = /^.*Unknown flag .* found in config\.yaml.*\n?/gm
const MAX_ERROR = 300

export interface SnapshotRequest {
  readonly action: 'save' | 'delete'
  readonly names: readonly string[]
  readonly where: 'AsConfigured' | 'LocalOnly'
}

export interface SnapshotCommandResult {
  /** Undefined after exit code 0, which does not mean that a snapshot was saved. */
  readonly problem: string | undefined
  readonly output: string
}

export const uploadsToS3 = ({ configuration: { sources } }: Service): boolean =>
  isGoTrue(String(sources.config['etcd-s3'] ?? sources.config['s3']))

export async function runSnapshotCommand(
  host: Host,
  service: Service,
  request: SnapshotRequest,
): Promise<SnapshotCommandResult> {
  const runWith = async (...flags: readonly string[]): Promise<SnapshotCommandResult> => {
    const command = commandOf(service, request, flags)
    const { code, stdout, stderr } = await host.runOnMachine(command, COMMAND_MS)
    const output = `${stdout}\n${stderr}`.replaceAll(SKIPPED_SETTING, '').trim()
    const subject = `${service.binary} etcd-snapshot ${request.action}`
    return { problem: code === 0 ? undefined : `${subject} ${endOf(code, output)}`, output }
  }
  const { supervisorPort } = service.configuration
  if (supervisorPort === undefined) return await runWith()
  // The server listens on loopback with any `bind-address` (K3s, pkg/cluster/https.go).
  const result = await runWith('--etcd-server', `https://127.0.0.1:${supervisorPort}`)
  // Releases without this flag connect to etcd themselves.
  return result.output.includes('not defined: -etcd-server') ? await runWith() : result
}

function commandOf(
  service: Service,
  { action, names, where }: SnapshotRequest,
  more: readonly string[],
): readonly string[] {
  const { binary, distribution, configuration } = service
  const { dataDir, configFile, snapshots, sources } = configuration
  // The command rejects a flag that the configuration sets under its other name.
  const flag = (name: string, alias: string, value: string): string =>
    `--${alias in sources.config ? alias : name}=${value}`
  const flags = [...more, flag('etcd-snapshot-dir', 'dir', snapshots)]
  if (dataDir !== `/var/lib/rancher/${distribution}`) flags.push('--data-dir', dataDir)
  if (configFile !== undefined) flags.push('--config', configFile)
  if (where === 'LocalOnly') flags.push(flag('etcd-s3', 's3', 'false'))
  if (action === 'delete') return [binary, 'etcd-snapshot', 'delete', ...flags, ...names]
  // Some releases cannot restore a compressed snapshot (https://github.com/k3s-io/k3s/issues/14526).
  flags.push(flag('etcd-snapshot-compress', 'snapshot-compress', 'false'))
  return [binary, 'etcd-snapshot', 'save', '--name', ...names, ...flags]
}

function endOf(code: number | undefined, output: string): string {
  if (code === 124) return `did not finish within ${COMMAND_MS / 1000} s`
  const end = code === undefined ? 'could not be run' : `exited with code ${code}`
  return output === '' ? end : `${end}: ${lastMessageIn(output)}`
}

/** Without the time and level that logrus adds. */
export function lastMessageIn(log: string): string {
  const line = log.trim().split('\n').at(-1) ?? ''
  return quoteLogLine(line, MAX_ERROR)
}

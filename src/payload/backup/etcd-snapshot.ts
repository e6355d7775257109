/** Takes a snapshot of a server's etcd, and removes the payload's older ones. */
import { posix } from 'node:path'
import type { Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import type { Run } from '../options.ts'
import { Refusal } from '../refusal.ts'
import { expiredCopies, type SavedCopy } from './retention.ts'

const SNAPSHOT_MS = 300_000
/** A younger snapshot is reused, so that a retry of the Job does not take another one. */
const FRESH_MS = 3_600_000
/** K3s appends the node's name and the time (pkg/etcd/snapshot.go). */
const OWN_NAME = /^drover-([0-9a-f]{8})-(.+)-(\d+)(?:\.zip)?$/
/** May be a date in a name that an operator chose, rather than the hash of a Plan. */
const DIGITS = /^\d+$/

/**
 * Returns the snapshot's name.
 * @throws Refusal `SnapshotFailed`
 */
export async function takeEtcdSnapshot(host: Host, run: Run, service: Service): Promise<string> {
  const { machine, clock } = host
  const { options, say } = run
  const folder = service.configuration.snapshots
  const name = `drover-${options.planHash.slice(0, 8) || 'manual'}`
  const taken = () =>
    (machine.list(folder) ?? [])
      .filter((file) => file.startsWith(`${name}-`))
      .map((file) => ({ file, at: machine.stat(`${folder}/${file}`)?.modifiedAt ?? 0 }))
  const fresh = taken().find(({ at }) => clock.wall() - at < FRESH_MS)
  if (fresh !== undefined) {
    say(`reusing the recent etcd snapshot ${fresh.file}`)
    return fresh.file
  }
  const { problem, output } = await runSnapshotCommand(host, service, ['save', '--name', name], [])
  if (problem !== undefined) {
    throw new Refusal(
      'SnapshotFailed',
      `cannot take an etcd snapshot: ${problem}; to upgrade without one, set DROVER_PAYLOAD_SNAPSHOT=off in the envs of the Plan's spec.upgrade and spec.prepare`,
      output.split('\n').slice(-5).join('\n'),
    )
  }
  const file = taken().toSorted((a, b) => b.at - a.at)[0]?.file ?? savedName(output) ?? name
  say(`etcd snapshot ${file} saved`)
  await removeExpired(host, run, service, file)
  return file
}

/** Only the program's output names snapshots that are stored in S3 or elsewhere. */
function savedName(output: string): string | undefined {
  const name = /[Ss]napshot (\S+) saved/.exec(output)?.[1]
  return name === undefined ? undefined : posix.basename(name)
}

/** Unlike removing the file, the program's command also updates the cluster's list of snapshots. */
async function removeExpired(
  host: Host,
  { say }: Run,
  service: Service,
  saved: string,
): Promise<void> {
  const latest = parseOwnName(saved)
  if (latest === undefined) return
  // Several servers may share the folder.
  const own = (host.machine.list(service.configuration.snapshots) ?? [])
    .flatMap((name) => parseOwnName(name) ?? [])
    .filter(({ node }) => node === latest.node)
    .filter(({ upgrade }) => upgrade === latest.upgrade || !DIGITS.test(upgrade))
  const expired = expiredCopies(own, latest)
  if (expired.length === 0) return
  const { problem } = await runSnapshotCommand(host, service, ['delete'], expired)
  say(
    problem === undefined
      ? `removed older etcd snapshots: ${expired.join(', ')}`
      : `warning: cannot remove older etcd snapshots: ${problem}`,
  )
}

function parseOwnName(name: string): (SavedCopy & { readonly node: string }) | undefined {
  const [, upgrade, node = '', seconds] = OWN_NAME.exec(name) ?? []
  return upgrade === undefined ? undefined : { name, upgrade, node, unixSeconds: Number(seconds) }
}

async function runSnapshotCommand(
  host: Host,
  { binary, distribution, configuration }: Service,
  action: readonly string[],
  names: readonly string[],
): Promise<{ readonly problem: string | undefined; readonly output: string }> {
  const { dataDir, supervisorPort } = configuration
  const data = dataDir === `/var/lib/rancher/${distribution}` ? [] : ['--data-dir', dataDir]
  const runWith = async (...flags: readonly string[]) => {
    const command = [binary, 'etcd-snapshot', ...action, ...data, ...flags, ...names]
    const { code, stdout, stderr } = await host.runOnMachine(command, SNAPSHOT_MS)
    const end = code === undefined ? 'could not be run' : `exited with code ${code}`
    return {
      problem: code === 0 ? undefined : `${command.join(' ')} ${end}`,
      output: `${stdout}\n${stderr}`.trim(),
    }
  }
  if (supervisorPort === undefined) return await runWith()
  // The server listens on loopback with any `bind-address` (K3s, pkg/cluster/https.go).
  const result = await runWith('--etcd-server', `https://127.0.0.1:${supervisorPort}`)
  // Releases without this flag connect to etcd themselves.
  return result.output.includes('not defined: -etcd-server') ? await runWith() : result
}

/**
 * `drover payload prepare`: runs `upgrade`'s checks before the node is cordoned and snapshots a
 * server's etcd. Changes nothing else.
 */
import { posix } from 'node:path'
import { checkArchitecture, checkTarget } from './prechecks.ts'
import { checkCgroups } from './cgroup-v1.ts'
import { currentJournal } from './current-journal.ts'
import { onlyService, findServices, type Service } from './find-service.ts'
import type { Host } from './host.ts'
import type { Run, Success } from './options.ts'
import { checkPrograms } from './file-permissions.ts'
import { readAttempt } from './pod-info.ts'
import { pullImages } from './pull.ts'
import { readRelease } from './release.ts'
import { Refusal } from './refusal.ts'
import { runsInstalledBinary } from './running-binary.ts'
import { refuseIfAlreadyTried } from './target.ts'
import { checkPlanVersion, checkVersionChange, nameOf, versionOf } from './versions.ts'

const SNAPSHOT_MS = 300_000
/** A younger snapshot is reused, so that a retry of the Job does not take another one. */
const FRESH_MS = 3_600_000

/** @throws Refusal */
export async function prepare(host: Host, { options, say }: Run): Promise<Success> {
  const { machine } = host
  const release = await readRelease(host, options.folder)
  const service = onlyService(findServices(host), options.unit)
  say(
    `found ${service.distribution} ${service.role}, ${service.binary}${service.unit === undefined ? '' : `, ${service.unit.name}`}`,
  )
  checkPrograms(machine, service)
  if (service.distribution !== release.distribution) {
    throw new Refusal(
      'WrongDistribution',
      `the machine runs ${service.distribution}, but the upgrade image contains ${release.distribution}`,
    )
  }
  if (!options.force)
    refuseIfAlreadyTried(
      await currentJournal(machine),
      release,
      readAttempt(host.image, options.podInfo),
    )
  checkArchitecture(host, service, release)
  const program = nameOf(service.binary)
  const to = await versionOf(host, 'image', release.path, program)
  if (to === undefined)
    throw new Refusal(
      'BadPayload',
      `cannot read the version of ${release.path} in the upgrade image`,
    )
  checkPlanVersion(options.planVersion, to)
  const running = await versionOf(host, 'machine', `/proc/${service.main.pid}/exe`, program)
  const onDisk = await versionOf(host, 'machine', service.binary, program)
  const inPlace =
    machine.stat(service.binary) !== undefined &&
    (await machine.sha256(service.binary)) === release.sha256
  for (const from of inPlace ? [running] : [running, onDisk])
    if (from !== undefined) checkVersionChange(from, to, service.role, options)
  const current = running ?? onDisk
  if (current !== undefined) checkCgroups(machine, service, current, to, say)
  const from = current?.text
  const versions = { ...(from === undefined ? {} : { from }), to: to.text }
  if (inPlace && (await runsInstalledBinary(host, service)))
    return {
      result: 'Prepared',
      message: `${to.text} is already installed and running`,
      ...versions,
    }
  if (!inPlace) {
    if (from === undefined)
      throw new Refusal(
        'Failed',
        `cannot read the version of ${service.binary} or of the running process`,
      )
    await checkTarget(host, service, release, to, options)
  }
  await pullImages(host, service, release, say)
  const snapshot = options.snapshot
    ? await snapshotOf(host, service, options.planHash, say)
    : undefined
  return {
    result: 'Prepared',
    message: `ready for ${to.text}`,
    ...versions,
    ...(snapshot === undefined ? {} : { snapshot }),
  }
}

/**
 * Returns the snapshot's name; undefined on machines without their own etcd.
 * @throws Refusal `SnapshotFailed`
 */
async function snapshotOf(
  host: Host,
  service: Service,
  planHash: string,
  say: (text: string) => void,
): Promise<string | undefined> {
  const { machine, clock } = host
  const { dataDir, snapshots: folder } = service.configuration
  if (service.role !== 'server' || machine.stat(`${dataDir}/server/db/etcd`) === undefined)
    return undefined
  const name = `drover-${planHash.slice(0, 8) || 'manual'}`
  const taken = () =>
    (machine.list(folder) ?? [])
      .filter((file) => file.startsWith(`${name}-`))
      .map((file) => ({ file, at: machine.stat(`${folder}/${file}`)?.modifiedAt ?? 0 }))
  const fresh = taken().find(({ at }) => clock.wall() - at < FRESH_MS)
  if (fresh !== undefined) {
    say(`reusing the recent etcd snapshot ${fresh.file}`)
    return fresh.file
  }
  const command = [service.binary, 'etcd-snapshot', 'save', '--name', name]
  if (dataDir !== `/var/lib/rancher/${service.distribution}`) command.push('--data-dir', dataDir)
  const { code, stdout, stderr } = await host.runOnMachine(command, SNAPSHOT_MS)
  if (code !== 0) {
    const last = `${stdout}\n${stderr}`.trim().split('\n').slice(-5).join('\n')
    throw new Refusal(
      'SnapshotFailed',
      `cannot take an etcd snapshot: ${command.join(' ')} ${code === undefined ? 'could not be run' : `exited with code ${code}`}; set DROVER_PAYLOAD_SNAPSHOT=off to upgrade without one`,
      last,
    )
  }
  const file =
    taken().toSorted((a, b) => b.at - a.at)[0]?.file ?? savedName(`${stdout}\n${stderr}`) ?? name
  say(`etcd snapshot ${file} saved`)
  return file
}

/** Only the program's output names snapshots that are stored in S3 or elsewhere. */
function savedName(output: string): string | undefined {
  const name = /[Ss]napshot (\S+) saved/.exec(output)?.[1]
  return name === undefined ? undefined : posix.basename(name)
}

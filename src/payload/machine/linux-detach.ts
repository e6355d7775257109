/**
 * Starts a process that outlives the payload's container. A container runtime stops a container by
 * killing its control groups, so the process must run in different ones. It stays in the
 * container's mount namespace, because the machine has no Node.js.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import type { Host } from './host.ts'

const SYSTEMD_RUN_MS = 30_000
/**
 * As low as the kubelet's own, so that the memory pressure that kills the payload does not kill
 * this process too.
 */
const OOM_SCORE = -999

let startedUnits = 0

/** Asks the machine's systemd to run the command. Returns undefined if it does not. */
export async function startUnit(
  runOnMachine: Host['runOnMachine'],
  command: readonly string[],
): Promise<string | undefined> {
  // The pod shares the machine's process IDs. A payload that first finishes an earlier rollback
  // starts two units.
  const unit = `drover-standby-${process.pid}-${++startedUnits}.service`
  const { code } = await runOnMachine(
    [
      'systemd-run',
      `--unit=${unit}`,
      '--description=Drover: finishes an upgrade if its pod is killed',
      `--property=OOMScoreAdjust=${OOM_SCORE}`,
      '--',
      'nsenter',
      `--target=${process.pid}`,
      '--mount',
      '--root',
      '--wd',
      '--',
      // systemd expands variables in a command line.
      ...command.map((word) => word.replaceAll('$', () => '$$')),
    ],
    SYSTEMD_RUN_MS,
  )
  return code === 0 ? `unit ${unit}` : undefined
}

/**
 * Starts the command as a daemon and moves it to the control groups of the machine's first process.
 * @param locate returns where a file of the machine is in this container
 */
export async function startDetached(
  locate: (path: string) => string,
  [file = '', ...args]: readonly string[],
  log: string,
): Promise<string> {
  const groups = groupsOfInit(locate)
  const output = fs.openSync(locate(log), 'w', 0o600)
  const child = spawn(file, args, {
    detached: true,
    env: { PATH: process.env['PATH'] },
    stdio: ['ignore', output, output],
  })
  fs.closeSync(output)
  await once(child, 'spawn')
  child.unref()
  try {
    for (const group of groups)
      fs.writeFileSync(`${group}/cgroup.procs`, String(child.pid), { flag: 'r+' })
  } catch (error) {
    child.kill('SIGKILL')
    throw error
  }
  try {
    fs.writeFileSync(`/proc/${child.pid}/oom_score_adj`, String(OOM_SCORE))
  } catch {
    // This needs CAP_SYS_RESOURCE, which a machine that is itself a container may lack.
  }
  return `process ${child.pid} (log file: ${log})`
}

/** Returns the folder of PID 1's control group in each hierarchy that the machine has mounted. */
function groupsOfInit(locate: (path: string) => string): readonly string[] {
  const lines = (file: string): readonly string[] =>
    fs.readFileSync(locate(file), 'utf8').trim().split('\n')
  // Each line is `ID:CONTROLLERS:PATH`, without controllers for cgroup v2.
  const memberships = lines('/proc/1/cgroup').map((line) => /^\d+:([^:]*):(.*)$/.exec(line) ?? [])
  const mounts = lines('/proc/1/mounts').map((line) => line.split(' '))
  const groups = memberships.flatMap(([, controllers = '', path = '']) => {
    const [first = ''] = controllers.split(',')
    const [, folder] =
      mounts.find(([, , type, options = '']) =>
        first === '' ? type === 'cgroup2' : type === 'cgroup' && options.split(',').includes(first),
      ) ?? []
    if (folder === undefined) return []
    // In a machine that is itself a container, the mounted folder may be that group.
    return [
      fs.existsSync(`${locate(folder)}${path}`) && !path.includes('..')
        ? `${locate(folder)}${path}`
        : locate(folder),
    ]
  })
  if (groups.length === 0) throw new Error('no cgroup filesystem is mounted on the machine')
  return groups
}

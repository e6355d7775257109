/** A cluster of one server with systemd, which runs the only etcd and the only API server. */
import { type ChildProcess, spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import type { ControlPlane } from '../kubernetes/control-plane.ts'
import { FOLDER_VARIABLE, layout } from './layout.ts'
import type { Machine } from './machine.ts'
import { realServers } from './real-servers.ts'
import { startWorld, type World } from './world.ts'

/** The name of the Plan that selects the server. */
export const PLAN = 'server'

const SETTINGS = {
  DROVER_VERIFY_MIN_READY: '2s',
  DROVER_STATUS_DELAY: '1s',
  // A restored snapshot has the Lease of a leader that no longer runs.
  DROVER_LEASE_DURATION: '10s',
  DROVER_LEASE_RENEW_DEADLINE: '8s',
  DROVER_LEASE_RETRY: '1s',
}

export interface SingleServer {
  /** Its recorded states of nodes and pods end with the first outage of the API server. */
  readonly world: World
  readonly machine: Machine
  /**
   * Runs an operator's commands on the machine that kill its pods and restore a snapshot. In a real
   * cluster, Drover, the controller manager and the scheduler are among those pods. Here they run
   * outside, so they are restarted too: their caches are newer than the snapshot.
   */
  restore(commands: string): Promise<void>
}

/** Runs a scenario in a new cluster. If it fails, prints the end of the machine's journal. */
export async function onSingleServer(
  scenario: (server: SingleServer) => Promise<void>,
): Promise<void> {
  const servers = realServers(layout(process.env[FOLDER_VARIABLE] ?? ''), {
    count: 1,
    images: ['payload', 'upstream'],
    systemd: true,
  })
  const restarted: ChildProcess[] = []
  let started: World | undefined
  try {
    const world = await startWorld(SETTINGS, {
      audit: 'None',
      nodeGraceSeconds: 50,
      elsewhere: (plane, flags) => servers.start(plane, flags),
    })
    started = world
    const { cluster } = world
    const machine = servers.machines[0] as Machine
    await world.join(PLAN, [machine])
    const restore = async (commands: string): Promise<void> => {
      await world.controller?.kill()
      const killed = killControllers(cluster.plane)
      await machine.on('/bin/sh', '-ec', commands)
      await cluster.until(
        'the API server is ready',
        async () =>
          (await cluster.kubectl('get', '--raw=/readyz', '--request-timeout=2s')) === 'ok',
      )
      for (const args of killed)
        restarted.push(spawn(cluster.plane.binary, args, { stdio: 'ignore' }))
      await cluster.controller({ env: SETTINGS })
    }
    await scenario({ world, machine, restore })
  } catch (error) {
    for (const machine of servers.machines)
      process.stdout.write(`the journal of ${machine.name}:\n${journalOf(machine)}\n`)
    throw error
  } finally {
    for (const child of restarted) child.kill('SIGKILL')
    await started?.stop()
    await servers.stop()
  }
}

/** Leaves out systemd's lines about the mounts and the processes of pods. */
const journalOf = (machine: Machine): string =>
  machine
    .log()
    .replaceAll(/^.*(?:\.mount: |left-over process|remains running|unclean termination).*\n/gm, '')
    .slice(-6000)

/**
 * Kills the controller manager and the scheduler that this process started. Returns their
 * arguments.
 */
function killControllers({ binary }: ControlPlane): readonly string[][] {
  return readdirSync('/proc').flatMap((pid) => {
    const [program, ...args] = read(`/proc/${pid}/cmdline`).split('\0').slice(0, -1)
    if (program !== binary || !read(`/proc/${pid}/status`).includes(`\nPPid:\t${process.pid}\n`))
      return []
    process.kill(Number(pid), 'SIGKILL')
    return [args]
  })
}

/** Returns an empty text for a process that has ended. */
function read(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}

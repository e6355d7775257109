import type { Node } from '../../kube/objects/types.ts'
import { createComponentClient } from '../client.ts'
import { type Meta, NODES, type ServedKind } from '../kinds.ts'
import { between } from '../machines/container-process.ts'
import type { ImageProgram, Machine } from '../machines/model.ts'
import { pause } from '../timers.ts'
import type { ProgramIo } from './program.ts'
import { scriptProgram } from './script.ts'

/** How long finding, copying and comparing files takes, in milliseconds. */
const WORK_MS = [500, 2500] as const
const POLL_MS = 5000
const ENTRYPOINT = '/bin/upgrade.sh'
const PLANS: ServedKind = {
  apiVersion: 'upgrade.cattle.io/v1',
  kind: 'Plan',
  plural: 'plans',
  namespaced: true,
}

/** RFC 3339 times by version. A version without one passes the comparison of dates. */
type BuildDates = Readonly<Record<string, string>>

/**
 * Behaves like the scripts of `rancher/rke2-upgrade` and `rancher/k3s-upgrade`: `upgrade` replaces
 * the binary and finally kills the service, `prepare PLAN` waits without a limit. K3s' script
 * refuses an older version, and one from an earlier month; RKE2's does not check. Any other
 * `command` runs as a script.
 */
export function upgradeProgram(distro: 'rke2' | 'k3s', buildDates: BuildDates = {}): ImageProgram {
  return async (pod, machine, io) => {
    const [command] = io.container.command ?? []
    if (command !== undefined && command !== ENTRYPOINT) return scriptProgram(pod, machine, io)
    // The entry point is the script; args are the name of its function and that function's
    // arguments.
    const [verb = 'upgrade', ...rest] = io.args.slice(command === undefined ? 0 : 1)
    if (verb === 'prepare') return prepare(pod.metadata.namespace ?? 'default', distro, rest[0], io)
    if (verb !== 'upgrade') {
      io.log(`${verb}: not found`)
      return 127
    }
    return upgrade(distro, buildDates, machine, io)
  }
}

async function upgrade(
  distro: 'rke2' | 'k3s',
  buildDates: BuildDates,
  machine: Machine,
  io: ProgramIo,
): Promise<number> {
  const { trouble } = machine
  const target = versionOfTag(io.version)
  if (!(await work(io))) return 143
  if (trouble.hangs) {
    io.log('waiting')
    while (await pause(io.clock, 60_000, io.killed));
    return 143
  }
  if (trouble.programFailures > 0) {
    trouble.programFailures--
    io.log('fatal: could not download runtime')
    return 1
  }
  if (machine.spec.distro !== distro) {
    io.log(`no ${distro} process found`)
    return 1
  }
  if (machine.onDisk === target) {
    io.log('binary already replaced')
    return 0
  }
  const refusal = distro === 'k3s' ? k3sRefusal(machine.onDisk, target, buildDates) : undefined
  if (refusal !== undefined) {
    // The script runs with `sh -x`, so the error is not its last line.
    for (const line of [`+ echo '${refusal}'`, refusal, '+ exit 1']) io.log(line)
    return 1
  }
  if (trouble.diskFull) {
    io.log(`cp: error writing '/host/usr/local/bin/${distro}': No space left on device`)
    return 1
  }
  machine.replaceBinary(target)
  io.log(`${distro} binary has been replaced successfully`)
  if (trouble.dieAfterReplace > 0) {
    trouble.dieAfterReplace--
    return 1
  }
  if (!(await work(io))) return 143
  io.log(`killing ${distro}`)
  machine.restartService()
  return 0
}

/** The two checks of `replace_binary` (k3s-upgrade, scripts/upgrade.sh). */
function k3sRefusal(current: string, target: string, buildDates: BuildDates): string | undefined {
  if (isOlderByScript(target, current))
    return `Error: Current k3s version ${current} is higher than k3s version ${target}`
  const [from, to] = [buildDates[current], buildDates[target]]
  const monthOf = (date: string): string => date.slice(0, 'YYYY-MM'.length)
  if (from === undefined || to === undefined || monthOf(to) >= monthOf(from)) return undefined
  return `Error: Current build date ${from} is more recent than ${to}`
}

async function work(io: ProgramIo): Promise<boolean> {
  return pause(io.clock, between(io.random, WORK_MS), io.killed)
}

/**
 * Waits until the Plan has no node in progress, then until all control plane nodes run the version.
 * Only the Job's deadline ends it.
 */
async function prepare(
  namespace: string,
  distro: 'rke2' | 'k3s',
  planName: string | undefined,
  io: ProgramIo,
): Promise<number> {
  if (planName === undefined) {
    io.log('prepare: a plan name is required')
    return 1
  }
  const client = createComponentClient(io.api, io.clock, io.random, io.killed)
  const wanted = comparable(io.env['SYSTEM_UPGRADE_PLAN_LATEST_VERSION'] ?? io.version, distro)
  const query = { labelSelector: 'node-role.kubernetes.io/control-plane=true' }
  const waitFor = async (what: string, isMet: () => Promise<boolean>): Promise<boolean> => {
    for (;;) {
      // The scripts also continue when kubectl fails.
      const done = await isMet().catch(() => false)
      if (done) return true
      io.log(`waiting for ${what}`)
      if (!(await pause(io.clock, POLL_MS, io.killed))) return false
    }
  }
  const idle = await waitFor(`plan ${planName}`, async () => {
    const plan = await client.get<
      Meta & { readonly status?: { readonly applying?: readonly string[] } }
    >(PLANS, namespace, planName)
    return plan !== undefined && (plan.status?.applying ?? []).length === 0
  })
  if (!idle) return 143
  const current = await waitFor('the control plane', async () => {
    const { items } = await client.list<Node>(NODES, undefined, query)
    return (
      items.length > 0 &&
      items.every(
        (node) => comparable(node.status?.nodeInfo?.kubeletVersion ?? '', distro) === wanted,
      )
    )
  })
  return current ? 0 : 143
}

/**
 * `v1.33.4-rke2r1-arm64` → `v1.33.4+rke2r1`: tags cannot contain a plus, and the binary does not
 * report its platform.
 */
export function versionOfTag(tag: string): string {
  return tag.replace(/(?:-linux)?-(?:amd64|arm64|arm)$/, '').replace(/-(?=rke2|k3s)/, '+')
}

/**
 * Kubelets of RKE2's release candidates report the final version, so the script drops the
 * pre-release part of the target.
 */
function comparable(version: string, distro: 'rke2' | 'k3s'): string {
  const flat = version.replaceAll('+', '-')
  return distro === 'k3s' ? flat : flat.replace(/^(v\d+\.\d+\.\d+)-(?:alpha|beta|rc)[^-]*/, '$1')
}

/** Compares major, minor and patch only, as the script does. */
function isOlderByScript(a: string, b: string): boolean {
  const parts = (version: string): readonly number[] =>
    (/^v?(\d+)\.(\d+)\.(\d+)/.exec(version) ?? []).slice(1).map(Number)
  const [left, right] = [parts(a), parts(b)]
  for (const [i, part] of left.entries()) if (part !== right[i]) return part < (right[i] ?? 0)
  return false
}

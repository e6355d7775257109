/** The real payload, on the machine in memory. */
import { includesEtcd36 } from '../../../../src/api/releases/etcd-version.ts'
import { parseVersion } from '../../../../src/api/releases/version.ts'
import { payloadOptions } from '../../../../src/commands/payload/run.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { boot } from '../../../support/payload/boot.ts'
import { carry, rke2Machine, run, runAndKill } from '../../../support/payload/kit.ts'
import { type Machine, type Program, program, sha256 } from '../../../support/payload/machine.ts'
import { serveOwnNode } from '../../../support/payload/own-node.ts'
import { k3sMachine } from '../k3s-machine.ts'
import type { Call, ReleaseFault, Setup, Subject } from './subject.ts'

const SETTLE_MS = 120_000

const distributionOf = (version: string) => (version.includes('+k3s') ? 'k3s' : 'rke2')
const hasEtcd36 = (version: string): boolean => includesEtcd36(parseVersion(version)!)

function behaviourOf(version: string, fault: ReleaseFault | undefined): Partial<Program> {
  switch (fault) {
    case undefined:
      return {}
    case 'apiServer':
      return { behaviour: 'bad flag' }
    case 'kube-scheduler':
      return { behaviour: 'bad flag', breaks: fault }
    case 'diesAfterServing':
      return { behaviour: distributionOf(version) === 'k3s' ? 'touch' : 'short-lived' }
    default:
      return { behaviour: fault }
  }
}

function releaseOf(version: string, fault?: ReleaseFault): Program {
  const release = { version, ...behaviourOf(version, fault) }
  if (distributionOf(version) === 'k3s') return { ...release, carries: sha256(version) }
  return hasEtcd36(version) ? { ...release, etcd: 'v3.6.7-k3s1' } : release
}

function machineOf({ role, version }: Setup): Machine {
  if (distributionOf(version) === 'k3s') {
    const datastore = role === 'SQLite server' ? 'sqlite' : 'etcd'
    return k3sMachine({ about: releaseOf(version), datastore })
  }
  if (role === 'agent') return rke2Machine('agent', version)
  return rke2Machine('server', version, ['etcd', 'kube-apiserver', 'kube-scheduler'])
}

/** etcd raises the version in its database once all members have run the new one. */
function keepClusterVersion(machine: Machine, { role }: Setup, file: string): void {
  if (role === 'agent' || role === 'SQLite server') return
  const database = machine.file(file, 'clusterVersion3.5.0')
  const { onStart } = machine.state
  machine.state.onStart = (pid, about) => {
    onStart?.(pid, about)
    if (role === 'sole server' && about.behaviour !== 'hang' && hasEtcd36(about.version))
      database.data = 'clusterVersion3.6.0'
  }
}

export async function realSubject(setup: Setup): Promise<Subject> {
  const machine = machineOf(setup)
  const distribution = distributionOf(setup.version)
  const binary = `/usr/local/bin/${distribution}`
  const db = `/var/lib/rancher/${distribution}/server/db`
  keepClusterVersion(machine, setup, `${db}/etcd/member/snap/db`)
  const onDisk = () => /"version":"(.+?)"/.exec(machine.inodeAt(binary)?.data ?? '')?.[1]

  /** Returns the payload's options. */
  function createPod({ to, fault, attempt, flags, env }: Call) {
    machine.advance(SETTLE_MS)
    carry(machine, releaseOf(to, fault), distributionOf(to))
    machine.carried('/run/system-upgrade/pod/annotations', `drover.io/attempt="${attempt}"\n`)
    const variables = { SYSTEM_UPGRADE_PLAN_LATEST_HASH: sha256(to), ...env }
    return payloadOptions(lineOf('payload', [...flags]), variables).options
  }

  return {
    run: (call) => run(machine, call.command, createPod(call)),
    async runUntilPowerLoss(call) {
      await runAndKill(machine, () => onDisk() === call.to, createPod(call))
      boot(machine)
    },
    loseNetworkWith(release) {
      serveOwnNode(machine, (version) => (version === release ? 'False' : 'True'), distribution)
    },
    async installManually(version) {
      machine.stop()
      machine.file(binary, program(releaseOf(version)))
      machine.start()
    },
    breakMachine() {
      machine.state.importMs = Number.POSITIVE_INFINITY
    },
    onDisk,
    backups: () => [
      ...machine.names(`${db}/snapshots`),
      ...machine.names(`${db}/drover-backups`).filter((name) => /^drover-v.*\.db$/.test(name)),
    ],
    stop: async () => {},
  }
}

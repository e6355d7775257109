/** What happens between two commands: time passes, and nodes fail, join, lag and are repaired. */
import { noTrouble } from '../../../src/sandbox/machines/machine.ts'
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import { isMachineDown, type OperatedCluster, SUPERVISED_VERIFY_TIMEOUT } from './cluster.ts'
import { isServerMachine } from './ledger.ts'
import { noteEffect } from './meetings.ts'
import { awaitMoment } from './moments.ts'
import { killController, restoreEtcd } from './outages.ts'
import { POLICY_PATH } from './plans.ts'
import { isUnfinished } from './requests.ts'
import { reapplyPlans, removeAnnotations } from './tool.ts'
import { addPatches } from './versions.ts'

const MAX_AGENTS = 3

export async function passTime(cluster: OperatedCluster): Promise<void> {
  const { dice, odds } = cluster
  if (dice.chance(odds.repair)) await repairMachines(cluster)
  if (dice.chance(0.3)) saveScheduledSnapshot(cluster)
  if (dice.chance(odds.machineFault)) breakMachine(cluster)
  if (dice.chance(odds.join)) await joinAgent(cluster)
  if (dice.chance(0.06)) await turnSupervisionOn(cluster)
  if (dice.chance(odds.reapply)) await reapplyPlans(cluster)
  await letRolloutRun(cluster)
  const disturbances = [
    ...dice.some([removeAnnotations], odds.removeAnnotations),
    ...dice.some([killController], odds.kill),
    ...dice.some([restoreEtcd], odds.restore),
  ]
  for (const disturb of disturbances) await disturb(cluster)
  if (disturbances.length > 0 && dice.chance(0.5)) await letRolloutRun(cluster)
  await regainQuorum(cluster)
}

async function letRolloutRun(cluster: OperatedCluster): Promise<void> {
  const { dice, odds } = cluster
  if (isUnfinished(cluster) && dice.chance(odds.patience)) await awaitMoment(cluster)
  else await cluster.wait(dice.int(2, dice.pick([10, 30, 60])))
  noteEffect(cluster)
}

/** The sandbox's API serves without a quorum, but a real operator could run no command. */
export async function regainQuorum(cluster: OperatedCluster): Promise<void> {
  const { etcd } = cluster.sandbox
  const isServing = (): boolean =>
    etcd.hasQuorum &&
    cluster.machines().some((machine) => isServerMachine(machine) && machine.controlPlaneUp)
  if (!(await cluster.wait(300, isServing))) await repairMachines(cluster)
}

export function saveScheduledSnapshot({ dice, ledger, machines }: OperatedCluster): void {
  const server = dice.pick(machines().filter(isServerMachine))
  if (!isMachineDown(server))
    ledger.saveSnapshot(server, `scheduled-${ledger.snapshots.length + 1}`)
}

function breakMachine({ dice, machines, note }: OperatedCluster): void {
  const machine = dice.pick(machines())
  const { name, trouble } = machine
  const fault = dice.pick(['JobsFail', 'JobDies', 'JobDies', 'JobDies', 'Slow', 'Off'])
  if (fault === 'JobsFail') {
    note(`${name}: Jobs fail from now on`)
    failJobs(machine)
  } else if (fault === 'JobDies') {
    note(`${name}: Jobs will fail once its binary is replaced`)
    failAfterNextBinary(machine)
  } else if (fault === 'Off' && !isServerMachine(machine)) {
    note(`${name} loses power`)
    machine.powerOff()
  } else {
    note(`${name} starts slowly from now on`)
    trouble.kubeletStartMs = 45_000
  }
}

function failJobs({ trouble }: Machine): void {
  trouble.programFailures = Number.POSITIVE_INFINITY
  trouble.payload = { refusal: 'NoSpace' }
}

/** The stock script then leaves the new binary on disk, and the old one running. */
function failAfterNextBinary(machine: Machine): void {
  const { trouble } = machine
  const replaceBinary = machine.replaceBinary.bind(machine)
  trouble.dieAfterReplace = 1
  machine.replaceBinary = (version) => {
    machine.replaceBinary = replaceBinary
    replaceBinary(version)
    const isRepaired = trouble.dieAfterReplace === 0
    if (!isRepaired) failJobs(machine)
  }
}

export const hasFailingJobs = ({ trouble }: Machine): boolean => trouble.programFailures > 0

async function repairMachines(cluster: OperatedCluster): Promise<void> {
  cluster.harms.repair()
  for (const machine of cluster.machines()) {
    if (hasFailingJobs(machine)) cluster.note(`${machine.name}: Jobs work again`)
    Object.assign(machine.trouble, noTrouble)
    if (machine.power === 'off') {
      cluster.note(`${machine.name} is switched on`)
      machine.powerOn()
    } else if (isLeftDown(cluster, machine)) putOldBinaryBack(cluster, machine)
    else continue
    await cluster.wait(90, () => !isMachineDown(machine))
    await cluster.wait(15)
  }
}

function isLeftDown({ sandbox, ledger }: OperatedCluster, machine: Machine): boolean {
  const fault = sandbox.releases.get(machine.onDisk)
  const isFatal = fault === 'crash' || (fault === 'apiServer' && isServerMachine(machine))
  return isFatal && isMachineDown(machine) && !ledger.busy.has(machine)
}

function putOldBinaryBack({ sandbox, note }: OperatedCluster, machine: Machine): void {
  const lastStart = machine.timeline.findLast(
    ({ what, detail }) => what === 'serviceUp' && sandbox.releases.get(detail) !== 'apiServer',
  )
  const version = lastStart?.detail ?? machine.spec.version
  note(`${machine.name}: ${machine.onDisk} -> ${version} (by hand)`)
  machine.replaceBinary(version)
  machine.restartService()
}

/** It has a server's release, or an older one from an outdated machine image. */
async function joinAgent(cluster: OperatedCluster): Promise<void> {
  const { dice, sandbox, machines } = cluster
  const servers = machines().filter(isServerMachine)
  const number = machines().length - servers.length + 1
  const version = addPatches(dice.pick(servers).running, -dice.int(0, 2))
  if (number > MAX_AGENTS || sandbox.releases.has(version)) return
  noteEffect(cluster, 'joining node')
  const agent = sandbox.machine({ name: `agent-${number}`, role: 'agent', version })
  cluster.note(`${agent.name} joins with ${version}`)
  await cluster.wait(60, () => agent.ready)
}

async function turnSupervisionOn(cluster: OperatedCluster): Promise<void> {
  if (cluster.isSupervised) return
  cluster.note('a RolloutPolicy turns supervision on')
  await cluster.patch(POLICY_PATH, {
    spec: { supervise: 'Auto', verify: { timeout: SUPERVISED_VERIFY_TIMEOUT } },
  })
}

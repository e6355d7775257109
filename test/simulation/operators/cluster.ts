/** The small cluster of one seed, with the real controller in it. */
import { seededRandom } from '../../../src/base/random.ts'
import { snapshotDefinition } from '../../../src/sandbox/etcd-snapshots.ts'
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import {
  type CommandResult,
  loadProgram,
  type Program,
} from '../../compatibility/behavior/program.ts'
import { createWorld, type World } from '../../support/controller/harness.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { root } from '../../support/root.ts'
import { HOUR } from '../../support/time.ts'
import { type Dice, dice as diceFrom } from '../dice.ts'
import { type Leader, startLeader } from './leader.ts'
import { drawApplications, type Harms, startHarms } from './damage.ts'
import { isServerMachine, type MachineLedger, startLedger } from './ledger.ts'
import { oddsOfSeed, type SeedOdds } from './odds.ts'
import { type Order, recordOrders } from './orders.ts'
import { type Notification, outsideWith, WEBHOOK } from './outside.ts'
import type { Feature } from './pairs.ts'
import { SHORT_WINDOWS, timeOfDay } from './time.ts'
import { addPatches } from './versions.ts'

export const OPERATOR = 'operator'
/** May not list Jobs, so `status` omits the estimated end, which is most of its cost. */
export const MONITOR = 'monitor'

/** Idle time is most of a seed's cost, so waits are shorter than by default. */
const SETTINGS = {
  DROVER_SUPERVISE_IMAGE: 'drover:1',
  SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '61s',
}

/** Like the default, it outlasts the payload's wait for a start and its rollback. */
export const SUPERVISED_VERIFY_TIMEOUT = '5m'

const SIZES = [
  { servers: 1, agents: 1 },
  { servers: 1, agents: 1 },
  { servers: 1, agents: 2 },
  { servers: 3, agents: 1 },
]

/** What a seed draws once. */
interface Setup {
  readonly isSupervised: boolean
  /** It has applications, and `workloads: Protect`. */
  readonly isProtected: boolean
  readonly followsChannel: boolean
  readonly hasWindows: boolean
  readonly hasSteppingPolicy: boolean
}

export interface OperatedCluster extends World, Setup, Leader {
  readonly dice: Dice
  readonly odds: SeedOdds
  readonly ledger: MachineLedger
  readonly harms: Harms
  readonly orders: Order[]
  readonly notifications: readonly Notification[]
  /** The features that have taken effect on each request. */
  readonly effects: Map<string, readonly Feature[]>
  /** In the order of publication. The channel offers the last one. */
  readonly published: string[]
  readonly machines: () => Machine[]
  /** Adds a line to the transcript. */
  readonly note: (text: string) => void
  readonly wait: (seconds: number, until?: () => boolean) => Promise<boolean>
  readonly drover: (line: string, user?: string) => Promise<CommandResult>
}

let loaded: Promise<Program> | undefined

export async function createOperatedCluster(
  seed: number,
  print: (line: string) => void,
): Promise<OperatedCluster> {
  loaded ??= loadProgram(root)
  const program = await loaded
  const dice = diceFrom(seededRandom(seed ^ 0x09e7a709))
  const odds = oddsOfSeed(seed)
  const setup: Setup = {
    isSupervised: seed % 2 === 0,
    isProtected: dice.chance(odds.applications),
    followsChannel: dice.chance(odds.channel),
    hasWindows: dice.chance(odds.window),
    hasSteppingPolicy: dice.chance(odds.steppingPolicy),
  }
  // The stock script of K3s refuses every rollback.
  const version = setup.isSupervised && dice.chance(0.3) ? 'v1.30.4+k3s1' : 'v1.30.4+rke2r1'
  const laggard = dice.chance(odds.laggard) ? 'agent-1' : undefined
  const published = [version]
  const notifications: Notification[] = []
  const workloads = setup.isProtected ? drawApplications(dice) : []
  const world = await createWorld({
    seed,
    outside: outsideWith(published, notifications),
    sandbox: {
      freeze: false,
      allow: (user, { resource }) => user !== MONITOR || resource !== 'jobs',
    },
    cluster: {
      ...dice.pick(SIZES),
      workloads,
      machine: (spec) => ({
        ...spec,
        version: spec.name === laggard ? addPatches(version, -2) : version,
        lateReplaceMs: 5000,
      }),
    },
  })
  const { sandbox } = world
  const note = (text: string): void => print(`${timeOfDay(sandbox.clock.wall())} ${text}`)
  const ledger = startLedger(sandbox, note)
  await world.apply(snapshotDefinition)
  const cluster: OperatedCluster = {
    ...world,
    ...setup,
    ...startLeader(sandbox, program, settingsOf(setup)),
    dice,
    odds,
    ledger,
    harms: startHarms(sandbox, ledger, note),
    orders: recordOrders(sandbox),
    notifications,
    effects: new Map(),
    published,
    machines: () => [...sandbox.machines.values()],
    note,
    wait: (seconds, until = () => false) => sandbox.run(until, seconds * 1000),
    drover: (line, user = OPERATOR) =>
      sandbox.finish(program.runCommand(sandbox.process('drover-cli', user), line, ''), HOUR),
  }
  note(`seed ${seed}, ${JSON.stringify(setup)}: ${describeMachines(cluster)}`)
  for (const { namespace, name, template } of workloads)
    note(`application ${namespace}/${name} ${JSON.stringify(template)}`)
  await nameEtcdMembers(cluster)
  // The controller installs the CRDs.
  await cluster.wait(5)
  await world.apply(policyOf(setup))
  return cluster
}

const settingsOf = ({ isSupervised, isProtected }: Setup): Record<string, string> => ({
  ...SETTINGS,
  DROVER_SUPERVISE: isSupervised ? 'Auto' : 'Off',
  DROVER_VERIFY_TIMEOUT: isSupervised ? SUPERVISED_VERIFY_TIMEOUT : '90s',
  DROVER_WORKLOADS: isProtected ? 'Protect' : 'Report',
})

const policyOf = ({ hasWindows, hasSteppingPolicy }: Setup): object =>
  rolloutPolicy({
    notify: [{ url: WEBHOOK }],
    versionPath: { stepThroughMinors: hasSteppingPolicy },
    ...(hasWindows && SHORT_WINDOWS),
  })

/** A member gets a random name when it joins, and when etcd is reset. */
export async function nameEtcdMembers(cluster: OperatedCluster): Promise<void> {
  const { dice, machines } = cluster
  for (const { name, spec } of machines().filter(isServerMachine)) {
    const member = `${name}-${dice.int(0x1000_0000, 0xffff_ffff).toString(16)}`
    await cluster.patch(`/api/v1/nodes/${name}`, {
      metadata: { annotations: { [`etcd.${spec.distro}.cattle.io/node-name`]: member } },
    })
  }
}

export const isMachineDown = ({ service, controlPlaneUp }: Machine): boolean =>
  service === 'down' || !controlPlaneUp

export const isMachineUnwell = (machine: Machine): boolean =>
  isMachineDown(machine) || machine.trouble.notReady || machine.unfinishedPods.length > 0

export function describeMachine(machine: Machine): string {
  const { name, onDisk, running, unfinishedPods } = machine
  const words = [name, 'has', onDisk]
  if (running !== onDisk) words.push(`(last started ${running})`)
  if (isMachineDown(machine)) words.push('and is down')
  else if (unfinishedPods.length > 0) words.push('without', ...unfinishedPods)
  return words.join(' ')
}

export const describeMachines = (cluster: OperatedCluster): string =>
  cluster.machines().map(describeMachine).join(', ')

/** The small cluster of one seed, with the real controller in it. */
import type { Outside } from '../../../src/base/process.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { snapshotDefinition } from '../../../src/sandbox/etcd-snapshots.ts'
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import { createWorld, type World } from '../../support/controller/harness.ts'
import { type Dice, dice as diceFrom } from '../dice.ts'
import { type MachineLedger, startLedger } from './ledger.ts'
import { oddsOfSeed, type SeedOdds } from './odds.ts'
import { addPatches } from './versions.ts'

export const OPERATED_PLANS = ['server-plan', 'agent-plan']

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

export interface OperatedCluster extends World {
  readonly dice: Dice
  readonly odds: SeedOdds
  readonly ledger: MachineLedger
  readonly isSupervised: boolean
  readonly followsChannel: boolean
  /** In the order of publication. The channel offers the last one. */
  readonly published: string[]
  readonly machines: () => Machine[]
  /** Adds a line to the transcript. */
  readonly note: (text: string) => void
  readonly wait: (seconds: number, until?: () => boolean) => Promise<boolean>
}

export async function createOperatedCluster(
  seed: number,
  print: (line: string) => void,
): Promise<OperatedCluster> {
  const dice = diceFrom(seededRandom(seed ^ 0x09e7a709))
  const odds = oddsOfSeed(seed)
  const isSupervised = seed % 2 === 0
  // The stock script of K3s refuses every rollback.
  const version = isSupervised && dice.chance(0.3) ? 'v1.30.4+k3s1' : 'v1.30.4+rke2r1'
  const followsChannel = dice.chance(0.25)
  const laggard = dice.chance(odds.laggard) ? 'agent-1' : undefined
  const published = [version]
  const world = await createWorld({
    seed,
    outside: channelOf(published),
    cluster: {
      ...dice.pick(SIZES),
      machine: (spec) => ({
        ...spec,
        version: spec.name === laggard ? addPatches(version, -2) : version,
        lateReplaceMs: 5000,
      }),
    },
  })
  const { sandbox } = world
  const note = (text: string): void =>
    print(`${new Date(sandbox.clock.wall()).toISOString().slice(11, 19)} ${text}`)
  const cluster: OperatedCluster = {
    ...world,
    dice,
    odds,
    ledger: startLedger(sandbox, note),
    isSupervised,
    followsChannel,
    published,
    machines: () => [...sandbox.machines.values()],
    note,
    wait: (seconds, until = () => false) => sandbox.run(until, seconds * 1000),
  }
  note(
    `seed ${seed}, ${isSupervised ? 'supervised' : 'stock script'}: ${describeMachines(cluster)}`,
  )
  await world.apply(snapshotDefinition)
  world.controller('drover-1', {
    ...SETTINGS,
    DROVER_SUPERVISE: isSupervised ? 'Auto' : 'Off',
    DROVER_VERIFY_TIMEOUT: isSupervised ? SUPERVISED_VERIFY_TIMEOUT : '90s',
  })
  await cluster.wait(5)
  return cluster
}

const channelOf = (published: readonly string[]): Outside => ({
  get: async () => ({
    status: 302,
    statusLine: '302 Found',
    headers: { location: `https://releases.example/releases/tag/${published.at(-1)}` },
    body: '',
  }),
  post: () => Promise.reject(new Error('unexpected POST')),
})

export const isMachineDown = ({ service, controlPlaneUp }: Machine): boolean =>
  service === 'down' || !controlPlaneUp

export const isMachineUnwell = (machine: Machine): boolean =>
  isMachineDown(machine) || machine.unfinishedPods.length > 0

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

/** The Plans that have this annotation. */
export const plansMarked = ({ sandbox }: OperatedCluster, mark: 'paused' | 'abort'): string[] =>
  OPERATED_PLANS.filter((name) => {
    const plan = sandbox.server.peek('plans.upgrade.cattle.io', name, 'system-upgrade')
    return plan?.metadata.annotations?.[`drover.io/${mark}`] !== undefined
  })

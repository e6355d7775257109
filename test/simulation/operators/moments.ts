/** Most of a rollout is uneventful, so things happen at the moments when its state changes hands. */
import type { OperatedCluster } from './cluster.ts'
import { isUnrepaired } from './damage.ts'
import { isUnfinished } from './requests.ts'

/** Longer than a closed window, or the observation between two steps. */
const QUIET_SECONDS = 130
/** Longer than any deadline after which damage stalls a Plan. */
const STALL_SECONDS = 750

export async function awaitMoment(cluster: OperatedCluster): Promise<void> {
  const { dice, harms, sandbox } = cluster
  const stallsAt = (harms.damage.find(isUnrepaired)?.from ?? 0) + STALL_SECONDS * 1000
  const secondsToStall = (stallsAt - sandbox.clock.wall()) / 1000
  if (secondsToStall > 0 && dice.chance(0.5)) await cluster.wait(secondsToStall)
  else await dice.pick([awaitNextNode, awaitLastNode, awaitLastNode, awaitGap])(cluster)
}

function awaitNextNode({ ledger, wait }: OperatedCluster): Promise<boolean> {
  const before = ledger.starts.length
  return wait(QUIET_SECONDS, () => ledger.starts.length > before)
}

/** Until the last node of a step starts. False if the rollout rests before that. */
async function awaitLastNode(cluster: OperatedCluster): Promise<boolean> {
  while (isUnfinished(cluster) && (await awaitNextNode(cluster))) {
    const last = cluster.ledger.starts.at(-1)
    const others = cluster.machines().filter(({ name }) => name !== last?.machine)
    if (others.every(({ onDisk }) => onDisk === last?.version)) return true
  }
  return false
}

/** Until some time between two steps. */
async function awaitGap(cluster: OperatedCluster): Promise<boolean> {
  if (!(await awaitLastNode(cluster))) return false
  const isCordoned = (): boolean => cluster.nodes().some(({ spec }) => spec.unschedulable)
  await cluster.wait(QUIET_SECONDS, () => !isCordoned())
  return cluster.wait(cluster.dice.int(0, 60), isCordoned)
}

/** Gives the rollout time to finish, or to pass a stop that should hold it. */
export async function awaitRest(cluster: OperatedCluster): Promise<void> {
  await awaitLastNode(cluster)
  await cluster.wait(60)
}

/** Works out the restore of this cluster: from which backup, and each machine's part in it. */
import type { Node } from 'kubernetes-types/core/v1.d.ts'
import type { RollbackStep } from '../../api/rollback-request.ts'
import { runsOwnPayload, SUPERVISED } from '../../api/supervision.ts'
import { runsExactly } from '../../api/version.ts'
import type { JsonObject } from '../../base/json.ts'
import { SNAPSHOTS_PATH, snapshotView } from '../../controller/gather/etcd-snapshots.ts'
import { isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { hasDatastoreEndpoint } from '../check/sqlite.ts'
import { whyRestoreIsNeeded } from '../../rollout/guards/rollback.ts'
import type { NodeView } from '../../rollout/reconcile/cluster-state.ts'
import { isLinuxMachine, isLabeledServer, runsRole } from '../../rollout/reconcile/node.ts'
import type { SnapshotView } from '../../rollout/reconcile/questions.ts'
import { mayHaveRelease } from '../../rollout/reconcile/rollout.ts'
import { isFallbackNote } from '../../rollout/status/supervision.ts'
import { listNodes } from '../cluster/read.ts'
import { cannotRollBack } from './error.ts'
import type { Inventory } from './inventory.ts'
import { keyOfPlan, type RecordedUpgrade, nodeUpgradesOf } from './last-rollout.ts'
import type { PlanChange, UpgradeProposal } from './propose.ts'

export interface RestoredMachine {
  readonly name: string
  /** `Payload` leaves the old binary and a script on the machine. `Script` leaves nothing. */
  readonly upgradedBy: 'Nothing' | 'Payload' | 'Script'
}

export interface RestorePoint {
  /** Undefined if only the machine knows it. */
  readonly name: string | undefined
  readonly path: string | undefined
  /** In milliseconds since the epoch. Without a name, this is when the upgrade started. */
  readonly at: number | undefined
}

export interface Restore {
  readonly datastore: 'Etcd' | 'SQLite' | 'External'
  /** The server that has the backup. */
  readonly source: RestoredMachine & { readonly address: string }
  readonly backup: RestorePoint
  /** In the order in which they join: etcd members first, and the oldest of them first. */
  readonly otherServers: readonly RestoredMachine[]
  readonly agents: readonly RestoredMachine[]
}

/** A server that is Ready with the old release has not changed the datastore, even after a failure. */
const hasRun = (node: NodeView, { plan }: PlanChange, { from }: RollbackStep): boolean =>
  runsExactly(node.kubeletVersion, from.text) ||
  (node.ready !== 'True' && mayHaveRelease(node, keyOfPlan(plan), from))

const runsEtcd = (node: NodeView): boolean => runsRole(node, 'etcd')

/** A former server with a leftover label is restored as the agent that it is. */
const isCurrentServer = (node: NodeView): boolean =>
  isLabeledServer(node) && (runsEtcd(node) || runsRole(node, 'controlPlane'))

/** Why the proposed rollback needs a restore instead. Undefined if it does not. */
export function reasonForRestore(
  { changes }: UpgradeProposal,
  { nodes }: Inventory,
  step: RollbackStep,
): string | undefined {
  const changed = changes.flatMap((change) =>
    change.nodes.filter((node) => isLabeledServer(node) && hasRun(node, change, step)),
  )
  return changed.flatMap((server) => whyRestoreIsNeeded(step, server, nodes) ?? []).at(0)
}

/** @throws DroverError `CannotRollBack` */
export async function planRestore(
  client: Client,
  { changes }: UpgradeProposal,
  inventory: Inventory,
  step: RollbackStep,
): Promise<Restore> {
  const published = new Map(await listNodes(client, publishedBy))
  const nodes = inventory.nodes.filter(isLinuxMachine)
  const machineOf = (node: NodeView): RestoredMachine => ({
    name: node.name,
    upgradedBy: upgraderOf(node, changes, inventory, step),
  })
  const servers = nodes
    .filter(isCurrentServer)
    .toSorted((a, b) => Number(runsEtcd(b)) - Number(runsEtcd(a)) || a.createdAt - b.createdAt)
  const holders = servers.some(runsEtcd) ? servers.filter(runsEtcd) : servers
  const upgrades = nodeUpgradesOf(
    changes.map(({ plan }) => plan),
    nodes,
  ).filter(({ node, release }) => release.text === step.from.text && isLabeledServer(node))
  const isUpgraded = (node: NodeView): boolean => machineOf(node).upgradedBy !== 'Nothing'
  // A later backup contains what the new release has written.
  const began = upgrades.find(({ node }) => isUpgraded(node))
  const first = upgrades.find(({ node }) => holders.includes(node) && isUpgraded(node))?.node
  const snapshots = holders.some(runsEtcd) ? await listLocalSnapshots(client) : []
  const snapshot = snapshots.findLast(
    (found) =>
      began !== undefined &&
      isFromBefore(found, began) &&
      holders.some(({ name }) => name === found.node),
  )
  const source = holders.find(({ name }) => name === snapshot?.node) ?? first ?? holders[0]
  if (source === undefined || !servers.some(isUpgraded))
    throw cannotRollBack(
      `no server runs ${step.from.text}, so there is nothing to restore`,
      'Run the command without --restore',
    )
  const { address = source.name, hasEndpoint = false } = published.get(source.name) ?? {}
  const isSQLite = step.to.distribution === 'k3s' && servers.length === 1 && !hasEndpoint
  return {
    datastore: runsEtcd(source) ? 'Etcd' : isSQLite ? 'SQLite' : 'External',
    source: { ...machineOf(source), address },
    backup: { name: snapshot?.name, path: snapshot?.path, at: snapshot?.createdAt ?? began?.at },
    otherServers: servers.filter((node) => node !== source).map(machineOf),
    agents: nodes.filter((node) => !isCurrentServer(node)).map(machineOf),
  }
}

/** How far a server's clock may be ahead of the controller's. */
const AHEAD_MS = 300_000

/** The payload takes its snapshot before the cordon, whatever the two clocks say. */
function isFromBefore({ name, node, createdAt }: SnapshotView, upgrade: RecordedUpgrade): boolean {
  const isOwn = node === upgrade.node.name && /^drover-[0-9a-f]{8}-/.test(name)
  return createdAt <= upgrade.at + (isOwn ? AHEAD_MS : 0)
}

function publishedBy(raw: JsonObject) {
  const node = raw as Node
  const { address } = node.status?.addresses?.find(({ type }) => type === 'InternalIP') ?? {}
  const facts = {
    hasEndpoint: hasDatastoreEndpoint(raw),
    ...(address === undefined ? {} : { address: address.includes(':') ? `[${address}]` : address }),
  }
  return [node.metadata?.name ?? '', facts] as const
}

function upgraderOf(
  node: NodeView,
  changes: readonly PlanChange[],
  { plans }: Inventory,
  step: RollbackStep,
): RestoredMachine['upgradedBy'] {
  const change = changes.find((candidate) => candidate.nodes.includes(node))
  if (change === undefined)
    return runsExactly(node.kubeletVersion, step.from.text) ? 'Script' : 'Nothing'
  if (!hasRun(node, change, step)) return 'Nothing'
  const { spec, status } = change.plan
  if (runsOwnPayload(spec.upgrade)) return 'Payload'
  const supervised = status.conditions.find(({ type }) => type === SUPERVISED)
  if (supervised?.status !== 'False') return supervised === undefined ? 'Script' : 'Payload'
  const view = plans.find((stored) => stored.view.key === keyOfPlan(change.plan))?.view
  const state = view?.plan !== undefined && view.state.ok ? view.state.memory : undefined
  const notes = state?.supervision?.notes.filter(isFallbackNote) ?? []
  const isOthers = notes.length > 0 && notes.every(({ nodes }) => !nodes.includes(node.name))
  return isOthers ? 'Payload' : 'Script'
}

const FILE_URL = 'file://'

/** Oldest first. Empty if the cluster does not list them, or the user may not. */
async function listLocalSnapshots(client: Client) {
  const local = (raw: JsonObject) => {
    const { location = '' } = (raw['spec'] ?? {}) as { readonly location?: string }
    const view = snapshotView(raw)
    return view.usable && location.startsWith(FILE_URL)
      ? { ...view, path: location.slice(FILE_URL.length) }
      : undefined
  }
  try {
    const snapshots = await listReduced(client, SNAPSHOTS_PATH, local)
    return snapshots.toSorted((a, b) => a.createdAt - b.createdAt)
  } catch (error) {
    if (isNotFound(error) || isForbidden(error)) return []
    throw error
  }
}

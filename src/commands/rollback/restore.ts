/** Works out the restore of this cluster: from which backup, and each machine's part in it. */
import { compareToTarget, toReleaseForm, type Version } from '../../api/releases/version.ts'
import { releasesLeftBy } from '../../api/state/record.ts'
import { parseRelease } from '../../api/state/rollback-request.ts'
import type { JsonObject } from '../../base/json.ts'
import { SNAPSHOTS_PATH, snapshotView } from '../../controller/public/reads.ts'
import { isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { Node } from '../../kube/objects/types.ts'
import { whyRestoreIsNeeded } from '../../rollout/public/decisions.ts'
import {
  isCurrentServer,
  isLabeledServer,
  isLinuxMachine,
  type NodeView,
  recordOf,
  runsRole,
} from '../../rollout/public/state.ts'
import { hasDatastoreEndpoint } from '../check/sqlite.ts'
import { listNodes } from '../../inspect/cluster/read.ts'
import { cannotRollBack } from '../../operate/planning/error.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import { hasRunningJob } from '../../operate/planning/propose.ts'
import type { RollbackProposal } from './propose.ts'
import {
  agentUpgrader,
  departureFrom,
  isRestorePoint,
  serverUpgrader,
  type Upgrader,
} from './restore-point.ts'

export interface RestoredMachine {
  readonly name: string
  readonly upgradedBy: 'Nothing' | Upgrader
}

export interface RestorePoint {
  /** `OnMachine`: only the restore script of the source can name it. */
  readonly state: 'Named' | 'OnMachine' | 'Unknown'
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

const runsEtcd = (node: NodeView): boolean => runsRole(node, 'etcd')

const releasesLeftOn = (node: NodeView): readonly string[] =>
  Object.values(recordOf(node).past ?? {}).flatMap((failure) =>
    failure.kubernetes ? releasesLeftBy(failure) : [],
  )

/** A server that is Ready with the old release has not changed the datastore, even after a failure. */
const releasesRunBy = (node: NodeView): readonly string[] => [
  node.kubeletVersion,
  ...(node.ready === 'True' ? [] : releasesLeftOn(node)),
]

const isNewer = (release: string, { text }: Version): boolean =>
  compareToTarget(toReleaseForm(release), text) === 1

/** The node as it will be if its running Job succeeds. */
function afterItsJob(node: NodeView): NodeView {
  const { work } = recordOf(node)
  if (work?.kubernetes !== true || !hasRunningJob(node)) return node
  return { ...node, kubeletVersion: toReleaseForm(work.target) }
}

/** Why the proposed rollback needs a restore instead. Undefined if it does not. */
export function reasonForRestore(
  { changes, target }: RollbackProposal,
  nodes: readonly NodeView[],
): string | undefined {
  const to = target.version
  const chosen = new Set(changes.flatMap((change) => change.nodes.map(({ name }) => name)))
  const reasonsOf = (server: NodeView): string[] =>
    releasesRunBy(server)
      .flatMap((release) => (isNewer(release, to) && parseRelease(release)) || [])
      .flatMap((from) => whyRestoreIsNeeded({ from, to }, server, nodes) ?? [])
  return nodes
    .filter((node) => chosen.has(node.name) && isLabeledServer(node))
    .flatMap(reasonsOf)
    .at(0)
}

export const mayComeToRestore = (proposal: RollbackProposal, { nodes }: Inventory): boolean =>
  reasonForRestore(proposal, nodes.map(afterItsJob)) !== undefined

function machineOf(
  node: NodeView,
  { target, changes, rollouts }: RollbackProposal,
): RestoredMachine {
  const { name, kubeletVersion } = node
  const to = target.version
  const releases = [kubeletVersion, afterItsJob(node).kubeletVersion, ...releasesLeftOn(node)]
  if (!releases.some((release) => isNewer(release, to))) return { name, upgradedBy: 'Nothing' }
  if (isCurrentServer(node)) return { name, upgradedBy: serverUpgrader(name, to, rollouts) }
  const plan = changes.find(({ nodes }) => nodes.includes(node))?.plan
  return { name, upgradedBy: agentUpgrader(node, plan, to, rollouts) }
}

export const hasChangedServer = (proposal: RollbackProposal, { nodes }: Inventory): boolean =>
  nodes.some((node) => isCurrentServer(node) && machineOf(node, proposal).upgradedBy !== 'Nothing')

/** @throws DroverError `CannotRollBack` */
export async function planRestore(
  client: Client,
  proposal: RollbackProposal,
  inventory: Inventory,
): Promise<Restore> {
  const { from, to } = proposal.target.rollback
  const published = new Map(await listNodes(client, publishedBy))
  const nodes = inventory.nodes.filter(isLinuxMachine)
  const describe = (node: NodeView): RestoredMachine => machineOf(node, proposal)
  const servers = nodes
    .filter(isCurrentServer)
    .toSorted((a, b) => Number(runsEtcd(b)) - Number(runsEtcd(a)) || a.createdAt - b.createdAt)
  const holders = servers.some(runsEtcd) ? servers.filter(runsEtcd) : servers
  const { holder: source = holders[0], backup } = await findBackup(client, holders, proposal)
  if (source === undefined || !hasChangedServer(proposal, inventory))
    throw cannotRollBack(
      `no server runs ${from.text}, so there is nothing to restore`,
      'Run the command without --restore',
    )
  const { address = source.name, hasEndpoint = false } = published.get(source.name) ?? {}
  const isSQLite = to.distribution === 'k3s' && servers.length === 1 && !hasEndpoint
  return {
    datastore: runsEtcd(source) ? 'Etcd' : isSQLite ? 'SQLite' : 'External',
    source: { ...describe(source), address },
    backup,
    otherServers: servers.filter((node) => node !== source).map(describe),
    agents: nodes.filter((node) => !isCurrentServer(node)).map(describe),
  }
}

/** @param holders the servers that can have a backup */
async function findBackup(
  client: Client,
  holders: readonly NodeView[],
  proposal: RollbackProposal,
): Promise<{ readonly holder: NodeView | undefined; readonly backup: RestorePoint }> {
  const departure = departureFrom(proposal.target.version, proposal.rollouts)
  const unknown: RestorePoint = {
    state: 'Unknown',
    name: undefined,
    path: undefined,
    at: departure?.at,
  }
  if (departure === undefined) return { holder: undefined, backup: unknown }
  const holderNamed = (name: string | undefined): NodeView | undefined =>
    holders.find((node) => node.name === name)
  const listed = holders.some(runsEtcd) ? await listLocalSnapshots(client) : undefined
  const snapshot = listed?.findLast(
    (found) => isRestorePoint(found, departure) && holderNamed(found.node),
  )
  if (snapshot !== undefined) {
    const { node, name, path, createdAt: at } = snapshot
    return { holder: holderNamed(node), backup: { state: 'Named', name, path, at } }
  }
  const [first] = departure.servers
  const holder = holderNamed(first?.name)
  if (holder === undefined) return { holder, backup: unknown }
  // A snapshot that the cluster's list lacks has been deleted.
  const mayHaveSnapshot =
    listed === undefined && (first?.backup !== undefined || !departure.namesBackups)
  const hasBackup = !runsEtcd(holder) || mayHaveSnapshot
  const isOnMachine = hasBackup && machineOf(holder, proposal).upgradedBy === 'Payload'
  return { holder, backup: isOnMachine ? { ...unknown, state: 'OnMachine' } : unknown }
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

const FILE_URL = 'file://'

/** Oldest first. Undefined if the cluster does not list them, or the user may not. */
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
    if (isNotFound(error) || isForbidden(error)) return undefined
    throw error
  }
}

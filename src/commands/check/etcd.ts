/** Checks etcd: its quorum, its version and its snapshots. */
import { etcdProblem, etcdRemedy, prepares, skippedEtcd } from '../../api/releases/etcd-version.ts'
import { ETCD_3_6, hasReached } from '../../api/releases/known-risks.ts'
import { parseVersion } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import { plural } from '../../base/text.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import { listSnapshots } from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import {
  needsSnapshot,
  newestSnapshot,
  requireEtcdQuorum,
  requireEtcdUpgradePath,
  requireOtherControlPlanesReady,
  snapshotOverride,
  takesSnapshot,
} from '../../rollout/public/decisions.ts'
import { componentDown } from '../../rollout/public/state.ts'
import { attempt, type Read } from '../../inspect/cluster/attempt.ts'
import { type CheckedUpgrade, nodeRef, versionsOf } from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

const NO_ETCD = 'no node runs etcd, so the cluster uses SQLite or an external datastore'

export function checkEtcd(
  upgrade: CheckedUpgrade,
  steps: readonly CheckedUpgrade[],
  staticPods: Read<unknown>,
): CheckOutcome {
  const { etcdMembers: members, servers } = upgrade.reconcile
  const controlPlanes = staticPods.is === 'Ok' ? controlPlaneProblems(upgrade) : []
  if (members.length === 0)
    return { problems: controlPlanes, notChecked: `${NO_ETCD}; check its health yourself` }
  const hasStaticPods = versionsOf(servers).some(({ distribution }) => distribution === 'rke2')
  const isBelow3526 = versionsOf(members).some(
    (version) => !hasReached(ETCD_3_6, version) && !prepares(ETCD_3_6, version),
  )
  const notChecked = [
    ...(staticPods.is === 'Failed' && hasStaticPods ? [staticPods.why] : []),
    ...(upgrade.to === undefined && isBelow3526
      ? ['cannot check the step to etcd 3.6 without --to']
      : []),
  ]
  return {
    problems: [...quorumProblems(upgrade), ...controlPlanes, ...steps.flatMap(versionProblems)],
    passed: `${plural(members.length, 'member')} are healthy, and quorum holds without any one of them`,
    notChecked: notChecked.join('; ') || undefined,
  }
}

function quorumProblems({
  reconcile,
  pending,
  rolloutOf,
}: CheckedUpgrade): readonly CheckProblem[] {
  const members = reconcile.etcdMembers
  const problems = members.flatMap((node): CheckProblem[] => {
    const found = pending.has(node) && requireEtcdQuorum(rolloutOf(node), node, reconcile)
    const object = nodeRef(node)
    const fix = 'Repair the unhealthy members, or delete their Nodes if the machines are gone.'
    if (found)
      return [{ code: 'EtcdQuorum', severity: 'error', object, message: found.message, fix }]
    if (node.ready === 'True' && node.etcdVoter !== false) return []
    const state = node.ready === 'True' ? 'not a voter' : 'not Ready'
    const message = `etcd member ${node.name} is ${state}`
    return [{ code: 'EtcdMemberUnhealthy', severity: 'warning', object, message, fix }]
  })
  if (members.length <= 2)
    problems.push({
      code: 'EtcdNotRedundant',
      severity: 'warning',
      message: `etcd has only ${plural(members.length, 'member')}, so the Kubernetes API is unavailable while a member restarts`,
      fix: 'Plan for a short outage of the API, or run three etcd members. Running pods are not affected.',
    })
  return problems
}

function controlPlaneProblems({
  reconcile,
  pending,
  rolloutOf,
}: CheckedUpgrade): readonly CheckProblem[] {
  const blocks = reconcile.servers.some(
    (node) => pending.has(node) && requireOtherControlPlanesReady(rolloutOf(node), node, reconcile),
  )
  return reconcile.servers.flatMap((node) => {
    const down = node.ready === 'True' ? componentDown(node, reconcile) : undefined
    if (down === undefined) return []
    return {
      code: 'ControlPlaneAway',
      severity: blocks ? 'error' : 'warning',
      object: nodeRef(node),
      message: `the control plane on server ${node.name} is down: ${down}`,
      fix: 'Find the cause on the server, with "journalctl -u rke2-server" and in /var/log/pods.',
    }
  })
}

function versionProblems({
  to,
  reconcile,
  pending,
  rolloutOf,
}: CheckedUpgrade): readonly CheckProblem[] {
  const members = reconcile.etcdMembers
  const refused = members.some(
    (node) => pending.has(node) && requireEtcdUpgradePath(rolloutOf(node), node, reconcile),
  )
  if (to === undefined || !refused) return []
  return members.flatMap((node) => {
    const version = parseVersion(node.kubeletVersion)
    const risk = version && skippedEtcd(version, to)
    // Stepping adds the release that is missing.
    if (
      version === undefined ||
      risk?.severity !== 'Blocks' ||
      rolloutOf(node).rules.stepThroughMinors
    )
      return []
    return {
      code: 'EtcdTooOld',
      severity: 'error',
      object: nodeRef(node),
      message: etcdProblem(risk, to, node.name, version),
      fix: `${etcdRemedy(risk, version)}. "drover upgrade" adds that step, unless a server is already past it.`,
    }
  })
}

const NO_BACKUP: CheckProblem = {
  code: 'NoDatastoreBackup',
  severity: 'warning',
  message: 'Drover takes no backup, because the cluster has an external datastore',
  fix: "Back up the database with its own tools, and keep the servers' token. A backup is the only way back to an earlier minor version.",
}

/** For all clusters but those of sqlite.ts. */
export async function checkSnapshot(
  client: Client,
  upgrade: CheckedUpgrade,
): Promise<CheckOutcome> {
  const { reconcile, pending, rolloutOf, intentOf } = upgrade
  const { etcdMembers, servers, now } = reconcile
  const upgraded = servers.filter((node) => pending.has(node))
  if (etcdMembers.length === 0)
    return {
      problems: upgraded.length === 0 ? [] : [NO_BACKUP],
      notChecked: `${NO_ETCD}; back it up before the upgrade`,
    }
  if (
    upgraded.length > 0 &&
    upgraded.every((node) =>
      takesSnapshot({ ...rolloutOf(node), ...intentOf(node) }, node, reconcile),
    )
  )
    return { passed: 'Drover takes an etcd snapshot before the servers are upgraded' }
  const read = await attempt('ETCDSnapshotFiles', listSnapshots(client))
  if (read.is === 'Failed') return { notChecked: read.why }
  const policies = servers.map((node) => ({ node, ...rolloutOf(node).rules.etcdSnapshot }))
  const required = policies.filter(
    ({ node }) => pending.has(node) && needsSnapshot(rolloutOf(node), node, reconcile),
  )
  const maxAgeMs = Math.min(...(required.length > 0 ? required : policies).map((p) => p.maxAgeMs))
  const problem = (message: string, fix: string): CheckOutcome => {
    const severity = required.length > 0 ? 'error' : 'warning'
    return { problems: [{ code: 'NoRecentEtcdSnapshot', severity, message, fix }] }
  }
  if (read.value === 'unknown') {
    const why = 'the cluster has no ETCDSnapshotFile resource'
    const [first] = required
    return first === undefined
      ? { notChecked: `${why}; make sure that you have a recent etcd snapshot` }
      : problem(
          `an etcd snapshot is required, but ${why}`,
          `Create a snapshot, and ${snapshotOverride(rolloutOf(first.node))}.`,
        )
  }
  const { newest, isRecent } = newestSnapshot(read.value, now.wall, maxAgeMs)
  const described =
    newest &&
    `${newest.name}, is ${formatSpan(Math.max(0, now.wall - newest.createdAt))} old (${formatTime(newest.createdAt)})`
  if (isRecent) return { passed: `the newest etcd snapshot, ${described}` }
  const program = versionsOf(servers)[0]?.distribution ?? 'rke2'
  return problem(
    described === undefined
      ? 'there is no usable etcd snapshot'
      : `there is no etcd snapshot from the last ${formatMs(maxAgeMs)}; the newest, ${described}`,
    `Run "${program} etcd-snapshot save" on a server. A snapshot is the only way back to an earlier minor version.`,
  )
}

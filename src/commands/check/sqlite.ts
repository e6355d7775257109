/** Checks the backup of a cluster that runs no etcd. */
import { runsOwnPayload, skipsBackup } from '../../api/policy/supervision.ts'
import { parseVersion } from '../../api/releases/version.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Node } from '../../kube/objects/types.ts'
import { expectsSupervision } from '../../rollout/public/decisions.ts'
import { type CheckedUpgrade, nodeRef } from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome } from './result.ts'

/**
 * K3s publishes its flags, including those of config.yaml, and its variables as JSON. It hides the
 * endpoint's value, but not its name (k3s, pkg/nodeconfig/nodeconfig.go).
 */
export function hasDatastoreEndpoint(raw: JsonObject): boolean {
  const { 'k3s.io/node-args': args = '', 'k3s.io/node-env': env = '' } =
    (raw as Node).metadata?.annotations ?? {}
  return args.includes('"--datastore-endpoint"') || env.includes('"K3S_DATASTORE_ENDPOINT"')
}

/**
 * Undefined unless the cluster uses SQLite, which is the default of a single K3s server.
 * @param withEndpoint the names of the nodes that have a datastore endpoint
 */
export function checkSqliteBackup(
  { reconcile, pending, intentOf }: CheckedUpgrade,
  withEndpoint: ReadonlySet<string>,
): CheckOutcome | undefined {
  const [server, another] = reconcile.servers
  if (server === undefined || another !== undefined) return undefined
  const isK3s = parseVersion(server.kubeletVersion)?.distribution === 'k3s'
  if (!isK3s || server.etcd || withEndpoint.has(server.name)) return undefined
  if (!pending.has(server)) return { passed: `${server.name} uses SQLite, and is not upgraded` }
  const intent = intentOf(server)
  const { upgrade } = intent.plan.spec
  const hasPayload = runsOwnPayload(upgrade) || expectsSupervision(intent, server, reconcile)
  if (hasPayload && !skipsBackup(upgrade))
    return { passed: `Drover backs up the SQLite database on ${server.name}` }
  return {
    problems: [
      {
        code: 'NoSQLiteBackup',
        severity: 'warning',
        object: nodeRef(server),
        message: `server ${server.name} keeps the cluster's data in SQLite, and Drover does not back it up in this upgrade`,
        fix: 'Back it up as docs/reference/manual-rollback.md shows, or set supervise: Auto in the RolloutPolicy. A backup is the only way back to an earlier minor version.',
      },
    ],
  }
}

import type { OwnerReference } from '../../kube/objects/types.ts'
import {
  BUDGETS,
  CONFIG_MAPS,
  DAEMON_SETS,
  DEPLOYMENTS,
  JOBS,
  LEASES,
  type Meta,
  NODES,
  PODS,
  REPLICA_SETS,
  SECRETS,
  type ServedKind,
  SERVICE_ACCOUNTS,
  STATEFUL_SETS,
  type Stored,
} from '../kinds.ts'
import { type WatchCache, watchCache } from '../watch-cache.ts'
import { watchCustomKinds } from './cleanup.ts'
import type { ControllerContext } from './context.ts'

interface Known {
  readonly kind: ServedKind
  readonly object: Stored<Meta>
}

/**
 * Deletes objects whose owners are all gone. Removes the finalizers `foregroundDeletion` and
 * `orphan` from owners that are being deleted, once their dependents are gone or orphaned. An owner
 * of a kind that is not watched here counts as existing.
 */
export function startGarbageCollector(context: ControllerContext): void {
  const { client } = context
  const known = new Map<string, Known>()
  /** UIDs of the dependents, by the owner's UID. */
  const dependents = new Map<string, Set<string>>()
  const kinds = new Map<string, ServedKind>()
  const seenStatefulSets = new Set<string>()
  const queue = context.queue('garbage-collector', async (uid) => {
    const entry = known.get(uid)
    if (entry === undefined) return undefined
    if (entry.object.metadata.deletionTimestamp !== undefined) return finalize(entry)
    return collect(entry)
  })

  async function collect({ kind, object }: Known): Promise<undefined> {
    const owners = object.metadata.ownerReferences ?? []
    if (owners.length === 0) return undefined
    const liveOwners: OwnerReference[] = []
    for (const owner of owners) if (await ownerExists(object, owner)) liveOwners.push(owner)
    if (liveOwners.length === 0) await client.remove(kind, object, { propagation: 'Background' })
    else if (liveOwners.length < owners.length)
      await client.update(kind, object, { metadata: { ownerReferences: liveOwners } })
    return undefined
  }

  async function ownerExists(object: Stored<Meta>, owner: OwnerReference): Promise<boolean> {
    const entry = known.get(owner.uid)
    if (entry !== undefined)
      return entry.object.metadata.finalizers?.includes('foregroundDeletion') !== true
    const kind = kinds.get(`${owner.apiVersion}/${owner.kind}`)
    if (kind === undefined) return true
    // Pods are often copied into a sandbox without their StatefulSet.
    if (kind === STATEFUL_SETS && !seenStatefulSets.has(owner.uid)) return true
    const found = await client.get(
      kind,
      kind.namespaced ? object.metadata.namespace : undefined,
      owner.name,
    )
    return found?.metadata.uid === owner.uid
  }

  async function finalize({ kind, object }: Known): Promise<number | undefined> {
    const { uid, finalizers = [] } = object.metadata
    const owned = [...(dependents.get(uid) ?? [])].flatMap((child) => known.get(child) ?? [])
    if (finalizers.includes('orphan')) {
      for (const child of owned) {
        const ownerReferences =
          child.object.metadata.ownerReferences?.filter((owner) => owner.uid !== uid) ?? []
        await client.update(child.kind, child.object, { metadata: { ownerReferences } })
      }
    } else if (finalizers.includes('foregroundDeletion')) {
      const blocking = owned.filter((child) =>
        child.object.metadata.ownerReferences?.some(
          (owner) => owner.uid === uid && owner.blockOwnerDeletion === true,
        ),
      )
      for (const child of owned)
        if (child.object.metadata.deletionTimestamp === undefined)
          queue.add(child.object.metadata.uid)
      // The owner is queued again whenever a dependent is gone.
      if (blocking.length > 0) return undefined
    } else return undefined
    const left = finalizers.filter(
      (finalizer) => finalizer !== 'orphan' && finalizer !== 'foregroundDeletion',
    )
    await client.update(kind, object, { metadata: { finalizers: left } })
    return undefined
  }

  function forget(object: Stored<Meta>): void {
    const { uid, ownerReferences = [] } = object.metadata
    known.delete(uid)
    for (const owner of ownerReferences) {
      dependents.get(owner.uid)?.delete(uid)
      if (known.get(owner.uid)?.object.metadata.deletionTimestamp !== undefined)
        queue.add(owner.uid)
    }
    for (const child of dependents.get(uid) ?? []) queue.add(child)
    dependents.delete(uid)
  }

  function learn(kind: ServedKind, object: Stored<Meta>, before: Stored<Meta> | undefined): void {
    const { uid, ownerReferences } = object.metadata
    known.set(uid, { kind, object })
    if (kind === STATEFUL_SETS) seenStatefulSets.add(uid)
    if (object.metadata.deletionTimestamp !== undefined && object.metadata.finalizers !== undefined)
      queue.add(uid)
    if (before?.metadata.uid === uid && before.metadata.ownerReferences === ownerReferences) return
    for (const owner of before?.metadata.uid === uid ? (before.metadata.ownerReferences ?? []) : [])
      dependents.get(owner.uid)?.delete(uid)
    for (const owner of ownerReferences ?? []) {
      let under = dependents.get(owner.uid)
      if (under === undefined) dependents.set(owner.uid, (under = new Set()))
      under.add(uid)
      // The owner may have been deleted while this object was created.
      if (!known.has(owner.uid)) queue.add(uid)
    }
  }

  function follow(kind: ServedKind, cache: WatchCache<Meta>): void {
    kinds.set(`${kind.apiVersion}/${kind.kind}`, kind)
    cache.onChange(({ before, after }) => {
      if (before !== undefined && before.metadata.uid !== after?.metadata.uid) forget(before)
      if (after !== undefined) learn(kind, after, before)
    })
  }

  const { pods, nodes, jobs, deployments, replicaSets, daemonSets, leases, budgets } = context
  const shared: readonly (readonly [ServedKind, unknown])[] = [
    [PODS, pods],
    [NODES, nodes],
    [JOBS, jobs],
    [DEPLOYMENTS, deployments],
    [REPLICA_SETS, replicaSets],
    [DAEMON_SETS, daemonSets],
    [LEASES, leases],
    [BUDGETS, budgets],
  ]
  for (const [kind, cache] of shared) follow(kind, cache as WatchCache<Meta>)
  follow(STATEFUL_SETS, context.statefulSets as WatchCache<Meta>)
  for (const kind of [CONFIG_MAPS, SECRETS, SERVICE_ACCOUNTS]) {
    const cache = watchCache<Meta>(client, kind)
    follow(kind, cache)
    cache.start()
  }
  watchCustomKinds(context, (kind) => {
    const cache = watchCache<Meta>(client, kind)
    follow(kind, cache)
    cache.start()
  })
}

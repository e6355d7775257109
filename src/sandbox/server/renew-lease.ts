import { TransportError } from '../../base/errors.ts'
import type { Core } from './core.ts'

const group = 'coordination.k8s.io'
const namespace = 'kube-node-lease'

/**
 * Renews the Lease of a node like the kubelet's request, but at once and without the checks of a
 * request, because these renewals are half of all writes in a cluster. `metadata.managedFields`
 * stays as it was. Returns false if there is no such Lease.
 */
export function renewLease(core: Core, node: string, renewTime: string): boolean {
  if (core.faults.down(core.clock.mono()))
    throw new TransportError('ConnectionFailed', 'connection refused')
  const resource = `leases.${group}`
  const before = core.store.get(resource, namespace, node)
  if (before === undefined) return false
  const body = { spec: { renewTime } }
  const after = core.store.put(resource, {
    ...before,
    spec: { ...(before['spec'] as object), renewTime },
  })
  const user = `system:node:${node}`
  core.history.count(user, 'patch', 'leases')
  core.history.add({
    n: core.history.writes.length + 1,
    at: core.clock.wall(),
    mono: core.clock.mono(),
    user,
    verb: 'patch',
    ref: {
      group,
      resource: 'leases',
      subresource: undefined,
      namespace,
      name: node,
      uid: after.metadata.uid,
    },
    status: 200,
    dryRun: false,
    before,
    after,
    body,
    query: undefined,
  })
  return true
}

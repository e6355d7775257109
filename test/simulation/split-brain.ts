import type { JsonObject } from '../../src/base/json.ts'
import type { Request, Transport } from '../../src/base/process.ts'

/**
 * While `split()` returns true, requests for Leases go to Leases with a suffix in their names, so
 * that the sender also becomes leader. The Leases of nodes stay as they are.
 */
export function splitBrain(transport: Transport, suffix: string, split: () => boolean): Transport {
  const turn = (request: Request): Request => {
    if (
      !request.path.startsWith('/apis/coordination.k8s.io/') ||
      request.path.includes('/kube-node-lease/')
    )
      return request
    const end = split() ? suffix : ''
    const path = request.path.replace(/\/leases\/([^/]+)$/, `/leases/$1${end}`)
    const body = request.body as { readonly metadata?: { readonly name?: string } } | undefined
    if (body?.metadata?.name === undefined) return { ...request, path }
    // A Lease that was read during a split still has the suffix.
    const name =
      (body.metadata.name.endsWith(suffix)
        ? body.metadata.name.slice(0, -suffix.length)
        : body.metadata.name) + end
    return {
      ...request,
      path,
      body: { ...body, metadata: { ...body.metadata, name } } as JsonObject,
    }
  }
  return {
    send: (request, signal) => transport.send(turn(request), signal),
    watch: (request, signal) => transport.watch(turn(request), signal),
  }
}

/** The annotation drover.io/rollback as the judge reads it: written anew from docs/rollback.md. */
import { isServer, kubeletOf, type SeenNode, type SeenPlan } from './seen.ts'
import { minorOf, sameVersion } from './versions.ts'

export interface SeenRollback {
  readonly from: string
  readonly to: string
  readonly options: readonly string[]
}

export function requestOf(plan: SeenPlan | undefined): SeenRollback | undefined {
  const [step = '', ...options] = (plan?.metadata.annotations?.['drover.io/rollback'] ?? '').split(
    '/',
  )
  const [from, to] = step.split('>')
  return from === undefined || to === undefined ? undefined : { from, to, options }
}

/** The request, if the Plan's status shows its target. */
export function rollbackOf(plan: SeenPlan | undefined): SeenRollback | undefined {
  const request = requestOf(plan)
  return sameVersion(request?.to ?? '', plan?.status?.latestVersion ?? '') ? request : undefined
}

/** Drover has stored that all Plans are back. The checker `rollback` verifies that claim. */
export function isServed(plan: SeenPlan | undefined): boolean {
  const annotations = plan?.metadata.annotations ?? {}
  const { rollback } = JSON.parse(annotations['drover.io/rollout'] ?? '{}') as {
    readonly rollback?: { readonly value: string; readonly phase: string }
  }
  return rollback?.phase === 'Served' && rollback.value === annotations['drover.io/rollback']
}

/** The request covers exactly this node's version, and the node can take the step. */
export function mayGoBack(
  node: SeenNode,
  request: SeenRollback | undefined,
  { isSupervised = false }: { readonly isSupervised?: boolean },
): boolean {
  if (request === undefined || !sameVersion(kubeletOf(node), request.from)) return false
  // The stock script of K3s refuses.
  if (request.to.includes('k3s') && !isSupervised) return false
  return !isServer(node) || minorOf(request.from) === minorOf(request.to)
}

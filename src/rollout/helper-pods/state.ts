/** Why a helper pod has no result. Each role decides what that means for its node. */
import type { PodView } from '../reconcile/cluster-state.ts'

export type HelperPodState =
  | { readonly is: 'Working' | 'Unschedulable' | 'Ended' }
  /** `Removed`: the kubelet has rejected or evicted it. */
  | { readonly is: 'CannotPull' | 'Removed'; readonly reason: string; readonly message: string }
  | ({ readonly is: 'Crashed' } & NonNullable<PodView['exit']>)

export function helperPodState(pod: PodView): HelperPodState {
  const { waiting = { reason: '', message: '' }, cannotPull, removal, exit, phase } = pod
  if (removal !== undefined) return { is: 'Removed', ...removal }
  if (exit !== undefined && exit.reason !== 'ContainerStatusUnknown')
    return { is: 'Crashed', ...exit }
  if (phase === 'Failed' || phase === 'Succeeded') return { is: 'Ended' }
  if (cannotPull === true) return { is: 'CannotPull', ...waiting }
  return { is: waiting.reason === 'Unschedulable' ? 'Unschedulable' : 'Working' }
}

/**
 * How tools that wait for a Plan read its status: kstatus, which Flux and health checks for Argo CD
 * follow, and Fleet, which looks at the reasons and types of conditions first.
 */
export interface Waited {
  readonly generation: number
  readonly status: {
    readonly observedGeneration?: number
    readonly conditions?: readonly {
      readonly type: string
      readonly status: string
      readonly reason?: string
    }[]
  }
}

const is = ({ status }: Waited, type: string, value: string): boolean =>
  (status.conditions ?? []).some(
    (condition) => condition.type === type && condition.status === value,
  )

/**
 * The order of sigs.k8s.io/cli-utils: the generation, then Reconciling, then Stalled, then Ready.
 */
export function kstatusOf(object: Waited): 'InProgress' | 'Failed' | 'Current' {
  const { observedGeneration } = object.status
  if (observedGeneration !== undefined && observedGeneration !== object.generation)
    return 'InProgress'
  if (is(object, 'Reconciling', 'True')) return 'InProgress'
  if (is(object, 'Stalled', 'True')) return 'Failed'
  return is(object, 'Ready', 'False') || is(object, 'Ready', 'Unknown') ? 'InProgress' : 'Current'
}

/**
 * Condition types for which Fleet reports False as an error and Unknown as transitioning; only
 * those that a Plan could have.
 */
const FALSE_IS_ERROR = new Set([
  'Active',
  'Built',
  'Created',
  'Deployed',
  'Drained',
  'Initialized',
  'Installed',
  'Pending',
  'Processed',
  'Provisioned',
  'Reconciled',
  'Registered',
  'Updated',
  'Upgraded',
  'Waiting',
])
/** Condition types for which Fleet reports False as transitioning and Unknown as an error. */
const FALSE_IS_TRANSITION = new Set(['Available', 'Completed', 'Ready'])

/** The checks of Fleet's agent, in its order. */
export function fleetOf(object: Waited): 'error' | 'transitioning' | 'ready' {
  const conditions = object.status.conditions ?? []
  if (conditions.some(({ reason }) => reason === 'Error')) return 'error'
  if (is(object, 'Stalled', 'True') || is(object, 'Failed', 'True')) return 'error'
  for (const { type, status } of conditions) {
    if (FALSE_IS_ERROR.has(type) && status === 'False') return 'error'
    if (FALSE_IS_TRANSITION.has(type) && status === 'Unknown') return 'error'
  }
  for (const { type, status } of conditions) {
    if (FALSE_IS_ERROR.has(type) && status === 'Unknown') return 'transitioning'
    if (FALSE_IS_TRANSITION.has(type) && status === 'False') return 'transitioning'
  }
  const seen = kstatusOf(object)
  return seen === 'InProgress' ? 'transitioning' : seen === 'Failed' ? 'error' : 'ready'
}

/** Says how far the new controller has come, and what stops it. It performs no I/O. */
import { UNPACK_CONTAINER } from '../../api/pods/bundle.ts'
import { shortenLine } from '../../base/log-excerpt.ts'
import type { ContainerStatus, Pod } from '../../kube/objects/types.ts'
import { isPullError } from '../../rollout/public/decisions.ts'
import { leaderAmong, type Replicas } from './replicas.ts'

export interface StartObstacle {
  readonly reason: 'Admission' | 'Scheduling' | 'ImagePull' | 'Start' | 'Permission' | 'Paused'
  readonly message: string
  readonly fix: string
}

export type InstallProgress =
  | { readonly is: 'Leading'; readonly leader: string }
  | { readonly is: 'StandingBy'; readonly pod: string }
  | { readonly is: 'Starting'; readonly message: string }
  /** A pod runs, but is not the leader or not Ready. */
  | { readonly is: 'Running'; readonly message: string }
  | ({ readonly is: 'Blocked' } & StartObstacle)

const MAX_DETAIL = 400

export function installProgressOf(replicas: Replicas): InstallProgress {
  const { deployment, holder } = replicas
  const pods = newPodsOf(replicas)
  const { replicas: total = 0, updatedReplicas = 0 } = deployment.status ?? {}
  const hasOldPods = total > updatedReplicas
  const leader = leaderAmong({ pods, holder })
  // The ReplicaSet of a paused Deployment has its old template.
  const isPaused = deployment.spec?.paused === true
  if (leader !== undefined && isReady(leader) && !hasOldPods && !isPaused)
    return { is: 'Leading', leader: leader.metadata?.name ?? '' }
  const obstacle = deploymentObstacle(replicas) ?? pods.flatMap((pod) => podObstacle(pod) ?? [])[0]
  if (obstacle !== undefined) return { is: 'Blocked', ...obstacle }
  if (!pods.some(({ status }) => status?.phase === 'Running'))
    return { is: 'Starting', message: 'no pod has started yet; the first pull can take minutes' }
  if (hasOldPods) return { is: 'Running', message: 'the old pods have not been replaced yet' }
  if (leader !== undefined) return { is: 'Running', message: 'the leader is not Ready' }
  const who = holder === '' ? 'no pod has acquired' : `${holder} still holds`
  return { is: 'Running', message: `${who} the leader election Lease` }
}

/** Beside SUC, a pod is Ready once it has reached the API server. It does not lead yet. */
export function standbyProgressOf(replicas: Replicas): InstallProgress {
  const ready = newPodsOf(replicas).find(isReady)
  if (ready !== undefined && replicas.deployment.spec?.paused !== true)
    return { is: 'StandingBy', pod: ready.metadata?.name ?? '' }
  const progress = installProgressOf(replicas)
  if (progress.is !== 'Running') return progress
  return { is: 'Running', message: 'its pods run, but are not Ready; their log says why' }
}

const newPodsOf = ({ pods, replicaSet }: Replicas): Pod[] =>
  pods.filter(({ metadata }) =>
    metadata?.ownerReferences?.some(({ uid }) => uid === replicaSet?.metadata?.uid),
  )

const isReady = ({ status }: Pod): boolean =>
  status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') ===
  true

const detail = (text = ''): string => shortenLine(text.trim().split('\n').at(-1) ?? '', MAX_DETAIL)

function deploymentObstacle({ deployment, replicaSet }: Replicas): StartObstacle | undefined {
  if (deployment.spec?.paused === true)
    return {
      reason: 'Paused',
      message: 'the Deployment is paused',
      fix: 'Resume it with "kubectl rollout resume"',
    }
  const failure = replicaSet?.status?.conditions?.find(({ type }) => type === 'ReplicaFailure')
  return (
    failure && {
      reason: 'Admission',
      message: `the API server rejects the pods: ${detail(failure.message)}`,
      fix: 'Allow them in the admission policy or quota that the message names',
    }
  )
}

function podObstacle({ status }: Pod): StartObstacle | undefined {
  const unscheduled = status?.conditions?.find(
    (condition) => condition.type === 'PodScheduled' && condition.status === 'False',
  )
  if (unscheduled !== undefined)
    return {
      reason: 'Scheduling',
      message: `no node can run the pods: ${detail(unscheduled.message)}`,
      fix: 'If no node has the label node-role.kubernetes.io/control-plane, add --with any-node. For a custom taint, add a toleration to the Deployment',
    }
  const containers = [
    ...(status?.initContainerStatuses ?? []),
    ...(status?.containerStatuses ?? []),
  ]
  return containers.flatMap((container) => containerObstacle(container) ?? [])[0]
}

function containerObstacle({ name, state, lastState }: ContainerStatus): StartObstacle | undefined {
  const { reason = '', message } = state?.waiting ?? {}
  if (isPullError({ reason }))
    return {
      reason: 'ImagePull',
      message: `the node cannot pull the image: ${detail(message ?? reason)}`,
      fix: 'Name a mirror with --base-image or --image, or credentials with --image-pull-secret',
    }
  if (reason === 'CreateContainerConfigError')
    return {
      reason: 'Start',
      message: `container ${name} does not start: ${detail(message ?? reason)}`,
      fix: 'Create what is missing, or remove the reference to it from Deployment drover',
    }
  const ended = state?.terminated ?? (state?.waiting && lastState?.terminated)
  const hasFailed = ended !== undefined && ended.exitCode !== 0
  if (!hasFailed && !reason.endsWith('Error')) return undefined
  const why = hasFailed ? (ended.message ?? `exit code ${ended.exitCode}`) : (message ?? reason)
  return {
    reason: 'Start',
    message: `container ${name} does not start: ${detail(why)}`,
    fix:
      name === UNPACK_CONTAINER
        ? 'Check that the base image has Node.js, and that nothing changes the ConfigMaps'
        : "Read the container's log",
  }
}

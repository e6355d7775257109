/** Decides whether an upgrade is to be supervised, and whether it may do without. */
import { usualOperationOf } from '../../api/plan/operations.ts'
import { runsStockScript, type SupervisionObstacle } from '../../api/policy/supervision.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { goesBack, type Rollout } from '../reconcile/rollout.ts'
import { payloadImageOf } from './payload-image.ts'

/** Drover's image exists for these. */
const ARCHITECTURES: ReadonlySet<string> = new Set(['amd64', 'arm64'])

type Intent = Pick<Rollout, 'plan' | 'rules'>

export const wantsSupervision = ({ plan, rules }: Intent): boolean =>
  !usualOperationOf(plan).changesSoftware ||
  (rules.supervise !== 'Off' && runsStockScript(plan.spec.upgrade))

/** An obstacle on all of the Plan's nodes. */
export function planObstacle(
  { plan }: Intent,
  reconcile: Reconcile,
): SupervisionObstacle | undefined {
  const { securityContext = { privileged: reconcile.cluster.settings.job.privileged } } =
    plan.spec.upgrade
  const { privileged, runAsUser = 0, runAsNonRoot } = securityContext
  // Drover never gives a pod more privileges than its Plan does.
  if (privileged !== true || runAsUser !== 0 || runAsNonRoot === true)
    return {
      reason: 'NotPrivileged',
      message:
        'the upgrade container does not run privileged and as root; ' +
        "check the Plan's spec.upgrade.securityContext and SYSTEM_UPGRADE_JOB_PRIVILEGED",
    }
  if (payloadImageOf(reconcile) !== undefined) return undefined
  return {
    reason: 'ImageUnknown',
    message: 'the controller cannot find its own image; set DROVER_SUPERVISE_IMAGE',
  }
}

/** An obstacle that is known without trying anything on the node. */
export function knownObstacle(
  intent: Intent,
  node: NodeView,
  reconcile: Reconcile,
): SupervisionObstacle | undefined {
  const architecture = node.labels['kubernetes.io/arch']
  if (architecture === undefined || ARCHITECTURES.has(architecture))
    return planObstacle(intent, reconcile)
  return {
    reason: 'Architecture',
    message: `Drover's image does not exist for the architecture ${architecture}`,
  }
}

export const expectsSupervision = (intent: Intent, node: NodeView, reconcile: Reconcile): boolean =>
  wantsSupervision(intent) && knownObstacle(intent, node, reconcile) === undefined

/** Why the node must not be upgraded by the stock script; undefined when it may. */
export function fallbackBan(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): string | undefined {
  if (!rollout.operation.changesSoftware) return 'it cannot restart a service'
  if (rollout.rules.supervise === 'Required') return 'supervise is set to Required'
  if (goesBack(rollout, node) && rollout.rollingBack?.to.distribution === 'k3s')
    return 'it refuses older versions'
  const evidenceOn = (candidate: NodeView): string | undefined => {
    const failure = recordOf(candidate).past?.[rollout.key]
    return failure?.target === rollout.version ? failure.supervision : undefined
  }
  if (evidenceOn(node) === 'Refused')
    return "Drover's checks have refused this release on the node before"
  const work = workOn(node, rollout.key)
  // If that Job ran the stock script, running it again adds no risk.
  if (work?.deletions !== undefined && work.supervision?.state !== 'Unsupervised')
    return 'an earlier upgrade Job may have changed the machine'
  const harmed = reconcile.once(`harmed ${rollout.key}`, () =>
    reconcile.recorded.find((candidate) => evidenceOn(candidate) === 'Failed'),
  )
  return harmed && `a supervised upgrade to this release has failed on node ${harmed.name}`
}

export const cannotSupervise = (
  node: NodeView,
  { message }: SupervisionObstacle,
  ban: string,
): string =>
  `cannot supervise the upgrade of node ${node.name}: ${message}; ` +
  `the stock script is not used, because ${ban}`

/** Checks whether the upgrade image would refuse a downgrade that the policy allows. */
import { entrypointArgs, isOwnImage } from '../../api/plan/classify.ts'
import type { ContainerSpec } from '../../api/plan/plan.ts'
import { compareVersions, parseVersion, type Version } from '../../api/releases/version.ts'
import { imageBasename } from '../../kube/objects/image.ts'
import { expectsSupervision } from '../../rollout/public/decisions.ts'
import { goesBack, type NodeView } from '../../rollout/public/state.ts'
import { type CheckedUpgrade, nodeRef } from '../../operate/planning/checked-upgrade.ts'
import type { CheckProblem } from './result.ts'

const VARIABLE = 'DROVER_PAYLOAD_ALLOW_DOWNGRADE'

export function refusedDowngrade(
  node: NodeView,
  to: Version,
  upgrade: CheckedUpgrade,
): CheckProblem | undefined {
  const from = parseVersion(node.kubeletVersion)
  if (from === undefined || compareVersions(from, to) <= 0) return undefined
  // The controller passes a rollback on to the payload, and a guard refuses K3s's script.
  if (goesBack(upgrade.rolloutOf(node), node)) return undefined
  const intent = upgrade.intentOf(node)
  // The controller passes the policy's exception to a supervised upgrade.
  if (expectsSupervision(intent, node, upgrade.reconcile)) return undefined
  const { spec } = intent.plan
  const container = spec.upgrade
  const problem = (image: string, fix: string): CheckProblem => ({
    code: 'ImageRefusesDowngrade',
    severity: 'warning',
    object: nodeRef(node),
    message: `${image} refuses to downgrade ${node.name} from ${from.text} to ${to.text}, so its Job will fail`,
    fix: `${fix} ${VARIABLE}=true in the envs of spec.prepare and spec.upgrade. See docs/reference/versions.md.`,
  })
  // The script ignores the revision (k3s-upgrade, `compare_versions` in scripts/upgrade.sh).
  const isSamePatch = from.minor === to.minor && from.patch === to.patch
  if (runsK3sScript(container) && !isSamePatch)
    return problem(
      container.image,
      "Set supervise: Auto in the RolloutPolicy, or use Drover's upgrade image and set",
    )
  const payload = [container, spec.prepare].find(
    (candidate) => candidate !== undefined && payloadRefuses(candidate),
  )
  return payload && problem(payload.image, 'Set')
}

const runsK3sScript = (container: ContainerSpec): boolean =>
  imageBasename(container.image) === 'k3s-upgrade' && entrypointArgs(container) !== undefined

/** A variable from a Secret or ConfigMap is not read, and may allow the downgrade. */
const payloadRefuses = ({ image, args = [], envs = [], envFrom = [] }: ContainerSpec): boolean =>
  isOwnImage(image) &&
  envFrom.length === 0 &&
  !args.includes('--allow-downgrade') &&
  !envs.some(({ name, value }) => name === VARIABLE && value !== 'false')

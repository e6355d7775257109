/** A Plan need not install RKE2 or K3s to start it. Each start applies the configuration and charts. */
import { classify } from '../../api/plan/classify.ts'
import type { Version } from '../../api/releases/version.ts'
import { isInPlaceRequested } from '../../api/state/in-place.ts'
import { parseRelease } from '../../api/state/rollback-request.ts'
import type { NodeView } from './cluster-state.ts'
import type { Rollout } from './rollout.ts'

export const installsRelease = ({ kubernetes, kubernetesUpgrade }: Rollout): boolean =>
  kubernetes || kubernetesUpgrade

export const isRebootExpected = ({
  rebootSeconds,
  rules,
}: Pick<Rollout, 'rebootSeconds' | 'rules'>): boolean =>
  rebootSeconds !== undefined || rules.reboot === 'Required'

/** False if that is unknown, as with most scripts. */
export const startsService = (rollout: Rollout): boolean =>
  installsRelease(rollout) || !rollout.operation.changesSoftware || isRebootExpected(rollout)

/** The release with which the Plan will start the node's service, if it is known to start it. */
export function releaseAtStart(rollout: Rollout, node: NodeView): Version | undefined {
  if (!startsService(rollout)) return undefined
  const named = parseRelease(rollout.version)
  // A script whose Plan names a release presumably installs it before its reboot.
  return installsRelease(rollout) ? named : (named ?? parseRelease(node.kubeletVersion))
}

/** The policy or the request says so, and the Plan installs the release without a reboot. */
export function patchesInPlace(
  { plan, rules, rollingBack }: Pick<Rollout, 'plan' | 'rules' | 'rollingBack'>,
  target: string,
): boolean {
  if (rules.drain.patches !== 'InPlace' && !isInPlaceRequested(plan, target, rollingBack))
    return false
  const classification = classify(plan, target)
  return classification.kubernetesUpgrade && !isRebootExpected({ ...classification, rules })
}

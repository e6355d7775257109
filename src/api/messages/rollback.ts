/** Tells users whether a failed upgrade of a node is rolled back, and if not, why. */
import { isKnownImage } from '../plan/classify.ts'
import type { ContainerSpec, Plan } from '../plan/plan.ts'
import { runsOwnPayload, runsStockScript, SUPERVISED } from '../policy/supervision.ts'
import { reasonsAgainst, type Reversibility } from '../releases/reversibility.ts'
import { isKubernetesVersion } from '../releases/version.ts'

/** Printed as JSON, so its keys and reasons are released names. */
export interface Rollback {
  readonly automatic: boolean
  readonly reason: string
  readonly message: string
  /** How to turn it on. */
  readonly fix?: string
}

const ROLLS_BACK = 'a release that does not start is rolled back automatically'
/** `drover rollback` works even so. */
const IS_OFF = 'automatic rollback is off'

export const SUPERVISED_ROLLBACK: Rollback = {
  automatic: true,
  reason: SUPERVISED,
  message: ROLLS_BACK,
}

/** What is left of the promise in a one-way step. Undefined if it holds in full. */
export function limitedPromise(reversibility: Reversibility): string | undefined {
  const limited = (when: string): string =>
    `a server that fails is rolled back automatically only until ${when}; after that, going back needs a restore`
  for (const reason of reasonsAgainst(reversibility)) {
    if (reason.kind === 'KubernetesMinor')
      return limited("the new API server may have served or etcd's cluster version has changed")
    if (reason.kind === 'EtcdMinor') return limited(`all etcd members have run etcd ${reason.to}`)
  }
  return undefined
}

export const SUPERVISION_OFF: Rollback = {
  automatic: false,
  reason: 'Off',
  message: `${IS_OFF}, because upgrades are not supervised`,
  fix: 'Set supervise: Auto in the RolloutPolicy, or DROVER_SUPERVISE=Auto for the controller.',
}

export const OFF_UNTIL_INSTALLED: Rollback = {
  ...SUPERVISION_OFF,
  message: 'automatic rollback needs Drover, which is not installed yet',
  fix: '"drover install" turns it on.',
}

export const OBSTACLE_FIX = 'See "When a node falls back" in docs/reference/payload.md.'

/** Undefined for the stock script, where supervision decides. */
export function rollbackOfContainer(upgrade: ContainerSpec): Rollback | undefined {
  if (runsStockScript(upgrade)) return undefined
  if (!runsOwnPayload(upgrade))
    return {
      automatic: false,
      reason: 'CustomCommand',
      message: `${IS_OFF}, because the Plan runs its own program`,
      fix: 'Use rancher/rke2-upgrade or rancher/k3s-upgrade without a command, and supervise it.',
    }
  return disabledIn(upgrade) ?? { automatic: true, reason: 'DroverImage', message: ROLLS_BACK }
}

/** Set when the Plan passes `--no-rollback` to the payload. */
export function disabledIn({ args = [], envs = [] }: ContainerSpec): Rollback | undefined {
  const isDisabled =
    args.includes('--no-rollback') ||
    envs.some(({ name, value }) => name === 'DROVER_PAYLOAD_NO_ROLLBACK' && value === 'true')
  if (!isDisabled) return undefined
  return {
    automatic: false,
    reason: 'Disabled',
    message: `${IS_OFF}, because the Plan disables it`,
    fix: "Remove --no-rollback and DROVER_PAYLOAD_NO_ROLLBACK from the Plan's spec.upgrade.",
  }
}

/** By the Plan's status. Undefined if it does not install RKE2 or K3s, or the status cannot tell. */
export function rollbackOfPlan({ spec, status }: Plan): Rollback | undefined {
  if (!isKnownImage(spec.upgrade.image) || !isKubernetesVersion(status.latestVersion))
    return undefined
  const fixed = rollbackOfContainer(spec.upgrade)
  if (fixed !== undefined) return fixed
  const condition = status.conditions.find(({ type }) => type === SUPERVISED)
  if (condition === undefined)
    return status.leadingHold?.reason.startsWith('Policy') === true ? undefined : SUPERVISION_OFF
  const { reason = SUPERVISED, message = '' } = condition
  if (condition.status !== 'True') return { automatic: false, reason, message, fix: OBSTACLE_FIX }
  return (
    disabledIn(spec.upgrade) ??
    (message === '' ? SUPERVISED_ROLLBACK : { automatic: true, reason, message })
  )
}
